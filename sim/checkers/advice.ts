/**
 * Checks the servers' advice against the simulated world: none may advise to bring back a server, or to check the network to it, while
 * that server runs and the network to it is whole. It reads the sentences as an operator would, and asks the servers for no excuse.
 */
import type { Event } from "../../src/paxos/terms/effect.ts";
import type { Cluster } from "../cluster/cluster.ts";
import type { Machine } from "../cluster/machine.ts";
import { type Observer, Violation } from "../observer.ts";

const SAMPLE_MICROS = 250_000;
/** A server that has returned, or a network that has healed, cannot be noticed at once: a lost dial may take this long to time out. */
const NOTICE_MICROS = 6_000_000;
/** A link or a disk that adds more than this to each step is not whole: connecting takes several steps. */
const STEP_MICROS_MAX = 300_000;

const ADDRESSES = String.raw`([\d.]+:\d+(?:, [\d.]+:\d+)*)`;
const ADVICE = [
  new RegExp(String.raw`\b(?:[Ss]tart|bring back) (?:one of |more of )?${ADDRESSES}`, "g"),
  new RegExp(`${ADDRESSES} runs?, but [^.]*: check the network`, "g"),
  new RegExp(String.raw`${ADDRESSES}\. Check that they run`, "g"),
];

export class AdviceChecker implements Observer {
  private readonly cluster: () => Cluster;
  /** When each server was last seen down or stalled, and each pair of servers last seen with a faulty link. */
  private readonly troubledAt = new Map<string, number>();
  private sampledAt = 0;

  constructor(cluster: () => Cluster) {
    this.cluster = cluster;
  }

  started(at: number, server: number): void {
    this.troubledAt.set(`${server}`, at);
  }

  /** A fault may be shorter than SAMPLE_MICROS. It still holds when its end is told. */
  fault(at: number): void {
    this.sample(at);
  }

  /** The advice changes at once when a connection opens or ends. */
  stepped(at: number, _server: number, { kind }: Event): void {
    if (at - this.sampledAt >= SAMPLE_MICROS || kind === "connected" || kind === "peerGone") {
      this.sampledAt = at;
      this.sample(at);
      for (const machine of this.cluster().machines) {
        this.judge(at, machine);
      }
    }
  }

  private sample(at: number): void {
    const { machines, network } = this.cluster();
    for (const { index, server, host, disk, isHung, clock } of machines) {
      // Another fault may start a process on a suspended machine. Its clock stands still, so it sends no Ping.
      if (server === null || host?.isPaused !== false || isHung || clock.isSuspended || disk.isSlowerThan(STEP_MICROS_MAX)) {
        this.troubledAt.set(`${index}`, at);
      }
      for (const { index: to } of machines) {
        const { trouble, lagMicros } = network.link(index, to);
        if (!trouble.calm || trouble.isRefused || trouble.isSilent || lagMicros > STEP_MICROS_MAX || !network.names.areRight) {
          // A `delay` fault holds up its last message or dial for that long after its own end.
          const until = trouble.delays.reduce((sum, micros) => sum + micros, at);
          const pair = pairOf(index, to);
          this.troubledAt.set(pair, Math.max(until, this.troubledAt.get(pair) ?? 0));
        }
      }
    }
  }

  private judge(at: number, { index, server, host }: Machine): void {
    if (server === null || host?.isPaused !== false) {
      return;
    }
    const { addresses, tally } = this.cluster();
    const { blocked, warnings, members } = server.replicaStatus();
    for (const text of [blocked, ...warnings, ...members.map(({ absence }) => absence)].filter((text) => text !== null)) {
      const named = ADVICE.flatMap((advice) => [...text.matchAll(advice)].flatMap(([, list = ""]) => list.split(", ")));
      for (const other of named.map((address) => addresses.map(String).indexOf(address))) {
        tally.add("advice judged");
        if ([`${other}`, pairOf(index, other)].every((subject) => at - (this.troubledAt.get(subject) ?? 0) > NOTICE_MICROS)) {
          throw new Violation("advice", `n${other + 1} runs, and the network to it is whole, but n${index + 1} says: ${text}`);
        }
      }
    }
  }
}

function pairOf(one: number, other: number): string {
  return `${Math.min(one, other)} ${Math.max(one, other)}`;
}
