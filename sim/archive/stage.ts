/** A cluster under load, its archivers and their bucket, and what an observer notes of them for the checks. */
import assert from "node:assert/strict";
import { hasCode } from "../../src/client/checks.ts";
import type { UserListing } from "../../src/core/kv/auth/model.ts";
import { CliError } from "../../src/terminal/errors.ts";
import { SimBucket } from "./bucket.ts";
import { Claims } from "./claims.ts";
import { SimCluster } from "./cluster.ts";
import { Contents } from "./contents.ts";
import { History } from "./history.ts";
import { type Flags, SimProcess } from "./process.ts";
import { World } from "./world.ts";

export const MINUTE_MS = 60_000;
/** Enough for an archiver to recover from any fault, and for an idle cluster to get a part where the head rests. */
export const CALM_MS = 2.5 * MINUTE_MS;

export const KEEPS_MS = [15 * MINUTE_MS, 30 * MINUTE_MS, Number.POSITIVE_INFINITY];

/** The state of the cluster when the clock showed `clockMs`. `isCalm`: no fault but a small jump of the clock was near. */
export type Sight = {
  readonly trueMs: number;
  readonly clockMs: number;
  readonly history: History;
  readonly revision: number;
  readonly users: UserListing;
  isCalm: boolean;
};

export class Stage {
  readonly world: World;
  readonly cluster: SimCluster;
  readonly bucket: SimBucket;
  /** Notes that something happened which the seeds must cover. */
  readonly count: (what: string, times?: number) => void;
  readonly contents: Contents;
  /** The histories that the cluster has had, and since when. */
  readonly lives: { readonly sinceMs: number; readonly history: History }[];
  /** The timelines that the operator has named with --end-timeline. */
  readonly named = new Set<string>();
  readonly sights: Sight[] = [];
  /** By timeline: the history that was last written into it. */
  readonly owners = new Map<string, History>();
  /** The damaged parts by name and bases by their folder, and whether a size shows it. */
  readonly damage = new Map<string, "visible" | "hidden">();
  /** What happened, for a person who repeats a seed. */
  readonly lines: string[] = [];
  flags: Flags;
  /** The last --keep that the operator has given, which `flags` may leave out. */
  keepMs: number;
  isKeepStored = true;
  /** By the clock: `list` has said that no base expires before this. */
  announcedMs = 0;
  processes: SimProcess[] = [];
  /** How many archivers were started. */
  starts = 0;
  isWriting = true;
  lastDamageMs = 0;
  /** Whether an archiver has lost the cluster, and so may not have learnt the time of a lease. */
  wasCutOff = false;
  private readonly archivers: number;
  /** An earlier, shorter --keep may have deleted all before this. */
  private expiredUntilMs = 0;
  private calmSinceMs = Number.POSITIVE_INFINITY;

  constructor(seed: number, count: Stage["count"]) {
    this.count = count;
    const world = new World(seed);
    this.world = world;
    this.cluster = new SimCluster(world, new History(world, this.newClusterId()));
    this.bucket = new SimBucket(world);
    this.contents = new Contents(this.bucket.store.objects);
    this.lives = [{ sinceMs: 0, history: this.cluster.history }];
    const keepMs = world.chance(0.1) ? undefined : world.pick(KEEPS_MS);
    this.keepMs = keepMs ?? 7 * 24 * 60 * MINUTE_MS;
    this.archivers = world.chance(0.25) ? 2 : 1;
    this.flags = {
      ...{ everyMs: world.pick([5000, 10_000, 30_000]), baseEveryMs: world.pick([8, 25]) * MINUTE_MS, recipients: [], hasLogin: true },
      endTimelines: [],
      keepMs,
      sizes: { objectBytes: world.pick([6000, 30_000, 2 ** 20]), logBytesMin: world.pick([1, 2 ** 20]) },
    };
    void this.keepWriting();
    void this.keepLooking();
  }

  get isCalm(): boolean {
    return this.world.nowMs >= this.calmSinceMs;
  }

  /** Retention must have left all that came after this true time. */
  get keptSinceMs(): number {
    return Math.max(this.expiredUntilMs, this.world.nowMs - this.keepMs);
  }

  /** Call it while no archiver runs. */
  changeKeep(keepMs: number): void {
    [this.expiredUntilMs, this.keepMs] = [this.keptSinceMs, keepMs];
  }

  /** Checks the claim that the archive has all writes from before the clock showed a time. Of several such moments the first counts. */
  checkRestorable(clockMs: number, what: string): void {
    const [trueMs = assert.fail(`${what} tells of a time that never was`)] = this.world.timesShown(clockMs);
    const { history } = this.lives.findLast(({ sinceMs }) => sinceMs <= trueMs) ?? assert.fail();
    const reach = Math.max(0, ...[...this.owners].map(([timeline, owner]) => (owner === history ? this.contents.reachOf(timeline) : 0)));
    // A head that cannot be replaced tells of a time that has long expired.
    assert.ok(trueMs < this.keptSinceMs || (reach > 0 && history.writtenMsOf(reach + 1) >= trueMs), `${what} hides revision ${reach + 1}`);
  }

  log(text: string): void {
    this.lines.push(`${(this.world.nowMs / 1000).toFixed(3)} ${new Date(this.world.clockMs).toISOString()} ${text}`);
  }

  newClusterId(): string {
    return this.world
      .int(1, 2 ** 30)
      .toString(16)
      .padStart(16, "0");
  }

  write(count = 1): void {
    for (let left = count; left > 0; left--) {
      this.cluster.history.write();
    }
    this.cluster.wakeWatchers();
  }

  start(): void {
    this.processes = Array.from({ length: this.archivers }, (_, at) => this.spawn(`archiver ${at}`, this.cluster));
  }

  spawn(name: string, cluster: SimCluster, flags = this.flags): SimProcess {
    const onPut = (object: string, history: History): void => {
      if (/\/(log|base)\//.test(object)) {
        this.owners.set(object.split("/")[0] as string, history);
      }
    };
    const { world, bucket } = this;
    this.starts++;
    return new SimProcess(
      { world, cluster, bucket, claims: new Claims(this, flags.hasLogin), onPut, log: (text) => this.log(`${name}: ${text}`) },
      flags,
    );
  }

  kill(): void {
    for (const process of this.processes.splice(0)) {
      process.kill();
    }
  }

  /** Waits for the archivers to end by themselves, and gives their errors. */
  async awaitExits(withinMs: number): Promise<readonly unknown[]> {
    for (const endsAtMs = this.world.nowMs + withinMs; this.processes.some(({ exit }) => exit === undefined); await this.world.pause(100)) {
      if (this.world.nowMs > endsAtMs) {
        throw new Error("an archiver goes on that should have ended");
      }
    }
    const errors = this.processes.map(({ exit }) => exit?.error);
    this.kill();
    return errors.map((error) =>
      error === undefined || error instanceof CliError || hasCode(error, "unauthenticated", "unsupported") ? error : fail(error),
    );
  }

  /** A fault begins. An archiver that is killed takes with it what it had not written, and the head's word on an idle cluster. */
  disturb(): void {
    this.announcedMs = 0;
    this.calmSinceMs = Number.POSITIVE_INFINITY;
    const near = this.sights.find(({ trueMs }) => trueMs > this.world.nowMs - CALM_MS / 2) ?? this.sights.at(-1);
    for (const sight of this.sights.filter(({ history, revision }) => history === near?.history && revision >= near.revision)) {
      sight.isCalm = false;
    }
  }

  /** Lets the archivers work undisturbed. None may end. */
  async rest(ms = CALM_MS): Promise<void> {
    this.calmSinceMs = Math.min(this.calmSinceMs, this.world.nowMs + CALM_MS / 2);
    await this.world.pause(ms);
    const ended = this.processes.find(({ exit }) => exit !== undefined);
    if (ended !== undefined) {
      fail(ended.exit?.error);
    }
  }

  /** Busy and idle stretches take turns. */
  private async keepWriting(): Promise<never> {
    for (const { world } = this; ; await world.pause(world.chance(0.02) ? world.int(1, 4) * MINUTE_MS : world.int(1, 12_000))) {
      if (this.isWriting && !this.cluster.isDown) {
        this.write(world.chance(0.1) ? world.int(2, 10) : 1);
        if (world.chance(0.01)) {
          this.cluster.history.changeUsers("add");
        }
      }
    }
  }

  private async keepLooking(): Promise<never> {
    for (const { world } = this; ; await world.pause(world.int(1, 6000))) {
      const { history } = this.cluster;
      const state = { history, revision: history.revision, users: history.listing };
      this.sights.push({ trueMs: world.nowMs, clockMs: world.clockMs, ...state, isCalm: this.isCalm });
    }
  }
}

function fail(cause: unknown): never {
  throw new Error(`an archiver has ended: ${cause}`, { cause });
}
