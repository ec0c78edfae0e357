/** The cluster of a long seed, and what is true of its processes. Times are milliseconds of true time. */
import { present } from "../../src/base/assert.ts";
import { type Prng, seedPrng, splitPrng } from "../../src/base/prng.ts";
import { formatDuration } from "../../src/base/quantities.ts";
import { utf8Encode } from "../../src/base/utf8.ts";
import type { Server } from "../../src/core/server/server.ts";
import { ApiClient } from "../api/client.ts";
import { Cluster } from "../cluster/cluster.ts";
import { simPasswordHash } from "../engine/crypto.ts";
import { Engine, MICROS_A_MILLI } from "../engine/engine.ts";
import { Tally } from "../engine/tally.ts";
import { type Observer, Violation } from "../observer.ts";
import type { Check } from "./checks/names.ts";
import { configOf, drawPlan, layoutOf, type Plan, TICK_MS, type Wish } from "./plan.ts";

export const ROOT = { name: "root", password: "sesame" };

/** One process of a server. */
export type Life = {
  readonly startedAt: number;
  /** Since when it has run and reached the others. Infinite while it does not. */
  presentSince: number;
  /** When it wrote each line of its log. */
  readonly loggedAt: number[];
  /** The last line of its audit log, and when it wrote that. */
  audited?: { readonly line: string; readonly at: number };
};

/** A server that runs and reaches the others. */
export type Member = { readonly index: number; readonly name: string; readonly server: Server; readonly life: Life };

export class Stage {
  readonly prng: Prng;
  readonly plan: Plan;
  readonly cluster: Cluster;
  readonly api: ApiClient;
  readonly story: string[] = [];
  /** When the coordinator was last told to hand over. */
  handoverAt = Number.NEGATIVE_INFINITY;
  /** When a server last ended or was cut off. The cluster may have had no coordinator for some ticks after that. */
  lossAt = 0;
  private readonly lives: Life[] = [];

  constructor(wish: Wish, drain: () => Promise<void>) {
    this.prng = seedPrng(wish.seed ^ 0x10e6);
    this.plan = drawPlan(splitPrng(this.prng), wish);
    this.cluster = new Cluster(layoutOf(this.plan), splitPrng(this.prng), {
      world: { engine: new Engine(drain), tally: new Tally() },
      observers: [this.observer()],
      isOutsider: () => true, // the protocol's checker would take most of the time
      isRemoved: () => false,
      config: configOf(this.plan),
    });
    this.api = new ApiClient(this.cluster);
    for (const machine of this.cluster.machines) {
      machine.pollMs = TICK_MS;
      machine.rootPasswordHash = utf8Encode(simPasswordHash(ROOT.password));
    }
  }

  get now(): number {
    return this.cluster.engine.now / MICROS_A_MILLI;
  }

  /** The servers that have been present for at least `forMs`. */
  members(forMs = 0): readonly Member[] {
    return this.cluster.machines.flatMap(({ index, server }) =>
      server !== null && this.lifeOf(index).presentSince <= this.now - forMs
        ? [{ index, name: `n${index + 1}`, server, life: this.lifeOf(index) }]
        : [],
    );
  }

  get coordinator(): Member | undefined {
    const coordinator = this.cluster.coordinator();
    return this.members().find(({ index }) => index === coordinator);
  }

  lifeOf(index: number): Life {
    return present(this.lives[index], "the server was started");
  }

  /** The server ends, or is cut off. */
  lose(index: number): void {
    this.lifeOf(index).presentSince = Number.POSITIVE_INFINITY;
    this.lossAt = this.now;
  }

  say(text: string): void {
    this.story.push(`after ${formatDuration(this.now - this.plan.startMs)}: ${text}`);
  }

  /** Counts the check, and ends the run unless it holds. */
  demand(check: Check, holds: boolean, flaw: () => string): void {
    this.cluster.tally.add(check);
    if (!holds) {
      this.cluster.monitor.fail(new Violation(check, flaw()));
    }
  }

  private observer(): Observer {
    return {
      started: (_at, index) => {
        this.lives[index] = { startedAt: this.now, presentSince: this.now, loggedAt: [] };
      },
      ended: (_at, index) => this.lose(index),
      logged: (_at, index) => void this.lifeOf(index).loggedAt.push(this.now),
      audited: (_at, index, lines) => {
        this.lifeOf(index).audited = { line: lines.trimEnd().split("\n").at(-1) ?? "", at: this.now };
      },
      stepped: (_at, _index, _event, effects) => {
        if (effects.some(({ kind }) => kind === "loadSnapshot")) {
          this.cluster.tally.add("snapshot installed");
        }
      },
    };
  }
}
