/**
 * Availability as a user states it, seen only through clients' answers. Under `majority` any majority of the machines serves, whatever
 * became of the others. A slow cluster serves at the pace of its slowness.
 */
import type { Prng } from "../../src/base/prng.js";
import { MICROS_A_MILLI } from "../engine/engine.js";
import { nameServers } from "../narrate/words.js";
import { Violation } from "../observer.js";
import { pick, shuffled } from "../scenario/random.js";
import type { Scenario } from "../scenario/scenario.js";
import { stepMs } from "../scenario/slowness.js";
import { LEFT_DEAD } from "./census.js";
import { coreOf, type HealingContext, healingMs, isMajorityOutvoted } from "./healing-goals.js";
import type { Machine } from "./machine.js";
import { applyFate } from "./survivors.js";

/** A write and a read may take this long together, plus this many steps. With fast disks among the others, a slow one adds nothing. */
const PACE_MS = 500;
const PACE_STEPS = 5;
/** So many writes and reads in a row must keep the pace, so that a cluster which serves only between elections fails. */
const IN_A_ROW = 6;

/** What a group of servers must achieve: each answers `inARow` writes and reads in time. */
type Demand = { readonly check: string; readonly servers: readonly number[]; readonly paceMs: number; readonly inARow: number };

/** A healthy but slow cluster must come to answer steadily, through each of its servers. */
export async function demandPace(context: HealingContext): Promise<boolean> {
  const { cluster, scenario, left } = context;
  const servers = coreOf(context);
  const isMasked = left.length === 0 && hasOneSlowDisk(scenario) && servers.length >= 3 && scenario.spares === 0;
  const paceMs = PACE_MS + (isMasked ? 0 : PACE_STEPS * stepMs(scenario));
  const isServed = await demandService(context, { check: "pace", servers, paceMs, inARow: IN_A_ROW });
  if (isServed) {
    cluster.tally.add(isMasked ? "slow disk not felt" : "served while slow");
  }
  return isServed;
}

function hasOneSlowDisk({ slowness = [] }: Scenario): boolean {
  return slowness.length === 1 && slowness.every(({ kind, servers }) => kind === "sync" && servers.length === 1);
}

/**
 * Chooses a bare majority of the voting machines, which may include some that have long been dead. In one instant these start, and all
 * others die, are cut off or lose their disks. Returns the servers that serve from now on.
 */
export async function demandAnyMajority(context: HealingContext, prng: Prng): Promise<readonly number[]> {
  const { cluster } = context;
  const { census, machines, engine, monitor, tally } = cluster;
  const core = coreOf(context);
  const isFit = ({ index, unusable, disk }: Machine): boolean => core.includes(index) || (unusable === LEFT_DEAD && !disk.damaged);
  const voting = machines.filter((machine) => census.isVoter(machine.index) && isFit(machine));
  const chosen = shuffled(prng, voting).slice(0, Math.floor((census.configuration?.voters.length ?? 0) / 2) + 1);
  if (!chosen.every(({ policy }) => policy === "majority") || !census.isQuorum((machine) => chosen.includes(machine))) {
    return core; // a change of the members is under way
  }
  const servers = chosen.map(({ index }) => index).sort((a, b) => a - b);
  monitor.tell((observer) => observer.operated?.(engine.now, `only ${nameServers(servers)} are left, and must serve`));
  for (const machine of machines) {
    if (!chosen.includes(machine) && machine.unusable === null) {
      lose(context, machine, prng);
    } else if (chosen.includes(machine) && machine.unusable === LEFT_DEAD) {
      tally.add("majority with a server that was dead");
      machine.unusable = null;
      machine.start();
    }
  }
  if (!(await demandService(context, { check: "availability", servers, paceMs: Number.POSITIVE_INFINITY, inARow: 1 }))) {
    return [];
  }
  tally.add("served by a bare majority");
  return servers;
}

function lose({ cluster }: HealingContext, machine: Machine, prng: Prng): void {
  const fate = pick(prng, ["dead", "cut off", "disk lost"] as const);
  cluster.tally.add(`minority: ${fate}`);
  if (fate === "disk lost") {
    machine.empty();
  }
  applyFate(cluster, machine, fate === "cut off" ? fate : "dead");
}

async function demandService(context: HealingContext, { check, servers, paceMs, inARow }: Demand): Promise<boolean> {
  const { cluster, clients } = context;
  const { engine, monitor, tally } = cluster;
  const waiting = new Set(servers);
  const probe = (server: number, kept: number): void => {
    const began = engine.now;
    clients.writeAndRead(server, () => {
      const inTime = engine.now - began <= paceMs * MICROS_A_MILLI ? kept + 1 : 0;
      if (inTime < inARow) {
        engine.after(1, () => probe(server, inTime));
      } else {
        waiting.delete(server);
      }
    });
  };
  for (const server of servers) {
    probe(server, 0);
  }
  const boundMs = healingMs(context) + (inARow > 1 ? inARow * paceMs : 0);
  await cluster.run(engine.now + boundMs * MICROS_A_MILLI, () => waiting.size === 0);
  if (waiting.size > 0 && isMajorityOutvoted(cluster, servers)) {
    tally.add("nothing demanded");
  } else if (waiting.size > 0) {
    const what = inARow > 1 ? `${inARow} writes and reads in a row, each pair in ${paceMs} ms,` : "a write and a read";
    const text = `${nameServers(servers)} run and reach each other, and ${nameServers([...waiting])} did not answer ${what} within ${boundMs} ms`;
    monitor.fail(new Violation(check, text));
  }
  return waiting.size === 0;
}
