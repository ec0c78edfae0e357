/** Hashes, and the signing of tokens. */

export interface Crypto {
  sha256(text: string): Uint8Array;
  /** HMAC-SHA-256. */
  hmac(key: Uint8Array, text: string): Uint8Array;
  /** `salt`: the cost of a new hash, or a hash whose cost and salt are used again. One call at a time. */
  bcrypt(password: string, salt: string | number): Promise<string>;
  /** Rejects a `bcrypt` that is under way. */
  close(): void;
}

/** `revision`: that of the users and roles, at the login. `endsAtMs`: since 1970. `issuer` is a claim of our own, which others omit. */
export type Claims = { readonly name: string; readonly revision: number; readonly endsAtMs: number; readonly issuer?: string | undefined };

/** `fingerprint`: of the cluster's secret, if that has signed the token. */
export type Verified = Claims & { readonly fingerprint?: string };

export interface TokenSigner {
  /** False if it has only a public key. */
  readonly canSign: boolean;
  sign(claims: Claims): Promise<string>;
  /** Undefined if the token is forged or has expired. */
  verify(token: string): Promise<Verified | undefined>;
}
