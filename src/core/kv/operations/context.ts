/** The parts of the state that commands act on, and how they refuse. */

import type { AuthTable } from "../auth/auth-table.ts";
import type { Caller } from "../auth/model.ts";
import type { KvError } from "../error.ts";
import { revision } from "../model.ts";
import type { SlotRules } from "../old-rules.ts";
import type { SessionTable } from "../sessions/session-table.ts";
import type { Mvcc } from "../versions/mvcc.ts";
import type { Budget } from "./budget.ts";
import type { Quota } from "./quota.ts";
import type { Reply } from "./reply.ts";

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
