/**
 * The lines of the audit log for a write: one if it is refused for lack of rights and, on request, one for each range that it wrote.
 * A write counts as made only by the call whose own command the state machine ran.
 */

import { quotedBytes } from "../../../base/byte-string.ts";
import type { Auth } from "../../../core/kv/auth/auth-table.ts";
import type { Access, Caller as UserId } from "../../../core/kv/auth/model.ts";
import { covers, meeting, type Ranges } from "../../../core/kv/auth/ranges.ts";
import { checkRange } from "../../../core/kv/auth/rights.ts";
import { errorText, type KvError, type KvErrorKind } from "../../../core/kv/error.ts";
import { NO_LEASE, type Operation, type OperationResult, type RangeEnd } from "../../../core/kv/model.ts";
import { type Command, decodeCommand } from "../../../core/kv/operations/command.ts";
import type { Execution, Reply } from "../../../core/kv/operations/reply.ts";
import type { WriteNumber, WriteWaiter } from "../../../core/server/requests/write.ts";
import type { Server } from "../../../core/server/server.ts";
import type { Audit, AuditEntry, Span } from "./audit.ts";

/** The fields of a line that differ within a call. */
export type About = Omit<AuditEntry, "who" | "caller" | "call" | "result" | "isStranger">;
type Judge = { lack(right: (auth: Auth, id: UserId) => KvError | undefined): unknown };
type Recorder = Judge & { record(result: string, about?: About): void };

const OF_RIGHTS: ReadonlySet<KvErrorKind> = new Set(["permission-denied", "user-empty", "user-not-found", "invalid-auth-token"]);
const ACCESS_OF: Readonly<Record<Span["op"], Access>> = { put: "write", delete: "write", get: "read", compare: "read" };
/** A lease may have a million keys, and their lines are worded in one go. */
export const LEASE_KEYS_MAX = 1000;

/** What an operation touches, without its values. */
type Outline = Span | { readonly compares: readonly Span[]; readonly success: readonly Outline[]; readonly failure: readonly Outline[] };

/** The same waiter, which also records the outcome. The Auth service records its own commands. */
export function audited(
  who: Recorder,
  command: Command,
  waiter: WriteWaiter,
  { wantsWrites, within, number }: Pick<Audit, "wantsWrites" | "within"> & { readonly number: WriteNumber | undefined },
): WriteWaiter {
  if (command.kind === "auth") {
    return waiter;
  }
  const outline = isOperation(command) ? outlineOf(command) : undefined;
  const target = targetOf(command);
  const writes = (): readonly Span[] => spansOf(outline).filter((span) => ACCESS_OF[span.op] === "write" && touches(span, within));
  const isWanted =
    command.kind === "setAlarm" ||
    command.kind === "setFence" ||
    command.kind === "setPrefixQuota" ||
    (wantsWrites && (target !== undefined || writes().length > 0));
  const record = (result: string, about: About): void =>
    who.record(result, { target, ...about, session: number?.session, seq: number?.seq });
  let success = "ok";
  let isRecorded = false;
  const conclude = (reply: Reply, execution: Execution | "repeat" | undefined): void => {
    isRecorded = true;
    // Only this command has a number of the server's own session, so a reply under it is its own.
    const repeat = number !== undefined && (execution === "repeat" || (execution === undefined && reply.kind !== "error"));
    if (reply.kind === "error" && OF_RIGHTS.has(reply.error.kind)) {
      record(errorText(reply.error.kind), { ...aboutRefused(who, spansOf(outline)), repeat });
    } else if (isWanted && reply.kind === "error" && reply.error.kind === "reply-dropped" && typeof execution === "object") {
      record(success, { ...aboutAll(writes()), revision: reply.revision }); // it ran, but which branch is not known
    } else if (isWanted && reply.kind === "error") {
      record(errorText(reply.error.kind), { ...aboutAll(writes()), repeat });
    } else if (isWanted && repeat) {
      record("repeated", { ...aboutAll(writes()), revision: reply.revision, repeat });
    } else if (isWanted) {
      const written = outline && writtenBy(outline, reply).filter((span) => touches(span, within));
      const deleted = reply.kind === "leaseEnded" && typeof execution === "object" ? keysOfLease(execution, within) : undefined;
      // Without prefixes, the end of a lease has a line even if it had no keys.
      const isBare = deleted?.length === 0 && within === undefined;
      for (const about of isBare ? [{}] : (written ?? deleted ?? [{}])) {
        record(success, { ...about, revision: reply.revision });
      }
    }
  };
  return {
    deadline: waiter.deadline,
    connection: waiter.connection,
    policy: waiter.policy,
    isGone: () => waiter.isGone?.() === true,
    witness: isWanted ? conclude : undefined,
    done: (reply, isDoubtful, encoded) => {
      if (!isRecorded) {
        conclude(reply, undefined);
      }
      waiter.done(reply, isDoubtful, encoded);
    },
    fail: (error) => {
      success = "applied";
      if (isWanted && !isRecorded) {
        record(`${error.outcome}: ${error.message}`, aboutAll(writes()));
      }
      waiter.fail(error);
    },
  };
}

/** Records the keys of each lease that runs out after the slot `appliedBefore`. */
export function auditExpiries({ leases }: Pick<Server, "leases">, audit: Audit, appliedBefore: number): void {
  leases.onExpiry(({ revision }, execution) => {
    if (execution.slot() > appliedBefore) {
      const target = targetOf(decodeCommand(execution.command()));
      for (const about of keysOfLease(execution, audit.within)) {
        audit.record({ call: "lease expiry", target, ...about, revision, result: "applied" });
      }
    }
  });
}

/** All that a refused request names, in both branches. */
export function aboutOperation(who: Judge, operation: Operation): About {
  return aboutRefused(who, spansOf(outlineOf(operation)));
}

/** The first keys that a command names; undefined if it names none. */
export function firstRangeOf(command: Command): Span | undefined {
  return isOperation(command) ? spansOf(outlineOf(command))[0] : undefined;
}

export function hexOf(id: bigint): string {
  return BigInt.asUintN(64, id).toString(16);
}

function aboutRefused(who: Judge, spans: readonly Span[]): About {
  const lacking = spans.find((span) => who.lack((auth, id) => checkRange(auth, id, ACCESS_OF[span.op], span)) !== undefined);
  return { ...aboutAll(spans), ...lacking };
}

function aboutAll(spans: readonly Span[]): About {
  return { ...spans[0], ranges: spans.length > 1 ? spans : undefined };
}

function isOperation(command: Command): command is Command & Operation {
  return command.kind === "put" || command.kind === "deleteRange" || command.kind === "txn";
}

function targetOf(command: Command): string | undefined {
  switch (command.kind) {
    case "revokeLease":
    case "endLease":
      return `lease ${hexOf(command.lease)}`;
    case "compact":
      return `history up to revision ${command.revision}`;
    case "setPrefixQuota":
      return `quota of ${quotedBytes(command.prefix)}: ${command.limitBytes === undefined ? "none" : `${command.limitBytes} bytes`}`;
    case "setFence":
      return `${command.isRaised ? "raise" : "lift"} the fence`;
    case "setAlarm":
      return `${command.isRaised ? "raise" : "end"} NOSPACE of member ${hexOf(command.member)}`;
    default:
      return undefined;
  }
}

function outlineOf(operation: Operation): Outline {
  switch (operation.kind) {
    case "put":
      return spanOf("put", operation, operation.lease);
    case "deleteRange":
      return spanOf("delete", operation);
    case "range":
      return spanOf("get", operation);
    case "txn": {
      const { compares, success, failure } = operation;
      return { compares: compares.map((one) => spanOf("compare", one)), success: success.map(outlineOf), failure: failure.map(outlineOf) };
    }
  }
}

/** Keys are copied: those of a command are views into its request. */
function spanOf(op: Span["op"], { key, rangeEnd }: { readonly key: Uint8Array; readonly rangeEnd?: RangeEnd }, lease = NO_LEASE): Span {
  return {
    op,
    key: new Uint8Array(key),
    rangeEnd: rangeEnd && new Uint8Array(rangeEnd),
    lease: lease === NO_LEASE ? undefined : hexOf(lease),
  };
}

function spansOf(outline: Outline | undefined): readonly Span[] {
  if (outline === undefined || "op" in outline) {
    return outline === undefined ? [] : [outline];
  }
  return [...outline.success, ...outline.failure, ...outline.compares].flatMap(spansOf);
}

function writtenBy(outline: Outline | undefined, result: Reply | OperationResult): ReadonlyArray<Span & About> {
  if (outline === undefined || result.kind === "range") {
    return [];
  }
  if ("op" in outline) {
    return [{ ...outline, deleted: result.kind === "deleteRange" ? result.deleted : undefined }];
  }
  const { succeeded, results } = result.kind === "txn" ? result : { succeeded: false, results: [] };
  return results.flatMap((inner, at) => writtenBy((succeeded ? outline.success : outline.failure)[at], inner));
}

function touches({ key, rangeEnd }: Span, within: Ranges | undefined): boolean {
  return within === undefined || (rangeEnd === undefined ? covers(within, key) : meeting(within, { key, rangeEnd }).length > 0);
}

function keysOfLease(execution: Execution, within: Ranges | undefined): readonly About[] {
  const { keys, count } = execution.keysOfLease(LEASE_KEYS_MAX, within);
  const named = keys.map((key): About => ({ op: "delete", key, deleted: 1 }));
  return count > keys.length ? [...named, { op: "delete", deleted: count - keys.length }] : named;
}
