/**
 * One user's program. It logs in, writes, reads, watches and locks at any server, and tries what only root may. It goes on with tokens that
 * have ended, and without any, so that the checks see what a server makes of them.
 */

import { Admin } from "../../src/api/gen/admin_pb.ts";
import { Lock } from "../../src/api/gen/etcd/lock_pb.ts";
import { Auth, Lease, Watch } from "../../src/api/gen/etcd/rpc_pb.ts";
import { KeyValueStore } from "../../src/api/gen/keyvaluestore_pb.ts";
import { nextChance, nextInt, type Prng, splitPrng } from "../../src/base/prng.ts";
import { utf8Encode } from "../../src/base/utf8.ts";
import { errorText } from "../../src/core/kv/error.ts";
import { leaseId, type Operation, type OperationResult, prefixEnd } from "../../src/core/kv/model.ts";
import type { Command } from "../../src/core/kv/operations/command.ts";
import type { Metadata } from "../../src/grpc/terms/metadata.ts";
import { GRPC_STATUS } from "../../src/grpc/terms/status.ts";
import { type ApiClient, type Failure, type Options, type Result, revisionOf } from "../api/client.ts";
import { demandAnswer, show } from "../checkers/store/answers.ts";
import { type Replay, TENANT } from "../checkers/store/replay.ts";
import type { Asking, Proof, Right, RightsChecker } from "../checkers/store/rights.ts";
import { simPasswordHash } from "../engine/crypto.ts";
import type { Tally } from "../engine/tally.ts";
import { nameOf } from "../model/versions.ts";
import { Violation } from "../observer.ts";
import { pick } from "../scenario/random.ts";
import { DEADLINE_MS, KEYS, PASSWORDS, ROLES } from "./administrator.ts";
import { callKv, type Request } from "./kv-messages.ts";
import { partsAnswered, partsAsked } from "./parts.ts";
import { Requests } from "./requests.ts";
import { labelOf } from "./texts.ts";

const PAUSE_MS = 150;
const NAMED_KEYS = KEYS.map((bytes) => ({ name: nameOf(bytes), bytes }));
const WRITE_KINDS = ["put", "put", "put", "cas", "delete"] as const;
/** A stream gets this many requests, with a mean pause before each. */
const STREAM_REQUESTS = 6;
const STREAM_PAUSE_MS = 400;
/** The tenants share one lease for their keys. It ends often, because nobody renews it. Those of locks follow it. */
const SHARED_LEASE = 1n << 60n;
const LEASE_SECONDS = 2n;
const LOCK = utf8Encode(`${TENANT} lock`);
const QUEUE = { key: utf8Encode(`${TENANT} lock/`), rangeEnd: prefixEnd(utf8Encode(`${TENANT} lock/`)) };
/** A removal that names no cluster changes nothing. This refusal comes from behind the gate, so its caller has counted as root. */
const NO_TARGET = "The request names no target";
const DENIED = errorText("permission-denied");

/** A write that was sent. The log fills in `revision` if it changes something. */
export type Write = { readonly asking: Asking; revision?: number; isRefused?: boolean };

/** What the tenants of one cluster share. */
export interface Setting {
  readonly api: ApiClient;
  readonly replay: Replay;
  readonly rights: RightsChecker;
  readonly tally: Tally;
  readonly isStopped: boolean;
  /** See `Workload`. */
  readonly shape: number | undefined;
  /** A number that no other call has returned. */
  count(): number;
  pickServer(): number;
  asking(server: number, proof: Proof | undefined): Asking;
  /** When a signed token that was given by now has expired, at the latest. */
  expiry(): number;
  /** The store's revision at a server; 0 while it is down. */
  revisionAt(server: number): number;
  /** The administrator gives the user a password, now. */
  changePassword(name: string): void;
  sends(value: string, write: Write): void;
}

export class Tenant {
  private readonly name: string;
  private readonly setting: Setting;
  private readonly prng: Prng;
  /** Of every login so far, the newest last. */
  private readonly proofs: Proof[];
  private readonly requests: Requests;
  private isLoginDue = false;
  private session: string | undefined;
  private seq = 0;

  constructor(name: string, setting: Setting, proofs: Proof[], prng: Prng) {
    this.name = name;
    this.setting = setting;
    this.proofs = proofs;
    this.prng = prng;
    const newLabel = (): string => `${TENANT} write ${setting.count()}`;
    this.requests = new Requests({ newLabel, shape: setting.shape, keys: NAMED_KEYS, valueBytes: 0, mayReadStale: true }, splitPrng(prng));
  }

  start(): void {
    const isAdministrator = ROLES.get(this.name) === "root";
    this.repeat(PAUSE_MS, async (asking) => {
      if (this.isLoginDue || this.proofs.length === 0) {
        await this.login(asking);
      } else if (!isAdministrator) {
        await (nextChance(this.prng, 0.4) ? this.read(asking) : this.write(asking));
      }
    });
    if (isAdministrator) {
      // It waits for no answer: the servers that are cut off matter most, and they answer late.
      this.repeat(PAUSE_MS, async ({ server }) => {
        for (const proof of this.proofs.slice(-3)) {
          this.setting.api.spawn(() => this.removeMember(this.setting.asking(server, proof)));
        }
      });
    } else {
      this.repeat(STREAM_PAUSE_MS, (asking) => this.watch(asking));
      this.repeat(STREAM_PAUSE_MS, (asking) => this.lock(asking));
    }
  }

  /** Asks a server that has just started for what it can answer by itself, without a login and with an old one. */
  greet(server: number): void {
    const { setting, proofs, prng } = this;
    const proof = proofs.length === 0 || nextChance(prng, 0.5) ? undefined : pick(prng, proofs);
    setting.api.spawn(() => this.read(setting.asking(server, proof), true));
  }

  private repeat(pauseMs: number, act: (asking: Asking) => Promise<void>): void {
    const { setting, prng, proofs } = this;
    setting.api.spawn(async () => {
      while (await this.pause(pauseMs)) {
        const proof = nextChance(prng, 0.85) ? proofs.at(-1) : pick(prng, [undefined, ...proofs.slice(-3)]);
        await act(setting.asking(setting.pickServer(), proof));
      }
    });
  }

  /** Returns whether the tenants go on. */
  private async pause(meanMs: number): Promise<boolean> {
    await this.setting.api.sleep(nextInt(this.prng, 1, 2 * meanMs));
    return !this.setting.isStopped;
  }

  private async login(asking: Asking): Promise<void> {
    const { name, prng, setting } = this;
    const hash = setting.replay.model.users.all.find((user) => user.name === name)?.passwordHash;
    const right = PASSWORDS.find((one) => simPasswordHash(one) === hash);
    const login = { name, password: right === undefined || nextChance(prng, 0.1) ? pick(prng, PASSWORDS) : right };
    if (nextChance(prng, 0.2)) {
      setting.changePassword(name);
    }
    const result = await setting.api.call(asking.server, Auth.method.authenticate, login, { deadlineMs: DEADLINE_MS });
    if (result.ok) {
      const proof = setting.rights.loggedIn(asking, login, result.response.token, setting.expiry());
      this.proofs.push(proof);
      this.isLoginDue = false;
      this.note(`${proof.digests === null ? "signed" : "stored"} token`);
    } else if (this.proofs.length === 0) {
      await this.write(setting.asking(asking.server, undefined));
    }
  }

  private async read(asking: Asking, prefersStale = nextChance(this.prng, 0.5)): Promise<void> {
    const { api, rights } = this.setting;
    const drawn = this.requests.draw("get", pick(this.prng, NAMED_KEYS));
    const request = { ...drawn, isStale: prefersStale || drawn.isStale === true };
    const [what, right] = [show(request.operation), rightTo(request.operation)];
    const result = await callKv(api, asking.server, request, optionsOf(asking));
    if (result.ok) {
      const slot = request.isStale ? asking.known : asking.decided;
      rights.allowed(`answers ${what}`, asking, { slot, revision: result.response.revision }, right);
      this.onAnswer(asking, request, result.response);
      this.note("read");
    } else if (this.isDenied(asking, result, "read") && !request.isStale) {
      rights.denied(what, asking, right);
    }
  }

  /** A repeat has the number of another write, as if the program had lost count. */
  private async write(asking: Asking, isRepeat = false): Promise<void> {
    const { prng, setting } = this;
    const { api, rights } = setting;
    const drawn = this.requests.draw(pick(prng, WRITE_KINDS), pick(prng, NAMED_KEYS)).operation;
    const operation = drawn.kind === "put" && nextChance(prng, 0.3) ? { ...drawn, lease: leaseId(SHARED_LEASE) } : drawn;
    const isNumbered = this.session !== undefined && (isRepeat || nextChance(prng, 0.4));
    const options = { ...optionsOf(asking), metadata: isNumbered ? this.number(isRepeat) : [], ...this.impatience() };
    const value = firstValueOf(operation);
    const write: Write = { asking };
    value !== undefined && setting.sends(value, write);
    const result = await callKv(api, asking.server, { operation }, options);
    if (!isNumbered) {
      value !== undefined && demandOutcome(value, write, result);
      result.ok && this.onAnswer(asking, { operation }, result.response);
    } else if (!isRepeat && nextChance(prng, 0.4)) {
      await this.write(setting.asking(setting.pickServer(), asking.proof), true);
    }
    if (result.ok) {
      this.note(value !== undefined && write.revision === undefined ? "number used twice" : "write");
    } else if (result.text === errorText("lease-not-found")) {
      await api.call(asking.server, Lease.method.leaseGrant, { ID: SHARED_LEASE, TTL: LEASE_SECONDS }, optionsOf(asking));
    } else if (this.isDenied(asking, result, "write") && !isNumbered) {
      rights.denied(show(operation), asking, rightTo(operation));
    }
  }

  private onAnswer({ server }: Asking, request: Request, result: OperationResult): void {
    demandAnswer(this.setting.replay, { ...request, client: 0, server, start: 0, result });
    this.requests.note(partsAnswered(request, partsAsked(request, NAMED_KEYS), result, NAMED_KEYS), result.revision);
  }

  private async removeMember(asking: Asking): Promise<void> {
    const { api, rights } = this.setting;
    const change = { case: "remove", value: 1n } as const;
    const result = await api.call(asking.server, Admin.method.changeMembers, { change }, optionsOf(asking));
    if (result.ok || result.text.startsWith(NO_TARGET)) {
      rights.allowed("takes up the removal of a member", asking, { slot: asking.decided }, (users, id) => users.isRoot(id));
      this.note("call of root");
    } else {
      this.isDenied(asking, result, "call of root");
    }
  }

  /** One stream, which starts a watcher now and then. Some begin in the past. Its token must not have expired when it opens. */
  private async watch({ server, proof, isExpired }: Asking): Promise<void> {
    const { prng, setting } = this;
    const watchers: { readonly asking: Asking; readonly key: Uint8Array }[] = [];
    const stream = setting.api.open(server, Watch.method.watch, {
      token: proof?.token,
      onMessage: ({ watchId, created, canceled, cancelReason, events }) => {
        const watcher = watchers[Number(watchId) - 1];
        if (watcher !== undefined && (created || events.length > 0)) {
          const { key } = watcher;
          const asking = created ? watcher.asking : { ...watcher.asking, isExpired: () => false }; // what has started may go on
          const revision = Number(events.at(-1)?.kv?.modRevision ?? 0);
          const what = `${created ? "starts a watcher" : `tells revision ${revision}`} of ${nameOf(key)}`;
          setting.rights.allowed(what, asking, { slot: asking.known, revision }, (users, id) => users.may(id, "read", { key }));
          this.note(created ? "watcher" : "event");
        } else if (watcher !== undefined && canceled && cancelReason !== "") {
          this.note("watcher cancelled");
        }
      },
      onEnd: (failure) => failure !== null && this.isDenied(setting.asking(server, proof), failure, "stream"),
    });
    while (stream.isOpen && watchers.length < STREAM_REQUESTS) {
      const key = pick(prng, KEYS);
      const watchId = BigInt(watchers.push({ asking: { ...setting.asking(server, proof), isExpired }, key }));
      const startRevision = BigInt(nextChance(prng, 0.3) ? Math.max(1, setting.replay.revision - 5) : 0);
      stream.send({ requestUnion: { case: "createRequest", value: { key, watchId, startRevision } } });
      if (!(await this.pause(STREAM_PAUSE_MS))) {
        break;
      }
    }
    stream.cancel();
  }

  /** Waits for the lock and keeps it for a while, whatever becomes of its rights: by keep-alives, or by repeating the grant of its lease. */
  private async lock(asking: Asking): Promise<void> {
    const { prng, setting } = this;
    const { api, rights } = setting;
    const { server, proof } = asking;
    if (this.session === undefined) {
      const result = await api.call(server, KeyValueStore.method.registerSession, {}, optionsOf(asking));
      this.session = result.ok ? result.response.session.toBase64() : undefined;
      return;
    }
    const ID = SHARED_LEASE + BigInt(setting.count());
    const options = { ...optionsOf(asking), metadata: this.number(false) };
    const grant = () => api.call(server, Lease.method.leaseGrant, { ID, TTL: LEASE_SECONDS }, options);
    const granted = await grant();
    if (!granted.ok) {
      this.session = granted.status === GRPC_STATUS.FAILED_PRECONDITION || granted.text === DENIED ? undefined : this.session;
      return;
    }
    api.spawn(async () => {
      const waiting = setting.asking(server, proof);
      const result = await api.call(server, Lock.method.lock, { name: LOCK, lease: ID }, optionsOf(waiting));
      if (result.ok) {
        const right: Right = (users, id) => users.may(id, "read", QUEUE) && users.may(id, "write", QUEUE);
        rights.allowed("gives a lock", waiting, { slot: waiting.decided, revision: revisionOf(result.response) }, right);
        this.note("lock");
      }
    });
    await (nextChance(prng, 0.5) ? this.keepAlive(asking, ID) : this.repeatGrant(asking, ID, grant));
    await api.call(server, Lease.method.leaseRevoke, { ID }, optionsOf(asking));
  }

  private async keepAlive(asking: Asking, ID: bigint): Promise<void> {
    const renewals: (() => void)[] = [];
    const stream = this.setting.api.open(asking.server, Lease.method.leaseKeepAlive, {
      token: asking.proof?.token,
      onMessage: ({ TTL }) => {
        const onRenewed = renewals.shift();
        TTL > 0n && onRenewed?.();
      },
      onEnd: (failure) => failure !== null && this.isDenied(asking, failure, "renewal"),
    });
    for (let left = STREAM_REQUESTS; left > 0 && (await this.pause(STREAM_PAUSE_MS)) && stream.isOpen; left--) {
      renewals.push(this.renewal(asking, ID));
      stream.send({ ID });
    }
    stream.cancel();
  }

  private async repeatGrant(asking: Asking, ID: bigint, grant: () => Promise<Result<unknown>>): Promise<void> {
    for (let left = STREAM_REQUESTS; left > 0 && (await this.pause(STREAM_PAUSE_MS)); left--) {
      const onRenewed = this.renewal(asking, ID);
      const result = await grant();
      result.ok ? onRenewed() : this.isDenied(asking, result, "renewal");
    }
  }

  /** A renewal is asked for now. Returns the check of its success: it needs the right to each key that the server knew the lease to have. */
  private renewal({ server, proof }: Asking, ID: bigint): () => void {
    const { setting } = this;
    const [asking, revision] = [setting.asking(server, proof), setting.revisionAt(server)];
    return () => {
      const pairs = setting.replay.model.versions.at(setting.replay.revision, QUEUE);
      const held = pairs.filter(({ lease, modRevision }) => lease === ID && modRevision <= revision);
      const right: Right = (users, id) => held.every(({ key }) => users.may(id, "write", { key }));
      setting.rights.allowed(`renews lease ${ID.toString(16)}`, asking, { slot: asking.known }, right);
      this.note("renewal");
    };
  }

  /** It acknowledges answers late, so that a grant can be repeated. */
  private number(isRepeat: boolean): Metadata {
    this.seq += isRepeat ? 0 : 1;
    return [
      ["synod-session", this.session ?? ""],
      ["synod-seq", String(this.seq)],
      ["synod-first-unacked", String(Math.max(0, this.seq - 100))],
    ];
  }

  /** Some writes are given up while they are under way. */
  private impatience(): Options {
    return nextChance(this.prng, 0.1) ? { deadlineMs: pick(this.prng, [1, 5, 50]) } : {};
  }

  /** Whether a right was lacking. If it was the proof, the next call is a login. */
  private isDenied({ proof, isExpired }: Asking, { text }: Failure, what: string): boolean {
    if (text === DENIED) {
      this.note(`${what} denied`);
    } else if (text === errorText("user-empty")) {
      this.note("refused without a login");
    } else if (text === errorText("invalid-auth-token") || text === errorText("auth-revision-old")) {
      this.note(proof?.log !== this.setting.replay ? "token from before a recovery" : isExpired() ? "token expired" : "token ended");
      this.isLoginDue ||= proof === this.proofs.at(-1);
    }
    return text === DENIED;
  }

  private note(what: string): void {
    this.setting.tally.add(`users: ${what}`);
  }
}

/** The label by which a write is found in the log. Deletes have none. */
export function firstValueOf(command: Command | Operation): string | undefined {
  const put = command.kind === "txn" ? command.success[0] : command;
  return put?.kind === "put" ? labelOf(put.value) : undefined;
}

/** A put with a lease may always be denied: that depends on the other keys of the lease. */
function rightTo(operation: Operation): Right {
  return (users, id) => users.allows(id, operation, () => false);
}

function optionsOf({ proof }: Asking): Options {
  return { token: proof?.token, deadlineMs: DEADLINE_MS };
}

/** An answer is that of the log, and a write that was said not to be applied never is. */
function demandOutcome(value: string, write: Write, result: Result<OperationResult>): void {
  write.isRefused = !result.ok && (result.outcome === "not-applied" || result.text === DENIED);
  if (result.ok ? write.revision !== result.response.revision : write.isRefused && write.revision !== undefined) {
    const told = result.ok ? `revision ${result.response.revision}` : result.text;
    throw new Violation("rights", `${value} got ${told}; the log says ${write.revision === undefined ? "nothing of it" : write.revision}`);
  }
}
