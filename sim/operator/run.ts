/**
 * A run with an operator, seen from outside: runbooks, users and faults at once. The checkers of the log are off, because they follow one
 * cluster at fixed addresses. The servers' own assertions stay on.
 */

import { nextInt, seedPrng, splitPrng } from "../../src/base/prng.ts";
import { TraceHash } from "../checkers/trace-hash.ts";
import { Cluster } from "../cluster/cluster.ts";
import { Nemesis } from "../cluster/nemesis.ts";
import { Engine, MICROS_A_MILLI } from "../engine/engine.ts";
import { Tally } from "../engine/tally.ts";
import { Violation } from "../observer.ts";
import type { RunOptions, RunResult } from "../run-result.ts";
import { OPERATOR_MEMBERS } from "../scenario/operator.ts";
import { pick } from "../scenario/random.ts";
import type { OperatorPlan, Scenario } from "../scenario/scenario.ts";
import { demandFullPrefix, fillPrefix } from "./quotas.ts";
import { found, grow, RUNBOOK } from "./runbooks.ts";
import { Site } from "./site.ts";
import { UserVisitors } from "./user-visitors.ts";
import { KEYS } from "./visitors.ts";

/** The longest rest before a runbook. */
const REST_MS_MAX = 3000;
/** Beside one stalling member the others must take a put within two grants and this time: an election, and one more if it fails. */
const FAILOVER_MS = 2500;

/** Runs the operator's plan to its end, or to the first violation. */
export async function runOperator(scenario: Scenario, plan: OperatorPlan, options: RunOptions): Promise<RunResult> {
  const prng = seedPrng(scenario.seed ^ 0x09e7);
  const trace = new TraceHash();
  const cluster: Cluster = new Cluster(scenario, splitPrng(prng), {
    world: { engine: new Engine(options.drain), tally: new Tally() },
    observers: [trace, ...(options.observers ?? [])],
    isOutsider: () => true,
    isRemoved: (index) => site.removed.has(index),
  });
  const { engine, monitor, tally, machines } = cluster;
  const site: Site = new Site(cluster, scenario, plan, splitPrng(prng));
  new Nemesis(cluster, scenario);
  site.visitors.start(splitPrng(prng));
  if (scenario.users !== undefined) {
    new UserVisitors(site).start(scenario.users, seedPrng(scenario.seed ^ 0x05e5));
  }
  await operate(site, scenario.workload.quotasPauseMs !== undefined).catch((error: unknown) => monitor.fail(error));
  trace.add(String(site.visitors.history.revision));
  return {
    scenario,
    violation: monitor.failure,
    traceHash: trace.text,
    tally,
    virtualMicros: engine.now,
    events: engine.events,
    decided: Math.max(...machines.map(({ server }) => server?.replicaState.decided ?? 0)),
    operations: site.visitors.operations,
  };
}

async function operate(site: Site, hasQuota: boolean): Promise<void> {
  const { visitors } = site;
  await found(site);
  await demandFailover(site);
  await grow(site);
  if (hasQuota) {
    await fillPrefix(site);
  }
  for (const runbook of site.members.length >= OPERATOR_MEMBERS ? site.plan.runbooks : []) {
    await site.sleep(nextInt(site.prng, 0, 2) * nextInt(site.prng, 0, REST_MS_MAX));
    await RUNBOOK[runbook](site);
    site.say(`the runbook "${runbook}" is done`, runbook);
    if (hasQuota) {
      await demandFullPrefix(site, runbook);
    }
  }
  for (const index of site.members) {
    await site.awaitReady(index);
    for (const key of KEYS) {
      await site.read(index, key);
    }
  }
  visitors.history.conclude();
}

/** While the only faults so far are pauses of one member, the others must keep serving, however it stalls (PROTOCOL §2.4). */
async function demandFailover(site: Site): Promise<void> {
  const { faults, settings } = site.scenario;
  const [first] = faults;
  if (first?.kind !== "pause" || typeof first.server !== "number" || site.members.length < OPERATOR_MEMBERS) {
    return;
  }
  const other = faults.find((fault) => fault.kind !== "pause" || fault.server !== first.server);
  const end = Math.min(site.plan.beginMs, other?.at ?? Number.POSITIVE_INFINITY) * MICROS_A_MILLI;
  const limitMs = 2 * settings.grantMs + FAILOVER_MS;
  const prompt = site.members.filter((index) => index !== first.server);
  for (let since = site.now; site.now < end; await site.sleep(settings.pingMs)) {
    if (site.now - since > limitMs * MICROS_A_MILLI) {
      throw new Violation("failover", `no put is acknowledged for ${limitMs} ms, although only n${first.server + 1} stalls`);
    }
    if ((await site.finish(site.visitors.put(pick(site.prng, prompt), KEYS[0]))).ok) {
      since = site.now;
      site.cluster.tally.add("operator: put beside a stalling member");
    }
  }
}
