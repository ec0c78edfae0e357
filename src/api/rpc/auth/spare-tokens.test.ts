/** Which servers take a spare token, and for how long. */

import { deepEqual, equal } from "node:assert/strict";
import { test } from "node:test";
import { secretOf } from "../../../grpc/tls/secret.ts";
import { nodePorts } from "../../testing/users-of.ts";
import { spareTokens } from "./spare-tokens.ts";

const TTL_MS = 3_600_000;
const serverWith = (...secrets: number[]) =>
  spareTokens({ ...nodePorts(), secrets: () => secrets.map((byte) => secretOf(Uint8Array.of(byte))), ttlMs: TTL_MS });
const claims = { name: "ädä.\n", revision: 7, endsAtMs: Date.now() + TTL_MS, issuer: "cluster" };

test("a token holds where its secret is known, also while the secret is being changed", async () => {
  const token = await serverWith(1, 2).sign(claims);
  const verdicts = [serverWith(1), serverWith(2, 1), serverWith(2)].map((server) => server.verify(token));
  const verified = { ...claims, fingerprint: secretOf(Uint8Array.of(1)).fingerprint };
  deepEqual(await Promise.all(verdicts), [verified, verified, undefined]);
});

test("a token that was changed or has expired is refused", async () => {
  const server = serverWith(1);
  const token = await server.sign(claims);
  for (const bad of ["", ".", token.slice(1), token.slice(0, -1), `${token}A`, await server.sign({ ...claims, endsAtMs: Date.now() })]) {
    equal(await server.verify(bad), undefined, bad);
  }
});

test("a token holds for one time to live, whatever it claims", async (t) => {
  const server = serverWith(1);
  let now = 10 * TTL_MS;
  t.mock.method(Date, "now", () => now);
  const token = await server.sign({ ...claims, endsAtMs: Number.MAX_SAFE_INTEGER });
  const ends = [];
  for (const ttls of [8, 9.5, 10.5, 11]) {
    now = ttls * TTL_MS;
    ends.push((await server.verify(token))?.endsAtMs);
  }
  deepEqual(ends, [undefined, 11 * TTL_MS, 11 * TTL_MS, undefined]);
});
