/**
 * Checks `coordinator_priority` (PROTOCOL §2.6). It goes by the scenario's priorities and faults, and must never ask a server whom it
 * takes to be fit.
 */

import type { Operation } from "../../src/linearizability/operation.ts";
import type { Effect, Event } from "../../src/paxos/terms/effect.ts";
import { MICROS_A_MILLI } from "../engine/engine.ts";
import { type Observer, Violation } from "../observer.ts";
import { serverAddresses } from "../scenario/addresses.ts";
import type { Scenario, Sickness } from "../scenario/scenario.ts";
import { coreOf, type HealingContext, healingMs, slowMs } from "./healing-goals.ts";

/** The longest wait for a move, which may be needed once for each higher priority, and the time for which a stalled disk is remembered. */
const MOVE_MS_MAX = 330_000;
const POLL_MS = 100;
/** The time for the others to notice a sickness. */
const NOTICE_MS = 3000;
/** Waits of 3, 6, 12 and 24 s fit into a sickness. Two more tries are allowed, because a server may have missed a short term. */
const TRIES_MAX = 6;
/** No write may be answered for this long at most: a failover, and clients that try the sick server several times in a row. */
const OUTAGE_MS_MAX = 10_000;

/** The voter with the highest priority in a healed cluster must come to coordinate. Returns false if moves may still follow. */
export async function demandPreferred(context: HealingContext): Promise<boolean> {
  const { cluster, scenario } = context;
  const { engine, census, machines, monitor, tally } = cluster;
  const priorityOf = (index: number): number => scenario.priorities?.byMachine[index] ?? 0;
  // A server that stays half alive may get the office and lose it again, or be cut off from the preferred one.
  const isOneSick = machines.some(
    ({ host, isFailing, isStarved, isHung, disk }) => host !== null && (isFailing || isStarved || isHung || disk.damaged),
  );
  if (isOneSick || scenario.held.length > 0 || scenario.settings.failRate > 0 || slowMs(scenario) > 0) {
    return false;
  }
  const better = (): number | undefined => {
    const coordinator = cluster.coordinator();
    return coreOf(context).find((index) => census.isVoter(index) && (coordinator === null || priorityOf(index) > priorityOf(coordinator)));
  };
  const boundMs = healingMs(context) + new Set(scenario.priorities?.byMachine).size * MOVE_MS_MAX;
  const end = engine.now + boundMs * MICROS_A_MILLI;
  while (better() !== undefined && engine.now < end && monitor.failure === null) {
    await cluster.run(engine.now + POLL_MS * MICROS_A_MILLI);
  }
  const passed = better();
  if (passed !== undefined) {
    monitor.fail(new Violation("priority", `n${passed + 1} is healthy and preferred, and does not coordinate after ${boundMs} ms`));
    return false;
  }
  tally.add("the preferred server coordinates");
  return true;
}

/** While the preferred server is sick, the office seldom moves, and clients are served. */
export class SicknessChecker implements Observer {
  private readonly scenario: Scenario;
  private readonly sick: Sickness;
  private handovers = 0;
  private moves = 0;
  private coordinator: number | null = null;
  private servedAt: number;

  constructor(scenario: Scenario, sick: Sickness) {
    this.scenario = scenario;
    this.sick = sick;
    this.servedAt = sick.at * MICROS_A_MILLI;
  }

  stepped(at: number, server: number, _event: Event, effects: readonly Effect[]): void {
    const { scenario, sick } = this;
    // Shrinking may have shortened the faults.
    const isSick = (): boolean => scenario.faults.some((fault) => at <= (fault.at + fault.forMs) * MICROS_A_MILLI);
    if (at < (sick.at + NOTICE_MS) * MICROS_A_MILLI || at > scenario.durationMs * MICROS_A_MILLI || !isSick()) {
      return;
    }
    for (const effect of effects) {
      if (effect.kind === "send" && effect.message.kind === "handover" && effect.to[0] === serverAddresses(scenario.servers)[sick.server]) {
        this.handovers++;
      } else if (effect.kind === "coordination" && effect.active && server !== this.coordinator) {
        this.coordinator = server;
        this.moves++;
      }
    }
    const tries = sick.isNeverFit ? 0 : TRIES_MAX;
    demand(this.handovers <= tries, `n${sick.server + 1} is sick, and was handed the leadership ${this.handovers} times`);
    // Each term of the sick server ends with an election and a move to the second best. It may also win an election by itself.
    demand(this.moves <= 3 * (tries + 2), `the coordinator changed ${this.moves} times while n${sick.server + 1} is sick`);
    demand(at - this.servedAt <= OUTAGE_MS_MAX * MICROS_A_MILLI, `no write for ${OUTAGE_MS_MAX} ms while n${sick.server + 1} is sick`);
  }

  answered(at: number, { input, outcome }: Operation): void {
    if (outcome === "ok" && input.op !== "get") {
      this.servedAt = Math.max(this.servedAt, at);
    }
  }
}

function demand(condition: boolean, text: string): void {
  if (!condition) {
    throw new Violation("priority", text);
  }
}
