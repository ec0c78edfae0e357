/** A batch with nothing but a take-over of the leases. Full disks accept it, because no lease is renewed without it (PROTOCOL §5.3, L3). */

import { type Batch, commandsBatch } from "../../../paxos/terms/batch.ts";
import { NO_SESSION } from "../../kv/model.ts";
import { BatchBuilder } from "../../kv/operations/batch.ts";
import { encodeCommand } from "../../kv/operations/command.ts";

/** The id of the office ends the batch. */
const OFFICE_BYTES = 8;

export function takeOverBatch(office: bigint): Batch {
  const builder = new BatchBuilder();
  builder.add(NO_SESSION, 0, 0, encodeCommand({ kind: "takeOverLeases", office }));
  return commandsBatch(builder.finish());
}

export function isTakeOver({ kind, payload }: Batch): boolean {
  const head = takeOverBatch(0n).payload.subarray(0, -OFFICE_BYTES);
  return kind === "commands" && payload.length === head.length + OFFICE_BYTES && head.every((byte, at) => byte === payload[at]);
}
