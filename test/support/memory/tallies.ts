/** Checks that an answer is whole, one message at a time. Messages are not decoded, because one may list millions of keys. */
import { createHash } from "node:crypto";
import { fromBinary } from "@bufbuild/protobuf";
import { BinaryReader, WireType } from "@bufbuild/protobuf/wire";
import { BackupPartSchema } from "../../../src/api/gen/admin_pb.ts";
import { SnapshotResponseSchema, WatchResponseSchema } from "../../../src/api/gen/etcd/rpc_pb.ts";

/** A watch response up to this size may be a cancellation, and is decoded. */
const CANCELLATION_BYTES_MAX = 1024;
/** The fields `events` of a WatchResponse, and `prev_kv` of an Event. */
const PREVIOUS_PAIRS = [11, 3];

export type Tally = {
  /** Takes a gRPC message or a line of JSON. Returns the server's reason if that message ends the answer early. */
  take(message: Buffer): string | undefined;
  /** What the answer lacks so far; undefined if it is whole. */
  lack(): string | undefined;
};

function* fieldsOf(messages: Iterable<Uint8Array>, wanted: number): Generator<Uint8Array> {
  for (const message of messages) {
    const reader = new BinaryReader(message);
    while (reader.pos < reader.len) {
      const [field, type] = reader.tag();
      if (field === wanted && type === WireType.LengthDelimited) {
        yield reader.bytes();
      } else {
        reader.skip(type);
      }
    }
  }
}

function countFields(message: Buffer, path: readonly number[]): number {
  let count = 0;
  for (const _ of path.reduce<Iterable<Uint8Array>>(fieldsOf, [message])) {
    count++;
  }
  return count;
}

function countNames(line: Buffer, name: string): number {
  const quoted = Buffer.from(`"${name}":`);
  let count = 0;
  for (let at = line.indexOf(quoted); at >= 0; at = line.indexOf(quoted, at + 1)) {
    count++;
  }
  return count;
}

function counting(expected: number, countIn: (message: Buffer) => number, reasonIn?: (message: Buffer) => string | undefined): Tally {
  let count = 0;
  return {
    take(message) {
      count += countIn(message);
      return message.length <= CANCELLATION_BYTES_MAX ? reasonIn?.(message) : undefined;
    },
    lack: () => (count === expected ? undefined : `${count} of ${expected} keys`),
  };
}

/** Expects a list of keys, which the field numbers of `path` lead to. */
export function keysAt(...path: readonly number[]): (keys: number) => Tally {
  return (keys) => counting(keys, (message) => countFields(message, path));
}

export function keysInJson(keys: number): Tally {
  return counting(keys, (line) => countNames(line, "key"));
}

function cancellation(reason: string, compactRevision: bigint | string): string {
  return `cancelled: ${reason || `compacted at revision ${compactRevision}`}`;
}

/** Expects events that have their previous pairs. */
export function events(keys: number): Tally {
  const reasonIn = (message: Buffer): string | undefined => {
    const { canceled, cancelReason, compactRevision } = fromBinary(WatchResponseSchema, message);
    return canceled ? cancellation(cancelReason, compactRevision) : undefined;
  };
  return counting(keys, (message) => countFields(message, PREVIOUS_PAIRS), reasonIn);
}

export function eventsInJson(keys: number): Tally {
  const reasonIn = (line: Buffer): string | undefined => {
    const { result, error } = JSON.parse(line.toString());
    return result?.canceled === true ? cancellation(result.cancel_reason ?? "", result.compact_revision) : error?.message;
  };
  return counting(keys, (line) => countNames(line, "prev_kv"), reasonIn);
}

/** Expects etcd's snapshot, whose last blob is the SHA-256 of the others. */
export function snapshotFile(): Tally & { takeBlob(blob: Uint8Array): undefined } {
  const checksum = createHash("sha256");
  let last: Uint8Array = new Uint8Array();
  return {
    takeBlob(blob) {
      checksum.update(last);
      last = blob;
    },
    take(message) {
      return this.takeBlob(fromBinary(SnapshotResponseSchema, message).blob);
    },
    lack: () => (checksum.copy().digest().equals(last) ? undefined : "a file without its checksum"),
  };
}

export function snapshotFileInJson(): Tally {
  const file = snapshotFile();
  return {
    take(line) {
      const { result, error } = JSON.parse(line.toString());
      return error?.message ?? file.takeBlob(Buffer.from(result.blob ?? "", "base64"));
    },
    lack: file.lack,
  };
}

/** Expects Synod's backup, whose last part states the checksum of the others. */
export function backupParts(): Tally {
  const checksum = createHash("sha256");
  let lack: string | undefined = "the end of a backup";
  return {
    take(message) {
      const { part } = fromBinary(BackupPartSchema, message);
      if (part.case === "file") {
        checksum.update(part.value);
      } else if (part.case === "fileEnd") {
        lack = checksum.digest().equals(part.value.sha256) ? undefined : "a backup that matches its checksum";
      }
      return undefined;
    },
    lack: () => lack,
  };
}
