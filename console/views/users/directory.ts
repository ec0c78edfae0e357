/** The users and roles, as far as the page may read them, and their rights in words. */
import { type Permission, Permission_Type } from "../../../src/api/gen/etcd/auth_pb.js";
import { Auth } from "../../../src/api/gen/etcd/rpc_pb.js";
import { hasServerCode } from "../../members/call-error.js";
import { ROOT_ROLE } from "../../members/identity.js";
import type { Members } from "../../members/members.js";
import { nameOf, textOf } from "../../parts/key-name.js";

/** A range of keys: `words`, then `keys` as its first key and its end. */
export type Right = { readonly access: string; readonly words: string; readonly keys: readonly string[] };
export type User = { readonly name: string; readonly roles: readonly string[] };
export type Role = { readonly name: string; readonly rights: readonly Right[] };

export type Directory = {
  readonly isEnabled: boolean;
  /** That of users and roles, before they were read. */
  readonly revision: bigint;
  readonly users: readonly User[];
  readonly roles: readonly Role[];
  /** The number of users and roles that are left out. */
  readonly more: number;
};

/** Each one costs a call. */
const SHOWN_MAX = 200;
const ACCESS = { [Permission_Type.READ]: "read", [Permission_Type.WRITE]: "write", [Permission_Type.READWRITE]: "read and write" };
const EVERYTHING: Right = { access: "everything", words: "all keys, users and members", keys: [] };

/** Reads those whose names contain `part`; a user without root gets only itself. `known` is returned while nothing has changed. */
export async function readDirectory(members: Members, part: string, known: Directory | undefined): Promise<Directory> {
  const { enabled: isEnabled, authRevision: revision } = await members.read(Auth.method.authStatus, {});
  if (known?.revision === revision && known.isEnabled === isEnabled) {
    return known;
  }
  const { user, isLimited, mayWrite } = members.identity;
  const [userNames, roleNames] = isLimited
    ? [[user], (await members.read(Auth.method.userGet, { name: user })).roles]
    : mayWrite
      ? [(await members.read(Auth.method.userList, {})).users, (await members.read(Auth.method.roleList, {})).roles]
      : [[], []];
  const [wantedUsers = [], wantedRoles = []] = [userNames, roleNames].map((names) => names.filter((name) => name.includes(part)));
  const users = await each(wantedUsers, async (name) => ({ name, roles: (await members.read(Auth.method.userGet, { name })).roles }));
  const roles = await each(wantedRoles, async (name) => ({
    name,
    rights: name === ROOT_ROLE ? [EVERYTHING] : (await members.read(Auth.method.roleGet, { role: name })).perm.map(rightOf),
  }));
  const more = Math.max(0, wantedUsers.length - SHOWN_MAX) + Math.max(0, wantedRoles.length - SHOWN_MAX);
  return { isEnabled, revision, users, roles, more };
}

/** One call at a time, so that the page's other calls get through. Leaves out what was deleted meanwhile. */
async function each<T>(names: readonly string[], read: (name: string) => Promise<T>): Promise<readonly T[]> {
  const all: T[] = [];
  for (const name of names.slice(0, SHOWN_MAX)) {
    try {
      all.push(await read(name));
    } catch (error) {
      if (!hasServerCode(error, "user-not-found", "role-not-found")) {
        throw error;
      }
    }
  }
  return all;
}

export function rightOf({ permType, key, rangeEnd }: Pick<Permission, "permType" | "key" | "rangeEnd">): Right {
  const [from, end] = [nameOf(key), nameOf(rangeEnd)];
  const right = (words: string, ...keys: readonly (typeof from)[]): Right => ({ access: ACCESS[permType], words, keys: keys.map(textOf) });
  if (end === "") {
    return right("the key", from);
  }
  if (end === "\0") {
    return from === "\0" || from === "" ? right("all keys") : right("all keys from", from);
  }
  const prefixEnd = from.replace(/([^\xff])\xff*$/, (_, last: string) => String.fromCharCode(last.charCodeAt(0) + 1));
  return end === prefixEnd ? right("keys that begin with", from) : right("keys from", from, end);
}
