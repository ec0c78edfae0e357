/** The members of a simulated cluster, and the network between them and the mirror. All members share one store. */
import type { World } from "../world.ts";
import { SimStore } from "./store.ts";

/** `mute`: its ports are open, but it is starting or frozen. `closing`: it has closed the port for clients, and still has some. */
export type State = "serves" | "mute" | "closing" | "down";

export type Member = {
  readonly cluster: SimCluster;
  readonly id: bigint;
  readonly name: string;
  address: string;
  peer: string;
  state: State;
  /** When its process started. */
  startedAtMs: number;
  /** When a process of it last ended that had run for long enough to be seen. */
  stoppedAtMs: number;
};

const EXPIRY_CHECK_MS = 500;
const SEEN_MS = 2500;

export class SimCluster {
  readonly world: World;
  readonly members: readonly Member[];
  store: SimStore;
  /** The share of the mirror's calls that lose their request or their answer. */
  lossRate = 0;
  /** Only transactions are lost, so that the mirror gets to send many. */
  losesOnlyWrites = false;
  /** Runs before each call is answered. What it throws is the answer. */
  onCall = (_name: string): unknown => undefined;
  /** Watches that are open stay silent, or those that begin skip a revision. */
  watchFault: "hangs" | "skips" | undefined;
  /** When the mirror last could not count on this cluster. */
  troubledAtMs = 0;
  /** Until when packets to a member were last dropped. */
  darkAtMs = Number.NEGATIVE_INFINITY;
  /** When it last could take a write. */
  writableAtMs = 0;
  private electedAtMs = 0;

  constructor(world: World, name: string, size: number, clusterId: bigint) {
    this.world = world;
    this.store = new SimStore(world, clusterId);
    this.members = Array.from({ length: size }, (_, at) => ({
      ...{ cluster: this, id: 16n * clusterId + BigInt(at), name: `${name}${at}`, address: `${name}${at}:2379`, peer: `${name}${at}:2380` },
      ...{ state: "down" as const, startedAtMs: 0, stoppedAtMs: 0 },
    }));
    void this.keepExpiring();
  }

  get hasQuorum(): boolean {
    return 2 * this.members.filter(({ state }) => state === "serves").length > this.members.length && this.world.nowMs >= this.electedAtMs;
  }

  trouble(ms: number): void {
    this.troubledAtMs = Math.max(this.troubledAtMs, this.world.nowMs + ms);
  }

  /** Any change of a member may cost an election, after which each lease has its full time. */
  set(members: readonly Member[], state: State, electionMs = 0): void {
    const { nowMs } = this.world;
    const hadQuorum = this.hasQuorum;
    this.writableAtMs = hadQuorum ? nowMs : this.writableAtMs;
    for (const member of members) {
      const ends = state === "down" && member.state !== "down" && nowMs - member.startedAtMs > SEEN_MS;
      member.stoppedAtMs = ends ? nowMs : member.stoppedAtMs;
      member.startedAtMs = member.state === "down" && state !== "down" ? nowMs : member.startedAtMs;
      member.state = state;
    }
    this.electedAtMs = Math.max(this.electedAtMs, nowMs + electionMs);
    this.trouble(electionMs);
    if (!(hadQuorum && this.hasQuorum)) {
      this.world.after(this.electedAtMs - nowMs, () => this.store.renewAll());
    }
    this.store.wakeWatchers();
  }

  private async keepExpiring(): Promise<never> {
    for (; ; await this.world.pause(EXPIRY_CHECK_MS)) {
      if (this.hasQuorum && this.world.nowMs > this.electedAtMs) {
        this.store.expireLeases();
      }
    }
  }
}

export class Network {
  readonly clusters: SimCluster[] = [];
  /** Addresses at which the mirror's packets are dropped. */
  readonly dark = new Set<string>();
  /** Addresses that always accept, and lead to the first of their members that serves. */
  readonly proxies = new Map<string, readonly Member[]>();

  /** The member that serves there, or what a caller meets instead. */
  at(address: string): Member | "refused" | "silent" {
    const behind = this.proxies.get(address) ?? this.running().filter((member) => member.address === address && member.state !== "closing");
    const member = behind.find(({ state }) => state === "serves");
    return this.dark.has(address) ? "silent" : (member ?? (behind.length > 0 ? "silent" : "refused"));
  }

  knock(address: string): "open" | "refused" | "unknown" {
    const isOpen = this.at(address) !== "refused" || this.running().some(({ peer }) => peer === address);
    return this.dark.has(address) ? "unknown" : isOpen ? "open" : "refused";
  }

  private running(): readonly Member[] {
    return this.clusters.flatMap(({ members }) => members).filter(({ state }) => state !== "down");
  }
}
