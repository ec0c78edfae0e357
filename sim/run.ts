/**
 * One run of the simulator: clients and faults, then the healing, then the final checks. The same scenario gives the same result on every
 * machine. It must not use real time, files or output.
 */

import { nextInt, seedPrng, splitPrng } from "../src/base/prng.ts";
import type { ReplicaState } from "../src/paxos/replica.ts";
import { AdviceChecker } from "./checkers/advice.ts";
import { FormatChecker } from "./checkers/formats.ts";
import { demandNoLeak } from "./checkers/leaks.ts";
import { levelIn } from "./checkers/levels.ts";
import { OverloadRefusalChecker } from "./checkers/overload-refusals.ts";
import { KinshipChecker } from "./checkers/paxos/kinship-checker.ts";
import { LinkHandoverChecker } from "./checkers/paxos/link-handovers.ts";
import { RefusalChecker } from "./checkers/paxos/refusal-checker.ts";
import { MemoryChecker } from "./checkers/store/memory.ts";
import { StateChecker } from "./checkers/store/states.ts";
import { WitnessChecker } from "./checkers/store/witness.ts";
import { TraceHash } from "./checkers/trace-hash.ts";
import { checkWholeRun } from "./checkers/whole-run.ts";
import { Cluster } from "./cluster/cluster.ts";
import { heal } from "./cluster/healing.ts";
import { slowMs } from "./cluster/healing-goals.ts";
import { Nemesis } from "./cluster/nemesis.ts";
import { OldLogRun } from "./cluster/old-log.ts";
import { SicknessChecker } from "./cluster/preference.ts";
import { slowDown } from "./cluster/slow-down.ts";
import { RollingUpgrade } from "./cluster/upgrade.ts";
import { Engine, MICROS_A_MILLI } from "./engine/engine.ts";
import { Tally } from "./engine/tally.ts";
import { runOperator } from "./operator/run.ts";
import { maybeRecover } from "./recovery/operator.ts";
import type { RunOptions, RunResult } from "./run-result.ts";
import { modeOf } from "./scenario/policies.ts";
import type { Scenario } from "./scenario/scenario.ts";
import { Clients } from "./workload/clients.ts";
import { Explorer } from "./workload/explorer.ts";
import { Holders, holdersOf } from "./workload/holders.ts";
import { Kubernetes } from "./workload/kubernetes.ts";
import { demandEndOnTime } from "./workload/punctual-end.ts";
import { QuotaClient } from "./workload/quotas.ts";
import { SlowReader } from "./workload/slow-reader.ts";
import { Tenants } from "./workload/tenants.ts";
import { WatchClients } from "./workload/watch-clients.ts";

export type { RunOptions, RunResult };

/** The servers start within this time of each other. */
const START_MS = 500;

/** Runs a scenario to its end, or to the first violation. Rejects only if the simulator itself is broken. */
export async function runScenario(scenario: Scenario, options: RunOptions): Promise<RunResult> {
  if (scenario.operator !== undefined) {
    return runOperator(scenario, scenario.operator, options);
  }
  const prng = seedPrng(scenario.seed ^ 0x5eed);
  const observers = options.observers ?? [];
  const trace = new TraceHash();
  const levelAt = (slot: number): number => levelIn(cluster.protocol.history, slot);
  const witness = new WitnessChecker(scenario.settings.sessionsMax, (scenario.users?.withPassword.length ?? 0) > 0, levelAt);
  const states = new StateChecker(witness.replay);
  const stateOf = (server: number): Readonly<ReplicaState> | undefined => cluster.server(server)?.replicaState;
  const kinship = new KinshipChecker((server) => stateOf(server)?.durable);
  const refusals = new RefusalChecker(stateOf);
  const upgrade = scenario.upgrade === undefined ? undefined : new RollingUpgrade(scenario.upgrade, () => cluster);
  const oldLog =
    scenario.oldLog &&
    new OldLogRun(
      scenario.oldLog,
      () => cluster,
      () => nemesis,
    );
  const builds = upgrade ?? oldLog;
  const { users } = scenario;
  const tenants = users && new Tenants({ users, replay: witness.replay, cluster: () => cluster }, seedPrng(scenario.seed ^ 0x7e4a));
  const sickness = scenario.priorities?.sick === undefined ? [] : [new SicknessChecker(scenario, scenario.priorities.sick)];
  const mayFillMemory = scenario.limits?.memoryBytes !== undefined;
  const cluster: Cluster = new Cluster(scenario, splitPrng(prng), {
    world: { engine: new Engine(options.drain), tally: new Tally() },
    observers: [
      trace,
      witness,
      states,
      kinship,
      refusals,
      ...(builds ? [...builds.observers, new FormatChecker(() => cluster)] : []),
      ...(tenants ? [tenants] : []),
      ...sickness,
      ...(mayFillMemory ? [new MemoryChecker(() => cluster)] : []),
      new LinkHandoverChecker(() => cluster),
      new OverloadRefusalChecker(() => cluster),
      new AdviceChecker(() => cluster),
      ...observers,
    ],
  });
  const { engine, monitor } = cluster;
  const clients = new Clients({ cluster, workload: scenario.workload, prng: splitPrng(prng), slowMs: slowMs(scenario), mayFillMemory });
  // These have their own random streams, so that they do not shift the others.
  const watchClients = new WatchClients({ cluster, replay: witness.replay, keys: clients.allKeys }, seedPrng(scenario.seed ^ 0x0b5e));
  const holders = new Holders({ cluster, replay: witness.replay, ...holdersOf(scenario) }, seedPrng(scenario.seed ^ 0x1ea5e));
  const { quotasPauseMs: pauseMs } = scenario.workload;
  const quotas = pauseMs
    ? new QuotaClient({ cluster, replay: witness.replay, tenants, pauseMs }, seedPrng(scenario.seed ^ 0x907a))
    : undefined;
  const others = [holders, tenants, quotas, ...rareClients(scenario, cluster, witness)].filter((one) => one !== undefined);
  const nemesis: Nemesis = new Nemesis(cluster, scenario);
  for (const slowness of scenario.slowness ?? []) {
    slowDown(cluster, slowness, seedPrng(scenario.seed ^ 0x510));
  }
  resizeMemory(cluster, scenario);
  cluster.tally.add(`policy ${modeOf(scenario)}`);
  for (const index of scenario.users?.withPassword ?? []) {
    cluster.machine(index).rootPasswordHash = Uint8Array.of(index);
  }
  cluster.startAll(splitPrng(prng), START_MS);
  builds?.start();
  clients.start();
  for (const other of others) {
    other.start();
  }
  watchClients.start();
  states.start(cluster);
  await cluster.run(scenario.durationMs * MICROS_A_MILLI);
  clients.stop();
  for (const other of others) {
    other.stop();
  }
  if (monitor.failure === null) {
    const core = await heal({ cluster, nemesis, scenario, clients, upgrade, oldLog }, splitPrng(prng));
    if (core.length > 0) {
      await demandEndOnTime(cluster, core, scenario);
      await holders.demandEnds(core, scenario.settings.failRate);
      await clients.readAll(core);
      await watchClients.conclude(core);
      await demandNoLeak(cluster, core, slowMs(scenario));
    }
    checkWholeRun({ cluster, witness, clients, servers: core });
  }
  watchClients.stop();
  const failure =
    monitor.failure ??
    (await maybeRecover({ scenario, cluster, witness, clients, tenants, observers: [trace, ...observers] }, splitPrng(prng)));
  addEndState(trace, cluster);
  return {
    scenario,
    violation: failure,
    traceHash: trace.text,
    tally: cluster.tally,
    virtualMicros: engine.now,
    events: engine.events,
    decided: cluster.protocol.decided,
    operations: clients.history,
  };
}

/** Each machine with a tiny memory gets that of the next one, at some time of the run. */
function resizeMemory(cluster: Cluster, { limits, seed, durationMs }: Scenario): void {
  const prng = seedPrng(seed ^ 0x3e3);
  const sizes = limits?.memoryBytes ?? [];
  for (const index of sizes.slice(0, cluster.machines.length).keys()) {
    cluster.engine.after(nextInt(prng, 0, durationMs) * MICROS_A_MILLI, () => {
      cluster.machine(index).resizedBytes = sizes[(index + 1) % sizes.length];
      cluster.engine.stir();
      cluster.tally.add("memory resized");
    });
  }
}

/** The clients that only some seeds have. */
function rareClients(scenario: Scenario, cluster: Cluster, witness: WitnessChecker): readonly (Kubernetes | Explorer | SlowReader)[] {
  const { seed, workload, limits, durationMs } = scenario;
  const { kubernetesPauseMs, explorerPauseMs } = workload;
  return [
    ...(kubernetesPauseMs ? [new Kubernetes({ cluster, witness, pauseMs: kubernetesPauseMs }, seedPrng(seed ^ 0x6b38))] : []),
    ...(explorerPauseMs ? [new Explorer({ cluster, witness, pauseMs: explorerPauseMs }, seedPrng(seed ^ 0xe8b1))] : []),
    ...(limits?.memoryBytes ? [new SlowReader({ cluster, witness, durationMs }, seedPrng(seed ^ 0x510e))] : []),
  ];
}

function addEndState(trace: TraceHash, { protocol, machines }: Cluster): void {
  trace.add(`${protocol.decided} ${String(protocol.history.chains.at(-1))}`);
  for (const { server } of machines) {
    trace.add(server === null || server.store.busy ? "-" : String(server.store.stateHash()));
  }
}
