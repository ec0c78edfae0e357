/** The content of a part of the log: one line of JSON with leases and times, then etcd's `Event` messages, each as a field 1. */
import { createHash, type Hash } from "node:crypto";
import { EMPTY_BYTES, MalformedBytes } from "../../base/bytes.ts";
import { bytesTag, FieldReader, numberTag } from "../../base/field-reader.ts";
import { FieldWriter, fieldBytes } from "../../base/field-writer.ts";
import { type LeaseId, leaseId, NO_LEASE, type Pair, revision } from "../../core/kv/model.ts";
import { type Content, splitLine } from "./object.ts";

/** The digest before a timeline's first revision. */
export const FIRST_DIGEST = "";
/** For a lease whose time to live neither a base nor any part knows. */
export const UNKNOWN_TTL_SECONDS = 60;

const EVENT = 1;
const EVENT_PAIR = 2;
const NO_PAIR = {
  key: EMPTY_BYTES,
  value: EMPTY_BYTES,
  createRevision: revision(0),
  modRevision: revision(0),
  version: 0,
  lease: NO_LEASE,
};

/** A time is the archiver's. */
export type Mark = readonly [revision: number, timeMs: number];

/**
 * A store keeps no times, so a write has only a range: it came after every read that lacks it, and by its arrival. The range is about a
 * second while the archiver keeps up, and spans all of its downtime otherwise. Both lists ascend, and no revision in them passes `last`.
 */
export type Marks = {
  /** This revision and all before it had been written by this time. A part that has events ends with one for `last`. */
  readonly arrivals: readonly Mark[];
  /** Every later revision was written after this time. */
  readonly reads: readonly Mark[];
};

export type PartFacts = Marks & {
  readonly salt: string;
  /** The granted time to live, in seconds, of the leases that the events name. One that had ended when the archiver asked is missing. */
  readonly leases: ReadonlyMap<LeaseId, number>;
};

/** `framed` has the events in the order of the watch: see `eventsIn`. */
export type PartContent = PartFacts & { readonly framed: Uint8Array };

/** Events as a part holds them. */
export function frameEvents(events: readonly Uint8Array[]): Uint8Array {
  const writer = new FieldWriter().begin(Buffer.allocUnsafe(events.reduce((sum, event) => sum + fieldBytes(event.length), 0)));
  for (const event of events) {
    writer.head(EVENT, event.length).copy(event);
  }
  return writer.written();
}

/** `framed` is from `frameEvents`. */
export function encodePart({ salt, leases, arrivals, reads }: PartFacts, framed: Content): Content {
  const line = JSON.stringify({ salt, leases: [...leases].map(([id, ttl]) => [String(id), ttl]), arrivals, reads });
  return [Buffer.from(`${line}\n`), ...framed];
}

/** `framed` is a view of `content`. Throws MalformedBytes. */
export function decodePart(content: Uint8Array): PartContent {
  const { line, rest } = splitLine<Marks & { salt: string; leases: [string, number][] }>(content);
  for (const reader = new FieldReader().begin(rest); reader.next(); reader.skip()) {
    if (reader.tag !== bytesTag(EVENT)) {
      throw new MalformedBytes("it holds something other than events");
    }
  }
  return { ...line, leases: new Map(line.leases.map(([id, ttl]) => [leaseId(BigInt(id)), ttl])), framed: rest };
}

/** The encoded events of a part, as views: see `pairOf`. One revision may have millions, so nobody should keep them. */
export function* eventsIn({ framed }: PartContent): Generator<Uint8Array, void> {
  for (const reader = new FieldReader().begin(framed); reader.next();) {
    yield reader.bytes();
  }
}

/**
 * Begins the digest of a history after one more revision, which is to get that revision's framed events. Digests are in the clear, so
 * the salt, which is not, keeps a reader of the bucket from testing guesses of a value.
 */
export function beginDigest(salt: string, digest: string): Hash {
  return createHash("sha256").update(salt + digest);
}

export function endDigest(hash: Hash): string {
  return hash.digest("base64url");
}

const reader = new FieldReader();

/** What an event wrote. A deletion has version 0. Key and value are views of `event`. Throws MalformedBytes. */
export function pairOf(event: Uint8Array): Pair {
  for (reader.begin(event); reader.next(); reader.skip()) {
    if (reader.tag === bytesTag(EVENT_PAIR)) {
      return reader.message(readPair);
    }
  }
  throw new MalformedBytes("an event has no key");
}

function readPair(fields: FieldReader): Pair {
  const pair: { -readonly [Field in keyof Pair]: Pair[Field] } = { ...NO_PAIR };
  while (fields.next()) {
    switch (fields.tag) {
      case bytesTag(1):
        pair.key = fields.bytes();
        break;
      case numberTag(2):
        pair.createRevision = revision(fields.integer());
        break;
      case numberTag(3):
        pair.modRevision = revision(fields.integer());
        break;
      case numberTag(4):
        pair.version = fields.integer();
        break;
      case bytesTag(5):
        pair.value = fields.bytes();
        break;
      case numberTag(6):
        pair.lease = leaseId(fields.int64());
        break;
      default:
        fields.skip();
    }
  }
  return pair;
}
