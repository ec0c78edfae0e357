/** How often servers say Hello, and for how long a call counts (PROTOCOL §4.8). */
import { hasIdentity } from "../safety/peers.ts";
import { micros, type ReplicaState } from "../terms/state.ts";
import { fingerprintOf } from "./restored.ts";

/** Interval at which Hello is repeated, so that a late or lost one does not mislead a peer for long, ms. */
export const HELLO_MS = 1000;

/** A server whose Hellos have stopped for this long is taken for dead, ms. */
export const SILENT_MS = 3 * HELLO_MS;

/**
 * Whether the members of our cluster may be calling in vain, because we lost its secret together with our data. Such a caller cannot be
 * asked and proves nothing, so it holds up only an empty server, and none that was told to wait for nobody.
 */
export function isCalledWithOtherSecret(state: ReplicaState): boolean {
  const waits = !hasIdentity(state) && fingerprintOf(state.durable) === undefined && (state.options.foundingWaitMs ?? 0) > 0;
  return waits && state.now - state.founding.otherSecretAt <= micros(SILENT_MS);
}
