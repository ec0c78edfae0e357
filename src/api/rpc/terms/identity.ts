/** Who makes a call. */

import { NOBODY, OPERATOR, type Caller as UserId } from "../../../core/kv/auth/model.ts";
import type { Clock } from "../../../core/ports/clock.ts";

export type Identity = {
  /** For the checks of `kv/auth/rights.ts`, and for `Server.submit`. */
  readonly id: UserId;
  /** Empty for those who gave none. */
  readonly name: string;
  readonly proof: "none" | "token" | "jwt" | "certificate" | "secret";
  /** Of a simple token: its name in the replicated state. */
  readonly digest?: string;
  /** Of a JWT: the auth revision at its login. */
  readonly revision?: number;
  /** Of a JWT: when it expires, since 1970. */
  readonly endsAtMs?: number;
  /** Of a spare token: the secret that signed it. */
  readonly fingerprint?: string;
};

/** A caller without proof. */
export const ANONYMOUS: Identity = { id: NOBODY, name: "", proof: "none" };
/** A caller with the cluster's secret, or with a token of `synod console`. */
export const SECRET_HOLDER: Identity = { id: OPERATOR, name: "", proof: "secret" };

export function hasExpired({ endsAtMs }: Identity, clock: Clock): boolean {
  return endsAtMs !== undefined && clock.wallMillis() >= endsAtMs;
}
