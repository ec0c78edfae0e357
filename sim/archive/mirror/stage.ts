/** Two clusters, a mirror between them, and the moves that an operator and the clients can make. Every claim goes to the judge. */

import { leaseId } from "../../../src/core/kv/model.ts";
import { bytes } from "../../../src/core/kv/testing/kit.ts";
import { PACE } from "../../../src/mirror/mirror.ts";
import { World } from "../world.ts";
import { type Member, Network, SimCluster } from "./cluster.ts";
import { Judge } from "./judge.ts";
import { type Flags, SimMirror } from "./process.ts";

export type Tally = Map<string, number>;

const METRICS_EVERY_MS = 250;

export class Stage {
  readonly world: World;
  readonly network = new Network();
  readonly source: SimCluster;
  readonly target: SimCluster;
  readonly judge: Judge;
  /** What happened, for a person who repeats a seed. */
  readonly lines: string[] = [];
  flags: Flags;
  /** The latest run. */
  mirror: SimMirror | undefined;
  /** Ends the story with a failure of work beside it. */
  fail = (_error: unknown): void => {};
  private readonly tally: Tally;

  constructor(seed: number, tally: Tally = new Map(), sizes: readonly number[] = [3]) {
    const world = new World(seed);
    [this.world, this.tally] = [world, tally];
    this.source = new SimCluster(world, "old", world.pick(sizes), 1n);
    this.target = new SimCluster(world, "new", world.pick(sizes), 2n);
    this.network.clusters.push(this.source, this.target);
    const addressesOf = ({ members }: SimCluster) => members.map(({ address }) => address);
    this.flags = { source: addressesOf(this.source), target: addressesOf(this.target), pace: PACE, hasSession: world.chance(0.5) };
    this.judge = new Judge(this);
    this.target.store.onExpiry = (id, lease) => this.check(() => this.judge.onExpiry(id, lease));
    this.source.set(this.source.members, "serves");
  }

  /** Rejects with the first claim that was false, and with what had happened by then. */
  async play(story: () => Promise<void>): Promise<void> {
    const failed = new Promise<never>((_, reject) => (this.fail = reject));
    void this.keepScraping();
    await this.world.run(Promise.race([story(), failed])).catch((cause: Error) => {
      throw new Error(`${cause.message}\n${this.lines.join("\n")}`, { cause });
    });
  }

  log(text: string): void {
    this.lines.push(`${(this.world.nowMs / 1000).toFixed(3)} ${text}`);
  }

  count(what: string): void {
    this.tally.set(what, (this.tally.get(what) ?? 0) + 1);
  }

  start(): SimMirror {
    const { world, network, judge } = this;
    const onLine = (line: string): void => {
      this.log(`mirror: ${line}`);
      this.check(() => judge.onLine(line));
    };
    const onExit = (error?: unknown): void => {
      this.log(`mirror exits: ${error ?? 0}`);
      this.check(() => judge.onExit(error));
    };
    this.log("the mirror starts");
    this.mirror = new SimMirror({ world, network, count: (what) => this.count(what), onLine, onExit }, this.flags);
    return this.mirror;
  }

  kill(): void {
    this.scrape();
    if (this.mirror !== undefined) {
      this.mirror.isAlive = false;
    }
  }

  /** Gives the target the source's present state. */
  restore(): void {
    for (const command of this.source.store.commands) {
      this.target.store.apply(command, "client");
    }
    this.target.store.compacted = this.source.store.compacted;
  }

  put(cluster: SimCluster, key: string, value = "v", lease = 0n): void {
    cluster.store.apply({ kind: "put", key: bytes(key), value: bytes(value), lease: leaseId(lease) }, "client");
  }

  grant(cluster: SimCluster, id: bigint, ttlSeconds: number): void {
    cluster.store.apply({ kind: "grantLease", lease: leaseId(id), ttlSeconds }, "client");
  }

  revoke(cluster: SimCluster, id: bigint): void {
    cluster.store.apply({ kind: "revokeLease", lease: leaseId(id) }, "client");
  }

  /** Members open their ports at once, and answer a little later. */
  async boot(cluster: SimCluster, members: readonly Member[], ms: number): Promise<void> {
    const down = members.filter(({ state }) => state === "down");
    this.log(`${down.map(({ name }) => name)} start`);
    cluster.trouble(ms);
    cluster.set(down, "mute");
    await this.world.pause(ms);
    cluster.set(
      down.filter(({ state }) => state === "mute"),
      "serves",
    );
  }

  /** The mirror's packets to these members are dropped. */
  async darken(cluster: SimCluster, members: readonly Member[], ms: number): Promise<void> {
    const addresses = members.map(({ address }) => address).filter((address) => !this.network.dark.has(address));
    cluster.trouble(ms);
    cluster.darkAtMs = Math.max(cluster.darkAtMs, this.world.nowMs + ms);
    addresses.forEach(this.network.dark.add, this.network.dark);
    await this.world.pause(ms);
    addresses.forEach(this.network.dark.delete, this.network.dark);
    cluster.store.wakeWatchers();
  }

  /** The new servers restart at the old addresses. */
  async takeOver(bootMs: number): Promise<void> {
    const { source, target } = this;
    target.set(target.members, "down");
    for (const [at, member] of target.members.entries()) {
      const { address, peer } = source.members[at] ?? member;
      Object.assign(member, { address, peer });
    }
    this.judge.isTakenOver = true;
    await this.boot(target, target.members, bootMs);
  }

  /** False if the time ran out first. */
  async until(isMet: () => boolean | undefined, withinMs: number): Promise<boolean> {
    for (const endsAtMs = this.world.nowMs + withinMs; !isMet(); await this.world.pause(40)) {
      if (this.world.nowMs > endsAtMs) {
        return false;
      }
    }
    return true;
  }

  private scrape(): void {
    const { mirror } = this;
    if (mirror?.isAlive) {
      this.check(() => this.judge.onMetrics(mirror.metrics()));
    }
  }

  private async keepScraping(): Promise<never> {
    for (; ; await this.world.pause(METRICS_EVERY_MS)) {
      this.scrape();
    }
  }

  /** The mirror must not get the judge's error. */
  private check(judge: () => void): void {
    try {
      judge();
    } catch (error) {
      this.fail(error);
    }
  }
}
