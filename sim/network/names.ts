/** Where the servers are, and what DNS says of them. A server's address is its name, and an IP address here is any text. */
import { present } from "../../src/base/assert.ts";
import type { Readdressing } from "../scenario/faults.ts";

/** Who has an IP address: a server by its number, one of another cluster, or nobody. */
export type Occupant = number | "stranger" | null;

/** A fault of the lookups that the servers `from` make for the servers `to`. */
export type LookupFault = {
  readonly from: readonly number[];
  readonly to: readonly number[];
  readonly micros: number;
  readonly fails: boolean;
};

export class Names {
  readonly lookupFaults = new Set<LookupFault>();
  /** By server. */
  private readonly ips: string[];
  private readonly strangers = new Set<string>();
  /** The addresses before each move that DNS has not heard of yet, oldest first. */
  private readonly stale = new Set<ReadonlyMap<number, string>>();
  private given = 0;

  constructor(servers: number) {
    this.ips = Array.from({ length: servers }, () => this.newIp());
  }

  /** Whether every lookup gives the present address at once. */
  get areRight(): boolean {
    return this.stale.size === 0 && this.lookupFaults.size === 0;
  }

  occupantOf(ip: string): Occupant {
    const server = this.ips.indexOf(ip);
    return server >= 0 ? server : this.strangers.has(ip) ? "stranger" : null;
  }

  /** The answer that `from` gets for the name of `to`, and how long it takes. */
  lookUp(from: number, to: number): { readonly found: readonly string[] | Error; readonly micros: number } {
    const faults = [...this.lookupFaults].filter((fault) => fault.from.includes(from) && fault.to.includes(to));
    const ip = [...this.stale].find((records) => records.has(to))?.get(to) ?? this.ipOf(to);
    return {
      found: faults.some(({ fails }) => fails) ? new Error("no such name") : [ip],
      micros: Math.max(0, ...faults.map(({ micros }) => micros)),
    };
  }

  /** Gives `servers` other IP addresses. DNS names the former ones until the result is called. */
  move(servers: readonly number[], old: Readdressing): () => void {
    const before = new Map(servers.map((server) => [server, this.ipOf(server)]));
    const freed = [...before.values()];
    for (const [i, server] of servers.entries()) {
      this.ips[server] = old === "swapped" ? present(freed[(i + 1) % freed.length], "each has an address") : this.newIp();
    }
    for (const ip of old === "taken" ? freed : []) {
      this.strangers.add(ip);
    }
    this.stale.add(before);
    return () => void this.stale.delete(before);
  }

  private ipOf(server: number): string {
    return present(this.ips[server], "the server is of this run");
  }

  private newIp(): string {
    return `ip${++this.given}`;
  }
}
