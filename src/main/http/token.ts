/**
 * Tokens of the web page. A token proves to every member that its maker knew the cluster's secret, and expires.
 * It is good for one cluster, because all clusters of a user may share that secret.
 * A browser holds tokens in place of the secret, which would open the cluster for ever and on every port.
 */
import { createHmac, timingSafeEqual } from "node:crypto";
import { MILLIS_A_SECOND } from "../../base/time.ts";
import type { Secret } from "../../grpc/tls/secret.ts";

/** Only a working day, because URLs with tokens get copied and stay in browser histories. Milliseconds. */
export const TOKEN_MS = 12 * 3_600_000;
/** Separates tokens from the secret's other use, which is to open connections. */
const PURPOSE = "synod web page\0";
const TOKEN = /^([0-9]{1,15})\.([\w-]{43})$/;

/** A token that expires at `endsAtMs` (since 1970). It starts with that time, in seconds. `clusterId`: as `synod status` shows it. */
export function makeToken({ key }: Secret, clusterId: string, endsAtMs: number): string {
  const end = String(Math.floor(endsAtMs / MILLIS_A_SECOND));
  return `${end}.${signatureOf(key, clusterId, end).toString("base64url")}`;
}

/** `clusterId` is empty while a server belongs to no cluster. */
export type Issuers = { readonly secrets: readonly Secret[]; readonly clusterId: string };

/** The secret that `token` was made from; undefined if it is not among `secrets`, or the token is another cluster's or has expired. */
export function secretBehind(token: string, { secrets, clusterId }: Issuers, nowMs: number): Secret | undefined {
  const [, end = "", signature = ""] = TOKEN.exec(token) ?? [];
  if (endOf(token) <= nowMs) {
    return undefined;
  }
  const given = Buffer.from(signature, "base64url");
  return secrets.find(({ key }) => timingSafeEqual(signatureOf(key, clusterId, end), given));
}

/** When `token` expires, in milliseconds since 1970; 0 if it is none. */
export function endOf(token: string): number {
  return Number(TOKEN.exec(token)?.[1] ?? 0) * MILLIS_A_SECOND;
}

function signatureOf(key: Uint8Array, clusterId: string, end: string): Buffer {
  return createHmac("sha256", key).update(PURPOSE).update(`${clusterId}\0${end}`).digest();
}
