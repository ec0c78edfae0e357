/** The changes of users, roles and tokens, with etcd's rules and in the order of its checks. `rights.ts` has let the caller pass. */
import { unreachable } from "../../../base/assert.ts";
import { compareBytes, EMPTY_BYTES, equalBytes } from "../../../base/bytes.ts";
import { type KvErrorKind, kvError } from "../error.ts";
import { revision } from "../model.ts";
import type { SlotRules } from "../old-rules.ts";
import { type ApplyContext, refusal } from "../operations/context.ts";
import type { Reply } from "../operations/reply.ts";
import type { Auth, AuthTable } from "./auth-table.ts";
import { compareNames } from "./listing.ts";
import { AUTH_BYTES_MAX, type AuthChange, type Caller, type Permission, ROOT, type Role, type User } from "./model.ts";
import { isValidRange } from "./ranges.ts";

type Change<Kind> = Extract<AuthChange, { readonly kind: Kind }>;
/** A refusal, or undefined if the change was made. */
type Refused = KvErrorKind | undefined;

/** Commands name their caller in 32 bits. */
const USER_LAST = 0xffff_ffff;

export function applyAuth({ auth, mvcc, slot, caller, rules }: ApplyContext, change: AuthChange): Reply {
  const callerName = auth.userOf(caller)?.name ?? "";
  const refused = applyChange(auth, change, { slot, rules });
  if (refused !== undefined) {
    return refusal(mvcc, kvError(refused));
  }
  auth.listener?.({ change, caller, callerName, slot });
  return { kind: "auth", revision: revision(mvcc.visibleRevision), authRevision: auth.revision, slot };
}

function applyChange(auth: AuthTable, change: AuthChange, { slot, rules }: Pick<ApplyContext, "slot" | "rules">): Refused {
  switch (change.kind) {
    case "enable":
      return enable(auth);
    case "disable":
      return disable(auth, rules);
    case "addUser":
      return addUser(auth, change);
    case "deleteUser":
      return deleteUser(auth, change);
    case "changePassword":
      return changePassword(auth, change);
    case "grantRole":
      return grantRole(auth, change);
    case "revokeRole":
      return revokeRole(auth, change);
    case "addRole":
      return addRole(auth, change);
    case "deleteRole":
      return deleteRole(auth, change);
    case "grantPermission":
      return grantPermission(auth, change);
    case "revokePermission":
      return revokePermission(auth, change);
    case "login":
      return login(auth, change, slot);
    case "renewTokens":
      return void change.digests.forEach((digest) => void auth.renewToken(digest, slot));
    case "endTokens":
      return void change.digests.forEach((digest) => void auth.endToken(digest));
    default:
      return unreachable(change);
  }
}

/** The last change may overshoot the limit, by no more than one command. What takes a right away is never refused. */
const isFull = (auth: AuthTable): boolean => auth.sum.bytes >= AUTH_BYTES_MAX;

/** Whether a change would add a user, a role, a granted role or a permission. */
export function addsItem({ users, roles }: Auth, change: AuthChange): boolean {
  switch (change.kind) {
    case "addUser":
      return !users.has(change.name);
    case "addRole":
      return !roles.has(change.role);
    case "grantRole":
      return users.get(change.name)?.roles.includes(change.role) === false;
    case "grantPermission":
      return roles.get(change.role)?.permissions.some((other) => isSameRange(other, change.permission)) === false;
    default:
      return false;
  }
}

function setUser(auth: AuthTable, user: User): undefined {
  auth.setUser(user);
  auth.revision++;
}

function setRole(auth: AuthTable, role: Role): undefined {
  auth.setRole(role);
  auth.revision++;
}

function enable(auth: AuthTable): Refused {
  const root = auth.users.get(ROOT);
  if (root === undefined) {
    return "root-user-missing";
  }
  if (!root.roles.includes(ROOT)) {
    return "root-role-missing";
  }
  auth.isEnabled = true;
  return undefined;
}

function disable(auth: AuthTable, rules: SlotRules): undefined {
  if (auth.isEnabled) {
    auth.isEnabled = false;
    auth.endAllTokens();
    auth.revision++;
    for (const user of rules.disablingEndsJwts ? auth.users.values() : []) {
      auth.setUser({ ...user, passwordRevision: auth.revision });
    }
  }
}

function addUser(auth: AuthTable, { name, passwordHash, noPassword }: Change<"addUser">): Refused {
  if (name === "") {
    return "user-empty";
  }
  if (auth.users.has(name)) {
    return "user-exists";
  }
  if (isFull(auth) || auth.nextUser > USER_LAST) {
    return "too-many-users";
  }
  const password = { passwordHash: noPassword ? EMPTY_BYTES : passwordHash, noPassword, passwordRevision: auth.revision + 1 };
  return setUser(auth, { id: auth.nextUser++ as Caller, name, ...password, roles: [] });
}

function deleteUser(auth: AuthTable, { name }: Change<"deleteUser">): Refused {
  if (auth.isEnabled && name === ROOT) {
    return "invalid-auth-management";
  }
  const user = auth.users.get(name);
  if (user === undefined) {
    return "user-not-found";
  }
  auth.deleteUser(user);
  auth.revision++;
  return undefined;
}

function changePassword(auth: AuthTable, { name, passwordHash }: Change<"changePassword">): Refused {
  const user = auth.users.get(name);
  if (user === undefined) {
    return "user-not-found";
  }
  if (isFull(auth) && passwordHash.length > user.passwordHash.length) {
    return "too-many-users";
  }
  auth.endTokensOf(user.id);
  return setUser(auth, { ...user, passwordHash: user.noPassword ? EMPTY_BYTES : passwordHash, passwordRevision: auth.revision + 1 });
}

function grantRole(auth: AuthTable, { name, role }: Change<"grantRole">): Refused {
  const user = auth.users.get(name);
  if (user === undefined) {
    return "user-not-found";
  }
  if (role !== ROOT && !auth.roles.has(role)) {
    return "role-not-found";
  }
  if (user.roles.includes(role)) {
    return undefined;
  }
  return isFull(auth) ? "too-many-users" : setUser(auth, { ...user, roles: [...user.roles, role].sort(compareNames) });
}

const without = (user: User, role: string): User => ({ ...user, roles: user.roles.filter((other) => other !== role) });

function revokeRole(auth: AuthTable, { name, role }: Change<"revokeRole">): Refused {
  if (auth.isEnabled && name === ROOT && role === ROOT) {
    return "invalid-auth-management";
  }
  const user = auth.users.get(name);
  if (user === undefined) {
    return "user-not-found";
  }
  return user.roles.includes(role) ? setUser(auth, without(user, role)) : "role-not-granted";
}

function addRole(auth: AuthTable, { role }: Change<"addRole">): Refused {
  if (role === "") {
    return "role-empty";
  }
  if (auth.roles.has(role)) {
    return "role-exists";
  }
  return isFull(auth) ? "too-many-users" : setRole(auth, { name: role, permissions: [] });
}

function deleteRole(auth: AuthTable, { role: name }: Change<"deleteRole">): Refused {
  if (auth.isEnabled && name === ROOT) {
    return "invalid-auth-management";
  }
  const role = auth.roles.get(name);
  if (role === undefined) {
    return "role-not-found";
  }
  auth.deleteRole(role);
  for (const user of auth.users.values()) {
    if (user.roles.includes(name)) {
      auth.setUser(without(user, name));
    }
  }
  auth.revision++;
  return undefined;
}

const isSameRange = (a: Permission, b: Omit<Permission, "type">): boolean => equalBytes(a.key, b.key) && equalBytes(a.rangeEnd, b.rangeEnd);

function grantPermission(auth: AuthTable, { role: name, permission }: Change<"grantPermission">): Refused {
  if (!isValidRange(permission)) {
    return "invalid-auth-management";
  }
  const permissions = auth.roles.get(name)?.permissions;
  if (permissions === undefined) {
    return "role-not-found";
  }
  if (permissions.some((other) => isSameRange(other, permission))) {
    return setRole(auth, { name, permissions: permissions.map((other) => (isSameRange(other, permission) ? permission : other)) });
  }
  if (isFull(auth)) {
    return "too-many-users";
  }
  return setRole(auth, { name, permissions: [...permissions, permission].sort((a, b) => compareBytes(a.key, b.key)) });
}

function revokePermission(auth: AuthTable, change: Change<"revokePermission">): Refused {
  const role = auth.roles.get(change.role);
  if (role === undefined) {
    return "role-not-found";
  }
  const permissions = role.permissions.filter((other) => !isSameRange(other, change));
  return permissions.length === role.permissions.length ? "permission-not-granted" : setRole(auth, { ...role, permissions });
}

function login(auth: AuthTable, { user, passwordRevision, digest }: Change<"login">, slot: number): Refused {
  if (!auth.isEnabled) {
    return "auth-not-enabled";
  }
  if (auth.userOf(user)?.passwordRevision !== passwordRevision) {
    return "auth-failed";
  }
  auth.login({ digest, user, slot });
  return undefined;
}
