/**
 * Decides who may do what (PROTOCOL §5.5). Each check returns etcd's refusal, or undefined if the caller may go on, as everybody may
 * while users are off. None depends on which keys exist, except those of leases.
 */

import { unreachable } from "../../../base/assert.ts";
import { type KvError, kvError } from "../error.ts";
import type { Lease } from "../leases/lease-table.ts";
import type { Listed } from "../model.ts";
import { FIRST_KEY, type LeaseId, NO_LEASE, OPEN_END, type Operation, type OperationResult, type Pair, type RangeEnd } from "../model.ts";
import type { Sliced } from "../operations/budget.ts";
import type { Command } from "../operations/command.ts";
import type { ApplyContext } from "../operations/context.ts";
import type { Reply } from "../operations/reply.ts";
import { eachPair } from "../operations/reply-pairs.ts";
import type { Auth } from "./auth-table.ts";
import { type Access, type Caller, FIRST_USER, NOBODY, ROOT, SERVER, STRANGER } from "./model.ts";
import { ALL_KEYS, covers, coverTogether, mergeRanges, type Ranges } from "./ranges.ts";

/** One key, or a range. */
export type Keys = { readonly key: Uint8Array; readonly rangeEnd?: RangeEnd };

const DENIED = kvError("permission-denied");
const NO_NAME = kvError("user-empty");

/** The last check that the keys of a lease have passed. Without it, putting many keys on one lease would cost their square. */
const lastChecks = new WeakMap<Lease, { readonly caller: Caller; readonly authRevision: number; readonly addedCount: number }>();
/** Fewer keys are checked quickly, and most leases have few. */
const REMEMBERED_KEYS_MIN = 16;

/** Any user may go on, whatever its roles. */
export function checkUser(auth: Auth, caller: Caller): KvError | undefined {
  return !auth.isEnabled || auth.rolesOf(caller) !== undefined ? undefined : denial(caller);
}

/** Only the role root may go on. */
export function checkRoot(auth: Auth, caller: Caller): KvError | undefined {
  if (!auth.isEnabled || auth.rolesOf(caller)?.includes(ROOT) === true) {
    return undefined;
  }
  return caller === STRANGER ? kvError("user-not-found") : denial(caller);
}

/** The caller needs `access` to every key of the range. */
export function checkRange(auth: Auth, caller: Caller, access: Access, range: Keys): KvError | undefined {
  if (!auth.isEnabled) {
    return undefined;
  }
  const roles = auth.rolesOf(caller);
  return roles !== undefined && opens(auth, roles, access, range) ? undefined : denial(caller);
}

/** All keys that the caller may read, for a listing. They are merged anew for each. */
export function readableBy(auth: Auth, caller: Caller): Ranges {
  const roles = auth.rolesOf(caller) ?? [];
  return !auth.isEnabled || roles.includes(ROOT) ? ALL_KEYS : mergeRanges(roles.flatMap((role) => auth.rangesOf(role).read));
}

/** Whether the caller has `access` to all keys, so that those of a lease need no walk. */
export function hasAllKeys(auth: Auth, caller: Caller, access: Access): boolean {
  return checkRange(auth, caller, access, { key: FIRST_KEY, rangeEnd: OPEN_END }) === undefined;
}

/** A session is its owner's. One that was registered while users were off has none, and its secret alone protects it. */
export function checkOwner(auth: Auth, caller: Caller, owner: Caller): KvError | undefined {
  return !auth.isEnabled || owner === NOBODY || owner === caller ? undefined : denial(caller);
}

/** All that a command or a read needs, except for the keys of leases and the owners of sessions. */
export function checkCommand(auth: Auth, caller: Caller, command: Command | Operation): KvError | undefined {
  if (!auth.isEnabled) {
    return undefined;
  }
  switch (command.kind) {
    case "range":
    case "put":
    case "deleteRange":
    case "txn": {
      const roles = auth.rolesOf(caller);
      return roles !== undefined && allows(auth, roles, command) ? undefined : denial(caller);
    }
    case "grantLease":
    case "revokeLease":
    case "closeSession":
      return checkUser(auth, caller);
    case "registerSession":
      return command.secret.length === 0 ? undefined : checkUser(auth, caller); // without a secret, it is a server's own
    case "setPrefixQuota":
    case "setAlarm":
    case "setFence":
    case "compact":
      return checkRoot(auth, caller);
    case "auth":
      if (command.change.kind === "endTokens" || command.change.kind === "renewTokens") {
        return caller === SERVER ? undefined : denial(caller);
      }
      return command.change.kind === "login" ? undefined : checkRoot(auth, caller);
    // No call of a client leads to these, so they name no caller, and hold even if they were proposed before users were enabled.
    case "expireSessions":
    case "setQuota":
    case "skipRevisions":
    case "endLease":
    case "takeOverLeases":
    case "beat":
    case "renewLease":
      return undefined;
    default:
      return unreachable(command);
  }
}

/** Whether the user got another password after the server that took its command had checked the proof. */
export function isProofStale(auth: Auth, caller: Caller, passwordStamp: number): boolean {
  return caller >= FIRST_USER && auth.userOf(caller) !== undefined && stampOf(auth, caller) !== passwordStamp;
}

/** Names the caller's current password in 32 bits. */
export function stampOf(auth: Auth, caller: Caller): number {
  return (auth.userOf(caller)?.passwordRevision ?? 0) >>> 0;
}

/** The whole check of a command that is being applied while users are on. `owner` is that of its session. */
export function* checkApplied(context: ApplyContext, command: Command, owner: Caller): Sliced<KvError | undefined> {
  const { auth, caller, sessions } = context;
  if (isProofStale(auth, caller, context.passwordStamp)) {
    return kvError("invalid-auth-token");
  }
  const refused =
    checkCommand(auth, caller, command) ??
    checkOwner(auth, caller, owner) ??
    (command.kind === "closeSession" ? checkOwner(auth, caller, sessions.ownerOf(command.session)) : undefined);
  if (refused !== undefined) {
    return refused;
  }
  const leases = leasesOf(command, new Set());
  return leases.size === 0 || hasAllKeys(auth, caller, "write") ? undefined : yield* checkLeaseKeys(context, leases);
}

/** Whoever can end a lease, or keep it alive, decides the fate of all its keys. */
function* checkLeaseKeys({ auth, caller, mvcc, budget }: ApplyContext, ids: ReadonlySet<LeaseId>): Sliced<KvError | undefined> {
  for (const lease of [...ids].flatMap((id) => mvcc.leases.get(id) ?? [])) {
    const last = lastChecks.get(lease);
    const checkedCount = last?.caller === caller && last.authRevision === auth.revision ? last.addedCount : 0;
    for (const row of mvcc.leases.rowsSince(lease, checkedCount)) {
      if (checkRange(auth, caller, "write", { key: mvcc.versions.keyOf(row) }) !== undefined) {
        return DENIED;
      }
      budget.left -= 0.5;
      if (budget.left <= 0) {
        yield;
      }
    }
    if (lease.keyCount >= REMEMBERED_KEYS_MIN) {
      lastChecks.set(lease, { caller, authRevision: auth.revision, addedCount: lease.addedCount });
    }
  }
  return undefined;
}

/** Whether the caller may still read every pair in a kept reply. */
export function mayReadReply(auth: Auth, caller: Caller, reply: Reply | OperationResult): boolean {
  const mayRead = (copies: readonly Pair[], listed: Listed): boolean => {
    for (const { key } of eachPair(copies, listed)) {
      if (checkRange(auth, caller, "read", { key }) !== undefined) {
        return false;
      }
    }
    return true;
  };
  switch (reply.kind) {
    case "put":
      return reply.previous === undefined || mayRead([reply.previous], reply);
    case "deleteRange":
      return mayRead(reply.previous, reply);
    case "range":
      return mayRead(reply.pairs, reply);
    case "txn":
      return reply.results.every((result) => mayReadReply(auth, caller, result));
    default:
      return true;
  }
}

function denial(caller: Caller): KvError {
  return caller === NOBODY ? NO_NAME : DENIED;
}

/** Whether `roles` open every key of a range. One role nearly always does it alone. */
function opens(auth: Auth, roles: readonly string[], access: Access, { key, rangeEnd }: Keys): boolean {
  for (const role of roles) {
    if (role === ROOT || covers(auth.rangesOf(role)[access], key, rangeEnd)) {
      return true;
    }
  }
  if (rangeEnd === undefined || roles.length < 2) {
    return false;
  }
  const sets = roles.map((role) => auth.rangesOf(role)[access]);
  return coverTogether(sets, { key, rangeEnd });
}

/** Both branches of a transaction count, whichever would run. The decoders bound its depth. */
function allows(auth: Auth, roles: readonly string[], operation: Operation): boolean {
  switch (operation.kind) {
    case "range":
      return opens(auth, roles, "read", operation);
    case "put":
    case "deleteRange":
      return opens(auth, roles, "write", operation) && (operation.prevKv !== true || opens(auth, roles, "read", operation));
    case "txn":
      return (
        operation.compares.every((compare) => opens(auth, roles, "read", compare)) &&
        operation.success.every((inner) => allows(auth, roles, inner)) &&
        operation.failure.every((inner) => allows(auth, roles, inner))
      );
  }
}

/** Adds the leases that a command revokes or attaches keys to. */
function leasesOf(command: Command | Operation, leases: Set<LeaseId>): Set<LeaseId> {
  if (command.kind === "txn") {
    for (const inner of [...command.success, ...command.failure]) {
      leasesOf(inner, leases);
    }
  } else if ((command.kind === "put" || command.kind === "revokeLease") && command.lease !== undefined && command.lease !== NO_LEASE) {
    leases.add(command.lease);
  }
  return leases;
}
