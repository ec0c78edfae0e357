/** Service after healing. Whether it is due follows from the servers' logs and disks, never from what a server says of its quorum. */

import { utf8Encode } from "../../src/base/utf8.ts";
import { isNeeded, type ReplicaState, votes } from "../../src/paxos/replica.ts";
import { commandsBatch } from "../../src/paxos/terms/batch.ts";
import type { Configuration, RosterEntry } from "../../src/paxos/terms/configuration.ts";
import type { TranscriptCluster } from "../../src/paxos/testing/transcript-cluster.ts";
import { nameOf } from "../../src/paxos/testing/transcript-servers.ts";
import { Violation } from "../observer.ts";
import type { Judge } from "./judge.ts";

/** Several times the longest timeout, which is 8 s for a source of entries. */
const HEALING_MS = 60_000;
/** How long a stopping server waits at most, and an operator's request lasts. */
const STOP_MS = 3000;
const WAIT_MS = 250;
/** An acceptor takes slots up to two windows ahead. */
const LEFTOVER_SLOTS_MAX = 8;
const HEALED = commandsBatch(utf8Encode("healed"));

type Departures = { readonly names: readonly string[]; readonly pauseMs: number };

/** Ends all faults. Each running member must then apply a new write, and answer all its reads. False if they have no quorum. */
export function demandService(cluster: TranscriptCluster, judge: Judge, run: (command: string) => void): boolean {
  const running = runningIn(cluster);
  const named = (state: ReplicaState): string => nameOf(state.options.address);
  run("pass");
  for (const name of running.map(named)) {
    run(`free-disk ${name}`);
    run(`read ${name}`);
  }
  const before = new Map(running.map(({ durable: { lineage } }) => [lineage.random, judge.logOf(lineage).length]));
  for (let waited = 0; ; waited += WAIT_MS) {
    if (running.some((state) => judge.isSecondStore(state))) {
      return false; // it waits once a member of the first has called it (PROTOCOL §4.8)
    }
    const members = (judge.hasAllDisks ? waitingFounders(running) : null) ?? membersWithQuorum(running);
    const isBehind = ({ decided, durable }: ReplicaState): boolean =>
      !judge
        .logOf(durable.lineage)
        .slice(before.get(durable.lineage.random), decided)
        .some(({ digest }) => digest === HEALED.digest);
    const failing = members.filter((state) => isBehind(state) || judge.hasOpenRead(state));
    if (failing.length === 0) {
      return members.length > 0;
    }
    if (waited >= HEALING_MS) {
      throw new Violation("no service", `${failing.map(named).join(" and ")} did not serve within ${HEALING_MS / 1000} s of the healing`);
    }
    for (const state of members.filter((one) => one.coordinator !== null && isBehind(one))) {
      run(`propose ${named(state)} "healed"`);
    }
    run(`tick ${WAIT_MS}ms`);
  }
}

/**
 * Stops these servers in turn, each as soon as it may exit. One that is named again restarts and catches up, and `pauseMs` pass.
 * The others must serve after each stop that leaves more than half of `min_voters`: voters, or electable observers that have caught up.
 */
export function depart(cluster: TranscriptCluster, judge: Judge, run: (command: string) => void, { names, pauseMs }: Departures): void {
  if ([...cluster.servers.values()].some(({ options }) => options.quorum === "majority" || options.removeAfterMs === 0)) {
    return;
  }
  run(`tick ${STOP_MS}ms`);
  // Any election may still adopt a change that a dead ballot has left, until a write takes its slot.
  const hasLeftover = (state: ReplicaState): boolean => changesAbove(state, state.decided).length > 0;
  for (let writes = 0; writes < LEFTOVER_SLOTS_MAX && runningIn(cluster).some(hasLeftover); writes++) {
    demandService(cluster, judge, run);
  }
  if (!demandService(cluster, judge, run)) {
    return; // a request that was still open has ended the quorum
  }
  const departed = new Set<string>();
  for (const name of names) {
    const { state } = cluster.server(name);
    const members = membersWithQuorum(runningIn(cluster));
    const heirs = members.filter((other) => other !== state && isElectable(other) && other.stoppingSince === null);
    if (departed.delete(name)) {
      run(`start ${name}`);
      demandService(cluster, judge, run);
      run(`tick ${pauseMs}ms`);
    } else if (state !== null && members.includes(state) && 2 * heirs.length > state.options.minVoters) {
      departed.add(name);
      run(`stop ${name}`);
      for (let waited = 0; waited < STOP_MS && isNeeded(state); waited += WAIT_MS) {
        run(`tick ${WAIT_MS}ms`);
      }
      run(`crash ${name}`);
      if (isNeeded(state) || !demandService(cluster, judge, run)) {
        throw new Violation("no service", `the clean stop of ${name} has timed out, or ended the quorum`);
      }
    }
  }
}

/** Whether the server votes, or may be given a vote without an operator. */
function isElectable(state: ReplicaState): boolean {
  const { roster = [] } = state.configurations.at(-1)?.configuration ?? {};
  return votes(state) || roster.some(({ replica, electable }) => replica === state.durable.replica && electable);
}

/** The founders, if all run on disks with the same data, and none has seen a ballot yet. */
function waitingFounders(running: readonly ReplicaState[]): readonly ReplicaState[] | null {
  const founders = running.filter(({ options }) => options.join.length === 0);
  const waits = ({ options, durable }: ReplicaState): boolean =>
    options.list.length === founders.length && durable.promised.round === 0 && durable.trimmedChain === founders[0]?.durable.trimmedChain;
  return founders.length > 0 && founders.every(waits) ? founders : null;
}

function runningIn({ servers }: TranscriptCluster): readonly ReplicaState[] {
  return [...servers.values()].flatMap(({ state }) => state ?? []);
}

/**
 * The running servers at the members' addresses, on their own disks or on empty ones. None unless they have a quorum of the newest
 * configuration in their logs, and of each that they have accepted since.
 */
function membersWithQuorum(running: readonly ReplicaState[]): readonly ReplicaState[] {
  const [ahead] = running
    .filter(({ durable, decided }) => durable.replica > 0 && (decided > 0 || durable.trimmedConfiguration?.epoch === 1))
    .sort((a, b) => b.durable.lineage.number - a.durable.lineage.number || b.decided - a.decided);
  const current = ahead?.configurations.at(-1)?.configuration;
  if (ahead === undefined || current === undefined) {
    return [];
  }
  // A restored disk without an identity joins no cluster.
  const kin = running.filter(({ durable }) =>
    durable.replica > 0 ? durable.lineage.random === ahead.durable.lineage.random : durable.trimmed === 0,
  );
  const intact = ({ roster }: Configuration): readonly RosterEntry[] =>
    roster.filter(({ address, diskId }) => kin.some(({ durable, options }) => durable.diskId === diskId && options.address === address));
  const named = kin.filter(({ durable }) => durable.replica > 0 && intact(current).some(({ diskId }) => diskId === durable.diskId));
  // An empty disk hears only the servers that its settings name.
  const joining = kin
    .filter(({ durable, options }) => durable.replica === 0 && current.roster.some(({ address }) => address === options.address))
    .filter(({ options: { list, join } }) => named.some(({ options }) => [...list, ...join].includes(options.address)));
  // The first election needs a strict majority, and a server at every address (PROTOCOL §4.8).
  const isComplete = current.roster.every(({ address }) => kin.some(({ options }) => options.address === address));
  const isFounding = kin.every(({ durable }) => durable.promised.round === 0);
  const breaksTies = !isFounding && kin.every(({ options }) => options.quorum === "shrinking");
  const hasQuorum = (configuration: Configuration): boolean => {
    const { voters, tieBreak } = configuration;
    const present = voters.filter((voter) => intact(configuration).some(({ replica }) => replica === voter));
    return 2 * present.length + Number(breaksTies && voters.length > ahead.options.minVoters && present.includes(tieBreak)) > voters.length;
  };
  const open = kin.flatMap((state) => changesAbove(state, ahead.decided));
  return [current, ...open].every(hasQuorum) && (!isFounding || isComplete) ? [...named, ...joining] : [];
}

function changesAbove({ durable }: ReplicaState, decided: number): readonly Configuration[] {
  return [...durable.accepted].flatMap(([slot, { batch }]) =>
    slot > decided && batch.kind === "configuration" ? [batch.configuration] : [],
  );
}
