/**
 * A batch is the value of one slot. The commands in a batch are bytes that this layer never looks into.
 * A batch is immutable, and its payload must not be written to again: log, peers and state machine share the one buffer.
 */
import { ByteReader, EMPTY_BYTES, MalformedBytes } from "../../base/bytes.ts";
import { type Hash64, hashBytes } from "../../base/hash64.ts";
import { type Configuration, encodeConfiguration, readConfiguration } from "./configuration.ts";

/** `digest` identifies kind and payload among honest servers. */
export type Batch =
  | { readonly kind: "noop"; readonly payload: Uint8Array; readonly digest: Hash64 }
  | { readonly kind: "commands"; readonly payload: Uint8Array; readonly digest: Hash64 }
  | { readonly kind: "configuration"; readonly payload: Uint8Array; readonly digest: Hash64; readonly configuration: Configuration }
  /** Stands for decided commands that a start has left on disk, and has no payload. It is never sent, written or applied. */
  | { readonly kind: "stored"; readonly payload: Uint8Array; readonly digest: Hash64; readonly bytes: number };

/** The byte that names the kind on disk and wire; also seeds the digest, so that equal payloads of two kinds differ. */
export const BATCH_KIND = { noop: 0, commands: 1, configuration: 2 } as const;

/** Largest payload of one batch, in bytes: one command of the largest size fits. */
export const BATCH_PAYLOAD_MAX = 68 * 1024 * 1024;

export const NOOP_BATCH: Batch = { kind: "noop", payload: EMPTY_BYTES, digest: hashBytes(EMPTY_BYTES, BATCH_KIND.noop) };

/** A batch of commands; `payload` is shared, not copied. */
export function commandsBatch(payload: Uint8Array): Batch {
  return { kind: "commands", payload, digest: hashBytes(payload, BATCH_KIND.commands) };
}

/** What stays in memory of a decided batch that can be read from the log again. */
export function storedBatch(batch: Batch): Batch {
  return batch.kind === "commands" ? { kind: "stored", payload: EMPTY_BYTES, digest: batch.digest, bytes: batch.payload.length } : batch;
}

/** The size of a batch's payload, wherever that is. */
export function batchBytes(batch: Batch): number {
  return batch.kind === "stored" ? batch.bytes : batch.payload.length;
}

export function configurationBatch(configuration: Configuration): Batch {
  const payload = encodeConfiguration(configuration);
  return { kind: "configuration", payload, digest: hashBytes(payload, BATCH_KIND.configuration), configuration };
}

/** The configuration after `batch`. An entry takes effect only if it was derived from the `current` one (PROTOCOL §1.2). */
export function configurationAfter(current: Configuration, batch: Batch): Configuration {
  return batch.kind === "configuration" && batch.configuration.prevEpoch === current.epoch ? batch.configuration : current;
}

/**
 * Builds a batch from its kind byte and payload; throws MalformedBytes on an unknown kind or a bad configuration. The payload is shared.
 */
export function decodeBatch(kind: number, payload: Uint8Array): Batch {
  if (payload.length > BATCH_PAYLOAD_MAX) {
    throw new MalformedBytes(`batch of ${payload.length} bytes, at most ${BATCH_PAYLOAD_MAX} are allowed`);
  }
  switch (kind) {
    case BATCH_KIND.noop:
      if (payload.length !== 0) {
        throw new MalformedBytes("no-op with a payload");
      }
      return NOOP_BATCH;
    case BATCH_KIND.commands:
      return commandsBatch(payload);
    case BATCH_KIND.configuration: {
      const reader = new ByteReader(payload);
      const configuration = readConfiguration(reader);
      reader.end();
      return { kind: "configuration", payload, digest: hashBytes(payload, BATCH_KIND.configuration), configuration };
    }
    default:
      throw new MalformedBytes(`batch kind ${kind}`);
  }
}
