/** JSON Web Tokens with etcd's claims. Only a server with jwt_method loads this file, and with it `jose`. */

import { createPrivateKey, createPublicKey, createSecretKey, type KeyObject, scryptSync } from "node:crypto";
import { errors, jwtVerify, SignJWT } from "jose";
import { pemProblem } from "../../base/pem.ts";
import { MILLIS_A_SECOND } from "../../base/time.ts";
import type { Claims, TokenSigner, Verified } from "../../core/ports/crypto.ts";

/** The contents of the key files: PEM, or the secret itself for the HS methods. At least one is given. */
export type JwtKeys = { readonly method: string; readonly privateKey: Buffer | null; readonly publicKey: Buffer | null };

const FINGERPRINT_BYTES = 2;

export class Jwt implements TokenSigner {
  /** The method, and enough of a hash to tell two keys apart. It is short and slow to make, since a shared key may be a weak password. */
  readonly fingerprint: string;
  private readonly method: string;
  private readonly signing: KeyObject | null;
  private readonly verifying: KeyObject;
  /** The log needs the same thread pool, so one token is signed and one verified at a time. Forged tokens delay no login. */
  private readonly last: Record<"sign" | "verify", Promise<unknown>> = { sign: Promise.resolve(), verify: Promise.resolve() };

  /** Rejects if the keys do not suit the method, or each other. */
  static async open(keys: JwtKeys): Promise<Jwt> {
    const jwt = new Jwt(keys);
    if (jwt.canSign) {
      await jwt.decode(await jwt.sign({ name: "root", revision: 1, endsAtMs: Date.now() + 3600 * MILLIS_A_SECOND }));
    } else {
      const unsigned = `${Buffer.from(JSON.stringify({ alg: keys.method })).toString("base64url")}.e30.AAAA`;
      await jwt.decode(unsigned).catch((error: unknown) => error instanceof errors.JWSSignatureVerificationFailed || Promise.reject(error));
    }
    return jwt;
  }

  private constructor({ method, privateKey, publicKey }: JwtKeys) {
    const isShared = method.startsWith("HS");
    this.method = method;
    this.signing = privateKey === null ? null : isShared ? createSecretKey(privateKey) : parse(privateKey, "private key");
    this.verifying = isShared && this.signing !== null ? this.signing : parse(publicKey ?? privateKey ?? Buffer.of(), "public key");
    const key = this.verifying.type === "secret" ? this.verifying.export() : this.verifying.export({ type: "spki", format: "der" });
    this.fingerprint = `${method} ${scryptSync(key, "synod jwt key", FINGERPRINT_BYTES).toString("hex")}`;
  }

  get canSign(): boolean {
    return this.signing !== null;
  }

  /** Only if `canSign`. */
  sign({ name, revision, endsAtMs, issuer }: Claims): Promise<string> {
    const token = new SignJWT({ username: name, revision, synod_issuer: issuer }).setProtectedHeader({ alg: this.method, typ: "JWT" });
    return this.inTurn("sign", () => token.setExpirationTime(Math.ceil(endsAtMs / MILLIS_A_SECOND)).sign(this.signing ?? this.verifying));
  }

  /** Undefined if the token is forged, has expired, lacks a claim, or was signed by another method. */
  async verify(token: string): Promise<Verified | undefined> {
    const claims: Record<string, unknown> = await this.decode(token).catch(() => ({}));
    const { username: name, revision, exp, synod_issuer: issuer } = claims;
    const isWhole = typeof name === "string" && typeof revision === "number" && typeof exp === "number";
    return isWhole
      ? { name, revision, endsAtMs: exp * MILLIS_A_SECOND, issuer: issuer === undefined ? undefined : String(issuer) }
      : undefined;
  }

  private async decode(token: string): Promise<Record<string, unknown>> {
    return (await this.inTurn("verify", () => jwtVerify(token, this.verifying, { algorithms: [this.method] }))).payload;
  }

  private inTurn<T>(lane: keyof Jwt["last"], work: () => Promise<T>): Promise<T> {
    const result = this.last[lane].then(work, work);
    this.last[lane] = result;
    return result;
  }
}

function parse(pem: Buffer, kind: "private key" | "public key"): KeyObject {
  try {
    return kind === "private key" ? createPrivateKey(pem) : createPublicKey(pem);
  } catch (cause) {
    throw new Error(pemProblem(pem.toString(), kind) ?? `the ${kind} is damaged or cut short`, { cause });
  }
}
