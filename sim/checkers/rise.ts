/** Checks that this build adds no command to a log below its level (PROTOCOL §4.10), and counts the cases that the rise meets. */
import type { Batch } from "../../src/paxos/terms/batch.ts";
import type { Effect, Event } from "../../src/paxos/terms/effect.ts";
import type { Address } from "../../src/paxos/terms/ids.ts";
import type { Header, Message } from "../../src/paxos/terms/message.ts";
import type { Cluster } from "../cluster/cluster.ts";
import type { Machine } from "../cluster/machine.ts";
import { type Observer, Violation } from "../observer.ts";
import { RISE_MOMENTS, type RiseMoment, THIS_LEVEL } from "../scenario/scenario.ts";
import { isPinning, levelNamedIn, pinnedLevel } from "./formats.ts";
import { levelIn } from "./levels.ts";

/** The moments of the rise that a server of this build reaches with a step. Most steps reach none. */
export function riseMomentsOf({ census, protocol }: Cluster, machine: Machine, effects: readonly Effect[]): readonly RiseMoment[] {
  if (machine.standIn !== undefined) {
    return [];
  }
  const isRise = ({ slot, batch }: { readonly slot: number; readonly batch: Batch }): boolean =>
    batch.kind === "configuration" && batch.configuration.level === THIS_LEVEL && levelIn(protocol.history, slot) < THIS_LEVEL;
  const writes = effects.filter((effect) => effect.kind === "persist");
  const records = writes.flatMap((write) => write.records);
  const sent = writes.flatMap(({ thenSend }) => thenSend.map(({ message }) => message.kind));
  const isReached: Record<RiseMoment, boolean> = {
    election: census.level < THIS_LEVEL && (sent.includes("prepare") || sent.includes("promise")),
    format: levelNamedIn(records) === THIS_LEVEL && pinnedLevel(machine, "now") < THIS_LEVEL,
    proposal: records.some((record) => record.kind === "accept" && isRise(record)),
    decision: effects.some((effect) => effect.kind === "apply" && isRise(effect)),
  };
  return RISE_MOMENTS.filter((moment) => isReached[moment]);
}

/** A crash counts for a moment of the rise if it comes within this time. */
const MOMENT_MICROS = 50_000;

/** One per cluster. */
export class RiseChecker implements Observer {
  private readonly cluster: () => Cluster;
  /** The last moment that each running server has reached. */
  private readonly reached = new Map<number, { readonly moment: RiseMoment; readonly at: number }>();
  private hasRisen = false;

  constructor(cluster: () => Cluster) {
    this.cluster = cluster;
  }

  stepped(at: number, server: number, event: Event, effects: readonly Effect[]): void {
    const cluster = this.cluster();
    if (event.kind === "propose" && !effects.some(({ kind }) => kind === "refused")) {
      this.demandRisen(server, "proposes");
    }
    const moment = riseMomentsOf(cluster, cluster.machine(server), effects).at(-1);
    if (moment !== undefined) {
      this.reached.set(server, { moment, at });
    }
    if (moment === "decision" && !this.hasRisen) {
      this.hasRisen = true;
      this.countRise();
    }
  }

  sent(_at: number, server: number, _to: readonly Address[], _header: Header, message: Message): void {
    if (message.kind === "forward" && message.payload.length > 0) {
      this.demandRisen(server, "forwards");
    } else if (message.kind === "propose" && message.batch.kind === "commands" && this.isRising(server)) {
      this.cluster().tally.add("rise: old commands proposed again");
    }
  }

  ended(at: number, server: number): void {
    const cluster = this.cluster();
    const reached = this.reached.get(server);
    this.reached.delete(server);
    if (reached !== undefined && at - reached.at <= MOMENT_MICROS) {
      cluster.tally.add(`rise: crash at the ${isPinning(cluster.machine(server)) ? "format" : reached.moment}`);
    }
  }

  /** Whether the server runs this build in a cluster that has not risen. */
  private isRising(server: number): boolean {
    const cluster = this.cluster();
    return cluster.machine(server).standIn === undefined && cluster.census.level < THIS_LEVEL;
  }

  private demandRisen(server: number, verb: string): void {
    if (this.isRising(server)) {
      throw new Violation("rise", `n${server + 1} runs this build, and ${verb} new commands at level ${this.cluster().census.level}`);
    }
  }

  private countRise(): void {
    const { machines, census, protocol, tally } = this.cluster();
    const members = machines.filter(({ index }) => census.isMember(index));
    tally.add(`rise: from level ${levelIn(protocol.history, 1)}`);
    if (members.some(({ host }) => host === null)) {
      tally.add("rise: without a member");
    }
    if (members.some(({ host, standIn }) => host !== null && standIn !== undefined)) {
      tally.add("rise: beside 0.8.0");
    }
  }
}
