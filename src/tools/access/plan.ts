/** Orders the calls that change users and roles. All grants come before all revocations, so a right that is kept is never missing. */
import { idOf } from "../../client/wire/keys.ts";
import type { Method } from "../../client/wire/protobuf.ts";
import { type Permission, Roles, Users } from "../../connect/wire.ts";
import { type Access, ROOT, widened } from "./access.ts";

type Request = Partial<Permission> & { name: string; role?: string; password?: string; perm?: Permission };
export type Step = readonly [method: Method<Request, unknown>, request: Request];

/** The steps in stages. Those of one stage may run in any order. */
export function stagesBetween(before: Access, after: Access): ReadonlyArray<readonly Step[]> {
  const [grants, revocations, regrants]: [Step[], Step[], Step[][]] = [[], [], []];
  for (const [name, rights] of after.roles) {
    const old = before.roles.get(name);
    const byStart = Map.groupBy([...(old ?? []), ...rights], ([, { key }]) => idOf(key));
    for (const [range, perm] of rights) {
      const stored = old?.get(range);
      // A grant replaces the type of its range. So read becomes write by way of readwrite.
      const wide = widened(perm, stored);
      if (wide.permType !== stored?.permType) {
        grants.push([Roles.grantPermission, { name, perm: wide }]);
      }
      if (wide.permType === perm.permType) {
        continue;
      }
      if (stored?.isRepeated || byStart.get(idOf(perm.key))?.some(([other]) => other !== range)) {
        regrants.push(...regrant(name, perm, after));
      } else {
        revocations.push([Roles.grantPermission, { name, perm }]);
      }
    }
    for (const [range, perm] of old ?? []) {
      if (!rights.has(range)) {
        revocations.push([Roles.revokePermission, { name, ...perm }]);
      }
    }
  }
  for (const [name, roles] of after.users) {
    const [old, wanted] = [new Set(before.users.get(name)), new Set(roles)];
    wanted.difference(old).forEach((role) => void grants.push([Users.grantRole, { name, role }]));
    old.difference(wanted).forEach((role) => void revocations.push([Users.revokeRole, { name, role }]));
  }
  const additions = [
    ...onlyIn(after.roles, before.roles).map((name): Step => [Roles.add, { name }]),
    // Nobody learns this password. A user that is added without one can never get one.
    ...onlyIn(after.users, before.users).map((name): Step => [Users.add, { name, password: crypto.randomUUID() }]),
  ];
  const deletions = [
    ...onlyIn(before.users, after.users).map((name): Step => [Users.delete, { name }]),
    ...onlyIn(before.roles, after.roles).map((name): Step => [Roles.delete, { name }]),
  ];
  return [additions, grants, revocations, deletions, ...regrants];
}

/** The names that `others` lacks. */
export function onlyIn(map: ReadonlyMap<string, unknown>, others: ReadonlyMap<string, unknown>): string[] {
  return [...map.keys()].filter((name) => !others.has(name));
}

/** The users who lose the role root. */
export function deposed(before: Access, after: Access): readonly string[] {
  return [...before.users.keys()].filter((name) => before.users.get(name)?.includes(ROOT) && !after.users.get(name)?.includes(ROOT));
}

/** Of the ranges that begin at one key, etcd can narrow only the first. So this revokes and grants, while a spare role holds the right. */
function regrant(name: string, perm: Permission, { users }: Access): Step[][] {
  const spare = `import-${crypto.randomUUID()}`;
  const holders = [...users].filter(([, roles]) => roles.includes(name));
  return [
    [[Roles.add, { name: spare }]],
    [[Roles.grantPermission, { name: spare, perm }], ...holders.map(([user]): Step => [Users.grantRole, { name: user, role: spare }])],
    [[Roles.revokePermission, { name, ...perm }]],
    [[Roles.grantPermission, { name, perm }]],
    [[Roles.delete, { name: spare }]],
  ];
}
