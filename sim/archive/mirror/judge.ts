/** Compares each line, metric and exit status of the mirror with the two stores, at the moment when the mirror gives it. */
import assert from "node:assert/strict";
import type { World } from "../world.ts";
import type { SimCluster } from "./cluster.ts";
import type { Flags, SimMirror } from "./process.ts";
import type { SimLease, SimStore } from "./store.ts";

/** The mirror learns of a change within this time: it checks each second, and a watch may be late. */
const NOTICE_MS = 2700;
/** A call that began in trouble is over after this time. */
const AFTER_TROUBLE_MS = 6000;
/** The age of the mirror's last look at the old servers. */
const LOOK_MS = 150;

type Scene = {
  readonly world: World;
  readonly source: SimCluster;
  readonly target: SimCluster;
  readonly flags: Flags;
  readonly mirror: SimMirror | undefined;
};

export class Judge {
  /** What the story has done. */
  wasLifted = false;
  isTakenOver = false;
  haveUsersChanged = false;
  /** Leases that clients have revoked in the target, and those that have run out there. */
  readonly revoked = new Set<bigint>();
  readonly expired = new Set<bigint>();
  private readonly scene: Scene;
  private readonly source: SimStore;
  private readonly target: SimStore;
  private comparedMs = 0;

  constructor(scene: Scene) {
    this.scene = scene;
    [this.source, this.target] = [scene.source.store, scene.target.store];
  }

  /** The target has the source's history up to this revision. */
  get agreed(): number {
    const differs = this.target.history.findIndex(({ text }, at) => text !== this.source.history[at]?.text);
    return differs < 0 ? this.target.revision : differs + 1;
  }

  onLine(line: string): void {
    const [first = 0, second = 0, third] = line.match(/\d+/g)?.map(Number) ?? [];
    if (line.startsWith("Both stores")) {
      assert.deepEqual(this.target.pairsAt(second), this.source.pairsAt(second), "the keys are the same");
      assert.equal(this.source.pairsAt(second).length, first, "the number of keys");
      this.comparedMs = this.scene.world.clockMs;
    } else if (line.startsWith("At revision")) {
      this.checkProgress(first, second);
      this.checkShortest(third);
    } else if (line.startsWith("The source is fenced")) {
      assert.ok(this.wasLifted || (this.source.isFenced && this.source.revision === first), "the source is fenced there");
      this.checkProgress(first - second, second);
    } else if (line.startsWith("Identical")) {
      this.checkIdentical(first);
    } else if (line.includes("switch the clients")) {
      this.checkSwitch(second || undefined, line.includes("stayed down"));
    } else if (line.startsWith("Warning: clients")) {
      assert.equal(this.target.history[first - 1]?.by, "client", "a client has written");
    } else {
      assert.match(line, /^(Following|Waiting for|Warning)/, "the judge knows each claim");
    }
  }

  onMetrics(metrics: ReadonlyMap<string, number>): void {
    const [revision = 0, lag, compared] = ["revision", "lag_seconds", "compared_timestamp_seconds"].map((name) => metrics.get(name));
    this.checkProgress(revision, metrics.get("backlog_revisions"));
    const lacking = this.source.history[this.agreed - 1];
    assert.ok(
      !(lag !== undefined && lacking && lacking.atMs < this.nowMs - 1000 * lag - 1),
      "the target has all that is older than the lag",
    );
    assert.equal(compared, revision === 0 ? 0 : this.comparedMs / 1000, "the time of the comparison");
    assert.equal(metrics.get("identical"), Number(this.scene.mirror?.hasSaid(/^Identical/)), "identical only with the line");
    if (revision > 0) {
      this.checkShortest(metrics.get("shortest_lease_seconds"));
    }
  }

  onExit(error: unknown): void {
    if (error === undefined) {
      this.checkSwitch(undefined, true);
      for (const { name, stoppedAtMs } of this.scene.source.members) {
        assert.ok(this.nowMs - stoppedAtMs >= this.scene.flags.pace.restartMs, `${name} has had the time to restart`);
      }
    }
    const [, revision = 0] = /\(interrupted\).* revision (\d+)/.exec(String(error)) ?? [];
    assert.ok(Number(revision) <= this.agreed, "the target has the revision of the last words");
  }

  onExpiry(id: bigint, { ttl }: SimLease): void {
    const { mirror, target } = this.scene;
    const sinceMs = Math.max(mirror?.startedAtMs ?? 0, target.troubledAtMs) + AFTER_TROUBLE_MS;
    const wasInCare = mirror?.isAlive && mirror.hasSaid(/^Both/) && sinceMs < this.nowMs - 1000 * ttl;
    assert.ok(!(wasInCare && this.source.leases.get(id)?.ttl === ttl), `the mirror renews the lease ${id}`);
    this.expired.add(id);
  }

  private get nowMs(): number {
    return this.scene.world.nowMs;
  }

  /** Whether the mirror has had the time to see what happened in `cluster` at `atMs`. */
  private couldKnow(cluster: SimCluster, atMs = Number.POSITIVE_INFINITY): boolean {
    const startedAtMs = this.scene.mirror?.startedAtMs ?? 0;
    return this.nowMs > Math.max(atMs, startedAtMs, cluster.troubledAtMs + AFTER_TROUBLE_MS) + NOTICE_MS;
  }

  private checkProgress(revision: number, backlog: number | undefined): void {
    const { agreed, source, scene } = this;
    assert.ok(revision <= agreed, `the target equals the source up to ${revision}, and not only up to ${agreed}`);
    assert.notEqual(this.target.history[agreed - 1]?.by, "mirror", "the mirror makes no revision that the source lacks");
    if (backlog !== undefined) {
      assert.ok(backlog >= 0 && revision + backlog <= source.revision, "the source has the backlog");
      const isBegun = scene.mirror?.hasSaid(/^At revision/) && !scene.mirror.hasSaid(/^Identical/);
      assert.ok(!(isBegun && this.couldKnow(scene.source, source.history[revision + backlog - 1]?.atMs)), "the backlog is complete");
    }
  }

  private checkShortest(seconds = Number.POSITIVE_INFINITY): void {
    for (const [id, { ttl, grantedAtMs }] of this.target.leases) {
      const isKnown = this.source.leases.has(id) && this.couldKnow(this.scene.target, grantedAtMs);
      assert.ok(!isKnown || seconds <= ttl, `the lease ${id} is not shorter than the shortest`);
    }
  }

  private checkIdentical(fence: number): void {
    assert.ok(this.agreed >= fence && (this.source.isFenced || this.wasLifted), "the target has all up to the fence");
    assert.ok(!this.haveUsersChanged, "the users are the same");
    for (const cluster of [this.scene.source, this.scene.target]) {
      assert.ok(!this.couldKnow(cluster, cluster.store.history[fence - 1]?.atMs), "both stores are at the fence");
    }
    for (const [id, { ttl }] of this.leases()) {
      assert.ok(this.target.leases.get(id)?.ttl === ttl || this.expired.has(id), `the target has the lease ${id}`);
    }
  }

  /** Equal stores, live leases, and no old member that runs. Only the last word waits for members that are out of sight. */
  private checkSwitch(seconds: number | undefined, isLast: boolean): void {
    const { mirror, source, target, flags } = this.scene;
    const fence = Number(/^Identical at (\d+)/m.exec(mirror?.lines.join("\n") ?? "")?.[1]);
    assert.ok(this.agreed >= fence, "the target has all up to the fence");
    // Only a write behind a fence that was lifted at the very end can escape.
    const lost = this.source.history[fence - 1];
    assert.ok(lost === undefined || source.writableAtMs - lost.atMs < flags.pace.unseenMsMax, "the source took no write after the fence");
    const stoppedAtMs = Math.max(...source.members.map((member) => member.stoppedAtMs));
    for (const { by, atMs } of this.target.history.slice(fence - 1)) {
      assert.ok(by === "client" || (by === "expiry" && this.isTakenOver), `no revision after the fence comes from the ${by}`);
      assert.ok(atMs > stoppedAtMs - NOTICE_MS || atMs < target.troubledAtMs + AFTER_TROUBLE_MS, "no client wrote before the end");
    }
    const lookMs = this.nowMs < source.darkAtMs + NOTICE_MS ? NOTICE_MS : LOOK_MS;
    for (const { name, state, startedAtMs } of source.members) {
      const isHidden = !isLast && this.nowMs < source.darkAtMs + LOOK_MS;
      assert.ok(state === "down" || isHidden || this.nowMs - startedAtMs < lookMs, `${name} has stopped`);
    }
    for (const [id, { ttl }] of this.isTakenOver ? [] : this.leases()) {
      const lease = this.target.leases.get(id);
      assert.ok(lease?.ttl === ttl && lease.endsAtMs - this.nowMs >= 500 * ttl, `the lease ${id} has half of its time`);
      assert.ok((seconds ?? 0) <= ttl, `the lease ${id} lives for the time to switch`);
    }
  }

  /** Those that the target owes. Behind a fence that was lifted, one may come or go without a revision. */
  private leases(): ReadonlyArray<readonly [bigint, SimLease]> {
    return this.wasLifted ? [] : [...this.source.leases].filter(([id]) => !this.revoked.has(id));
  }
}
