/** The parts of the state that commands act on, and how they refuse. */

import type { AuthTable } from "../auth/auth-table.js";
import type { Caller } from "../auth/model.js";
import type { KvError } from "../error.js";
import { revision } from "../model.js";
import type { SlotRules } from "../old-rules.js";
import type { SessionTable } from "../sessions/session-table.js";
import type { Mvcc } from "../versions/mvcc.js";
import type { Budget } from "./budget.js";
import type { Quota } from "./quota.js";
import type { Reply } from "./reply.js";

export type ApplyContext = {
  readonly mvcc: Mvcc;
  readonly sessions: SessionTable;
  readonly budget: Budget;
  readonly quota: Quota;
  readonly auth: AuthTable;
  /** The slot being applied. */
  slot: number;
  /** Fixed by the level of that slot. */
  rules: SlotRules;
  /** Who asked for the command being applied, and under which password: see `Signature`. */
  caller: Caller;
  passwordStamp: number;
};

export function refusal(mvcc: Mvcc, error: KvError): Reply {
  return { kind: "error", revision: revision(mvcc.visibleRevision), error };
}
