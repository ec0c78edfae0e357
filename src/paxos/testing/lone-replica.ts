/** One real replica for tests of what it does with a single message or request: small limits, the times of the transcripts, nobody around it. */

import { createReplica, type ReplicaState, step } from "../replica.ts";
import type { Effect } from "../terms/effect.ts";
import type { Address } from "../terms/ids.ts";
import { STATIC_VOTERS } from "./static-voters.ts";

/** Lets time pass as a server does, tick by tick: to the replica, one long gap is a stall of its process. Returns all effects. */
export function tickUntil(state: ReplicaState, now: number): readonly Effect[] {
  const effects: Effect[] = [];
  while (state.now < now) {
    effects.push(...step(state, { kind: "tick", now: Math.min(now, state.now + state.options.pingMs * 1000) }));
  }
  return effects;
}

/** Not started yet: its disk is the test's part. */
export function loneReplica(address: Address, list: readonly Address[]): ReplicaState {
  return createReplica({
    ...STATIC_VOTERS,
    address,
    label: { name: "", clientAddress: "" },
    list,
    seed: 1,
    pingMs: 100,
    grantMs: 600,
    suspectMs: 600,
    windowSlots: 4,
    windowBytes: 1000,
    keepSlots: 10,
    keepBytes: 1000,
  });
}
