/**
 * A store as a busy server has it: short of memory, applying in slices, with maintenance, a watcher that lags, and many long readers that
 * open and close in any order. Whatever it shows must be what it is told to expect.
 */
import { ok } from "node:assert/strict";
import { nextChance, nextInt, type Prng } from "../../../../base/prng.ts";
import type { HistoryReader, KvStore } from "../../kv-store.ts";
import type { OperationResult, PairList } from "../../model.ts";
import type { Reply, ReplySink } from "../../operations/reply.ts";
import { pick } from "./draw.ts";
import { equalLines, eventLines, ReplyLines } from "./lines.ts";
import type { Batch } from "./random-log.ts";
import { finish, holding, listLines, type Reader, type Reading } from "./readers.ts";

/** A reader, and the lines that it must give. */
export type Question = { readonly reader: Reader; readonly expected: readonly string[] };

type OpenReader = {
  readonly name: string;
  readonly reading: Reading;
  readonly expected: readonly string[];
  readonly stepChance: number;
  /** After this slot it is finished at one go, or given up. */
  readonly slotLast: number;
};

/** How the server behaves for a while. `roomBytes` as in `KvStore.maintain`. */
type Mood = {
  readonly maintainChance: number;
  readonly watchChance: number;
  readonly roomBytes: number;
  readonly readerSlotsMax: number;
  /** With few readers, no other pin makes up for one that keeps too little. */
  readonly readersMax: number;
};

/** Several times what the largest log leaves to clean up. */
const SETTLING_SLICES_MAX = 2000;

export class BusyStore {
  readonly store: KvStore;
  private readonly prng: Prng;
  private readonly follower: HistoryReader;
  /** The events that the follower has yet to read. */
  private unread: string[] = [];
  private readonly readers = new Set<OpenReader>();
  private mood: Mood;

  constructor(store: KvStore, prng: Prng) {
    this.store = store;
    this.prng = prng;
    this.follower = store.history(store.revision + 1, true);
    this.mood = this.drawMood();
  }

  get hasRoomForReader(): boolean {
    return this.readers.size < this.mood.readersMax;
  }

  /** `events` are those that the batch must cause. `question` is about the state before it. */
  apply({ slot, payload, level }: Batch, events: readonly string[], question: Question | undefined): ReplyLines {
    const { store, prng } = this;
    const { revision, compactedRevision } = store;
    const replies = new ReplyLines();
    const onReply: ReplySink["onReply"] = (session, seq, reply, execution) => {
      replies.onReply(session, seq, reply, execution);
      this.sendSlowly(reply);
    };
    this.unread = this.unread.concat(events);
    let waiting = question;
    if (waiting !== undefined && (waiting.reader.opensInBatch !== true || nextChance(prng, 0.3))) {
      this.open(waiting);
      waiting = undefined;
    }
    store.startBatch(slot, payload, { onReply }, level);
    // The slices grow, so that a long batch has only some dozens.
    for (let units = nextInt(prng, 1, 10); !store.continueBatch(units); units *= 1.2) {
      const isUnchanged = store.revision === revision && store.compactedRevision === compactedRevision;
      if (waiting !== undefined && isUnchanged && (store.changesUnderWay > 0 || nextChance(prng, 0.3))) {
        this.open(waiting);
        waiting = undefined;
      }
      this.doOtherWork();
    }
    this.doOtherWork();
    this.endReaders(slot);
    this.mood = nextChance(prng, 0.05) ? this.drawMood() : this.mood;
    return replies;
  }

  /** Ends all readers, and frees all that can be freed. */
  settle(): void {
    this.endReaders(Number.POSITIVE_INFINITY);
    this.watch(Number.POSITIVE_INFINITY);
    equalLines([], this.unread, "the events that the watcher has missed");
    for (let slices = 0; !this.store.maintain(1000, 0); slices++) {
      ok(slices < SETTLING_SLICES_MAX, "the clean-up ends");
    }
  }

  private drawMood(): Mood {
    const { prng } = this;
    return {
      maintainChance: pick(prng, [0, 0.3, 1, 1]),
      watchChance: pick(prng, [0.02, 1, 1, 1]),
      roomBytes: pick(prng, [0, 0, 0, Number.POSITIVE_INFINITY]),
      readerSlotsMax: pick(prng, [2, 8, 30]),
      readersMax: pick(prng, [1, 1, 3, 6, 6]),
    };
  }

  open({ reader, expected }: Question): void {
    const units = Math.ceil((this.store.stats().keys + 1) / pick(this.prng, [1, 10, 100]));
    this.step(this.add(reader.name, reader.read(this.store, units), expected));
  }

  private add(name: string, reading: Reading, expected: readonly string[]): OpenReader {
    const { prng, store } = this;
    const slotLast = store.appliedSlot + nextInt(prng, 1, this.mood.readerSlotsMax + 1);
    const reader = {
      name: `${name}, opened after slot ${store.appliedSlot}`,
      reading,
      expected,
      stepChance: pick(prng, [0.02, 0.3, 1]),
      slotLast,
    };
    this.readers.add(reader);
    return reader;
  }

  /** A long reply names its pairs in the store, and pins them until its client has read them. */
  private sendSlowly(reply: Reply): void {
    const lists = listsOf(reply);
    const [first] = lists;
    if (first !== undefined && this.readers.size <= this.mood.readersMax && lists.length < 10 && nextChance(this.prng, 0.5)) {
      const expected = finish(listLines(lists, Number.POSITIVE_INFINITY)) ?? [];
      this.step(this.add("long reply", holding(first.pin(), listLines(lists, 100)), expected));
    }
  }

  private doOtherWork(): void {
    const { prng, mood } = this;
    if (nextChance(prng, mood.watchChance)) {
      this.watch(pick(prng, [3, 100_000]));
    }
    if (nextChance(prng, mood.maintainChance)) {
      this.store.maintain(pick(prng, [1, 5, 50, 2000]), mood.roomBytes);
    }
    for (const reader of this.readers) {
      if (nextChance(prng, reader.stepChance)) {
        this.step(reader);
      }
    }
  }

  private watch(most: number): void {
    const lines = eventLines(this.follower, most);
    equalLines(lines, this.unread.splice(0, lines.length), "the events");
  }

  private step(reader: OpenReader): void {
    const step = reader.reading.next();
    if (step.done === true) {
      this.readers.delete(reader);
      equalLines(step.value ?? reader.expected, reader.expected, reader.name);
    }
  }

  private endReaders(slot: number): void {
    for (const reader of [...this.readers].filter(({ slotLast }) => slotLast <= slot)) {
      if (nextChance(this.prng, 0.1)) {
        reader.reading.return(undefined);
        this.readers.delete(reader);
      }
      while (this.readers.has(reader)) {
        this.step(reader);
      }
    }
  }
}

function listsOf(reply: Reply | OperationResult): PairList[] {
  return reply.kind === "txn" ? reply.results.flatMap(listsOf) : "list" in reply && reply.list !== undefined ? [reply.list] : [];
}
