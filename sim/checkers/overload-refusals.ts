/**
 * Checks that a write is refused for slow replication only while a link really cannot carry the load (PROTOCOL §1.11). It goes by the
 * network's own queues. A burst, a dip or a paused process is no reason.
 */
import type { Cluster } from "../cluster/cluster.ts";
import type { Link } from "../network/link.ts";
import { type Observer, Violation } from "../observer.ts";

/** The name under which the clients count such refusals. */
const REFUSED_FOR_LINK = "write refused for a full link";

const SAMPLE_MICROS = 50_000;
/** Some link must have been strained for `STRAINED_MICROS` of the last `RECENT_MICROS`. The scenarios' dips stay below that. */
const RECENT_MICROS = 4_000_000;
const STRAINED_MICROS = 2_300_000;

export class OverloadRefusalChecker implements Observer {
  private readonly cluster: () => Cluster;
  /** For each link, its recent samples of strain: how old each is, and the time that it stands for. */
  private readonly strains = new Map<Link, readonly { readonly age: number; readonly micros: number }[]>();
  private sampledAt = 0;
  private refusals = 0;

  constructor(cluster: () => Cluster) {
    this.cluster = cluster;
  }

  stepped(at: number): void {
    if (at - this.sampledAt < SAMPLE_MICROS) {
      return;
    }
    const { network, machines, tally } = this.cluster();
    for (const from of machines) {
      for (const to of machines) {
        const link = network.link(from.index, to.index);
        // Data that waits for a link still waits after a pause of either end. So a pause is no strain, and no relief.
        if (link.isStrained || (this.strains.has(link) && from.host?.isPaused !== true && to.host?.isPaused !== true)) {
          this.sample(link, at - this.sampledAt);
        }
      }
    }
    this.sampledAt = at;
    if (tally.of(REFUSED_FOR_LINK) > this.refusals && this.longestStrain() < STRAINED_MICROS) {
      const seconds = (this.longestStrain() / 1e6).toFixed(1);
      throw new Violation("overload", `a write is refused for slow replication, but no link was busy for more than ${seconds} s lately`);
    }
    this.refusals = tally.of(REFUSED_FOR_LINK);
  }

  private sample(link: Link, passed: number): void {
    const aged = (this.strains.get(link) ?? []).map(({ age, micros }) => ({ age: age + passed, micros }));
    const recent = aged.filter(({ age }) => age < RECENT_MICROS);
    this.strains.set(link, link.isStrained ? [...recent, { age: 0, micros: passed }] : recent);
  }

  private longestStrain(): number {
    return Math.max(0, ...[...this.strains.values()].map((samples) => samples.reduce((sum, { micros }) => sum + micros, 0)));
  }
}
