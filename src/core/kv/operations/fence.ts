/** The fence: while it stands, keys, history and the set of leases must not change. Logins, users, sessions and renewals go on. */
import { revision } from "../model.ts";
import type { Command } from "./command.ts";
import type { ApplyContext } from "./context.ts";
import type { Reply } from "./reply.ts";
import { mayWrite } from "./txn.ts";

export function applyFence({ mvcc, quota }: ApplyContext, isRaised: boolean): Reply {
  quota.isFenced = isRaised;
  if (isRaised) {
    // This voids the Ends that are under way. Questions about their leases would otherwise wait for the lift (PROTOCOL §5.3, rule L3).
    mvcc.leases.takeOver(mvcc.leases.office);
  }
  return { kind: "quotaSet", revision: revision(mvcc.visibleRevision) };
}

export function isStoppedByFence(command: Command): boolean {
  switch (command.kind) {
    case "txn":
      return mayWrite(command);
    case "put":
    case "deleteRange":
    case "compact":
    case "grantLease":
    case "revokeLease":
    case "endLease":
      return true;
    default:
      return false;
  }
}
