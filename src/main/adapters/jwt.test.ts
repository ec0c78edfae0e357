import { deepEqual, equal, rejects } from "node:assert/strict";
import { generateKeyPairSync, type KeyObject } from "node:crypto";
import { test } from "node:test";
import { SignJWT, UnsecuredJWT } from "jose";
import { Jwt } from "./jwt.ts";

const pem = ({ privateKey, publicKey }: Record<"privateKey" | "publicKey", KeyObject>) => ({
  privateKey: Buffer.from(privateKey.export({ type: "pkcs8", format: "pem" })),
  publicKey: Buffer.from(publicKey.export({ type: "spki", format: "pem" })),
});
const RSA = pem(generateKeyPairSync("rsa", { modulusLength: 2048 }));
const curve = (namedCurve: string) => pem(generateKeyPairSync("ec", { namedCurve }));
const SHARED = { privateKey: Buffer.from("a secret of thirty-two letters.."), publicKey: null };
const KEYS = {
  RS256: RSA,
  PS512: RSA,
  ES256: curve("P-256"),
  ES512: curve("P-521"),
  HS384: SHARED,
  EdDSA: pem(generateKeyPairSync("ed25519")),
};
const CLAIMS = { name: "ada", revision: 7, endsAtMs: 4_000_000_000_000, issuer: "1.1" };

for (const [method, keys] of Object.entries(KEYS)) {
  test(`${method}: either key verifies what the private one signs`, async () => {
    const signer = await Jwt.open({ method, ...keys, publicKey: null });
    const token = await signer.sign(CLAIMS);
    deepEqual(await signer.verify(token), CLAIMS);
    if (keys.publicKey !== null) {
      const verifier = await Jwt.open({ method, ...keys, privateKey: null });
      deepEqual([verifier.canSign, await verifier.verify(token)], [false, CLAIMS]);
    }
  });
}

test("keys that do not suit the method or each other are refused at once", async () => {
  await rejects(Jwt.open({ method: "ES256", ...RSA }));
  await rejects(Jwt.open({ method: "ES256", ...RSA, privateKey: null }));
  await rejects(Jwt.open({ method: "ES256", ...KEYS.ES256, publicKey: curve("P-256").publicKey }));
  await rejects(Jwt.open({ method: "RS256", ...SHARED }));
  await rejects(Jwt.open({ method: "HS256", privateKey: Buffer.alloc(0), publicKey: null }));
});

test("a token is refused if it has expired, lacks a claim, or has another method", async () => {
  const jwt = await Jwt.open({ method: "HS256", ...SHARED });
  const whole = { username: "ada", revision: 1, exp: 4_000_000_000 };
  const signed = (claims: object, alg = "HS256") =>
    new SignJWT({ ...whole, ...claims }).setProtectedHeader({ alg }).sign(SHARED.privateKey);
  equal((await jwt.verify(await signed({})))?.name, "ada");
  const flawed = [{ exp: 1 }, { exp: undefined }, { username: undefined }, { username: 1 }, { revision: undefined }, { revision: "1" }];
  for (const token of [...flawed.map((claims) => signed(claims)), signed({}, "HS512"), new UnsecuredJWT(whole).encode(), "", "a.b.c"]) {
    equal(await jwt.verify(await token), undefined);
  }
});

test("a token that another key has signed is refused", async () => {
  const [ours, theirs] = [await Jwt.open({ method: "ES256", ...KEYS.ES256 }), await Jwt.open({ method: "ES256", ...curve("P-256") })];
  equal(await ours.verify(await theirs.sign(CLAIMS)), undefined);
});
