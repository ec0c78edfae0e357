/** Checks that the office does not flap for the speed of links (PROTOCOL §1.11). It goes by the network's speeds, not by the servers' own. */
import type { Event } from "../../../src/paxos/terms/effect.ts";
import type { Cluster } from "../../cluster/cluster.ts";
import { type Observer, Violation } from "../../observer.ts";

export class LinkHandoverChecker implements Observer {
  private readonly cluster: () => Cluster;
  /** The server whose last step withdrew its priority for a time. */
  private withdrawn: { readonly server: number; readonly at: number } | null = null;

  constructor(cluster: () => Cluster) {
    this.cluster = cluster;
  }

  stepped(at: number, server: number, event: Event): void {
    if (event.kind === "handover" && event.successor !== null && this.withdrawn?.server === server && this.withdrawn.at === at) {
      const { addresses, network, tally } = this.cluster();
      const fastest = (from: number): number =>
        Math.max(...addresses.map((_, to) => (to === from ? 0 : network.link(from, to).bytesASecond)));
      const successor = addresses.indexOf(event.successor);
      tally.add("handover for a faster link");
      if (fastest(successor) <= fastest(server)) {
        throw new Violation("link", `n${server + 1} hands over to n${successor + 1}, whose links are no faster`);
      }
    }
    this.withdrawn = event.kind === "withdraw" && event.forMs !== undefined ? { server, at } : null;
  }
}
