/** Users, roles and tokens in the reference model: lists that are searched, and no merged ranges. */
import { byteString } from "../../src/base/bytes.ts";
import {
  type Access,
  type AuthChange,
  FIRST_USER,
  NOBODY,
  OPERATOR,
  type Permission,
  SERVER,
  STRANGER,
} from "../../src/core/kv/auth/model.ts";
import type { KvErrorKind } from "../../src/core/kv/error.ts";
import type { LeaseId, Operation } from "../../src/core/kv/model.ts";
import type { Command, Signature } from "../../src/core/kv/operations/command.ts";
import { Refused } from "./rules.ts";

export type User = {
  readonly id: number;
  readonly name: string;
  passwordHash: string;
  passwordRevision: number;
  readonly roles: Set<string>;
};
type Keys = { readonly key: Uint8Array; readonly rangeEnd?: Uint8Array | undefined };

/** Keys are compared as strings of their bytes. This one is above them all. */
const INFINITY = "\uffff";

function spanOf({ key, rangeEnd }: Keys): readonly [string, string] {
  const from = byteString(key);
  const end = rangeEnd === undefined ? "" : byteString(rangeEnd);
  return [from, end === "" ? `${from}\0` : end === "\0" ? INFINITY : end];
}

function refuseIf(condition: boolean, kind: KvErrorKind): void {
  if (condition) {
    throw new Refused(kind);
  }
}

function found<T>(value: T | undefined, kind: KvErrorKind): T {
  refuseIf(value === undefined, kind);
  return value as T;
}

export class Users {
  isEnabled = false;
  revision = 1;
  all: User[] = [];
  /** Permissions by role, and by their range. */
  readonly roles = new Map<string, Map<string, Permission>>();
  tokens: { readonly digest: string; readonly user: number }[] = [];
  private nextUser: number = FIRST_USER;

  /** The start of a cluster with a root password. */
  beginWithRoot(): void {
    this.change({ kind: "addUser", name: "root", passwordHash: new Uint8Array(), noPassword: false });
    this.change({ kind: "addRole", role: "root" });
    this.change({ kind: "grantRole", name: "root", role: "root" });
    this.change({ kind: "enable" });
    this.named("root").passwordRevision = this.revision;
  }

  /** The users as they are now. */
  copy(): Users {
    const all = this.all.map((user) => ({ ...user, roles: new Set(user.roles) }));
    const roles = new Map([...this.roles].map(([name, permissions]) => [name, new Map(permissions)]));
    return Object.assign(new Users(), { isEnabled: this.isEnabled, all, roles, tokens: [...this.tokens] });
  }

  /** Steps from permission to permission until the range ends. */
  may(caller: number, access: Access, keys: Keys): boolean {
    if (!this.isEnabled || this.isRoot(caller)) {
      return true;
    }
    const spans = [...(this.all.find(({ id }) => id === caller)?.roles ?? [])]
      .flatMap((role) => [...(this.roles.get(role)?.values() ?? [])])
      .filter(({ type }) => type.includes(access))
      .map(spanOf);
    const [first, end] = spanOf(keys);
    let at = first === "" ? "\0" : first;
    do {
      const span = spans.find(([from, to]) => from <= at && at < to);
      if (span === undefined) {
        return false;
      }
      at = span[1];
    } while (at < end);
    return true;
  }

  /** Throws unless the command may run. `owners` are those of the sessions that it uses or closes. */
  check(signature: Signature, command: Command, owners: readonly number[], keysOf: (lease: LeaseId) => readonly Uint8Array[]): void {
    if (!this.isEnabled) {
      return;
    }
    const { caller, passwordStamp } = signature;
    const user = this.all.find(({ id }) => id === caller);
    refuseIf(user !== undefined && user.passwordRevision !== passwordStamp, "invalid-auth-token");
    const isForRoot =
      command.kind === "compact" ||
      command.kind === "setPrefixQuota" ||
      (command.kind === "auth" && !["login", "endTokens", "renewTokens"].includes(command.change.kind));
    refuseIf(isForRoot && caller === STRANGER, "user-not-found");
    const mayEnd = (lease: LeaseId): boolean => keysOf(lease).every((key) => this.may(caller, "write", { key }));
    const isAllowed = isForRoot ? this.isRoot(caller) : this.allows(caller, command, mayEnd);
    refuseIf(
      !isAllowed || owners.some((owner) => owner !== NOBODY && owner !== caller),
      caller === NOBODY ? "user-empty" : "permission-denied",
    );
  }

  change(change: AuthChange, level = Number.POSITIVE_INFINITY): void {
    const isRootKept =
      this.isEnabled && ("name" in change ? change.name : "root") === "root" && ("role" in change ? change.role : "root") === "root";
    refuseIf(isRootKept && ["deleteUser", "revokeRole", "deleteRole"].includes(change.kind), "invalid-auth-management");
    const isCounted =
      "name" in change ? this.changeUser(change) : "role" in change ? this.changeRole(change) : this.changeRest(change, level);
    this.revision += isCounted ? 1 : 0;
  }

  allows(caller: number, command: Command | Operation, mayEnd: (lease: LeaseId) => boolean): boolean {
    const isKnown = (caller !== NOBODY && caller < FIRST_USER) || this.all.some(({ id }) => id === caller);
    switch (command.kind) {
      case "range":
        return this.may(caller, "read", command);
      case "put":
      case "deleteRange": {
        const isLeaseOwn = command.kind !== "put" || (command.lease ?? 0n) === 0n || mayEnd(command.lease as LeaseId);
        return this.may(caller, "write", command) && (command.prevKv !== true || this.may(caller, "read", command)) && isLeaseOwn;
      }
      case "txn":
        return (
          isKnown &&
          command.compares.every((compare) => this.may(caller, "read", compare)) &&
          [...command.success, ...command.failure].every((inner) => this.allows(caller, inner, mayEnd))
        );
      case "revokeLease":
        return isKnown && (command.lease === 0n || mayEnd(command.lease));
      case "grantLease":
      case "closeSession":
        return isKnown;
      case "registerSession":
        return isKnown || command.secret.length === 0;
      case "auth":
        return command.change.kind === "login" || caller === SERVER;
      default:
        return true;
    }
  }

  isRoot(caller: number): boolean {
    return caller === SERVER || caller === OPERATOR || this.all.some(({ id, roles }) => id === caller && roles.has("root"));
  }

  private named(name: string): User {
    return found(
      this.all.find((user) => user.name === name),
      "user-not-found",
    );
  }

  /** These three return whether the auth revision rises. */
  private changeUser(change: Extract<AuthChange, { name: string }>): boolean {
    const { name } = change;
    const passwordHash = "passwordHash" in change ? byteString(change.passwordHash) : "";
    if (change.kind === "addUser") {
      refuseIf(name === "", "user-empty");
      refuseIf(
        this.all.some((user) => user.name === name),
        "user-exists",
      );
      this.all.push({ id: this.nextUser++, name, passwordHash, passwordRevision: this.revision + 1, roles: new Set() });
      return true;
    }
    const user = this.named(name);
    if (change.kind === "grantRole") {
      refuseIf(change.role !== "root" && !this.roles.has(change.role), "role-not-found");
      return user.roles.size < user.roles.add(change.role).size;
    }
    if (change.kind === "revokeRole") {
      refuseIf(!user.roles.delete(change.role), "role-not-granted");
      return true;
    }
    this.tokens = this.tokens.filter((token) => token.user !== user.id);
    user.passwordHash = passwordHash;
    user.passwordRevision = this.revision + 1;
    this.all = this.all.filter((other) => other !== user || change.kind === "changePassword");
    return true;
  }

  private changeRole(change: Exclude<Extract<AuthChange, { role: string }>, { name: string }>): boolean {
    const { role } = change;
    if (change.kind === "addRole") {
      refuseIf(role === "", "role-empty");
      refuseIf(this.roles.has(role), "role-exists");
      this.roles.set(role, new Map());
    } else if (change.kind === "deleteRole") {
      refuseIf(!this.roles.delete(role), "role-not-found");
      for (const user of this.all) {
        user.roles.delete(role);
      }
    } else if (change.kind === "grantPermission") {
      const { permission } = change;
      const [from, end] = spanOf(permission);
      refuseIf(from === "" || from >= end, "invalid-auth-management");
      found(this.roles.get(role), "role-not-found").set(`${permission.key} ${permission.rangeEnd}`, permission);
    } else {
      refuseIf(!found(this.roles.get(role), "role-not-found").delete(`${change.key} ${change.rangeEnd}`), "permission-not-granted");
    }
    return true;
  }

  private changeRest(change: Exclude<AuthChange, { name: string } | { role: string }>, level: number): boolean {
    const { isEnabled } = this;
    if (change.kind === "enable") {
      const root = this.all.find(({ name }) => name === "root");
      refuseIf(!found(root, "root-user-missing").roles.has("root"), "root-role-missing");
      this.isEnabled = true;
    } else if (change.kind === "disable") {
      this.isEnabled = false;
      this.tokens = [];
      for (const user of isEnabled && level >= 11 ? this.all : []) {
        user.passwordRevision = this.revision + 1;
      }
    } else if (change.kind === "login") {
      const { user, passwordRevision, digest } = change;
      refuseIf(!isEnabled, "auth-not-enabled");
      refuseIf(!this.all.some((one) => one.id === user && one.passwordRevision === passwordRevision), "auth-failed");
      this.tokens = [...this.tokens.filter((token) => token.digest !== digest), { digest, user }];
    } else if (change.kind === "endTokens") {
      this.tokens = this.tokens.filter(({ digest }) => !change.digests.includes(digest));
    } else if (change.kind === "renewTokens") {
      for (const renewed of change.digests) {
        this.tokens.sort((a, b) => Number(a.digest === renewed) - Number(b.digest === renewed));
      }
    }
    return isEnabled && !this.isEnabled;
  }
}
