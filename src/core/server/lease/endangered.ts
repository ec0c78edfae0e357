/** Finds the leases that decided batches may end, without applying those (PROTOCOL §5.3, rule L10). */
import { MalformedBytes } from "../../../base/bytes.ts";
import type { Batch } from "../../../paxos/terms/batch.ts";
import { NOBODY } from "../../kv/auth/model.ts";
import type { LeaseId } from "../../kv/model.ts";
import { BatchCursor } from "../../kv/operations/batch.ts";
import { COMMAND_TAG, type Command, decodeCommand, readSignature } from "../../kv/operations/command.ts";

const TAGS: readonly unknown[] = [COMMAND_TAG.revokeLease, COMMAND_TAG.endLease, COMMAND_TAG.takeOverLeases];

/** "all" if one of `batches` holds a take-over, or cannot be read. */
export function endangeredBy(batches: readonly Batch[]): ReadonlySet<LeaseId> | "all" {
  const leases = new Set<LeaseId>();
  try {
    for (const command of batches.flatMap(({ kind, payload }) => (kind === "commands" ? endsIn(payload) : []))) {
      if (command.kind !== "revokeLease" && command.kind !== "endLease") {
        return "all";
      }
      leases.add(command.lease);
    }
  } catch (error) {
    if (!(error instanceof MalformedBytes)) {
      throw error;
    }
    return "all";
  }
  return leases;
}

function endsIn(payload: Uint8Array): readonly Command[] {
  const [cursor, signature] = [new BatchCursor(payload), { caller: NOBODY, passwordStamp: 0 }];
  const commands: Command[] = [];
  while (cursor.nextGroup()) {
    while (cursor.nextCommand()) {
      const { commandFrom, commandEnd } = cursor;
      const tagAt = readSignature(payload, commandFrom, commandEnd, signature);
      if (TAGS.includes(payload[tagAt])) {
        commands.push(decodeCommand(payload.subarray(commandFrom, commandEnd)));
      }
    }
  }
  return commands;
}
