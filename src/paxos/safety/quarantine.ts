/**
 * Quarantine (PROTOCOL §6). A replica whose data cannot be trusted marks its disk permanently and leaves the protocol.
 * Its server stays up to report the reason. No code may lift a quarantine: the only way back is an empty disk.
 */
import { SLOT_ZERO, type Slot } from "../terms/ids.ts";
import { type Outbox, persist } from "../terms/outbox.ts";
import type { QuarantineCause } from "../terms/record.ts";
import type { ReplicaState } from "../terms/state.ts";
import { isLoneFounder } from "./peers.ts";
import { stepDown } from "./proposer.ts";

/** Marks the disk as untrustworthy after `slot`. From the next step on, the replica ignores every event. */
export function enterQuarantine(state: ReplicaState, out: Outbox, why: { readonly slot: Slot; readonly cause: QuarantineCause }): void {
  stepDown(state, out, "nobody may rely on this server's data any more");
  persist(state, out, [{ kind: "quarantine", ...why }], []);
  tellQuarantine(state, out);
}

/** Whether the disk is marked. The mark survives restarts. */
export function isQuarantined({ durable }: ReplicaState): boolean {
  return durable.quarantinedAt !== SLOT_ZERO;
}

/** Tells the server layer if the disk is marked: when the mark is set, and at every later start. */
export function tellQuarantine(state: ReplicaState, out: Outbox): void {
  if (isQuarantined(state)) {
    state.grant = null; // stop following the coordinator
    out.push({ kind: "quarantined", text: quarantineText(state) });
  }
}

/** A cluster of one has no majority to differ from, so only another cluster can have shown that its log is the wrong one. */
export function isSecondStore(state: ReplicaState): boolean {
  return isQuarantined(state) && state.durable.quarantineCause === "log" && isLoneFounder(state);
}

/** The problem and its remedy, for the operator. */
export function quarantineText(state: ReplicaState): string {
  const { durable } = state;
  if (isSecondStore(state)) {
    return (
      "This server bootstrapped a cluster of its own, but another cluster has a member at its address: it does not serve. " +
      "Set its data directory aside and start it with an empty one; it joins that cluster. " +
      "The writes that it acknowledged are only in that directory. To keep them, or if the other cluster is obsolete, " +
      "run `synod recover` on it."
    );
  }
  return (
    `${WRONG[durable.quarantineCause](durable.quarantinedAt)}: it neither votes nor serves. ` +
    "Set its data directory aside and start it with an empty one; it joins again under a new id."
  );
}

const WRONG: Readonly<Record<QuarantineCause, (slot: Slot) => string>> = {
  state: (slot) => `This server's state after slot ${slot} differs from the majority's`,
  log: (slot) => `This server's log up to slot ${slot} holds other decided values than the majority's`,
  past: () => "This server's data directory is an older copy, which lacks what the server promised or accepted since",
};
