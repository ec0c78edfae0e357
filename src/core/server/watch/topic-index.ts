/**
 * Finds the topics that match an event. A single-key topic is filed under the hash of its key, a range under the hash of its common prefix.
 * One pass over an event's key finds all candidates, so topics for other keys cost nothing.
 *
 * At most 256 disjoint ranges share a prefix, but a client can put a hundred thousand overlapping ones there.
 * Opening or removing a topic must therefore never walk over the others.
 */
import type { HistoryReader } from "../../kv/kv-store.js";
import { type HistoryEvent, isOpenEnd } from "../../kv/model.js";
import { type Interest, nameOf, wants } from "./interest.js";
import type { Watcher } from "./watcher.js";

/** FNV-1a. */
const HASH_START = 0x811c9dc5 | 0;
const HASH_PRIME = 0x01000193;

/** The most memory that copies of events may take for a topic. Beyond it, its watchers read the events out of the history themselves. */
export const TOPIC_BYTES_MAX = 4 * 1024 * 1024;
/** The memory of an event, besides its keys and values. */
const EVENT_BYTES = 400;
/** The cost of an event and of each candidate topic, in units of about a microsecond. */
const EVENT_UNITS = 0.3;
const TOPIC_UNITS = 0.1;

/** The watchers of one interest. They are handed the same array of events, so that its encoding can be shared too. */
export class Topic {
  readonly interest: Interest;
  readonly watchers = new Set<Watcher>();
  /** The events being delivered. */
  events: HistoryEvent[] = [];
  /** The memory that these take. */
  bytes = 0;
  /** Its index in the list under its hash. */
  at = 0;

  constructor(interest: Interest) {
    this.interest = interest;
  }

  /** Nothing is being handed out any more. */
  clear(): void {
    this.events = [];
    this.bytes = 0;
  }
}

type Files = Map<number, Topic[]>;

export class TopicIndex {
  private readonly ofNames = new Map<string, Topic>();
  private readonly ofKeys: Files = new Map();
  private readonly ofRanges: Files = new Map();
  /** The number of range topics for each prefix length. */
  private readonly atLength: number[] = [];

  /** The topics that have events. */
  readonly gathered: Topic[] = [];
  /** The events that were ever copied for topics, and their memory. */
  events = 0;
  bytes = 0;

  /** The topic of `interest`, made where there is none. */
  open(interest: Interest): Topic {
    const name = nameOf(interest);
    const known = this.ofNames.get(name);
    if (known !== undefined) {
      return known;
    }
    const topic = new Topic(interest);
    this.ofNames.set(name, topic);
    const { files, hash, length } = this.placeOf(interest);
    const file = files.get(hash) ?? [];
    topic.at = file.length;
    file.push(topic);
    files.set(hash, file);
    if (files === this.ofRanges) {
      while (this.atLength.length <= length) {
        this.atLength.push(0);
      }
      this.atLength[length] = (this.atLength[length] as number) + 1;
    }
    return topic;
  }

  /** Forgets a topic that `open` gave. */
  remove(topic: Topic): void {
    this.ofNames.delete(nameOf(topic.interest));
    const { files, hash, length } = this.placeOf(topic.interest);
    const file = files.get(hash) as Topic[];
    const last = file.pop() as Topic;
    if (file.length === 0) {
      files.delete(hash);
    } else if (last !== topic) {
      file[topic.at] = last;
      last.at = topic.at;
    }
    if (files === this.ofRanges) {
      this.atLength[length] = (this.atLength[length] as number) - 1;
      while (this.atLength.at(-1) === 0) {
        this.atLength.pop();
      }
    }
  }

  /** Adds the reader's event to each topic that wants it. Returns the work done. */
  gather(reader: HistoryReader): number {
    // One copy without the pair before it, and one with it, however many topics want them: a value may have a megabyte.
    const copies: { plain?: HistoryEvent; withPrevious?: HistoryEvent } = {};
    const looked = this.find(reader, (topic) => {
      if (topic.events.length === 0) {
        this.gathered.push(topic);
      }
      if (topic.bytes <= TOPIC_BYTES_MAX) {
        const { withPrevious } = topic.interest;
        const form = withPrevious ? "withPrevious" : "plain";
        const event = copies[form] ?? this.copy(reader, withPrevious);
        copies[form] = event;
        topic.events.push(event);
        topic.bytes += bytesOf(event);
      }
    });
    return EVENT_UNITS + looked * TOPIC_UNITS;
  }

  private copy(reader: HistoryReader, withPrevious: boolean): HistoryEvent {
    const event = reader.event(withPrevious);
    this.events++;
    this.bytes += bytesOf(event);
    return event;
  }

  /** Calls `found` with each topic that wants the event. Returns how many it looked at. */
  private find(event: HistoryReader, found: (topic: Topic) => void): number {
    const { atLength } = this;
    const { bytes, keyFrom, keyLength } = event;
    let hash = HASH_START;
    let looked = 0;
    for (let length = 0; length <= keyLength; length++) {
      if (length < atLength.length) {
        if ((atLength[length] as number) > 0) {
          looked += report(this.ofRanges.get(hash), event, found);
        }
      } else if (this.ofKeys.size === 0) {
        return looked;
      }
      if (length < keyLength) {
        hash = Math.imul(hash ^ (bytes[keyFrom + length] as number), HASH_PRIME);
      }
    }
    return looked + report(this.ofKeys.get(hash), event, found);
  }

  private placeOf({ key, rangeEnd }: Interest): { readonly files: Files; readonly hash: number; readonly length: number } {
    const length = rangeEnd === undefined ? key.length : sharedLength(key, rangeEnd);
    let hash = HASH_START;
    for (let i = 0; i < length; i++) {
      hash = Math.imul(hash ^ (key[i] as number), HASH_PRIME);
    }
    return { files: rangeEnd === undefined ? this.ofKeys : this.ofRanges, hash, length };
  }
}

/** The memory that an event takes. */
function bytesOf(event: HistoryEvent): number {
  const now = event.kind === "put" ? event.pair.key.length + event.pair.value.length : event.key.length;
  return EVENT_BYTES + now + (event.previous?.value.length ?? 0);
}

function report(topics: readonly Topic[] | undefined, event: HistoryReader, found: (topic: Topic) => void): number {
  if (topics === undefined) {
    return 0;
  }
  for (const topic of topics) {
    if (wants(topic.interest, event)) {
      found(topic);
    }
  }
  return topics.length;
}

/** The length of the prefix that all keys in [key, end) share. */
function sharedLength(key: Uint8Array, end: Uint8Array): number {
  if (isOpenEnd(end)) {
    return 0;
  }
  let length = 0;
  while (length < key.length && key[length] === end[length]) {
    length++;
  }
  // If the end is the prefix with its last byte incremented, that last byte is shared too.
  const isPrefix = length < key.length && length + 1 === end.length && (key[length] as number) + 1 === end[length];
  return isPrefix ? length + 1 : length;
}
