/**
 * Reads the entries of a folder or a search, and says when to read them again. A page must cost its server next to nothing, so the more keys
 * the server had to look at, the longer the page waits.
 */
import type { FindKeysResponse } from "../../../src/api/gen/keyspace_pb.ts";
import { type KeyName, nameOf, ROOT } from "../../parts/key-name.ts";
import { entryOf, type Listing, type Stretch } from "./tree.ts";

/** What is known about a reading, besides its entries. */
export type Reading = {
  /** An estimate of the server's time for it. */
  readonly workMs: number;
  /** No quorum has confirmed it. */
  readonly mayBeOld: boolean;
  /** When it began, by this browser's clock. */
  readonly atMs: number;
};

type Answer = Pick<FindKeysResponse, "entries" | "next" | "searched" | "mayBeOld">;

/** A server's time for a call, for each entry of its answer, and for each key that it looks at. */
const CALL_MS = 1;
const ENTRY_MS = 0.01;
const KEY_MS = 0.0003;
/** The share of a core that the readings of one page may take. */
const WORK_SHARE = 0.02;
const EVERY_MS_MIN = 1000;

export function paceOf(reading: Reading | undefined): number {
  return Math.max(EVERY_MS_MIN, (reading?.workMs ?? 0) / WORK_SHARE);
}

/** Adds up the answers of one reading. */
export class Reader {
  reading: Reading = { workMs: 0, mayBeOld: false, atMs: Date.now() };

  /** Asks until the stretch is full or the keys end: a server bounds the work of each answer, which may so have no entry at all. */
  async read({ prefix, from, limit }: Stretch, ask: (from: KeyName, limit: number) => Promise<Answer>): Promise<Listing> {
    const entries = [];
    let next = from;
    do {
      const answer = await ask(next, limit - entries.length);
      entries.push(...answer.entries.map((entry) => entryOf(prefix, entry)));
      next = nameOf(answer.next);
      this.count(answer);
    } while (next !== ROOT && entries.length < limit);
    return { from, entries, next };
  }

  private count(answer: Answer): void {
    const { workMs, mayBeOld, atMs } = this.reading;
    const answerMs = CALL_MS + answer.entries.length * ENTRY_MS + Number(answer.searched) * KEY_MS;
    this.reading = { workMs: workMs + answerMs, mayBeOld: mayBeOld || answer.mayBeOld, atMs };
  }
}
