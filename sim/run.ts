/**
 * One run of the simulator: clients and faults, then the healing, then the final checks. The same scenario gives the same result on every
 * machine. It must not use real time, files or output.
 */
import { seedPrng, splitPrng } from "../src/base/prng.js";
import type { Operation } from "../src/linearizability/operation.js";
import type { ReplicaState } from "../src/paxos/replica.js";
import { KinshipChecker } from "./checkers/paxos/kinship-checker.js";
import { RefusalChecker } from "./checkers/paxos/refusal-checker.js";
import { StateChecker } from "./checkers/store/states.js";
import { WitnessChecker } from "./checkers/store/witness.js";
import { TraceHash } from "./checkers/trace-hash.js";
import { checkWholeRun } from "./checkers/whole-run.js";
import { Cluster } from "./cluster/cluster.js";
import { heal } from "./cluster/healing.js";
import { slowMs } from "./cluster/healing-goals.js";
import type { Failure } from "./cluster/monitor.js";
import { Nemesis } from "./cluster/nemesis.js";
import { slowDown } from "./cluster/slow-down.js";
import { RollingUpgrade } from "./cluster/upgrade.js";
import { Engine, MICROS_A_MILLI } from "./engine/engine.js";
import { Tally } from "./engine/tally.js";
import type { Observer } from "./observer.js";
import { maybeRecover } from "./recovery/operator.js";
import { modeOf } from "./scenario/policies.js";
import type { Scenario } from "./scenario/scenario.js";
import { Clients } from "./workload/clients.js";
import { Holders } from "./workload/holders.js";
import { Tenants } from "./workload/tenants.js";
import { WatchClients } from "./workload/watch-clients.js";

/** The runtime's part in a run, and extra observers. */
export type RunOptions = {
  /** Resolves when every promise that could settle has, and what waited for it has run: on Node, at the next tick. */
  readonly drain: () => Promise<void>;
  readonly observers?: readonly Observer[];
};

/** The verdict and the figures of one run. */
export type RunResult = {
  readonly scenario: Scenario;
  /** The first violation; null for a clean run. */
  readonly violation: Failure | null;
  /** Equal for equal runs. */
  readonly traceHash: string;
  /** The cases that the run covered. */
  readonly tally: Tally;
  readonly virtualMicros: number;
  readonly events: number;
  readonly decided: number;
  readonly operations: readonly Operation[];
};

/** The servers start within this time of each other. */
const START_MS = 500;

/** Runs a scenario to its end, or to the first violation. Rejects only if the simulator itself is broken. */
export async function runScenario(scenario: Scenario, options: RunOptions): Promise<RunResult> {
  const prng = seedPrng(scenario.seed ^ 0x5eed);
  const observers = options.observers ?? [];
  const trace = new TraceHash();
  const witness = new WitnessChecker(scenario.settings.sessionsMax, (scenario.users?.withPassword.length ?? 0) > 0);
  const states = new StateChecker(witness.replay);
  const stateOf = (server: number): Readonly<ReplicaState> | undefined => cluster.server(server)?.replicaState;
  const kinship = new KinshipChecker((server) => stateOf(server)?.durable);
  const refusals = new RefusalChecker(stateOf);
  const upgrade = scenario.upgrade === undefined ? undefined : new RollingUpgrade(scenario.upgrade, () => cluster);
  const cluster: Cluster = new Cluster(scenario, splitPrng(prng), {
    world: { engine: new Engine(options.drain), tally: new Tally() },
    observers: [trace, witness, states, kinship, refusals, ...(upgrade?.observers ?? []), ...observers],
  });
  const { engine, monitor } = cluster;
  const clients = new Clients({ cluster, workload: scenario.workload, prng: splitPrng(prng), slowMs: slowMs(scenario) });
  // These have their own random streams, so that they do not shift the others.
  const watchClients = new WatchClients({ cluster, replay: witness.replay, keys: clients.allKeys }, seedPrng(scenario.seed ^ 0x0b5e));
  const { holders: count, loyalty } = scenario.workload;
  const holders = new Holders({ cluster, replay: witness.replay, count, loyalty }, seedPrng(scenario.seed ^ 0x1ea5e));
  const tenants = scenario.users === undefined ? undefined : new Tenants(cluster, witness.replay, seedPrng(scenario.seed ^ 0x7e4a));
  const nemesis = new Nemesis(cluster, scenario);
  for (const slowness of scenario.slowness ?? []) {
    slowDown(cluster, slowness, seedPrng(scenario.seed ^ 0x510));
  }
  cluster.tally.add(`policy ${modeOf(scenario)}`);
  for (const index of scenario.users?.withPassword ?? []) {
    cluster.machine(index).rootPasswordHash = Uint8Array.of(index);
  }
  cluster.startAll(splitPrng(prng), START_MS);
  upgrade?.start();
  clients.start();
  holders.start();
  tenants?.start();
  watchClients.start();
  states.start(cluster);
  await cluster.run(scenario.durationMs * MICROS_A_MILLI);
  clients.stop();
  holders.stop();
  tenants?.stop();
  if (monitor.failure === null) {
    const core = await heal({ cluster, nemesis, scenario, clients, upgrade }, splitPrng(prng));
    if (core.length > 0) {
      await holders.demandEnds(core);
      await clients.readAll(core);
      await watchClients.conclude(core);
    }
    checkWholeRun({ cluster, witness, clients, servers: core });
  }
  watchClients.stop();
  const failure =
    monitor.failure ?? (await maybeRecover({ scenario, cluster, witness, clients, observers: [trace, ...observers] }, splitPrng(prng)));
  trace.add(`${cluster.protocol.decided} ${String(cluster.protocol.history.chains.at(-1))}`);
  for (const { server } of cluster.machines) {
    trace.add(server === null || server.store.busy ? "-" : String(server.store.stateHash()));
  }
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
