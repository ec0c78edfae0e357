/** Random pairs of states. The steps run, in any order within a stage, on a model with the rules of Synod and with those of etcd. */
import { deepEqual, ok } from "node:assert/strict";
import { test } from "node:test";
import { nextChance, nextInt, type Prng, seedPrng } from "../../base/prng.ts";
import { contains } from "../../client/wire/keys.ts";
import { PERMISSION_TYPES, type Permission, Roles, Users } from "../../connect/wire.ts";
import { type Access, rangeText, rightsByRange, settingsOf } from "./access.ts";
import { type Step, stagesBetween } from "./plan.ts";

const SEEDS = 200;
const KEYS = ["a", "aa", "b", "c", "d"].map((key) => Buffer.from(key));
const RANGES = ["a-", "a-b", "a-c", "a-\0", "b-", "b-c", "b-d", "c-d"].map((range) => {
  const [key = "", end = ""] = range.split("-");
  return { key: Buffer.from(key), rangeEnd: Buffer.from(end) };
});

function randomAccess(prng: Prng): Access {
  const some = <T>(items: readonly T[], chance: number): T[] => items.filter(() => nextChance(prng, chance));
  const rights = () => some(RANGES, 0.3).map((range) => ({ ...range, permType: nextInt(prng, 0, 3) }));
  const roles = new Map(some(["r", "s", "t"], 0.8).map((name) => [name, new Map(rights().map((right) => [rangeText(right), right]))]));
  const users = new Map(some(["u", "v", "w"], 0.8).map((name) => [name, some([...roles.keys()], 0.5)]));
  return { users, roles, quotas: new Map(), knowsQuotas: false };
}

class Store {
  private readonly users: Map<string, Set<string>>;
  private readonly roles: Map<string, Permission[]>;
  private readonly isEtcd: boolean;

  constructor({ users, roles }: Access, isEtcd = false) {
    this.users = new Map(users.entries().map(([name, held]) => [name, new Set(held)]));
    this.roles = new Map(roles.entries().map(([name, rights]) => [name, [...rights.values()]]));
    this.isEtcd = isEtcd;
  }

  /** Fails where a server would refuse. */
  apply([method, { name, role = "", perm, password, key, rangeEnd }]: Step): void {
    const [held, rights] = [this.users.get(name), this.roles.get(name)];
    if (method === Users.add) {
      ok(held === undefined && (password?.length ?? 0) >= 32);
      this.users.set(name, new Set());
    } else if (method === Users.delete) {
      ok(this.users.delete(name));
    } else if (method === Users.grantRole) {
      ok(this.roles.has(role) && held?.add(role));
    } else if (method === Users.revokeRole) {
      ok(held?.delete(role));
    } else if (method === Roles.add) {
      ok(rights === undefined);
      this.roles.set(name, []);
    } else if (method === Roles.delete) {
      ok(this.roles.delete(name));
      this.users.forEach((roles) => void roles.delete(name));
    } else if (method === Roles.grantPermission) {
      ok(rights && perm);
      // etcd looks only at the first range that begins at the key, and otherwise appends.
      const at = rights.findIndex((other) => (this.isEtcd ? perm.key[0] === other.key[0] : rangeText(perm) === rangeText(other)));
      rights[rights[at] && rangeText(rights[at]) === rangeText(perm) ? at : rights.length] = perm;
    } else {
      ok(method === Roles.revokePermission && rights && key && rangeEnd);
      const rest = rights.filter((other) => rangeText(other) !== rangeText({ permType: 0, key, rangeEnd }));
      ok(rest.length < rights.length);
      this.roles.set(name, rest);
    }
  }

  /** Such as "u write aa", for all that is allowed. */
  allowed(): Set<string> {
    const keysOf = (right: Permission) => KEYS.filter((key) => (right.rangeEnd.length > 0 ? contains(right, key) : key.equals(right.key)));
    const usesOf = (right: Permission) => ["read", "write"].filter((use) => PERMISSION_TYPES[right.permType]?.includes(use));
    const allowedBy = (right: Permission) => usesOf(right).flatMap((use) => keysOf(right).map((key) => `${use} ${key}`));
    const ofRoles = (held: Set<string>) => [...held].flatMap((role) => this.roles.get(role) ?? []).flatMap(allowedBy);
    return new Set(this.users.entries().flatMap(([user, held]) => ofRoles(held).map((text) => `${user} ${text}`)));
  }

  access(): Access {
    return {
      users: new Map(this.users.entries().map(([name, held]) => [name, [...held]])),
      roles: new Map(this.roles.entries().map(([name, rights]) => [name, rightsByRange(rights)])),
      quotas: new Map(),
      knowsQuotas: false,
    };
  }
}

for (const kind of ["Synod", "etcd"]) {
  test(`on ${kind} no kept right is missing after any step, and no other appears, also if an import is cut short and repeated`, () => {
    let keptCount = 0;
    for (let seed = 1; seed <= SEEDS; seed++) {
      const prng = seedPrng(seed);
      const [before, after] = [randomAccess(prng), randomAccess(prng)];
      const store = new Store(before, kind === "etcd");
      // A script that grants all again leaves etcd with some ranges twice.
      before.roles.forEach((rights, name) => void rights.forEach((perm) => void store.apply([Roles.grantPermission, { name, perm }])));
      const kept = store.allowed().intersection(new Store(after).allowed());
      const oldOrNew = store.allowed().union(new Store(after).allowed());
      keptCount += kept.size;
      const shuffled = (stage: readonly Step[]) =>
        stage.reduce<Step[]>((all, step, at) => all.toSpliced(nextInt(prng, 0, at + 1), 0, step), []);
      for (const stepsMax of [nextInt(prng, 0, 30), Number.POSITIVE_INFINITY]) {
        for (const step of stagesBetween(store.access(), after).flatMap(shuffled).slice(0, stepsMax)) {
          store.apply(step);
          deepEqual([...kept.difference(store.allowed())], [], `seed ${seed}`);
          deepEqual([...store.allowed().difference(oldOrNew)], [], `seed ${seed}`);
        }
      }
      deepEqual(settingsOf(store.access()), settingsOf(after), `seed ${seed}`);
      deepEqual(stagesBetween(store.access(), after).flat(), [], `seed ${seed}`);
    }
    ok(keptCount > SEEDS, `only ${keptCount} rights were kept`);
  });
}

test("a range that etcd has twice is narrowed in both places", () => {
  const right = (permType: number, end: string): Permission => ({ permType, key: Buffer.from("a"), rangeEnd: Buffer.from(end) });
  const accessWith = (...rights: Permission[]): Access => ({
    users: new Map(),
    roles: new Map([["r", rightsByRange(rights)]]),
    quotas: new Map(),
    knowsQuotas: false,
  });
  const store = new Store(accessWith(right(0, "b"), right(2, "c")), true);
  store.apply([Roles.grantPermission, { name: "r", perm: right(2, "c") }]);
  store.apply([Roles.revokePermission, { name: "r", ...right(0, "b") }]);
  const after = accessWith(right(0, "c"));
  for (const step of stagesBetween(store.access(), after).flat()) {
    store.apply(step);
  }
  deepEqual(settingsOf(store.access()), settingsOf(after));
});
