/** An operator who holds the secret. It turns users on under running clients, and keeps changing their rights and passwords. */

import type { Permission_Type } from "../../src/api/gen/etcd/auth_pb.ts";
import { Auth } from "../../src/api/gen/etcd/rpc_pb.ts";
import { nextChance, nextInt, type Prng } from "../../src/base/prng.ts";
import { utf8Encode } from "../../src/base/utf8.ts";
import { prefixEnd } from "../../src/core/kv/model.ts";
import type { ApiClient } from "../api/client.ts";
import { TENANT } from "../checkers/store/replay.ts";
import { simPasswordHash } from "../engine/crypto.ts";
import type { Users } from "../model/users.ts";
import { pick } from "../scenario/random.ts";

/** Each user, with its role. */
export const ROLES: ReadonlyMap<string, string> = new Map([
  ["ann", "ann"],
  ["bob", "bob"],
  ["ops", "root"],
]);
export const KEYS = ["a", "b", "c"].map((name) => utf8Encode(`${TENANT} ${name}`));
export const ALL_KEYS = { key: utf8Encode(TENANT), rangeEnd: prefixEnd(utf8Encode(TENANT)) };
export const DEADLINE_MS = 2000;
/** A user's password is one of these. So the same one is sometimes set again. */
export const PASSWORDS = ["one", "two", "three"];

const READ_WRITE = 2;
const { method } = Auth;

/** Adds what the `users` of the log lack, and then gives or takes something. It waits for no answer. */
export function administer(api: ApiClient, server: number, users: Users, prng: Prng): void {
  const call: ApiClient["call"] = (...[at, rpc, request]) => api.call(at, rpc, request, { deadlineMs: DEADLINE_MS });
  for (const [name, role] of [["root", "root"] as const, ...ROLES]) {
    const user = users.all.find((one) => one.name === name);
    if (user === undefined) {
      void call(server, method.userAdd, { name, password: pick(prng, PASSWORDS) });
    } else if (!user.roles.has(role) && (name === "root" || nextChance(prng, 0.5))) {
      void call(server, method.userGrantRole, { user: name, role });
    }
    if (role !== "root" && !users.roles.has(role)) {
      void call(server, method.roleAdd, { name: role });
      void call(server, method.roleGrantPermission, { name: role, perm: { permType: READ_WRITE, ...ALL_KEYS } });
    }
  }
  if (!users.isEnabled) {
    void call(server, method.authEnable, {});
  }
  const [name, role] = pick(prng, [...ROLES]);
  const own = pick(prng, ["ann", "bob"]);
  const keys = nextChance(prng, 0.5) ? ALL_KEYS : { key: pick(prng, KEYS) };
  const permType = keys === ALL_KEYS && nextChance(prng, 0.4) ? READ_WRITE : (nextInt(prng, 0, READ_WRITE + 1) as Permission_Type);
  const grant = () => call(server, method.roleGrantPermission, { name: own, perm: { permType, ...keys } });
  const revoke = () => call(server, method.roleRevokePermission, { role: own, ...keys });
  const rare = pick<() => unknown>(prng, [
    () => call(server, method.userChangePassword, { name, password: pick(prng, PASSWORDS) }),
    () => call(server, method.userRevokeRole, { name, role }),
    () => call(server, method.userDelete, { name }),
    () => (nextChance(prng, 0.5) ? call(server, method.roleDelete, { role: own }) : call(server, method.authDisable, {})),
  ]);
  pick(prng, [grant, grant, revoke, rare])();
}

/** It brings the hash, so that the change is as quick as a login. */
export function changePassword(api: ApiClient, server: number, name: string, prng: Prng): void {
  const hashedPassword = utf8Encode(simPasswordHash(pick(prng, PASSWORDS))).toBase64();
  void api.call(server, method.userChangePassword, { name, hashedPassword }, { deadlineMs: DEADLINE_MS });
}
