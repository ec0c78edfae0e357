/** The checks at the end of a run: the answers against the log, the final state of every server, and linearizability. */
import { checkHistory } from "../../src/linearizability/check.ts";
import { explain } from "../../src/linearizability/explain.ts";
import type { Operation } from "../../src/linearizability/operation.ts";
import type { Cluster } from "../cluster/cluster.ts";
import { Violation } from "../observer.ts";
import type { Clients } from "../workload/clients.ts";
import { checkEnd } from "./store/durability.ts";
import type { WitnessChecker } from "./store/witness.ts";

/** Operations from before a forced recovery: `witnessed` for the witness, `seen` for the linearizability check. */
export type Earlier = { readonly witnessed: readonly Operation[]; readonly seen: readonly Operation[] };

/** A finished run, ready for its final checks. */
export type WholeRun = {
  readonly cluster: Cluster;
  readonly witness: WitnessChecker;
  readonly clients: Clients;
  /** The servers of the final reads. */
  readonly servers: readonly number[];
  readonly earlier?: Earlier;
};

/** Reports any violation to the cluster's monitor. */
export function checkWholeRun({ cluster, witness, clients, servers, earlier }: WholeRun): void {
  const { tally, monitor } = cluster;
  if (monitor.failure !== null) {
    return;
  }
  const history = [...clients.history, ...clients.unfinishedWrites];
  try {
    witness.finish([...(earlier?.witnessed ?? []), ...history]);
    tally.add("request in the log again", witness.replay.model.counts.repeated);
    tally.add("request turned away by its session", witness.replay.model.counts.turnedAway);
    tally.add("session expired", witness.replay.model.counts.expired);
    const final = { reads: clients.finalReads, keys: clients.keys, servers };
    checkEnd(witness.replay, final, (index) => cluster.server(index)?.store ?? null);
    demandLinearizable([...(earlier?.seen ?? []), ...history]);
  } catch (error) {
    monitor.fail(error);
  }
}

/** The same history once more, seen from outside only: this check knows nothing of the log. */
function demandLinearizable(history: readonly Operation[]): void {
  const result = checkHistory(history);
  if (result.kind === "not-linearizable") {
    throw new Violation("linearizable", explain(result.contradiction, history));
  }
  if (result.kind === "gave-up") {
    throw new Violation("checker", `the search for an order of the operations on ${result.key} reached its limit ${result.limit}`);
  }
}
