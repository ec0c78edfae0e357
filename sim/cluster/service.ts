/**
 * Availability as a user states it, seen only through clients' answers. Under `majority` any majority of the machines serves, whatever
 * became of the others. A slow cluster serves at the pace of its slowness.
 */
import type { Prng } from "../../src/base/prng.ts";
import { MICROS_A_MILLI } from "../engine/engine.ts";
import { nameServers } from "../narrate/words.ts";
import { Violation } from "../observer.ts";
import { pick, shuffled } from "../scenario/random.ts";
import type { Scenario } from "../scenario/scenario.ts";
import { stepMs } from "../scenario/slowness.ts";
import { LEFT_DEAD } from "./census.ts";
import { coreOf, electionsOf, type HealingContext, healingMs, isOutvoted } from "./healing-goals.ts";
import type { Machine } from "./machine.ts";
import { applyFate } from "./survivors.ts";

/** A write and a read may take this long together, plus this many steps. With fast disks among the others, a slow one adds nothing. */
const PACE_MS = 500;
const PACE_STEPS = 5;
/** The pace must be kept for this many steps, so that a cluster fails which serves only between two syncs or two elections. */
const STEADY_STEPS = 8;
/** A server is asked at most this often in that time. */
const PROBES_MAX = 40;

/** Each of `servers` must answer a write and a read. For `steadyMs` it must go on to do so, each time in `paceMs`. */
type Demand = { readonly check: string; readonly servers: readonly number[]; readonly paceMs: number; readonly steadyMs: number };

/** A healthy but slow cluster must come to answer steadily, through each of its servers. */
export async function demandPace(context: HealingContext): Promise<boolean> {
  const { cluster, scenario, left } = context;
  const servers = coreOf(context);
  const isMasked = left.length === 0 && hasOneSlowDisk(scenario) && servers.length >= 3 && scenario.spares === 0;
  const paceMs = PACE_MS + (isMasked ? 0 : PACE_STEPS * stepMs(scenario));
  const isServed = await demandService(context, { check: "pace", servers, paceMs, steadyMs: STEADY_STEPS * stepMs(scenario) });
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
  if (!(await demandService(context, { check: "availability", servers, paceMs: Number.POSITIVE_INFINITY, steadyMs: 0 }))) {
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

async function demandService(context: HealingContext, { check, servers, paceMs, steadyMs }: Demand): Promise<boolean> {
  const { cluster, clients } = context;
  const { engine, monitor, tally } = cluster;
  const waiting = new Set(servers);
  const probe = (server: number, steadySince: number): void => {
    const [began, elections] = [engine.now, electionsOf(cluster)];
    clients.writeAndRead(server, () => {
      const isSteady = engine.now - began <= paceMs * MICROS_A_MILLI && electionsOf(cluster) <= elections;
      const since = isSteady ? steadySince : engine.now;
      if (engine.now - since >= steadyMs * MICROS_A_MILLI) {
        waiting.delete(server);
      } else {
        engine.after((steadyMs * MICROS_A_MILLI) / PROBES_MAX, () => probe(server, since));
      }
    });
  };
  for (const server of servers) {
    probe(server, engine.now);
  }
  const boundMs = healingMs(context) + steadyMs;
  await cluster.run(engine.now + boundMs * MICROS_A_MILLI, () => waiting.size === 0);
  if (waiting.size > 0 && isOutvoted(context, servers)) {
    tally.add("nothing demanded");
  } else if (waiting.size > 0) {
    const how = steadyMs > 0 ? ` in ${paceMs} ms, again and again for ${steadyMs} ms without an election,` : "";
    const text = `${nameServers([...waiting])} did not answer a write and a read${how} within ${boundMs} ms`;
    monitor.fail(new Violation(check, `${nameServers(servers)} run and reach each other, but ${text}`));
  }
  return waiting.size === 0;
}
