/** Random requests of etcd's Auth service over few names, and of the services that random-requests.ts leaves out. */

import { Permission_Type } from "../../../src/api/gen/etcd/auth_pb.ts";
import { Election } from "../../../src/api/gen/etcd/election_pb.ts";
import { Lock } from "../../../src/api/gen/etcd/lock_pb.ts";
import { Auth, Cluster, Lease, Maintenance } from "../../../src/api/gen/etcd/rpc_pb.ts";
import { nextChance, type Prng } from "../../../src/base/prng.ts";
import { call, pick, type RandomRequests, type Request } from "./random-requests.ts";
import { isDoubledByEtcd, type Range } from "./users-exceptions.ts";

export const USERS = ["root", "ann", "bob", "çé 名"];
const ROLES = ["root", "staff", "guest", "a/b"];
const PASSWORDS = ["one", "twö:2", ""];
const { READ, WRITE, READWRITE } = Permission_Type;

export class RandomUsers {
  private readonly prng: Prng;
  private readonly data: RandomRequests;
  private readonly passwords = new Map<string, string>();
  /** The grants to roles that exist, the latest first. */
  private grants: Array<Range & { readonly role: string }> = [];
  private risksLeft = 12;

  constructor(prng: Prng, data: RandomRequests) {
    this.prng = prng;
    this.data = data;
  }

  /** Takes note of a request that succeeded. */
  learn({ method, request }: Request): void {
    const name = `${request["name"]}`;
    const hasPassword = (request["options"] as { noPassword: boolean } | undefined)?.noPassword !== true;
    if ((method === Auth.method.userAdd && hasPassword) || (method === Auth.method.userChangePassword && this.passwords.has(name))) {
      this.passwords.set(name, `${request["password"]}`);
    }
    if (method === Auth.method.userDelete) {
      this.passwords.delete(name);
    }
    if (method === Auth.method.roleGrantPermission) {
      const { key, rangeEnd } = request["perm"] as Range;
      this.grants.unshift({ role: name, key, rangeEnd });
    }
    if (method === Auth.method.roleDelete) {
      this.grants = this.grants.filter(({ role }) => role !== request["role"]);
    }
  }

  loginOf(name: string): { readonly name: string; readonly password: string } {
    return { name, password: this.passwords.get(name) ?? "" };
  }

  /** Only the first logins may fail, since Synod slows down after failures. */
  login(): Request {
    if (this.chance(0.2) && this.risksLeft-- > 0) {
      return call(Auth.method.authenticate, { name: this.name(USERS), password: pick(this.prng, PASSWORDS) });
    }
    const able = USERS.filter((name) => name === "root" || (this.passwords.get(name) ?? "") !== "");
    return call(Auth.method.authenticate, this.loginOf(pick(this.prng, able)));
  }

  administration(): Request {
    const { method } = Auth;
    const [user, role] = [this.name(USERS), this.name(ROLES)];
    // Root can always log in: nobody could end a run in which it cannot.
    const password = pick(this.prng, user === "root" ? PASSWORDS.slice(0, -1) : PASSWORDS);
    const noPassword = user !== "root" && this.chance(0.1);
    const perm = { ...this.range(), permType: pick(this.prng, [READ, WRITE, READWRITE, READWRITE]) };
    const granted = this.chance(0.8) && this.grants.length > 0 ? pick(this.prng, this.grants.slice(0, 8)) : { role, ...this.range() };
    const ofRole = this.grants.filter((grant) => grant.role === role);
    const weighted: ReadonlyArray<readonly [number, Request]> = [
      [6, call(method.authEnable, {})],
      [1, call(method.authDisable, {})],
      [3, call(method.authStatus, {})],
      [10, call(method.userAdd, { name: user, password, ...(this.chance(0.8) && { options: { noPassword } }) })],
      [6, call(method.userGet, { name: user })],
      [2, call(method.userList, {})],
      [2, call(method.userDelete, { name: user })],
      [2, call(method.userChangePassword, { name: user, password })],
      [14, call(method.userGrantRole, { user, role: role === "root" && this.chance(0.8) ? "staff" : role })],
      [2, call(method.userGrantRole, { user: "root", role: "root" })],
      [8, call(method.userRevokeRole, { name: user, role })],
      [8, call(method.roleAdd, { name: role })],
      [6, call(method.roleGet, { role })],
      [2, call(method.roleList, {})],
      [3, call(method.roleDelete, { role })],
      [isDoubledByEtcd(perm, ofRole) ? 0 : 16, call(method.roleGrantPermission, { name: role, ...(this.chance(0.97) && { perm }) })],
      [9, call(method.roleRevokePermission, granted)],
    ];
    return pick(
      this.prng,
      weighted.flatMap(([weight, request]) => Array<Request>(weight).fill(request)),
    );
  }

  /** Calls that never wait, and change nothing but keys and leases. */
  other(): Request {
    const { status, alarm, hash, hashKV } = Maintenance.method;
    return pick(this.prng, [
      ...[status, alarm, hash, hashKV, Cluster.method.memberList].map((method) => ({ method, request: {} })),
      call(Cluster.method.memberRemove, { ID: 1n }),
      call(Lock.method.unlock, { key: this.data.key() }),
      call(Election.method.leader, { name: Buffer.from("c") }),
      ...[1n, 2n, 77n].map((ID) => ({ method: Lease.method.leaseKeepAlive, request: { ID } }) as unknown as Request),
    ]);
  }

  private range(): Range {
    return this.chance(0.1) ? { key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) } : { key: this.data.key(), rangeEnd: this.data.end() };
  }

  private name(names: readonly string[]): string {
    return this.chance(0.03) ? "" : pick(this.prng, names);
  }

  private chance(probability: number): boolean {
    return nextChance(this.prng, probability);
  }
}
