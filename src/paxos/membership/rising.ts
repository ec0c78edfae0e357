/**
 * A cluster whose log ends at an old level rises to LEVEL_SERVING by itself (PROTOCOL §4.10). That needs a quorum and no pins: only builds
 * that know the level are heard, and each pins its disk before it stores the entry. The server holds all writes until then.
 */
import { releaseOf } from "../../base/levels.ts";
import { followedCoordinator } from "../liveness/grant.ts";
import { currentConfiguration } from "../safety/log.ts";
import { currentLevel, levelServingOf, lifeOf } from "../safety/peers.ts";
import { propose } from "../safety/proposer.ts";
import { configurationBatch } from "../terms/batch.ts";
import type { Address } from "../terms/ids.ts";
import { notice, type Outbox, send } from "../terms/outbox.ts";
import type { ReplicaState } from "../terms/state.ts";
import { applyChange } from "./change.ts";
import { mayChange } from "./fitness.ts";
import { withLabels } from "./labels.ts";

/** The server numbers its own requests from 1, so the reply to this one is dropped. */
const UNAWAITED_REQUEST = 0;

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

/** Asks a coordinator that does not rise by itself, as `synod upgrade finish` would. */
export function askToRise(state: ReplicaState, out: Outbox): void {
  const coordinator = stayingCoordinator(state);
  if (coordinator !== null) {
    const change = { kind: "raiseLevel", level: levelServingOf(state) } as const;
    send(state, out, [coordinator], { kind: "change", life: lifeOf(state), id: UNAWAITED_REQUEST, change });
  }
}

/** Why this server holds its writes, and the remedy if there is one; null if it does not. */
export function risingSentence(state: ReplicaState): string | null {
  if (!isRising(state)) {
    return null;
  }
  const text = `Writes at this server wait until the cluster has risen from level ${currentLevel(state)} to ${levelServingOf(state)}.`;
  const coordinator = stayingCoordinator(state);
  return coordinator === null
    ? text
    : `${text} The release of its coordinator ${coordinator} needs every member for that: upgrade that server, or bring all members back.`;
}

/** The coordinator, if its release knows the level but serves below it. Only such a release names an old level in its Hello. */
function stayingCoordinator(state: ReplicaState): Address | null {
  const address = isRising(state) ? followedCoordinator(state)?.address : undefined;
  const hello = address === undefined ? undefined : state.peers.get(address)?.hello;
  return address !== undefined && hello != null && hello.peerVersion < levelServingOf(state) ? address : null;
}
