/**
 * Users that log in, write, read and watch at any server, and an operator who keeps changing their rights and passwords and switches
 * users off and on. They use a server as its API does: a token becomes a caller on the server's own state.
 */
import { nextChance, nextInt, type Prng } from "../../src/base/prng.js";
import { utf8Encode } from "../../src/base/utf8.js";
import { type AuthChange, type Caller, NOBODY, OPERATOR, SERVER } from "../../src/kv/auth/model.js";
import { checkRange, stampOf } from "../../src/kv/auth/rights.js";
import { leaseId, type Operation, prefixEnd } from "../../src/kv/model.js";
import type { Command } from "../../src/kv/operations/command.js";
import type { Reply } from "../../src/kv/operations/reply.js";
import type { Server } from "../../src/server/server.js";
import { Watcher } from "../../src/server/watch/watcher.js";
import { type Replay, TENANT } from "../checkers/store/replay.js";
import { RightsChecker } from "../checkers/store/rights.js";
import type { Cluster } from "../cluster/cluster.js";
import { Violation } from "../observer.js";
import { pick } from "../scenario/random.js";

const NAMES = ["ann", "bob"];
/** Mean pauses, and the time that a server gets for a request. */
const TENANT_PAUSE_MICROS = 120_000;
const OPERATOR_PAUSE_MICROS = 250_000;
const WATCH_MICROS = 3_000_000;
const TIMEOUT_MICROS = 3_000_000;
/** The tenants share one lease. It ends often, because nobody renews it. */
const LEASE = leaseId(1n << 60n);
const LEASE_SECONDS = 2;

const NO_BYTES = new Uint8Array(0);
const KEYS = ["a", "b", "c"].map((name) => utf8Encode(`${TENANT} ${name}`));
const ALL = { key: utf8Encode(TENANT), rangeEnd: prefixEnd(utf8Encode(TENANT)) };

type World = Pick<Cluster, "engine" | "machines" | "tally" | "monitor" | "server">;

export class Tenants {
  private readonly cluster: World;
  private readonly prng: Prng;
  private readonly checker: RightsChecker;
  /** The digest of each user's last token. */
  private readonly tokens = new Map<string, string>();
  private count = 0;
  private isStopped = false;

  constructor(cluster: World, replay: Replay, prng: Prng) {
    this.cluster = cluster;
    this.prng = prng;
    this.checker = new RightsChecker(replay);
  }

  start(): void {
    this.repeat(OPERATOR_PAUSE_MICROS, (server) => this.manage(server));
    for (const name of NAMES) {
      this.repeat(TENANT_PAUSE_MICROS, (server) => this.act(server, name));
    }
  }

  stop(): void {
    this.isStopped = true;
  }

  /** Runs `work` in the process of a random server, again and again. */
  private repeat(pauseMicros: number, work: (server: Server) => void): void {
    const { cluster, prng } = this;
    cluster.engine.after(nextInt(prng, 1, 2 * pauseMicros), () => {
      if (this.isStopped) {
        return;
      }
      const { server, host } = pick(prng, cluster.machines);
      host?.enter(() => server !== null && work(server));
      this.repeat(pauseMicros, work);
    });
  }

  /** Adds what the server lacks. Then a tenant gets or loses something. */
  private manage(server: Server): void {
    const { prng } = this;
    const { auth } = server.store;
    const name = pick(prng, NAMES);
    const range = nextChance(prng, 0.2) ? ALL : { key: pick(prng, KEYS), rangeEnd: NO_BYTES };
    const grant: AuthChange = {
      kind: "grantPermission",
      role: name,
      permission: { type: pick(prng, ["read", "write", "readwrite"]), ...range },
    };
    const revoke: AuthChange = { kind: "revokePermission", role: name, ...range };
    const rare = pick<AuthChange>(prng, [
      { kind: "changePassword", name, passwordHash: utf8Encode(`hash ${this.count++}`) },
      { kind: "endTokens", digests: [this.tokens.get(name) ?? ""] },
      { kind: "revokeRole", name, role: name },
      { kind: "deleteRole", role: name },
      { kind: "deleteUser", name },
      { kind: "disable" },
    ]);
    const lacking = ["root", ...NAMES].flatMap((one): AuthChange[] =>
      auth.users.get(one)?.roles.includes(one) === true
        ? []
        : [
            { kind: "addUser", name: one, passwordHash: utf8Encode("hash"), noPassword: false },
            { kind: "addRole", role: one },
            { kind: "grantRole", name: one, role: one },
          ],
    );
    const enabling: AuthChange[] = auth.isEnabled ? [] : [{ kind: "enable" }];
    for (const change of [...lacking, ...enabling, pick(prng, [grant, grant, revoke, rare])]) {
      this.submit(server, change.kind === "endTokens" ? SERVER : OPERATOR, { kind: "auth", change }, (reply) => {
        if (reply.kind === "auth") {
          this.checker.acknowledged = Math.max(this.checker.acknowledged, reply.slot);
          this.cluster.tally.add(`users: ${change.kind}`);
        }
      });
    }
  }

  private act(server: Server, name: string): void {
    const { auth } = server.store;
    const caller = auth.isEnabled ? auth.tokens.get(this.tokens.get(name) ?? "")?.user : NOBODY;
    const dice = nextInt(this.prng, 0, 20);
    if (caller === undefined) {
      this.login(server, name);
    } else if (dice < 12) {
      this.write(server, caller);
    } else if (dice < 17) {
      this.read(server, caller);
    } else if (dice < 19) {
      this.watch(server, caller);
    } else {
      this.submit(server, caller, { kind: "grantLease", lease: LEASE, ttlSeconds: LEASE_SECONDS }, () => {});
    }
  }

  private login(server: Server, name: string): void {
    const user = server.store.auth.users.get(name);
    const digest = `token ${this.count++}`;
    if (user !== undefined) {
      const change = { kind: "login", user: user.id, passwordRevision: user.passwordRevision, digest } as const;
      this.submit(server, NOBODY, { kind: "auth", change }, (reply) => {
        this.cluster.tally.add(reply.kind === "auth" ? "users: login" : "users: login refused");
        if (reply.kind === "auth") {
          this.tokens.set(name, digest);
        }
      });
    }
  }

  private write(server: Server, caller: Caller): void {
    const { prng, checker } = this;
    const value = `${TENANT} write ${this.count++}`;
    const options = pick(prng, [{}, {}, { prevKv: true }, { lease: LEASE }]);
    const put = { kind: "put", key: pick(prng, KEYS), value: utf8Encode(value), ...options } as const;
    const nested: Operation = { kind: "txn", compares: [], success: [], failure: [{ kind: "range", key: pick(prng, KEYS) }] };
    const command: Command = nextChance(prng, 0.6) ? put : { kind: "txn", compares: [], success: [put, nested], failure: [] };
    const since = checker.acknowledged;
    const signature = { caller, passwordStamp: stampOf(server.store.auth, caller) };
    this.submit(server, caller, command, (reply) => {
      const where = checker.written(value, since, reply, (users) => users.refuses(signature, command));
      this.cluster.tally.add(reply.kind === "error" ? `users: ${reply.error.kind} ${where}` : "users: write");
    });
  }

  private read(server: Server, caller: Caller): void {
    const keys = nextChance(this.prng, 0.2) ? ALL : { key: pick(this.prng, KEYS) };
    const since = this.checker.acknowledged;
    const answer = (): number => {
      const isAllowed = checkRange(server.store.auth, caller, "read", keys) === undefined;
      const what = `read ${isAllowed ? "allowed" : "refused"}`;
      this.cluster.tally.add(`users: ${what}`);
      this.guard(() =>
        this.checker.demand(`${what} for caller ${caller}`, since, (users) => users.may(caller, "read", keys) === isAllowed),
      );
      return 0;
    };
    server.read({ deadline: server.nowMicros() + TIMEOUT_MICROS, answer, fail: () => {} });
  }

  /** Watches a key until the right is lost or some time has passed. No event may come while the server knows of the loss. */
  private watch(server: Server, caller: Caller): void {
    const key = pick(this.prng, KEYS);
    const mayRead = (): boolean => checkRange(server.store.auth, caller, "read", { key }) === undefined;
    if (!mayRead()) {
      return;
    }
    const { store } = server;
    const onEvents = (_events: unknown, revision: number): boolean => {
      if (!mayRead()) {
        this.cluster.monitor.fail(new Violation("rights", `caller ${caller} is told of revision ${revision} after it has lost the right`));
      }
      return true;
    };
    const interest = { key, puts: true, deletes: true, withPrevious: false };
    const watcher = server.watches.watch(interest, 0, { onEvents, onCompacted: () => {}, onEnd: () => {} });
    if (!(watcher instanceof Watcher)) {
      return;
    }
    const end = (): void => {
      unsubscribe();
      server.watches.end(watcher);
    };
    const unsubscribe = server.rights.onRightsChanged(() => {
      if (!mayRead()) {
        this.cluster.tally.add(store === server.store ? "users: watch ended" : "users: watch ended by a snapshot");
        end();
      }
    });
    const { host } = this.cluster.machines.find((machine) => machine.server === server) ?? {};
    this.cluster.engine.after(WATCH_MICROS, () => host?.enter(end));
  }

  private submit(server: Server, caller: Caller, command: Command, done: (reply: Reply) => void): void {
    const waiter = { deadline: server.nowMicros() + TIMEOUT_MICROS, done: (reply: Reply) => this.guard(() => done(reply)), fail: () => {} };
    server.submit(command, waiter, undefined, caller);
  }

  /** A finding of the checker must not reach the server in whose turn the answer came. */
  private guard(work: () => void): void {
    try {
      work();
    } catch (error) {
      this.cluster.monitor.fail(error);
    }
  }
}
