/** Users, roles and tokens as plain values, which are never changed in place, and the commands on them (PROTOCOL §5.5). */
import type { Brand } from "../../../base/brand.ts";

/** Who asks: one of the four below, or a user by an id that is never given twice. */
export type Caller = Brand<number, "Caller">;

/** A client without any proof. While users are off, it may do everything. */
export const NOBODY = 0 as Caller;
/** A server on its own behalf: housekeeping and probes. */
export const SERVER = 1 as Caller;
/** An operator who has shown the cluster's secret. It counts as the role root. */
export const OPERATOR = 2 as Caller;
/** A verified name that is no user, such as that of a certificate. It has no rights to keys. */
export const STRANGER = 3 as Caller;
export const FIRST_USER = 4 as Caller;

/** The name of the user that must exist while users are on, and of the role that allows everything. */
export const ROOT = "root";

export type Access = "read" | "write";

/** `rangeEnd` as in etcd: empty for `key` alone, a zero byte for every key from `key` on. */
export type Permission = { readonly type: Access | "readwrite"; readonly key: Uint8Array; readonly rangeEnd: Uint8Array };

/** `permissions` are sorted by key. */
export type Role = { readonly name: string; readonly permissions: readonly Permission[] };

/** A user as etcd knows it. `passwordHash` is opaque here, and empty if `noPassword`. `roles` are sorted. */
export type Account = {
  readonly name: string;
  readonly passwordHash: Uint8Array;
  readonly noPassword: boolean;
  readonly roles: readonly string[];
};

/** `passwordRevision`: the auth revision right after the user was added or last got a password, or users were last turned off. */
export type User = Account & { readonly id: Caller; readonly passwordRevision: number };

/** A login. `digest` is a hash of the token, so that no file reveals the token itself. `slot` is that of the login. */
export type Token = { readonly digest: string; readonly user: Caller; readonly slot: number };

/** All that another system needs to take the users over. */
export type UserListing = {
  readonly isEnabled: boolean;
  readonly revision: number;
  readonly users: readonly Account[];
  readonly roles: readonly Role[];
};

export type AuthChange =
  | { readonly kind: "enable" }
  | { readonly kind: "disable" }
  | { readonly kind: "addUser"; readonly name: string; readonly passwordHash: Uint8Array; readonly noPassword: boolean }
  | { readonly kind: "deleteUser"; readonly name: string }
  | { readonly kind: "changePassword"; readonly name: string; readonly passwordHash: Uint8Array }
  | { readonly kind: "grantRole"; readonly name: string; readonly role: string }
  | { readonly kind: "revokeRole"; readonly name: string; readonly role: string }
  | { readonly kind: "addRole"; readonly role: string }
  | { readonly kind: "deleteRole"; readonly role: string }
  | { readonly kind: "grantPermission"; readonly role: string; readonly permission: Permission }
  | { readonly kind: "revokePermission"; readonly role: string; readonly key: Uint8Array; readonly rangeEnd: Uint8Array }
  /** `passwordRevision` is that of the password which the server has checked. */
  | { readonly kind: "login"; readonly user: Caller; readonly passwordRevision: number; readonly digest: string }
  /** Only servers ask for these two. Unknown digests are ignored. A renewed token gets the slot of the command, as if it were new. */
  | { readonly kind: "endTokens"; readonly digests: readonly string[] }
  | { readonly kind: "renewTokens"; readonly digests: readonly string[] };

/** A change that was applied without a refusal. `callerName` is the user's name just before it, and empty for other callers. */
export type AppliedChange = { readonly change: AuthChange; readonly caller: Caller; readonly callerName: string; readonly slot: number };

/** The most bytes of users and roles. They live on the JavaScript heap, and a change of a role walks all users. */
export const AUTH_BYTES_MAX = 32 * 1024 * 1024;
/** What a user, a role, a granted role or a permission counts beyond its own bytes. */
export const AUTH_ITEM_BYTES = 128;
/** A further login ends the user's oldest token. Many clients may share a user, and Go's logs in for every stream. */
export const TOKENS_A_USER_MAX = 65_536;
/** From this many tokens on, a login also ends its user's oldest. No login ends another user's token. */
export const TOKENS_MAX = 262_144;
/** A user keeps this many whatever the others have, so that its clients do not end each other's tokens for ever. */
export const TOKENS_A_USER_MIN = 16;
/** The tokens that one command ends or renews. That keeps it at 44 KB, and its work at a few milliseconds. */
const DIGESTS_A_COMMAND = 1000;

/** The digests of tokens, cut into those of single commands. */
export function digestsByCommand(all: readonly string[]): ReadonlyArray<readonly string[]> {
  const length = Math.ceil(all.length / DIGESTS_A_COMMAND);
  return Array.from({ length }, (_, at) => all.slice(at * DIGESTS_A_COMMAND, (at + 1) * DIGESTS_A_COMMAND));
}
