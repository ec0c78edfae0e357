/** A worker's lease and its key under `workers/`. Its moves are made only while the store has that key. */
import { assert } from "../../base/assert.ts";
import { onAbort } from "../../grpc/abort.ts";
import type { HoldOptions } from "../api.ts";
import type { CallOptions } from "../calls/caller.ts";
import { bytes } from "../codecs.ts";
import { StoreError } from "../error.ts";
import { grantLease, type HeldLease } from "../hold/lease.ts";
import { runtime } from "../runtime.ts";
import { leaseText, Scope } from "../scope.ts";
import { commit, type Guard } from "../store/commit.ts";
import { put } from "../store/writes.ts";
import { Mirror } from "../watch/mirror.ts";
import { writtenAt } from "../wire/compares.ts";
import { type Compare, type KeyValue, KV } from "../wire/etcd.ts";
import { RUNNING, WORKERS } from "./layout.ts";
import { MOVES_MAX, type Move, operationOf } from "./moves.ts";
import { Roster } from "./roster.ts";

/** Which moves of a transaction the store has made. If it had only one claim, as its last move, `value` is that job's. */
export type Verdict = { readonly revision: number; readonly isMade: readonly boolean[]; readonly value: Uint8Array | undefined };
/** The names of the workers and the keys under `running/`, at one revision. */
export type Census = { readonly workers: ReadonlySet<string>; readonly claims: readonly KeyValue[] };

const NO_VALUE = new Uint8Array();

export class Registration<V> {
  readonly name: string;
  readonly lease: HeldLease;
  readonly guard: Guard;
  /** That of the queue, guarded by the worker's key. */
  readonly scope: Scope<V>;
  readonly roster = new Roster();
  /** Claims were sent whose outcome is not known. They may also be made later, until `endDoubt`. */
  isInDoubt = false;
  /** The revision that last wrote the worker's key. Claims name it, so writing the key again shuts out all that were sent before. */
  private writtenAt: number;

  static async join<V>(scope: Scope<V>, options: HoldOptions & { readonly signal: AbortSignal }): Promise<Registration<V>> {
    const lease = await grantLease(scope.core, scope.key(WORKERS), options);
    try {
      const [key, sentAt] = [scope.key(WORKERS + leaseText(lease.id)), runtime.steadyMs()];
      const fence = await put(scope, { key, value: NO_VALUE }, { lease: leaseText(lease.id), signal: options.signal });
      const registration = new Registration(scope, lease, { key, fence });
      registration.roster.onWritten(runtime.steadyMs() - sentAt);
      return registration;
    } catch (error) {
      void lease.release();
      throw error;
    }
  }

  private constructor(scope: Scope<V>, lease: HeldLease, guard: Guard) {
    this.name = leaseText(lease.id);
    this.lease = lease;
    this.guard = guard;
    this.scope = scope.guardedBy(guard);
    this.writtenAt = guard.fence;
  }

  /** A live copy of one folder of the queue, for as long as the lease lasts. */
  async mirror(folder: string, signal: AbortSignal): Promise<Mirror<Uint8Array>> {
    const scope = new Scope(this.scope.core, this.scope.prefix, bytes);
    const mirror = await Mirror.open(scope, scope.span({ prefix: folder }), { signal });
    onAbort(this.lease.signal, () => mirror.close());
    return mirror;
  }

  /** Keeps the roster current. An operator may delete our key or revoke its lease. */
  async followWorkers(onChange: (revision: number) => void, signal: AbortSignal): Promise<void> {
    const mirror = await this.mirror(WORKERS, signal);
    const update = (): void => {
      const names = [...mirror.entries.values()].flatMap((entry) => (entry?.lease === undefined ? [] : entry.key.slice(WORKERS.length)));
      if (names.includes(this.name)) {
        this.roster.update(names, this.name);
        onChange(mirror.revision);
      } else {
        this.lease.lose("its key was deleted");
      }
    };
    mirror.listeners.add(update);
    update();
  }

  /** Sends moves in one transaction. Undefined if `condition` does not hold. */
  async send(moves: readonly Move[], options: CallOptions, condition?: Compare): Promise<Verdict | undefined> {
    const { scope, guard } = this;
    const firstClaim = moves.findIndex(({ kind }) => kind === "claim");
    const hasClaims = firstClaim >= 0;
    assert(moves.length <= MOVES_MAX, "the moves fit into a transaction");
    assert(!(hasClaims && this.isInDoubt), "a worker claims only while it knows its claims");
    const txn = {
      compare: [...(hasClaims ? [writtenAt(guard.key, this.writtenAt)] : []), ...(condition === undefined ? [] : [condition])],
      success: moves.map((move, at) => operationOf(scope, move, at === firstClaim && at === moves.length - 1)),
      failure: [{ requestRange: { key: guard.key } }],
    };
    const sentAt = runtime.steadyMs();
    this.isInDoubt ||= hasClaims;
    const { succeeded, header, responses } = await commit(scope, txn, options).catch((error: unknown) => {
      this.isInDoubt &&= !(hasClaims && error instanceof StoreError && error.outcome === "not-applied");
      throw error;
    });
    this.isInDoubt &&= !hasClaims;
    this.roster.onWritten(runtime.steadyMs() - sentAt);
    if (succeeded) {
      const value = responses.at(-1)?.responseTxn?.responses.at(-1)?.responseRange?.kvs[0]?.value;
      return { revision: header.revision, isMade: responses.map(({ responseTxn }) => responseTxn?.succeeded === true), value };
    }
    const before = this.writtenAt;
    this.writtenAt = responses[0]?.responseRange?.kvs[0]?.modRevision ?? before; // a write of `endDoubt` may have come late
    return this.writtenAt === before ? undefined : await this.send(moves, options, condition);
  }

  /** Shuts out the claims that are in doubt. A census after this shows all that were made. */
  async endDoubt(options: CallOptions): Promise<void> {
    this.writtenAt = await put(this.scope, { key: this.guard.key, value: NO_VALUE }, { ...options, lease: this.name });
    this.isInDoubt = false;
  }

  async census(options: CallOptions): Promise<Census> {
    const { scope } = this;
    const success = [WORKERS, RUNNING].map((prefix) => ({ requestRange: scope.span({ prefix }) }));
    const { responses } = await scope.core.caller.read(KV.txn, { success }, options);
    const [workers = [], claims = []] = responses.map(({ responseRange }) => responseRange?.kvs);
    return { workers: new Set(workers.map(({ key }) => scope.nameOf(key).slice(WORKERS.length))), claims };
  }
}
