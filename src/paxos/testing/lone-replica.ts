/** One real replica for tests of what it does with a single message or request: small limits, the times of the transcripts, nobody around it. */

import { createReplica, type ReplicaState } from "../replica.js";
import type { Address } from "../terms/ids.js";
import { STATIC_VOTERS } from "./static-voters.js";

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
