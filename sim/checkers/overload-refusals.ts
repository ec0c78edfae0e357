/**
 * Checks that a write is refused for slow replication only while a link really cannot carry the load (PROTOCOL §1.11). It goes by the
 * network's own queues. A burst, a dip or a paused process is no reason.
 */
import type { Cluster } from "../cluster/cluster.js";
import type { Link } from "../network/link.js";
import { type Observer, Violation } from "../observer.js";

/** The name under which the clients count such refusals. */
const REFUSED_FOR_LINK = "write refused for a full link";

const SAMPLE_MICROS = 50_000;
/** Some link must have been strained for `STRAINED_MICROS` of the last `RECENT_MICROS`. The scenarios' dips stay below that. */
const RECENT_MICROS = 4_000_000;
const STRAINED_MICROS = 2_300_000;

export class OverloadRefusalChecker implements Observer {
  private readonly cluster: () => Cluster;
  /** The recent samples, oldest first: the links that were strained, and the time that each sample stands for. */
  private samples: { readonly at: number; readonly micros: number; readonly links: readonly Link[] }[] = [];
  private sampledAt = 0;
  private refusals = 0;

  constructor(cluster: () => Cluster) {
    this.cluster = cluster;
  }

  stepped(at: number): void {
    if (at - this.sampledAt < SAMPLE_MICROS) {
      return;
    }
    const { network, tally } = this.cluster();
    const links = network.allLinks.filter(({ isStrained }) => isStrained);
    this.samples = this.samples.filter((sample) => at - sample.at < RECENT_MICROS);
    if (links.length > 0) {
      this.samples.push({ at, micros: at - this.sampledAt, links });
    }
    this.sampledAt = at;
    if (tally.of(REFUSED_FOR_LINK) > this.refusals && this.longestStrain() < STRAINED_MICROS) {
      const seconds = (this.longestStrain() / 1e6).toFixed(1);
      throw new Violation("overload", `a write is refused for slow replication, but no link was busy for more than ${seconds} s lately`);
    }
    this.refusals = tally.of(REFUSED_FOR_LINK);
  }

  private longestStrain(): number {
    const byLink = new Map<Link, number>();
    for (const { micros, links } of this.samples) {
      for (const link of links) {
        byLink.set(link, (byLink.get(link) ?? 0) + micros);
      }
    }
    return Math.max(0, ...byLink.values());
  }
}
