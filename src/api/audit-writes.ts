/** The lines of the audit log for a write: one if it is refused for lack of rights and, on request, one for each range that it wrote. */

import { errorText, type KvErrorKind } from "../kv/error.js";
import type { Operation, OperationResult } from "../kv/model.js";
import type { Command } from "../kv/operations/command.js";
import type { Reply } from "../kv/operations/reply.js";
import type { WriteWaiter } from "../server/requests/write.js";
import type { AuditEntry } from "./auth/audit.js";

/** The fields of a line that differ within a call. */
export type About = Omit<AuditEntry, "who" | "caller" | "call" | "result">;
type Recorder = { record(result: string, about?: About): void };

const OF_RIGHTS: ReadonlySet<KvErrorKind> = new Set(["permission-denied", "user-empty", "user-not-found", "invalid-auth-token"]);

/** What a command would write, without its values. Null for what writes no key. */
type Outline = About | { readonly success: readonly Outline[]; readonly failure: readonly Outline[] } | null;

/** The same waiter, which also records the outcome. The Auth service records its own commands. */
export function audited(who: Recorder, command: Command, waiter: WriteWaiter, wantsWrites: boolean): WriteWaiter {
  if (command.kind === "auth") {
    return waiter;
  }
  const outline = outlineOf(command);
  const isWanted = wantsWrites && firstOf(outline) !== undefined;
  return {
    deadline: waiter.deadline,
    needsCoordinator: waiter.needsCoordinator === true,
    isGone: () => waiter.isGone?.() === true,
    done: (reply, isDoubtful) => {
      if (reply.kind !== "error") {
        for (const about of isWanted ? writtenBy(outline, reply) : []) {
          who.record("ok", { revision: reply.revision, ...about });
        }
      } else if (isWanted || OF_RIGHTS.has(reply.error.kind)) {
        who.record(errorText(reply.error.kind), firstOf(outline));
      }
      waiter.done(reply, isDoubtful);
    },
    fail: (error) => {
      if (isWanted) {
        who.record(`${error.outcome}: ${error.message}`, firstOf(outline));
      }
      waiter.fail(error);
    },
  };
}

/** Keys are copied: those of a command are views into its request. */
function outlineOf(command: Command | Operation): Outline {
  switch (command.kind) {
    case "put":
      return { key: new Uint8Array(command.key) };
    case "deleteRange":
      return { key: new Uint8Array(command.key), rangeEnd: command.rangeEnd && new Uint8Array(command.rangeEnd) };
    case "txn":
      return { success: command.success.map(outlineOf), failure: command.failure.map(outlineOf) };
    case "revokeLease":
      return { target: `lease ${BigInt.asUintN(64, command.lease).toString(16)}` };
    case "compact":
      return { target: `history up to revision ${command.revision}` };
    default:
      return null;
  }
}

function firstOf(outline: Outline): About | undefined {
  if (outline === null || !("success" in outline)) {
    return outline ?? undefined;
  }
  return [...outline.success, ...outline.failure].map(firstOf).find((about) => about !== undefined);
}

function writtenBy(outline: Outline, result: Reply | OperationResult): readonly About[] {
  if (outline === null || !("success" in outline)) {
    return outline === null ? [] : [outline];
  }
  const { succeeded, results } = result.kind === "txn" ? result : { succeeded: false, results: [] };
  return results.flatMap((inner, at) => writtenBy((succeeded ? outline.success : outline.failure)[at] ?? null, inner));
}
