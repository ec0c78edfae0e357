/** For tests with users: commands under a caller, and random changes of users. */
import { EMPTY_BYTES } from "../../../base/bytes.ts";
import { LEVEL_MAX } from "../../../base/levels.ts";
import { nextChance, nextInt, type Prng } from "../../../base/prng.ts";
import { type AuthChange, type Caller, NOBODY, OPERATOR, type Permission } from "../auth/model.ts";
import { stampOf } from "../auth/rights.ts";
import type { KvStore } from "../kv-store.ts";
import { sessionId } from "../model.ts";
import { BatchBuilder } from "../operations/batch.ts";
import { type Command, encodeCommand, encodeSigned, type Signature } from "../operations/command.ts";
import type { Reply } from "../operations/reply.ts";
import { Store } from "../store.ts";
import { randomKey } from "./generate.ts";
import { applyLent, bytes, type Heard, Recorder, type Request } from "./kit.ts";

export function signedPayload(signature: Signature, { session, seq, firstUnacked, command }: Request): Uint8Array {
  const builder = new BatchBuilder();
  builder.add(
    sessionId(session),
    seq,
    firstUnacked,
    signature.caller === NOBODY ? encodeCommand(command) : encodeSigned(signature, command),
  );
  return builder.finish();
}

/** Applies one command at the next slot. */
export function runAs(store: KvStore, caller: Caller, command: Command, more: Partial<Request & Signature> = {}): Reply {
  const request = { session: 0, seq: 1, firstUnacked: 0, command, caller, passwordStamp: stampOf(store.auth, caller), ...more };
  const recorder = new Recorder();
  applyLent(store, { slot: store.appliedSlot + 1, payload: signedPayload(request, request), level: LEVEL_MAX }, recorder);
  return (recorder.heard[0] as Heard).reply;
}

/** The kind of a refusal, or "ok". */
export const outcomeOf = (reply: Reply): string => (reply.kind === "error" ? reply.error.kind : "ok");

/** Makes a change as the operator. */
export const manage = (store: KvStore, change: AuthChange): string => outcomeOf(runAs(store, OPERATOR, { kind: "auth", change }));

export const addUser = (name: string): AuthChange => ({ kind: "addUser", name, passwordHash: bytes(`hash of ${name}`), noPassword: false });

export function permit(type: Permission["type"], key: string, rangeEnd = ""): Permission {
  return { type, key: bytes(key), rangeEnd: bytes(rangeEnd) };
}

/** The changes that add root, and each user with a role of the same name, and then enable users. */
export function settingUp(users: Readonly<Record<string, readonly Permission[]>>): readonly AuthChange[] {
  const changes = Object.entries({ root: [], ...users }).flatMap(([name, permissions]): AuthChange[] => [
    addUser(name),
    { kind: "addRole", role: name },
    { kind: "grantRole", name, role: name },
    ...permissions.map((permission) => ({ kind: "grantPermission", role: name, permission }) as const),
  ]);
  return [...changes, { kind: "enable" }];
}

export function storeWith(users: Readonly<Record<string, readonly Permission[]>>): Store {
  const store = Store.empty();
  for (const change of settingUp(users)) {
    manage(store, change);
  }
  return store;
}

export const idOf = (store: KvStore, name: string): Caller => store.auth.users.get(name)?.id ?? NOBODY;

/** Few names, so that changes meet; more is granted than taken away. */
export function randomChange(prng: Prng, users: readonly { readonly id: number; readonly passwordRevision: number }[]): AuthChange {
  const pick = <T>(from: readonly T[]): T => from[nextInt(prng, 0, from.length)] as T;
  const [name, role] = [pick(["root", "ann", "ann", "bö", "bö", ""]), pick(["root", "r", "r", "r", "s", "s", "s", ""])];
  const range = {
    key: randomKey(prng).slice(0, 1 + nextInt(prng, 0, 2)),
    rangeEnd: pick([EMPTY_BYTES, Uint8Array.of(0), randomKey(prng)]),
  };
  const user = pick([...users, { id: 99, passwordRevision: 2 }]);
  const digest = `token ${nextInt(prng, 0, 8)}`;
  const granting = pick<AuthChange>([
    { kind: "enable" },
    addUser(name),
    { kind: "addRole", role },
    { kind: "grantRole", name, role: name === "root" || role === "root" ? name : role },
    { kind: "grantPermission", role, permission: { type: pick(["read", "write", "readwrite"] as const), ...range } },
    { kind: "login", user: user.id as Caller, passwordRevision: user.passwordRevision - nextInt(prng, 0, 2), digest },
  ]);
  const taking = pick<AuthChange>([
    { kind: "disable" },
    { kind: "deleteUser", name },
    { kind: "changePassword", name, passwordHash: randomKey(prng) },
    { kind: "revokeRole", name, role },
    { kind: "deleteRole", role },
    { kind: "revokePermission", role, ...range },
    { kind: "endTokens", digests: [digest, "unknown"] },
    { kind: "renewTokens", digests: [digest, "unknown"] },
  ]);
  return nextChance(prng, 0.8) ? granting : taking;
}
