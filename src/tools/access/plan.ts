/** Orders the calls that change users and roles. After each call, a user has every right that it keeps, and none but its old and new ones. */
import type { Method } from "../../client/wire/protobuf.ts";
import { type Permission, Roles, Users } from "../../connect/wire.ts";
import { type Access, type Rights, ROOT } from "./access.ts";

type Request = Partial<Permission> & { name: string; role?: string; password?: string; perm?: Permission };
export type Step = readonly [method: Method<Request, unknown>, request: Request];
type Role = { readonly rights: Rights; readonly holders: ReadonlySet<string> };

const NO_ROLE: Role = { rights: new Map(), holders: new Set() };
const SPARE_NAME = /^import-[\da-f]{8}(-[\da-f]{4}){3}-[\da-f]{12}$/;

/** The steps in stages. Those of one stage may run in any order. */
export function stagesBetween(before: Access, after: Access): ReadonlyArray<readonly Step[]> {
  const [grants, revocations, lateGrants]: [Step[][], Step[][], Step[][]] = [[], [], []];
  const spares: string[] = [];
  const oldRoles = rolesOf(before);
  for (const [name, role] of rolesOf(after)) {
    const old = oldRoles.get(name) ?? NO_ROLE;
    const [gained, lost] = [without(role, old), without(old, role)];
    revocations.push(revoking(name, lost));
    if (mustRevokeFirst(gained, lost)) {
      // Meanwhile a spare role gives the holders their new rights.
      const spare = `import-${crypto.randomUUID()}`;
      spares.push(spare);
      grants.push(granting(spare, role));
      lateGrants.push(granting(name, gained));
    } else {
      grants.push(granting(name, gained));
    }
  }
  const additions = [
    ...[...onlyIn(after.roles, before.roles), ...spares].map((name): Step => [Roles.add, { name }]),
    // Nobody learns this password. A user that is added without one can never get one.
    ...onlyIn(after.users, before.users).map((name): Step => [Users.add, { name, password: crypto.randomUUID() }]),
  ];
  const deletions = [
    ...onlyIn(before.users, after.users).map((name): Step => [Users.delete, { name }]),
    ...[...onlyIn(before.roles, after.roles), ...spares].map((name): Step => [Roles.delete, { name }]),
  ];
  return [additions, grants.flat(), revocations.flat(), lateGrants.flat(), deletions];
}

/** An interrupted import can leave spare roles. They must not outlive the next one, which may revoke what they allow. */
export function withoutSpares(access: Access): Access {
  const isLasting = (role: string): boolean => !SPARE_NAME.test(role);
  return {
    ...access,
    users: new Map(access.users.entries().map(([name, held]) => [name, held.filter(isLasting)])),
    roles: new Map(access.roles.entries().filter(([name]) => isLasting(name))),
  };
}

/** The names that `others` lacks. */
export function onlyIn(map: ReadonlyMap<string, unknown>, others: ReadonlyMap<string, unknown>): string[] {
  return [...map.keys()].filter((name) => !others.has(name));
}

/** The users who lose the role root. */
export function deposed(before: Access, after: Access): readonly string[] {
  return [...before.users.keys()].filter((name) => before.users.get(name)?.includes(ROOT) && !after.users.get(name)?.includes(ROOT));
}

/**
 * A holder that leaves must not get the new rights, and one that joins must not get the old ones. A range whose type changes is revoked
 * and granted again, because etcd can replace only the first of the ranges that begin at one key.
 */
function mustRevokeFirst(gained: Role, lost: Role): boolean {
  const wouldLeak = (gained.rights.size > 0 && lost.holders.size > 0) || (lost.rights.size > 0 && gained.holders.size > 0);
  return wouldLeak || gained.rights.keys().some((range) => lost.rights.has(range));
}

function rolesOf({ users, roles }: Access): ReadonlyMap<string, Role> {
  const all = new Map([...roles, [ROOT, NO_ROLE.rights] as const].map(([name, rights]) => [name, { rights, holders: new Set<string>() }]));
  for (const [user, held] of users) {
    held.forEach((name) => void all.get(name)?.holders.add(user));
  }
  return all;
}

function without(role: Role, other: Role): Role {
  const rights = role.rights.entries().filter(([range, { permType }]) => permType !== other.rights.get(range)?.permType);
  return { rights: new Map(rights), holders: role.holders.difference(other.holders) };
}

function granting(name: string, { rights, holders }: Role): Step[] {
  return [
    ...rights.values().map((perm): Step => [Roles.grantPermission, { name, perm }]),
    ...holders.values().map((user): Step => [Users.grantRole, { name: user, role: name }]),
  ];
}

function revoking(name: string, { rights, holders }: Role): Step[] {
  return [
    ...rights.values().map((perm): Step => [Roles.revokePermission, { name, ...perm }]),
    ...holders.values().map((user): Step => [Users.revokeRole, { name: user, role: name }]),
  ];
}
