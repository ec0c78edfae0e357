/** Applies commands; long ones run in slices. `store.ts` has a shortcut for plain puts, and handles each request's session. */

import { applyAuth } from "../auth/apply-auth.ts";
import { type Caller, NOBODY } from "../auth/model.ts";
import { checkApplied } from "../auth/rights.ts";
import { isKvError, kvError } from "../error.ts";
import { applyAging, applyEnd, applyGrant, applyRevoke } from "../leases/apply-lease.ts";
import { type DeleteRangeRequest, revision, type TxnRequest } from "../model.ts";
import { HashSum } from "../versions/state-hash.ts";
import type { Sliced } from "./budget.ts";
import type { Command } from "./command.ts";
import { type ApplyContext, refusal } from "./context.ts";
import { applyFence, isStoppedByFence } from "./fence.ts";
import { admitWrites, applyPrefixQuota } from "./prefix-quota.ts";
import type { Reply } from "./reply.ts";
import { runTxn } from "./txn.ts";
import { checkDeleteRange, checkPut, checkTxn } from "./txn-check.ts";
import { checkExisting, checkLease, WriteSet } from "./write.ts";

/** Applies one command of a session that belongs to `owner`. Rights come first, because other refusals reveal the state. */
export function applyCommand(context: ApplyContext, command: Command, owner: Caller): Sliced<Reply> {
  return command.kind === "txn" && !context.auth.isEnabled && !context.quota.isFenced
    ? applyTxn(context, command)
    : applyAny(context, command, owner);
}

function* applyAny(context: ApplyContext, command: Command, owner: Caller): Sliced<Reply> {
  const { mvcc, sessions, auth } = context;
  const denied = auth.isEnabled ? yield* checkApplied(context, command, owner) : undefined;
  if (denied !== undefined) {
    return refusal(mvcc, denied);
  }
  if (context.quota.isFenced && isStoppedByFence(command)) {
    return refusal(mvcc, kvError("fenced"));
  }
  switch (command.kind) {
    case "put":
      return yield* applyPut(context, command);
    case "deleteRange":
      return yield* applyDeleteRange(context, command);
    case "txn":
      return yield* applyTxn(context, command);
    case "compact":
      return yield* applyCompact(context, command.revision);
    case "registerSession": {
      const session = sessions.register(context.slot, command.secret, auth.isEnabled ? context.caller : NOBODY, context.rules);
      return { kind: "registered", revision: revision(mvcc.visibleRevision), session, nonce: command.nonce };
    }
    case "expireSessions":
      return yield* applyExpire(context, command.usedBelowSlot);
    case "closeSession": {
      const count = sessions.close(command.session) ? 1 : 0;
      return { kind: "sessionsExpired", revision: revision(mvcc.visibleRevision), count };
    }
    case "setQuota":
      context.quota.set(command.bytes, command.countsHistory === true);
      return { kind: "quotaSet", revision: revision(mvcc.visibleRevision) };
    case "setPrefixQuota":
      return applyPrefixQuota(context, command.prefix, command.limitBytes);
    case "setAlarm":
      context.quota.setAlarm(command.member, command.isRaised);
      return { kind: "quotaSet", revision: revision(mvcc.visibleRevision) };
    case "setFence":
      return applyFence(context, command.isRaised);
    case "skipRevisions":
      context.quota.isFenced = false;
      auth.endAllTokens(); // the old cluster may have ended some of them since
      mvcc.visibleRevision += command.by;
      mvcc.compact(mvcc.visibleRevision);
      return { kind: "compact", revision: revision(mvcc.visibleRevision) };
    case "grantLease":
      return applyGrant(context, command);
    case "revokeLease":
      return yield* applyRevoke(context, command.lease);
    case "endLease":
      return yield* applyEnd(context, command);
    case "takeOverLeases":
      mvcc.leases.takeOver(command.office);
      return { kind: "leasesTakenOver", revision: revision(mvcc.visibleRevision) };
    case "beat":
    case "renewLease":
      return applyAging(context, command);
    case "auth":
      return applyAuth(context, command.change);
  }
}

function writeSetOf({ mvcc, budget, rules }: ApplyContext): WriteSet {
  return new WriteSet(mvcc, budget, rules.refusesLongReplies);
}

function* applyPut(context: ApplyContext, put: Extract<Command, { readonly kind: "put" }>): Sliced<Reply> {
  const { mvcc } = context;
  const refused =
    checkPut(put, context.rules.keyBytesMax) ?? checkLease(mvcc, put) ?? checkExisting(mvcc, put) ?? admitWrites(context, [put]);
  if (refused !== undefined) {
    return refusal(mvcc, refused);
  }
  const writes = writeSetOf(context);
  const result = writes.put(put);
  if (result.kind !== "put") {
    yield* writes.rollBack();
    return refusal(mvcc, result);
  }
  writes.commit();
  return result;
}

function* applyDeleteRange(context: ApplyContext, request: DeleteRangeRequest): Sliced<Reply> {
  const { mvcc } = context;
  const refused = checkDeleteRange(request, context.rules.keyBytesMax);
  if (refused !== undefined) {
    return refusal(mvcc, refused);
  }
  const writes = writeSetOf(context);
  const result = yield* writes.deleteRange(request);
  if (isKvError(result)) {
    yield* writes.rollBack();
    return refusal(mvcc, result);
  }
  writes.commit();
  return result;
}

function* applyTxn(context: ApplyContext, txn: TxnRequest): Sliced<Reply> {
  const { mvcc } = context;
  const { txnOperationsMax, keyBytesMax } = context.rules;
  const refused = checkTxn(txn, undefined, txnOperationsMax, keyBytesMax);
  if (refused !== undefined) {
    return refusal(mvcc, refused);
  }
  const result = yield* runTxn(writeSetOf(context), txn, context);
  return isKvError(result) ? refusal(mvcc, result) : result;
}

function* applyExpire(context: ApplyContext, usedBelowSlot: number): Sliced<Reply> {
  const { mvcc, sessions, budget } = context;
  let count = 0;
  for (let work = sessions.expireOldest(usedBelowSlot); work > 0; work = sessions.expireOldest(usedBelowSlot)) {
    count++;
    budget.left -= work;
    if (budget.left <= 0) {
      yield;
    }
  }
  return { kind: "sessionsExpired", revision: revision(mvcc.visibleRevision), count };
}

/**
 * Drops the events up to `to` from the history, and the versions that the next revision ended. Their memory is reclaimed
 * in the background. A compaction may be repeated to drop such versions, which an old slot or a jump of revisions has left.
 * The first compaction may be to revision 0 and do nothing, because etcd's clients start that way.
 */
function* applyCompact({ mvcc, budget, rules }: ApplyContext, to: number): Sliced<Reply> {
  if (to > mvcc.visibleRevision) {
    return refusal(mvcc, kvError("future-revision"));
  }
  const replaced = rules.dropsReplaced ? yield* mvcc.replacedAt(to + 1, budget) : new HashSum();
  if (to > mvcc.compactedRevision) {
    mvcc.compact(to);
  } else if (replaced.count === 0 && mvcc.compactedRevision > 0) {
    return refusal(mvcc, kvError("compacted"));
  }
  mvcc.dropReplaced(replaced);
  return { kind: "compact", revision: revision(mvcc.visibleRevision) };
}
