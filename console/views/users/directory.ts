/** The users and roles, as far as the page may read them, and their rights in words. */
import { type Permission, Permission_Type } from "../../../src/api/gen/etcd/auth_pb.ts";
import { Auth } from "../../../src/api/gen/etcd/rpc_pb.ts";
import { hasServerCode } from "../../members/call-error.ts";
import { ROOT_ROLE } from "../../members/identity.ts";
import type { Members } from "../../members/members.ts";
import { contains } from "../../parts/contains.ts";
import { nameOf, shownText, textOf } from "../../parts/key-name.ts";

/** A range of keys: `words`, then `keys` as its first key and its end. */
export type Right = { readonly access: string; readonly words: string; readonly keys: readonly string[] };
export type User = { readonly name: string; readonly roles: readonly string[] };
export type Role = { readonly name: string; readonly rights: readonly Right[] };

export type Directory = {
  readonly isEnabled: boolean;
  readonly users: readonly User[];
  readonly roles: readonly Role[];
  /** How many are left out. */
  readonly moreUsers: number;
  readonly moreRoles: number;
};

/** Each one costs a call. */
const SHOWN_MAX = 200;
const ACCESS: Readonly<Record<number, string>> = {
  [Permission_Type.READ]: "read",
  [Permission_Type.WRITE]: "write",
  [Permission_Type.READWRITE]: "read and write",
};
const EVERYTHING: Right = { access: "everything", words: "all keys, users and members", keys: [] };

/** What was read at one revision of users and roles, so that a search asks only for those that it has not seen. */
type Known = {
  readonly isEnabled: boolean;
  readonly revision: bigint;
  readonly userNames: readonly string[];
  readonly roleNames: readonly string[];
  readonly users: Map<string, User>;
  readonly roles: Map<string, Role>;
};

/** Reads for one identity with its present roles. */
export class DirectoryReader {
  private readonly members: Members;
  private known: Known | undefined;

  constructor(members: Members) {
    this.members = members;
  }

  /** Those whose names contain `part`; a user without root gets only itself. */
  async read(part: string, signal: AbortSignal): Promise<Directory> {
    const { members } = this;
    const known = await this.refresh();
    const isWanted = (name: string): boolean => contains(shownText(name), part);
    const [userNames, roleNames] = [known.userNames.filter(isWanted), known.roleNames.filter(isWanted)];
    const users = await each(userNames, known.users, async (name) => ({
      name,
      roles: (await members.read(Auth.method.userGet, { name }, { signal })).roles,
    }));
    const roles = await each(roleNames, known.roles, async (name) => ({
      name,
      rights: name === ROOT_ROLE ? [EVERYTHING] : (await members.read(Auth.method.roleGet, { role: name }, { signal })).perm.map(rightOf),
    }));
    const [moreUsers, moreRoles] = [Math.max(0, userNames.length - SHOWN_MAX), Math.max(0, roleNames.length - SHOWN_MAX)];
    return { isEnabled: known.isEnabled, users, roles, moreUsers, moreRoles };
  }

  private async refresh(): Promise<Known> {
    const { members, known } = this;
    const { enabled: isEnabled, authRevision: revision } = await members.read(Auth.method.authStatus, {});
    if (known?.revision === revision && known.isEnabled === isEnabled) {
      return known;
    }
    const { user, isLimited, isRoot } = members.identity;
    const [userNames, roleNames] = isLimited
      ? [[user], (await members.read(Auth.method.userGet, { name: user })).roles]
      : isRoot
        ? [(await members.read(Auth.method.userList, {})).users, (await members.read(Auth.method.roleList, {})).roles]
        : [[], []];
    this.known = { isEnabled, revision, userNames, roleNames, users: new Map(), roles: new Map() };
    return this.known;
  }
}

/** One call at a time, so that the page's other calls get through. Leaves out what was deleted meanwhile. */
async function each<T>(names: readonly string[], known: Map<string, T>, read: (name: string) => Promise<T>): Promise<readonly T[]> {
  const all: T[] = [];
  for (const name of names.slice(0, SHOWN_MAX)) {
    try {
      const one = known.get(name) ?? (await read(name));
      known.set(name, one);
      all.push(one);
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
  const right = (words: string, ...keys: readonly (typeof from)[]): Right => ({
    access: ACCESS[permType] ?? "unknown",
    words,
    keys: keys.map(textOf),
  });
  if (end === "") {
    return right("the key", from);
  }
  if (end === "\0") {
    return from === "\0" || from === "" ? right("all keys") : right("all keys from", from);
  }
  const prefixEnd = from.replace(/([^\xff])\xff*$/, (_, last: string) => String.fromCharCode(last.charCodeAt(0) + 1));
  return end === prefixEnd ? right("keys that begin with", from) : right("keys from", from, end);
}
