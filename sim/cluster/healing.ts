/**
 * Ends the faults, leaves some servers behind, and checks liveness (after TigerBeetle's liveness mode). Within a time limit
 * the core must have a coordinator, take a write through each server, and agree on one state.
 */
import type { Hash64 } from "../../src/base/hash64.ts";
import type { Prng } from "../../src/base/prng.ts";
import type { ReplicaState } from "../../src/paxos/replica.ts";
import { hasIdentity, isFounded } from "../../src/paxos/safety/peers.ts";
import type { Address } from "../../src/paxos/terms/ids.ts";
import { MICROS_A_MILLI } from "../engine/engine.ts";
import { nameServers } from "../narrate/words.ts";
import { Violation } from "../observer.ts";
import type { Fault } from "../scenario/faults.ts";
import { type Scenario, THIS_LEVEL } from "../scenario/scenario.ts";
import type { Clients } from "../workload/clients.ts";
import { LEFT_DEAD } from "./census.ts";
import type { Cluster } from "./cluster.ts";
import {
  coreOf,
  electionsOf,
  type HealingContext,
  healingMs,
  introduce,
  isOutvoted,
  pendingChange,
  restMs,
  SPREAD_MS,
  slowMs,
  startAll,
  watchChanges,
} from "./healing-goals.ts";
import type { Machine } from "./machine.ts";
import type { Nemesis } from "./nemesis.ts";
import type { OldLogRun } from "./old-log.ts";
import { demandPreferred } from "./preference.ts";
import { demandAnyMajority, demandPace } from "./service.ts";
import { chooseLeft, leaveBehind } from "./survivors.ts";
import type { RollingUpgrade } from "./upgrade.ts";

/** In election waits: the time for a healthy cluster to settle, and the time for which it must then keep its coordinator. */
const REST_WAITS = 1;
const CALM_WAITS = 3;

/** The time between two health checks. */
const CHECK_MS = 20;

/** The time between the writes that expose a voter which accepts nothing. */
const WRITE_MS = 200;

/** How often a server that is down is started again until the cluster is founded. */
const REVIVE_MS = 200;

/** The time for a cluster without a quorum to stop deciding, and the time for which it is then watched. */
const SETTLE_MS = 10_000;
const BLOCKED_MS = 10_000;

/** Starts, back-offs and the repetition of Genesis. */
const FOUNDING_MS = 60_000;

/** A run whose time under faults is over. */
export type FaultyRun = {
  readonly cluster: Cluster;
  readonly nemesis: Nemesis;
  readonly scenario: Scenario;
  readonly clients: Clients;
  readonly upgrade?: RollingUpgrade | undefined;
  readonly oldLog?: OldLogRun | undefined;
};

/**
 * Heals the cluster and waits until the core is healthy; a timeout is a violation. Returns the core, or no servers if the cluster cannot be
 * expected to work.
 */
export async function heal(run: FaultyRun, prng: Prng): Promise<readonly number[]> {
  const { cluster, nemesis, scenario } = run;
  const { engine, monitor, tally } = cluster;
  nemesis.end();
  run.upgrade?.end();
  run.oldLog?.end();
  for (const machine of cluster.machines) {
    machine.settlePolicy();
  }
  if (!(await found(run))) {
    tally.add("never bootstrapped");
    return [];
  }
  const outlook = chooseLeft(cluster, scenario);
  const isOneHeard = leaveBehind(cluster, outlook, scenario, prng);
  const context: HealingContext = {
    cluster,
    scenario,
    clients: run.clients,
    left: outlook.left,
    hasChangedLate: watchChanges(cluster, scenario),
  };
  introduce(context);
  startAll(context);
  monitor.tell((observer) => observer.healing?.(engine.now, coreOf(context)));
  if (outlook.kind === "blocked") {
    await demandBlocked(context);
    return [];
  }
  if (outlook.kind === "open") {
    tally.add("nothing demanded");
    return [];
  }
  const replayed = tally.of("net replay");
  await demandRisen(context);
  if (!(await demandWorking(context, isOneHeard))) {
    return [];
  }
  await run.upgrade?.demandFinished(coreOf(context), healingMs(context));
  if (scenario.priorities !== undefined && (await demandPreferred(context))) {
    await demandCalm(context, replayed);
  }
  const isAnyMajorityEnough = !cluster.census.mayRunWith("shrinking") && scenario.held.length === 0 && monitor.failure === null;
  return isAnyMajorityEnough ? demandAnyMajority(context, prng) : coreOf(context);
}

/** A cluster below today's level must rise as soon as a quorum can talk, without a client or an operator. */
async function demandRisen(context: HealingContext): Promise<void> {
  const { cluster } = context;
  const { engine, monitor, census } = cluster;
  const boundMs = healingMs(context);
  const end = engine.now + boundMs * MICROS_A_MILLI;
  while (census.level < THIS_LEVEL && engine.now < end && monitor.failure === null) {
    startAll(context);
    await cluster.run(engine.now + CHECK_MS * MICROS_A_MILLI);
  }
  const core = coreOf(context);
  if (census.level < THIS_LEVEL && !isUnfoundable(cluster) && !isOutvoted(context, core)) {
    monitor.fail(new Violation("rise", `the core ${nameServers(core)} is at level ${census.level}, ${boundMs} ms after the faults ended`));
  }
}

/** The core must become healthy. Then a slow one must keep its pace, and any other must come to rest. */
async function demandWorking(context: HealingContext, isOneHeard: boolean): Promise<boolean> {
  const isSlow = slowMs(context.scenario) > 0;
  const replayed = context.cluster.tally.of("net replay");
  const check = new HealthCheck(context);
  check.start();
  const isHealthy = (await demandHealthy(context, check)) && (isSlow || (await demandRest(context, check, isOneHeard)));
  check.isOver = true;
  if (isHealthy && isSlow) {
    return demandPace(context);
  }
  if (isHealthy) {
    // With priorities the coordinator may still have to move.
    if (context.scenario.priorities === undefined) {
      await demandCalm(context, replayed);
    }
    demandVotes(context);
    // A change that was under way may be decided only after the core has served.
    if (isOutvoted(context, coreOf(context))) {
      context.cluster.tally.add("nothing demanded");
      return false;
    }
  }
  return isHealthy;
}

async function demandHealthy(context: HealingContext, check: HealthCheck): Promise<boolean> {
  const { cluster } = context;
  const { engine, monitor, tally } = cluster;
  const boundMs = healingMs(context);
  const began = engine.now;
  await cluster.run(engine.now + boundMs * MICROS_A_MILLI, () => check.isHealthy);
  if (check.isHealthy) {
    tally.add("healed");
    tally.add("healing ms", Math.round((engine.now - began) / MICROS_A_MILLI));
  } else if (isUnfoundable(cluster)) {
    tally.add("never bootstrapped");
  } else if (isOutvoted(context, coreOf(context))) {
    tally.add("nothing demanded");
  } else if (monitor.failure === null) {
    monitor.fail(
      new Violation(
        "liveness",
        `the core ${nameServers(coreOf(context))} is not healthy ${boundMs} ms after the faults ended: ${check.trouble()}`,
      ),
    );
  }
  return check.isHealthy;
}

/** Returned servers must be members again. With the autopilot on they must vote, and servers left behind must not. */
async function demandRest(context: HealingContext, check: HealthCheck, writes: boolean): Promise<boolean> {
  const { cluster, scenario } = context;
  const { engine, monitor, tally } = cluster;
  // Acceptors that fail at random may lose their votes again and again; and partial partitions that are held are not healed.
  if (scenario.settings.failRate > 0 || scenario.held.length > 0) {
    return true;
  }
  const boundMs = restMs(context);
  const began = engine.now;
  const writer = new Writer(context);
  if (writes) {
    writer.start();
  }
  await cluster.run(engine.now + boundMs * MICROS_A_MILLI, () => check.isHealthy && pendingChange(context) === null);
  const pending = pendingChange(context);
  writer.isOver = true; // without writes a useless voter may look healthy again
  await cluster.run(engine.now + boundMs * MICROS_A_MILLI, () => writer.isIdle && check.isHealthy);
  if (isOutvoted(context, coreOf(context))) {
    tally.add("nothing demanded");
    return false;
  }
  if (pending !== null || !check.isHealthy) {
    monitor.fail(
      new Violation("liveness", `${pending ?? "the core is not healthy"} ${boundMs} ms after the cluster was healthy: ${check.trouble()}`),
    );
    return false;
  }
  tally.add("came to rest");
  tally.add("rest ms", Math.round((engine.now - began) / MICROS_A_MILLI));
  return true;
}

function knowsFounded(state: Readonly<ReplicaState>): boolean {
  return hasIdentity(state) && isFounded(state);
}

/**
 * Waits for the founding, which needs all servers (PROTOCOL §4.8). Returns false if it does not complete, for example after an early disk
 * loss.
 */
async function found({ cluster, scenario }: FaultyRun): Promise<boolean> {
  const { engine, monitor, protocol } = cluster;
  const machines = cluster.machines.slice(0, cluster.founders);
  // It is not enough that all hold Genesis: until the servers know that, losing one of them stops everything.
  const isDone = (): boolean =>
    protocol.decided > 0 ||
    (cluster.addresses.slice(0, cluster.founders).every((address) => protocol.history.founded.has(address)) &&
      machines.every(({ server }) => server !== null && knowsFounded(server.replicaState)));
  if (isDone()) {
    return true;
  }
  let isOver = false;
  const revive = (): void => {
    for (const machine of machines) {
      machine.start();
    }
    if (!isOver) {
      engine.after(REVIVE_MS * MICROS_A_MILLI, revive); // a server may still end: it was stopping, or starting on a full disk
    }
  };
  revive();
  const held = scenario.held.length > 0;
  const lost = machines.some(isDiskLost);
  const boundMs = FOUNDING_MS + slowMs(scenario);
  await cluster.run(engine.now + boundMs * MICROS_A_MILLI, isDone);
  isOver = true;
  if (!isDone() && !lost && !held && monitor.failure === null) {
    const missing = machines.filter(({ index }) => !protocol.history.founded.has(cluster.addresses[index] as Address));
    monitor.fail(
      new Violation(
        "liveness",
        `${nameServers(missing.map(({ index }) => index))} did not bootstrap within ${boundMs} ms after the faults ended`,
      ),
    );
  }
  return isDone();
}

/** A disk was lost before the others learned that it held Genesis, so the founding can never complete. */
function isUnfoundable({ machines, protocol }: Cluster): boolean {
  const isFounding = (text: string | null | undefined): boolean => text?.includes("is bootstrapping") === true;
  return (
    protocol.decided === 0 &&
    machines.some(isDiskLost) &&
    machines.every(({ server }) => server === null || isFounding(server.replicaStatus().blocked))
  );
}

function isDiskLost({ disk }: Machine): boolean {
  return disk.damaged || disk.past.wiped;
}

/**
 * Without faults the coordinator must not be deposed, though the autopilot may still change the voters. `replayed` counts the messages that
 * were replayed before the healing.
 */
async function demandCalm({ cluster, scenario }: HealingContext, replayed: number): Promise<void> {
  const { engine, monitor, tally } = cluster;
  const waitMicros = (scenario.settings.grantMs + SPREAD_MS) * MICROS_A_MILLI;
  await cluster.run(engine.now + REST_WAITS * waitMicros);
  // A configuration entry that was just decided still needs its election, and so does a coordinator whose disk hangs.
  const coordinator = cluster.coordinator();
  const before = electionsOf(cluster) + (coordinator === null || cluster.machine(coordinator).isHung ? 1 : 0);
  await cluster.run(engine.now + CALM_WAITS * waitMicros);
  const won = electionsOf(cluster) - before;
  // Two faults outlast the healing and can cause elections: replays for up to two minutes, and acceptors that fail at random.
  if (won > 0 && tally.of("net replay") === replayed && scenario.settings.failRate === 0) {
    monitor.fail(new Violation("liveness", `${won} elections in ${CALM_WAITS} election waits although nothing fails any more`));
  }
}

/** Cuts after which everybody still reaches everybody through others. */
const PARTIAL: ReadonlySet<Fault["kind"]> = new Set(["cut", "star", "chain", "ring"]);

/** A partial partition must not cost a vote, because others still hear the voter that the coordinator cannot reach (PROTOCOL §4.1). */
function demandVotes({ cluster, scenario }: HealingContext): void {
  const { configuration } = cluster.census;
  const isInPart = scenario.held.length > 0 && scenario.held.every(({ kind }) => PARTIAL.has(kind));
  const isUndisturbed = scenario.faults.length === 0 && cluster.tally.of("policy changed") === 0; // a new policy takes a restart
  if (isInPart && isUndisturbed && configuration?.epoch !== 1) {
    cluster.monitor.fail(new Violation("4.1", `epoch ${configuration?.epoch}: a voter that is only cut off from some lost its vote`));
  }
}

/**
 * Without a quorum nothing may be decided, and each remaining server must name the servers that it needs. Proposals already under way get
 * time to finish first.
 */
async function demandBlocked({ cluster, scenario, left, clients }: HealingContext): Promise<void> {
  const { engine, monitor, tally, protocol, machines } = cluster;
  const living = machines.filter(({ index, unusable }) => unusable === null && !left.includes(index));
  await cluster.run(engine.now + (SETTLE_MS + slowMs(scenario)) * MICROS_A_MILLI);
  const { decided } = protocol;
  for (const { index } of living) {
    clients.writeUntilDone(index, () => monitor.fail(new Violation("30", `n${index + 1} acknowledges a write without a quorum`)));
  }
  await cluster.run(engine.now + BLOCKED_MS * MICROS_A_MILLI);
  if (protocol.decided !== decided) {
    monitor.fail(new Violation("30", `slots up to ${protocol.decided} are decided without a quorum, after ${decided}`));
  }
  for (const machine of living) {
    const complaint = blockedComplaint(cluster, machine, left);
    if (complaint !== null) {
      monitor.fail(new Violation("blocked", complaint));
    }
  }
  tally.add("blocked");
}

/** A blocked server must name enough servers to restore a quorum. Returns what is wrong with its status, or null. */
function blockedComplaint({ census, machines }: Cluster, { index, server, policy }: Machine, left: readonly number[]): string | null {
  const text = server?.replicaStatus().blocked;
  if (server === null || (text ?? "") === "") {
    return server === null ? null : `n${index + 1} says nothing although no quorum is left`;
  }
  if (!census.isVoter(index) || server.replicaStatus().configuration?.epoch !== census.configuration?.epoch) {
    return null; // its configuration may be out of date
  }
  if (server.replicaState.durable.quarantinedAt > 0) {
    return null; // it reports its quarantine instead
  }
  const isNamed = (machine: Machine): boolean => text?.includes(census.addressOf(machine.index)) === true;
  const isEnough = census.isSomeQuorum(
    (machine) => (machine.unusable === null && !left.includes(machine.index)) || isNamed(machine),
    policy,
  );
  const isLost = !census.isSomeQuorum(({ unusable }) => unusable === null || unusable === LEFT_DEAD, policy);
  // If the quorum is lost for good, the status must point to a recovery. During the founding it names the missing founders.
  const isRight = isEnough || (isLost && text?.includes("recover") === true);
  return isRight || (machines.length > 0 && text?.includes("is bootstrapping") === true)
    ? null
    : `n${index + 1} does not say whom it needs of ${nameServers(left)}: ${JSON.stringify(text)}`;
}

/** Writes through one server of the core, one write after the other. */
class Writer {
  private readonly context: HealingContext;
  isIdle = true;
  isOver = false;

  constructor(context: HealingContext) {
    this.context = context;
  }

  start(): void {
    const [server] = coreOf(this.context);
    const { cluster, clients } = this.context;
    if (server !== undefined) {
      this.isIdle = false;
      clients.write(server, () => {
        this.isIdle = true;
        cluster.engine.after(WRITE_MS * MICROS_A_MILLI, () => this.isOver || this.start());
      });
    }
  }
}

/** Polls the health of the core, and sends a write through each of its servers as soon as that runs. */
class HealthCheck {
  private readonly context: HealingContext;
  private readonly asked = new Set<number>();
  private readonly written = new Set<number>();
  isHealthy = false;
  isOver = false;

  constructor(context: HealingContext) {
    this.context = context;
  }

  start(): void {
    if (!this.isOver) {
      this.check();
      this.context.cluster.engine.after(CHECK_MS * MICROS_A_MILLI, () => this.start());
    }
  }

  /** Describes each server's state, for a violation. */
  trouble(): string {
    const { cluster } = this.context;
    const each = cluster.machines.map(({ server, index, unusable, host }) => {
      const status = server?.replicaStatus();
      const what = status === undefined ? (unusable ?? (host === null ? "down" : "starting")) : `${status.role} decided=${status.decided}`;
      return `n${index + 1} ${what}${this.written.has(index) ? "" : this.asked.has(index) ? " write open" : ""}`;
    });
    return each.join("; ");
  }

  private check(): void {
    const { cluster, clients } = this.context;
    startAll(this.context); // a server that was told to stop before the healing may only just have ended
    const core = coreOf(this.context);
    for (const index of core) {
      if (!this.asked.has(index) && cluster.server(index) !== null) {
        this.asked.add(index);
        clients.writeUntilDone(index, () => this.written.add(index));
      }
    }
    this.isHealthy = core.length > 0 && core.every((index) => this.written.has(index)) && this.haveSameState(core);
  }

  /** Every server of the core has applied the same slots, to the same state. */
  private haveSameState(core: readonly number[]): boolean {
    const { cluster } = this.context;
    let slot = -1;
    let hash: Hash64 | null = null;
    for (const index of core) {
      const store = cluster.server(index)?.store;
      if (store === undefined || store.busy || (slot >= 0 && store.appliedSlot !== slot)) {
        return false;
      }
      slot = store.appliedSlot;
      const own = store.stateHash();
      if (hash !== null && own !== hash) {
        throwDiverged(cluster, index, slot);
        return false;
      }
      hash = own;
    }
    return true;
  }
}

function throwDiverged(cluster: Cluster, index: number, slot: number): void {
  cluster.monitor.fail(new Violation("21", `n${index + 1} has another state at slot ${slot} than the servers before it`));
}
