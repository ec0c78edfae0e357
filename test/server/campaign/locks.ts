/**
 * Contenders take locks as etcd's clients do: a key is put if it is absent, with a lease that the holder renews. Holders in turn give the
 * lock back, or only stop renewing, as if they had died.
 *
 * A holder believes in its lock for as long as PROTOCOL §5.3, rule L5 allows. No alarm may be false, however slow the machine and whatever
 * server is stopped. So all times are of this process's monotonic clock: a belief counts from before its request was sent, and an answer
 * that contradicts one counts from its arrival.
 */
import { KV, Lease } from "../../../src/api/gen/etcd/rpc_pb.ts";
import { ApiCalls, believedUntil } from "../../support/api-client.ts";
import { pause, until } from "../../support/wait.ts";

const LOCKS = 2;
const CONTENDERS = 3;
const TTL_SECONDS = 5n;
const STEP_MS = 300;
/** Renewals of one holder: it holds its lock for three seconds where all goes well. */
const RENEWALS = 10;

export class Locks {
  /** Two that held one lock at the same time, or a lease that ended too early. */
  readonly violations: string[] = [];
  private readonly locks: readonly Lock[];
  private readonly calls: ApiCalls;
  private readonly work: Promise<unknown>;
  private isOver = false;

  /** The contenders begin at once, through all servers. */
  constructor(endpoints: readonly string[], token = "") {
    this.calls = new ApiCalls(endpoints, token);
    this.locks = Array.from({ length: LOCKS }, (_, n) => new Lock(`lock ${n}`, this.violations));
    this.work = Promise.all(this.locks.flatMap((lock) => Array.from({ length: CONTENDERS }, (_, first) => this.contend(lock, first))));
  }

  get taken(): number {
    return this.locks.reduce((total, { taken }) => total + taken, 0);
  }

  /** Waits until each lock was taken twice more: once from a holder that gave it back, once from one that only stopped renewing. */
  async awaitChanges(withinMs: number): Promise<void> {
    const goals = this.locks.map(({ taken }) => taken + 2);
    const areTaken = (): true | null => (this.locks.every(({ taken }, n) => taken >= (goals[n] ?? 0)) ? true : null);
    await until("every lock to be taken from its holder, and again from the next", areTaken, withinMs);
  }

  async stop(): Promise<void> {
    this.isOver = true;
    await this.work;
    this.calls.close();
  }

  /** One contender's life. It goes on at the next server after a call without an answer. */
  private async contend(lock: Lock, first: number): Promise<void> {
    for (let server = first; !this.isOver; await pause(STEP_MS)) {
      server += (await this.tryToHold(lock, server)) ? 0 : 1;
    }
  }

  /**
   * False if the server did not answer. A grant is never repeated under the same id: if it arrived late, after the lease had ended, the
   * lease would live again without its key, and the holder would believe in a lock that it lost.
   */
  private async tryToHold(lock: Lock, server: number): Promise<boolean> {
    const { key } = lock;
    const found = await this.calls.call(server, KV.method.range, { key });
    if (found?.count !== 0n) {
      return found !== null;
    }
    const sentAt = performance.now();
    const granted = await this.calls.call(server, Lease.method.leaseGrant, { TTL: TTL_SECONDS });
    const lease = granted?.ID ?? 0n;
    const compare = [{ key, targetUnion: { case: "version", value: 0n } }] as const;
    const success = [{ request: { case: "requestPut", value: { key, lease } } }] as const;
    const put = granted && (await this.calls.call(server, KV.method.txn, { compare: [...compare], success: [...success] }));
    if (put?.succeeded === true) {
      lock.taken++;
      lock.believe(lease, believedUntil(sentAt, granted?.TTL ?? 0n));
      await this.hold(lock, { lease, server, givesBack: lock.taken % 2 === 0 });
    }
    return put !== null;
  }

  private async hold(lock: Lock, holding: { readonly lease: bigint; readonly server: number; readonly givesBack: boolean }): Promise<void> {
    const { lease, givesBack } = holding;
    for (let renewals = 0, { server } = holding; renewals < RENEWALS && !this.isOver; await pause(STEP_MS)) {
      const sentAt = performance.now();
      const answer = await this.calls.call(server, Lease.method.leaseKeepAlive, { ID: lease });
      if (answer === null) {
        server++;
      } else if (answer.TTL > 0n) {
        renewals++;
        lock.believe(lease, believedUntil(sentAt, answer.TTL));
      } else {
        return lock.lose(lease);
      }
    }
    if (givesBack) {
      lock.giveBack(lease);
      await this.calls.call(holding.server, Lease.method.leaseRevoke, { ID: lease });
    }
  }
}

/** A lock and the holder that believes in it. A second one at the same time is a violation. */
class Lock {
  readonly key: Uint8Array;
  taken = 0;
  private readonly name: string;
  private readonly violations: string[];
  private holder = 0n;
  private believedUntil = 0;

  constructor(name: string, violations: string[]) {
    this.name = name;
    this.key = new TextEncoder().encode(name);
    this.violations = violations;
  }

  /** The holder of `lease` was told just now that the lock is its own; perhaps too late to believe it. */
  believe(lease: bigint, untilMs: number): void {
    if (untilMs <= performance.now()) {
      return;
    }
    if (lease !== this.holder) {
      this.judge(`was held under lease ${lease} as well`);
    }
    this.holder = lease;
    this.believedUntil = untilMs;
  }

  /** The holder of `lease` was told just now that this has ended. */
  lose(lease: bigint): void {
    if (lease === this.holder) {
      this.judge("lost its lease");
    }
  }

  /** The holder of `lease` stops believing; to be called before any server is told. */
  giveBack(lease: bigint): void {
    this.believedUntil = lease === this.holder ? 0 : this.believedUntil;
  }

  private judge(what: string): void {
    const left = Math.round(this.believedUntil - performance.now());
    if (left > 0) {
      this.violations.push(`${this.name} ${what}, ${left} ms before the holder under lease ${this.holder} had to stop believing in it`);
    }
  }
}
