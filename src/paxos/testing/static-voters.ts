/** Options of a replica whose voters change only when somebody asks for it: for tests about everything else. Decides nothing. */
import { LEVEL_MAX } from "../../base/levels.ts";
import type { ReplicaOptions } from "../replica.ts";

export const STATIC_VOTERS: Pick<ReplicaOptions, "build" | "quorum" | "removeAfterMs" | "stableMs" | "minVoters" | "join" | "electable"> = {
  build: { version: "test", levelMax: LEVEL_MAX },
  quorum: "shrinking",
  removeAfterMs: 0,
  stableMs: 3000,
  minVoters: 1,
  join: [],
  electable: true,
};
