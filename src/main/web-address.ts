/** The address at which a browser shows the cluster, with the token that lets the page change something. */

import { setTimeout as sleep } from "node:timers/promises";
import { MILLIS_A_SECOND } from "../base/time.ts";
import { parseSecrets } from "../grpc/tls/secret.ts";
import { makeToken, TOKEN_MS } from "./http/token.ts";

/** A timer may fire a little early by the wall clock. */
const TIMER_SLACK_MS = 5;

/**
 * The address for the server at `origin`, such as `http://127.0.0.1:8000`; `secretText` is the content of a secret file. The token follows
 * the #, which browsers do not send.
 */
export function webAddress(origin: string, secretText: string, clusterId: string): string {
  const secrets = parseSecrets(secretText);
  const [secret] = typeof secrets === "string" ? [] : secrets;
  return secret === undefined ? `${origin}/` : `${origin}/#token=${makeToken(secret, clusterId, Date.now() + TOKEN_MS)}`;
}

/** As `webAddress`, with a token that nobody can have logged out. All tokens of one second are the same, so it waits for the next. */
export async function newWebAddress(origin: string, secretText: string, clusterId: string): Promise<string> {
  const nextMs = (Math.floor(Date.now() / MILLIS_A_SECOND) + 1) * MILLIS_A_SECOND;
  await sleep(nextMs - Date.now() + TIMER_SLACK_MS);
  return webAddress(origin, secretText, clusterId);
}

/** The line that follows a link, by the `access` of its server; empty if a browser needs no certificate. */
export function browserNeeds(access: Readonly<Record<string, string>>): string {
  return "client_ca" in access ? 'The browser needs a certificate: see "With a client certificate" in docs/operate/console.md.\n' : "";
}
