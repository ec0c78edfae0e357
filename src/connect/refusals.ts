/** Tells servers that do not let a command in from servers that are away. Waiting mends only the second. */
import { hasServerCode, isHandshakeRefused } from "../client/calls/call-error.ts";
import { hasCode, isRefusedByAll } from "../client/checks.ts";

/** Whether the cluster refuses this caller or this call, so that a repeat would fail in the same way. */
export function isClusterRefusal(error: unknown): boolean {
  return hasCode(error, "permission-denied", "unauthenticated", "unsupported") || isRefusedByAll(error);
}

/** Whether a server is down, silent or out of reach. */
export function isServerAway(error: unknown): boolean {
  return hasCode(error, "connection", "timeout") && !isHandshakeRefused(error);
}

/** Whether a server has refused the certificate of an open connection, and no login. Only a new connection can show another. */
export function isCertificateRefused(error: unknown): boolean {
  return hasCode(error, "unauthenticated") && !hasServerCode(error, "user-empty", "auth-failed", "invalid-auth-token", "auth-revision-old");
}
