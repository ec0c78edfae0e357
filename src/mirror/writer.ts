/**
 * Makes the source's revisions in the target. A revision counts only if the answer to its request names it, or the target's history shows
 * the same events. It must never repair a difference.
 */
import { hasCode, messageOf } from "../client/checks.ts";
import { StoreError } from "../client/error.ts";
import { within } from "../client/waiting.ts";
import { Empty } from "../client/wire/etcd.ts";
import { method } from "../client/wire/protobuf.ts";
import { type Source, whileAlive } from "../follow/cluster.ts";
import { type Change, ChangeBuilder, hashOf } from "./change.ts";
import type { Feed } from "./feed.ts";
import type { Leases } from "./leases.ts";
import { GLANCE_MS, type Mirror, pause } from "./mirror.ts";
import type { Calls } from "./ports.ts";
import { type Answer, chainOf, leaseEndedBy, mergedOf, type Request, TXN } from "./requests.ts";
import { stop } from "./stops.ts";

/** The most requests that wait for their answers. */
const WINDOW = 128;
/** The cheapest call of an etcd: it needs no lock, disk or peer. */
const HEALTH = method("/grpc.health.v1.Health/Check", Empty, Empty);
/** The history of the target is given up after this long without a byte. */
const READ_BACK_MS = 30_000;

export class Writer {
  private readonly mirror: Mirror;
  private readonly feed: Feed;
  private readonly leases: Leases;
  /**
   * Set while the target may have revisions that no answer has named. Requests up to `revisionLast` may take effect until `endsAt`.
   * At the start, those of an earlier process may have.
   */
  private doubt: { readonly revisionLast: number; readonly endsAt: number } | undefined = { revisionLast: 0, endsAt: 0 };
  /** A revision that the target has refused for its size, before its deletions were merged. */
  private hugeRevision = 0;

  constructor(mirror: Mirror, feed: Feed, leases: Leases) {
    this.mirror = mirror;
    this.feed = feed;
    this.leases = leases;
  }

  /** Whether the target is at `status.revision`, with no write on its way. */
  get isSettled(): boolean {
    return this.doubt === undefined;
  }

  /** Writes some revisions, or waits a moment for one. */
  async step(): Promise<void> {
    const changes = this.feed.pending.slice(0, WINDOW);
    const [first] = changes;
    if (this.doubt !== undefined) {
      await this.settle(this.doubt);
    } else if (first === undefined) {
      await pause(GLANCE_MS, this.mirror, (wake) => {
        this.feed.onChange = wake;
      });
    } else {
      await this.leases.provideFor(changes);
      const chain = first.revision === this.hugeRevision ? [] : chainOf(changes);
      await (chain.length === 0 ? this.writeHuge(first) : this.send(chain));
    }
  }

  private async writeHuge(change: Change): Promise<void> {
    const { target } = this.mirror;
    this.hugeRevision = change.revision;
    const lease = await target.insist((caller) => leaseEndedBy(caller, change));
    if (lease === undefined) {
      await this.send([await target.insist((caller) => mergedOf(caller, change))]);
    } else {
      await this.leases.revoke(lease);
      this.doubt = { revisionLast: 0, endsAt: 0 }; // the answer does not tell what was deleted
    }
  }

  private async send(chain: readonly Request[]): Promise<void> {
    const { target, status, pace, clock, signal } = this.mirror;
    const { pending } = this.feed;
    signal.throwIfAborted();
    const results = await sendInOrder(target.caller, chain);
    const isMade = results.map((result, at) => result.status === "fulfilled" && hasMade(result.value, pending[at] as Change));
    const made = [...isMade, false].indexOf(false);
    this.feed.confirm(made);
    const rest = results.slice(made);
    const [next] = rest;
    if (next?.status === "rejected") {
      this.onFailure(next.reason, pending[0] as Change);
    }
    const lost = rest.findLastIndex(
      (one) => one.status === "rejected" && one.reason instanceof StoreError && one.reason.outcome === "unknown",
    );
    if (lost >= 0) {
      // A request that arrives after its key was deleted again would pass its guards. So none is sent twice while it may be on its way.
      target.caller.servers.disconnect();
      this.doubt = { revisionLast: status.revision + lost + 1, endsAt: clock.steadyMs() + pace.lostAnswerMs };
    } else if (made === 0 || next?.status === "rejected") {
      this.doubt = { revisionLast: 0, endsAt: 0 };
      await pause(GLANCE_MS, this.mirror);
    }
    if (next?.status === "fulfilled" && (next.value.succeeded || (made === 0 && next.value.header.revision <= status.revision))) {
      throw stop(
        "target-written",
        `the write of revision ${status.revision + 1} met other data, at revision ${next.value.header.revision}`,
      );
    }
  }

  private onFailure(error: unknown, change: Change): void {
    if (hasCode(error, "too-large")) {
      if (change.revision === this.hugeRevision) {
        throw stop("too-large", `the target refuses revision ${change.revision}: ${messageOf(error)}`, error);
      }
      this.hugeRevision = change.revision;
    } else if (hasCode(error, "lost")) {
      this.leases.forget(change);
    } else {
      this.mirror.target.bear(error);
    }
  }

  private async settle({ revisionLast, endsAt }: NonNullable<Writer["doubt"]>): Promise<void> {
    const { target, status, clock } = this.mirror;
    const isOutwaited = clock.steadyMs() >= endsAt;
    const revision = await target.revision();
    const changes = this.feed.pending.filter((change) => change.revision <= revision);
    if (changes.length > 0) {
      await target.atOneServer((server) => {
        const reading = readBack(server, changes);
        return whileAlive(server, () => within(reading, { endsAt: clock.steadyMs() + READ_BACK_MS, clock }, "its history"));
      });
      this.feed.confirm(changes.length);
    }
    if (revision === status.revision && (isOutwaited || revision >= revisionLast)) {
      this.doubt = undefined;
    } else {
      await pause(GLANCE_MS, this.mirror);
    }
  }
}

/**
 * etcd reorders requests that arrive together, and all after a late one fail their guards. So there each request follows a round trip,
 * which is much shorter than a write. None follows a failure.
 */
async function sendInOrder(target: Calls, chain: readonly Request[]): Promise<ReadonlyArray<PromiseSettledResult<Answer>>> {
  const answers: Array<Promise<Answer>> = [];
  let hasFailed = false;
  const fail = (): void => {
    hasFailed = true;
  };
  for (const request of chain) {
    if (answers.length > 0 && !target.hasSession) {
      await target.at(target.endpoint, HEALTH, {}).catch(() => "a refusal is a round trip too");
    }
    if (hasFailed) {
      break;
    }
    const answer = target.write(TXN, request);
    answer.then(({ succeeded }) => succeeded || fail(), fail);
    answers.push(answer);
  }
  return await Promise.allSettled(answers);
}

function hasMade({ succeeded, header, responses }: Answer, { revision, events }: Change): boolean {
  const written = responses
    .flatMap((one) => one.responseTxn?.responses ?? [one])
    .reduce((sum, { responseDeleteRange }) => sum + (responseDeleteRange?.deleted ?? 1), 0);
  return succeeded && header.revision === revision && written === events.length;
}

/** The number of a revision proves nothing: a stray write may have taken it. */
async function readBack(target: Source, changes: readonly Change[]): Promise<void> {
  const builder = new ChangeBuilder();
  let at = 0;
  for await (const slice of target.changes((changes[0] as Change).revision)) {
    const change = changes[at] as Change;
    const theirs = builder.add(slice);
    if (theirs === undefined) {
      continue;
    }
    if (hashOf(theirs) !== hashOf(change)) {
      const cause = theirs.puts.length > 0 ? "a client wrote there" : "a client deleted keys there, or a lease ran out";
      throw stop("target-written", `the target's revision ${change.revision} is not the source's: ${cause}`);
    }
    if (++at === changes.length) {
      return;
    }
  }
  throw new StoreError(`${target.endpoint} ended the watch`, { code: "unavailable" });
}
