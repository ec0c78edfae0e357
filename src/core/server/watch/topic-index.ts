/**
 * Finds the topics that match an event. A single-key topic is filed under the hash of its key, a range under the hash of its common prefix.
 * One pass over an event's key finds all candidates, so topics for other keys cost nothing.
 *
 * At most 256 disjoint ranges share a prefix, but a client can put a hundred thousand overlapping ones there.
 * Opening or removing a topic must therefore never walk over the others. For the same reason the positions of gathered events are kept
 * once for each file, and not for each topic.
 */
import type { HistoryReader } from "../../kv/kv-store.ts";
import { isOpenEnd } from "../../kv/model.ts";
import { Positions } from "../../kv/versions/positions.ts";
import { Events } from "./events.ts";
import { type Interest, nameOf, wants } from "./interest.ts";
import type { Watcher } from "./watcher.ts";

/** FNV-1a. */
const HASH_START = 0x811c9dc5 | 0;
const HASH_PRIME = 0x01000193;

/** A range is filed under at most this much of its prefix, because the index has a counter for each length. */
const PREFIX_BYTES_MAX = 4096;

/** The cost of an event and of each candidate topic, in units of about a microsecond. */
const EVENT_UNITS = 0.3;
const TOPIC_UNITS = 0.1;

/** The topics under one hash, and the positions of the gathered events that any of them wants. */
type TopicFile = { readonly topics: Topic[]; positions: Positions | undefined };

/** The watchers of one interest. They are handed the same events, so that their encoding can be shared too. */
export class Topic {
  readonly interest: Interest;
  readonly name: string;
  readonly file: TopicFile;
  readonly watchers = new Set<Watcher>();
  /** The events being gathered or delivered. */
  events: Events | undefined;
  /** Its index in its file. */
  at: number;

  constructor(interest: Interest, name: string, file: TopicFile) {
    this.interest = interest;
    this.name = name;
    this.file = file;
    this.at = file.topics.length;
  }

  /** Nothing is being handed out any more. The other topics of its file must have all their events by now. */
  clear(): void {
    this.events = undefined;
    this.file.positions = undefined;
  }
}

type Files = Map<number, TopicFile>;

export class TopicIndex {
  private readonly ofNames = new Map<string, Topic>();
  private readonly ofKeys: Files = new Map();
  private readonly ofRanges: Files = new Map();
  /** The number of range topics for each prefix length. */
  private readonly atLength: number[] = [];

  /** The topics that have events. */
  readonly gathered: Topic[] = [];
  /** The events that topics have ever wanted, and the bytes of their keys and values. Each event counts once. */
  events = 0;
  bytes = 0;

  named(name: string): Topic | undefined {
    return this.ofNames.get(name);
  }

  /** The topic of `interest`, made where there is none. */
  open(interest: Interest): Topic {
    const name = nameOf(interest);
    const known = this.named(name);
    if (known !== undefined) {
      return known;
    }
    const { files, hash, length } = this.placeOf(interest);
    const file = files.get(hash) ?? { topics: [], positions: undefined };
    const topic = new Topic(interest, name, file);
    this.ofNames.set(name, topic);
    file.topics.push(topic);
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
    this.ofNames.delete(topic.name);
    const { files, hash, length } = this.placeOf(topic.interest);
    const { topics } = topic.file;
    const last = topics.pop() as Topic;
    if (topics.length === 0) {
      files.delete(hash);
    } else if (last !== topic) {
      topics[topic.at] = last;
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
    const { position } = reader;
    let plainBytes = 0;
    let withPreviousBytes = 0;
    const looked = this.find(reader, (topic) => {
      const { file, interest } = topic;
      file.positions ??= new Positions(position);
      file.positions.add(position);
      if (topic.events === undefined) {
        topic.events = new Events(interest, reader, file.positions);
        this.gathered.push(topic);
      }
      if (interest.withPrevious) {
        withPreviousBytes ||= reader.pairBytes(true);
        topic.events.add(position, withPreviousBytes);
      } else {
        plainBytes ||= reader.pairBytes(false);
        topic.events.add(position, plainBytes);
      }
    });
    const bytes = Math.max(plainBytes, withPreviousBytes);
    this.events += bytes > 0 ? 1 : 0;
    this.bytes += bytes;
    return EVENT_UNITS + looked * TOPIC_UNITS;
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
    const length = rangeEnd === undefined ? key.length : Math.min(sharedLength(key, rangeEnd), PREFIX_BYTES_MAX);
    let hash = HASH_START;
    for (let i = 0; i < length; i++) {
      hash = Math.imul(hash ^ (key[i] as number), HASH_PRIME);
    }
    return { files: rangeEnd === undefined ? this.ofKeys : this.ofRanges, hash, length };
  }
}

function report(file: TopicFile | undefined, event: HistoryReader, found: (topic: Topic) => void): number {
  if (file === undefined) {
    return 0;
  }
  const { topics } = file;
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
