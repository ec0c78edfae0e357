/**
 * A cluster whose log ends at an old level rises to LEVEL_SERVING by itself (PROTOCOL §4.10). That needs a quorum and no pins: only builds
 * that know the level are heard, and each pins its disk before it stores the entry. The server holds all writes until then.
 */
import { releaseOf } from "../../base/levels.ts";
import { currentConfiguration } from "../safety/log.ts";
import { currentLevel, levelServingOf } from "../safety/peers.ts";
import { propose } from "../safety/proposer.ts";
import { configurationBatch } from "../terms/batch.ts";
import { notice, type Outbox } from "../terms/outbox.ts";
import type { ReplicaState } from "../terms/state.ts";
import { applyChange } from "./change.ts";
import { mayChange } from "./fitness.ts";
import { withLabels } from "./labels.ts";

/** Whether the cluster, as far as this replica knows, is still below the level at which it takes writes. */
export function isRising(state: ReplicaState): boolean {
  return currentLevel(state) < levelServingOf(state);
}

/** At the coordinator: proposes the level, as soon as it may change the configuration. */
export function tickRising(state: ReplicaState, out: Outbox): void {
  if (!isRising(state) || !mayChange(state)) {
    return;
  }
  const level = levelServingOf(state);
  const result = applyChange(currentConfiguration(state), { kind: "raiseLevel", level }, state.durable.replica);
  if (result.kind === "next") {
    const text = `The cluster rises from level ${currentLevel(state)} to ${level}, which releases before ${releaseOf(level)} cannot run.`;
    notice(state, out, "info", "level", text);
    propose(state, out, configurationBatch(withLabels(state, result.configuration)));
  }
}

/** Why this server holds its writes; null if it does not. */
export function risingSentence(state: ReplicaState): string | null {
  return isRising(state)
    ? `Writes at this server wait until the cluster has risen from level ${currentLevel(state)} to ${levelServingOf(state)}.`
    : null;
}
