/**
 * Tokens for logins that the log cannot store, because the disks are full. They carry the claims of a JWT and end as one does,
 * or with their secret. The cluster's secret signs them, so every server takes them: a client may log in at one server and call the next.
 */

import { present } from "../../../base/assert.ts";
import { fromBase64, toBase64Url } from "../../../base/base64.ts";
import { equalInConstantTime } from "../../../base/native.ts";
import { utf8Decode, utf8Encode } from "../../../base/utf8.ts";
import type { Clock } from "../../../core/ports/clock.ts";
import type { Claims, Crypto, TokenSigner } from "../../../core/ports/crypto.ts";
import type { Secret } from "../../../grpc/terms/caller.ts";

/** Separates these tokens from the other uses of the secret. */
const PURPOSE = "synod spare token\0";
const TOKEN = /^([\w-]+)\.([\w-]{43})$/;

/** The first of `secrets` signs, and any verifies. */
export type SpareOptions = {
  readonly secrets: () => readonly Secret[];
  readonly ttlMs: number;
  readonly clock: Clock;
  readonly crypto: Crypto;
};

export function spareTokens({ secrets, ttlMs, clock, crypto }: SpareOptions): TokenSigner {
  const signatureOf = ({ key }: Secret, body: string): Uint8Array => crypto.hmac(key, PURPOSE + body);
  return {
    canSign: true,
    async sign(claims) {
      const body = toBase64Url(utf8Encode(JSON.stringify({ ...claims, signedAtMs: clock.wallMillis() })));
      return `${body}.${toBase64Url(signatureOf(present(secrets()[0], "a server has a secret"), body))}`;
    },
    /** A token holds for one time to live at most; clocks may differ by as much. */
    async verify(token) {
      const [, body = "", signature] = TOKEN.exec(token) ?? [];
      const secret = signature && secrets().find((one) => equalInConstantTime(signatureOf(one, body), fromBase64(signature)));
      if (!secret) {
        return undefined;
      }
      const { signedAtMs, ...claims } = JSON.parse(utf8Decode(fromBase64(body)) ?? "") as Claims & { readonly signedAtMs: number };
      const [now, endsAtMs] = [clock.wallMillis(), Math.min(claims.endsAtMs, signedAtMs + ttlMs)];
      return endsAtMs > now && signedAtMs <= now + ttlMs ? { ...claims, endsAtMs, fingerprint: secret.fingerprint } : undefined;
    },
  };
}
