/**
 * Runs the cluster after a forced recovery (PROTOCOL §4.7). Outsiders at first still run on old disks or on those of a rival recovery; then
 * they are wiped and join. Nothing from their lineages may reach the new one.
 */

import { present } from "../../src/base/assert.ts";
import { nextChance, nextInt, type Prng, splitPrng } from "../../src/base/prng.ts";
import type { Operation } from "../../src/linearizability/operation.ts";
import type { Address } from "../../src/paxos/terms/ids.ts";
import { historyAfterRecovery } from "../../src/paxos/testing/invariants/cluster.ts";
import { levelIn } from "../checkers/levels.ts";
import { configurationBefore, logOfNewLineage, votersToBe } from "../checkers/new-lineage.ts";
import { OfOneLineage } from "../checkers/of-one-lineage.ts";
import { KinshipChecker } from "../checkers/paxos/kinship-checker.ts";
import { StateChecker } from "../checkers/store/states.ts";
import type { WitnessChecker } from "../checkers/store/witness.ts";
import { checkWholeRun, type Earlier } from "../checkers/whole-run.ts";
import { Cluster } from "../cluster/cluster.ts";
import { heal } from "../cluster/healing.ts";
import { givesVotes } from "../cluster/healing-goals.ts";
import { DIRECTORY } from "../cluster/machine.ts";
import type { Failure } from "../cluster/monitor.ts";
import { Nemesis } from "../cluster/nemesis.ts";
import { MICROS_A_MILLI } from "../engine/engine.ts";
import { type Observer, Violation } from "../observer.ts";
import { range, shuffled } from "../scenario/random.ts";
import { NEXT_LEVEL, type Scenario } from "../scenario/scenario.ts";
import { Clients, type World } from "../workload/clients.ts";
import { QuotaClient } from "../workload/quotas.ts";
import { Tenants } from "../workload/tenants.ts";
import type { Files, Made } from "./workbench.ts";

/** A run to recover from. Its `observers` are those that do not depend on a log. */
export type FinishedRun = {
  readonly scenario: Scenario;
  readonly cluster: Cluster;
  readonly witness: WitnessChecker;
  readonly clients: Clients;
  readonly tenants?: Tenants | undefined;
  readonly observers: readonly Observer[];
  /** The clients' operations before earlier recoveries. */
  readonly earlier?: Earlier;
};

/** The chance that the new server is killed once. */
const KILL_CHANCE = 0.4;
/** Outsiders run for this time plus a number of grants. A kill of the new server falls within it. */
const OUTSIDERS_MS = 6000;
const OUTSIDERS_GRANTS = 10;
const KILL_FOR_MS = 500;
/** The timeout of a write at an old disk, well below OUTSIDERS_GRANTS grants. */
const PROBE_MS = 1000;
const QUOTAS_PAUSE_MS = 100;
const POLL_MICROS = 100_000;
/** The time limit for both sides to warn of each other. The slowest disks take long to start. */
const WARNING_MS = 60_000;

/** A server whose disk is not of the new lineage. */
type Outsider = "older" | "rival";
/** The data directory that an outsider starts on. */
export type OutsiderDisk = { readonly files: Files; readonly kind: Outsider };

/** The recovered directory, the machine that gets it, and the outsiders. */
export type Start = {
  readonly made: Made;
  readonly target: number;
  /** Disks of outsiders, by the machine that they run on. */
  readonly disks: ReadonlyMap<number, OutsiderDisk>;
};

/** A new cluster that continues the old one's virtual time. */
export class RecoveredRun {
  private readonly first: FinishedRun;
  private readonly start: Start;
  private readonly prng: Prng;
  private readonly cluster: Cluster;
  private readonly scenario: Scenario;
  private readonly witness: WitnessChecker;
  private readonly clients: Clients;
  private readonly tenants: Tenants | undefined;
  private readonly kinship: KinshipChecker;
  private readonly nemesis: Nemesis;
  private readonly outsiders = new Map<number, Outsider>();
  /** Writes that explain the initial values of the new lineage. */
  private readonly inherited: readonly Operation[];
  /** The addresses of the voters and electable members before the recovery. */
  private readonly votersBefore: ReadonlySet<Address>;

  constructor(first: FinishedRun, start: Start, prng: Prng) {
    this.first = first;
    this.start = start;
    this.prng = prng;
    const { engine, tally, protocol } = first.cluster;
    this.scenario = secondScenario(first, start, prng);
    const log = logOfNewLineage(protocol.history, start.made);
    const history = historyAfterRecovery(protocol.history, log);
    this.witness = first.witness.afterRecovery(log, this.scenario.settings.sessionsMax, engine.now, (slot) => levelIn(history, slot));
    this.inherited = inheritedOf(this.witness, first.clients.keys);
    const before = present(configurationBefore(protocol.history, start.made, log), "a log begins with a configuration");
    this.votersBefore = new Set(votersToBe(before).map(({ address }) => address));
    const states = new StateChecker(this.witness.replay);
    this.kinship = new KinshipChecker((server) => this.cluster.server(server)?.replicaState.durable);
    const belongs = (server: number): boolean => !this.outsiders.has(server);
    const isOutsider = (server: number): boolean => !belongs(server);
    const { users } = this.scenario;
    const { replay } = this.witness;
    this.tenants = users && new Tenants({ users, replay, cluster: () => this.cluster, isOutsider, before: first.tenants }, splitPrng(prng));
    this.cluster = new Cluster(this.scenario, splitPrng(prng), {
      world: { engine, tally },
      history,
      isOutsider,
      config: this.scenario.upgrade === undefined ? {} : { levelMax: NEXT_LEVEL },
      observers: [
        ...first.observers,
        ...(this.tenants ? [this.tenants] : []),
        this.kinship,
        new OfOneLineage(this.witness, belongs),
        new OfOneLineage(states, belongs),
      ],
    });
    this.nemesis = new Nemesis(this.cluster, this.scenario);
    const { machines, monitor } = this.cluster;
    states.start({
      engine,
      monitor,
      get machines() {
        return machines.map((machine) => (belongs(machine.index) ? machine : { server: null }));
      },
    });
    this.clients = new Clients({ cluster: this.world(), workload: this.scenario.workload, prng: splitPrng(prng), after: first.clients });
  }

  /** The cluster as clients see it. A rival's servers are hidden, because they would answer from another log. */
  private world(): World {
    const { cluster, outsiders } = this;
    return {
      engine: cluster.engine,
      get machines() {
        return cluster.machines.map(({ port }, index) => ({ port: outsiders.get(index) === "rival" ? null : port }));
      },
      tally: cluster.tally,
      monitor: cluster.monitor,
      run: (end, isDone) => cluster.run(end, isDone),
    };
  }

  async run(): Promise<Failure | null> {
    const { cluster, scenario, clients, prng } = this;
    const { monitor, engine } = cluster;
    this.startServers();
    clients.start();
    this.tenants?.start();
    const quotas = this.startQuotas();
    for (const [index, kind] of this.outsiders) {
      if (kind === "older") {
        this.probeWrite(index, engine.now + OUTSIDERS_MS * MICROS_A_MILLI);
      }
    }
    await cluster.run(engine.now + (OUTSIDERS_MS + OUTSIDERS_GRANTS * scenario.settings.grantMs) * MICROS_A_MILLI);
    clients.stop();
    this.tenants?.stop();
    quotas?.stop();
    await this.demandTurnedAway();
    this.emptyOutsiders();
    if (monitor.failure === null) {
      const core = await heal({ cluster, nemesis: this.nemesis, scenario, clients }, splitPrng(prng));
      if (core.length > 0) {
        this.demandVotes(core);
        await clients.readAll(core);
      }
      checkWholeRun({ cluster, witness: this.witness, clients, servers: core, earlier: this.earlier });
    }
    cluster.tally.add("message of another lineage turned away", this.kinship.turnedAway);
    if (monitor.failure === null) {
      cluster.tally.add("went on after recovery");
    }
    return monitor.failure;
  }

  /** This run, once finished, as the start of another recovery. */
  over(): FinishedRun {
    const { scenario, cluster, witness, clients, tenants, earlier } = this;
    return { scenario, cluster, witness, clients, tenants, observers: this.first.observers, earlier };
  }

  private get earlier(): Earlier {
    const { clients, earlier } = this.first;
    const witnessed = clients.history.map((operation): Operation => ({ ...operation, outcome: "unknown", output: null, end: null }));
    return {
      witnessed: [...(earlier?.witnessed ?? []), ...witnessed],
      seen: this.start.made.merged.absentQuorum ? this.inherited : [...(earlier?.seen ?? []), ...clients.history],
    };
  }

  private startQuotas(): QuotaClient | undefined {
    const { cluster, witness, tenants, outsiders } = this;
    if (this.scenario.workload.quotasPauseMs === undefined) {
      return undefined;
    }
    cluster.tally.add("quotas: kept by a recovery", witness.replay.model.prefixQuotas.limits.length);
    const options = { cluster, replay: witness.replay, tenants, pauseMs: QUOTAS_PAUSE_MS };
    const quotas = new QuotaClient({ ...options, isOutsider: (server) => outsiders.has(server) }, splitPrng(this.prng));
    quotas.start();
    return quotas;
  }

  /** Starts the new server and the outsiders. Servers with empty disks wait if they could join a rival. */
  private startServers(): void {
    const { cluster, start, outsiders } = this;
    const bring = (index: number, files: Files): void => {
      const machine = cluster.machine(index);
      machine.disk.place(DIRECTORY, files);
      machine.unusable = null;
      machine.start();
    };
    for (const [index, { files, kind }] of start.disks) {
      outsiders.set(index, kind);
      cluster.tally.add(`outsider of ${kind === "older" ? "an older lineage" : "another recovery"}`);
      bring(index, files);
    }
    bring(start.target, start.made.files);
    if (![...outsiders.values()].includes("rival")) {
      this.startEmpty();
    }
  }

  private startEmpty(): void {
    const { cluster } = this;
    for (const index of range(cluster.founders)) {
      cluster.machine(index).start();
    }
  }

  /** Asks a server on an old disk for a write, as soon as it runs: none may be acknowledged there any more. */
  private probeWrite(index: number, until: number): void {
    const { cluster } = this;
    if (cluster.server(index) !== null) {
      this.clients.ask(index, PROBE_MS, () =>
        cluster.monitor.fail(new Violation("28", `n${index + 1} acknowledges a write on a disk of before the recovery`)),
      );
    } else if (cluster.engine.now < until) {
      cluster.engine.after(POLL_MICROS, () => this.probeWrite(index, until));
    }
  }

  /** The new server and each outsider must warn of each other. */
  private async demandTurnedAway(): Promise<void> {
    const { cluster, outsiders } = this;
    const until = cluster.engine.now + WARNING_MS * MICROS_A_MILLI;
    while (this.missingWarning() !== null && cluster.engine.now < until && cluster.monitor.failure === null) {
      await cluster.run(cluster.engine.now + POLL_MICROS);
    }
    const missingWarning = this.missingWarning();
    if (missingWarning !== null) {
      cluster.monitor.fail(new Violation("28", missingWarning));
    }
    for (const kind of outsiders.values()) {
      cluster.tally.add(`${kind} lineage turned away`);
    }
  }

  /** Describes a warning about another lineage that is still missing; null if none is. */
  private missingWarning(): string | null {
    const { target } = this.start;
    for (const [index, kind] of this.outsiders) {
      const what = kind === "older" ? "from before a forced recovery" : "another forced recovery";
      const silent = [
        { who: target, about: index },
        { who: index, about: target },
      ].find((pair) => !this.says(pair, what));
      if (silent !== undefined) {
        return `n${silent.who + 1} does not say that n${silent.about + 1} is of another lineage`;
      }
    }
    return null;
  }

  private says({ who, about }: { readonly who: number; readonly about: number }, what: string): boolean {
    const { census } = this.cluster;
    const { warnings = [], blocked } = this.cluster.server(who)?.replicaStatus() ?? {};
    const names: readonly Address[] = [census.addressOf(about), census.addressOf(who)];
    return [...warnings, blocked ?? ""].some((text) => text.includes(what) && names.some((name) => text.includes(name)));
  }

  /** Every voter or electable member of the old roster must vote again. */
  private demandVotes(core: readonly number[]): void {
    const { cluster, scenario } = this;
    if (!givesVotes(cluster, scenario) || scenario.settings.failRate > 0 || cluster.monitor.failure !== null) {
      return; // votes are not given, or do not last
    }
    const silent = core.find((index) => this.votersBefore.has(cluster.census.addressOf(index)) && !cluster.census.isVoter(index));
    if (silent !== undefined) {
      cluster.monitor.fail(new Violation("recover", `n${silent + 1} voted before the recovery, and never again`));
    }
  }

  /** Wipes and restarts the outsiders, as the warnings advise. */
  private emptyOutsiders(): void {
    for (const index of [...this.outsiders.keys()]) {
      const machine = this.cluster.machine(index);
      machine.empty();
      this.outsiders.delete(index);
      machine.start();
    }
    this.startEmpty();
  }
}

/** No faults but a kill of the new server; some servers never come back. */
function secondScenario({ scenario, cluster }: FinishedRun, { target }: Start, prng: Prng): Scenario {
  const now = Math.ceil(cluster.engine.now / MICROS_A_MILLI);
  const others = range(cluster.founders).filter((index) => index !== target);
  const left = nextChance(prng, 0.5) ? [] : shuffled(prng, others).slice(0, nextInt(prng, 0, others.length + 1));
  const at = now + nextInt(prng, 0, OUTSIDERS_MS);
  return {
    ...scenario,
    faults: nextChance(prng, KILL_CHANCE) ? [{ kind: "kill", at, forMs: KILL_FOR_MS, server: target }] : [],
    held: [],
    slowness: [],
    core: range(cluster.founders).filter((index) => !left.includes(index)),
    left,
  };
}

/** One made-up initial write for each value that the new lineage begins with. */
function inheritedOf({ replay }: WitnessChecker, keys: readonly string[]): readonly Operation[] {
  return keys.flatMap((key): Operation[] => {
    const value = replay.versionAt(key, replay.revision)?.value ?? null;
    const put = { client: -1, server: 0, key, start: -2, end: -1, outcome: "ok", output: { revision: null } } as const;
    return value === null ? [] : [{ ...put, input: { op: "put", value } }];
  });
}
