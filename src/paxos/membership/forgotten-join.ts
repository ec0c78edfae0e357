/** Stops a copy of a lone founder's disk from before the servers in its `join` had joined (PROTOCOL §4.8). */
import { awaitedJoiners, sameCluster } from "../safety/peers.ts";
import { enterQuarantine } from "../safety/quarantine.ts";
import { type Address, slotAfter } from "../terms/ids.ts";
import type { Outbox } from "../terms/outbox.ts";
import type { ReplicaState } from "../terms/state.ts";

/** A lone voter has accepted every join. If a peer has joined all the same, and no undecided entry explains that, this disk is a copy. */
export function checkForgottenJoin(state: ReplicaState, out: Outbox): void {
  const { durable, decided, peers } = state;
  const hasJoined = (address: Address): boolean => {
    const peer = peers.get(address);
    return peer !== undefined && peer.replica > durable.replica && sameCluster(state, peer);
  };
  if (
    awaitedJoiners(state).some(hasJoined) &&
    ![...durable.accepted].some(([at, { batch }]) => at > decided && batch.kind === "configuration")
  ) {
    enterQuarantine(state, out, { slot: slotAfter(state.beginning.held), cause: "past" });
  }
}
