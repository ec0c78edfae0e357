/** Samples from a watch of all keys that the user may read. It needs only etcd's API, and sees only the writes that took effect. */

import { noRates, type RateRow } from "../../api/operator/traffic.ts";
import { EMPTY_BYTES } from "../../base/bytes.ts";
import { folderLength } from "../../base/folders.ts";
import type { Caller } from "../../client/calls/caller.ts";
import { hasCode, messageOf } from "../../client/checks.ts";
import { Watches } from "../../client/watch/watches.ts";
import { KV } from "../../client/wire/etcd.ts";
import { idOf, prefixSpan, type Span } from "../../client/wire/keys.ts";
import { narrowedText } from "../keys/browse.ts";
import { withinRights } from "../keys/readable.ts";
import type { Sample, Source } from "./source.ts";

const THE_WATCH = "The watch";

export class Watched implements Source {
  readonly kind = "watch";
  readonly notes: string[];
  private readonly caller: Caller;
  private readonly depth: number;
  private readonly watches: Watches;
  private spans: ReadonlyArray<Required<Span>> = [];
  private isNarrowed = false;
  /** Counts, not rates, since `countedFrom`. */
  private rows = new Map<string, RateRow>();
  private countedFrom = 0;
  /** The newest revision that the watch has seen, and that the store had at the last sample. */
  private seen = 0;
  private due = 0;
  private hasSkipped = false;
  private failure: unknown;

  /** `why` says why the servers' counters are not used. */
  constructor(caller: Caller, { depth, why, signal }: { readonly depth: number; readonly why: string; readonly signal: AbortSignal }) {
    this.caller = caller;
    this.depth = depth;
    this.notes = [`Reads and refusals are not known: ${why}.`];
    this.watches = new Watches(caller, signal);
  }

  async begin(): Promise<void> {
    const probe = async (spans: ReadonlyArray<Required<Span>>): Promise<void> => {
      // Only a range shows whether the user may read all of it.
      await Promise.all(spans.map((span) => this.caller.read(KV.range, { ...span, limit: 1, keysOnly: true })));
      this.spans = spans;
    };
    await withinRights(this.caller, prefixSpan(EMPTY_BYTES), probe, (user) => {
      this.isNarrowed = true;
      this.notes.push(narrowedText(user));
    });
    this.seen = await this.revision();
    this.countedFrom = performance.now();
    for (const span of this.spans) {
      this.follow(span, this.seen).catch((error: unknown) => {
        this.failure = error;
      });
    }
  }

  async sample(): Promise<Sample> {
    if (this.failure !== undefined) {
      throw this.failure;
    }
    const seconds = (performance.now() - this.countedFrom) / 1000;
    const rows = Array.from(this.rows.values(), (row) => ({ ...row, writes: row.writes / seconds, bytesIn: row.bytesIn / seconds }));
    this.rows = new Map();
    this.countedFrom = performance.now();
    const reason = await this.gap();
    const isBlind = reason !== undefined && rows.length === 0;
    return { tables: isBlind ? [] : [{ rows, others: noRates() }], missing: reason === undefined ? [] : [{ server: THE_WATCH, reason }] };
  }

  /** Every revision has an event, so a watch of all keys must have reached what the store had one sample ago. */
  private async gap(): Promise<string | undefined> {
    const isBehind = this.hasSkipped || (!this.isNarrowed && this.seen < this.due);
    this.hasSkipped = false;
    try {
      this.due = await this.revision();
    } catch (error) {
      return `may miss writes (${messageOf(error)})`;
    }
    return this.watches.isInterrupted ? "is interrupted" : isBehind ? "is behind the writes" : undefined;
  }

  private async revision(): Promise<number> {
    return (await this.caller.read(KV.range, { key: this.spans[0]?.key, countOnly: true })).header.revision;
  }

  private async follow(span: Required<Span>, revision: number): Promise<never> {
    for (let after = revision; ;) {
      try {
        for await (const { events } of this.watches.from({ ...span, startRevision: after + 1 }, { inParts: true })) {
          for (const { kv } of events) {
            this.count(kv.key, kv.key.length + kv.value.length);
            this.seen = kv.modRevision;
          }
        }
      } catch (error) {
        if (!hasCode(error, "compacted")) {
          throw error;
        }
        this.hasSkipped = true;
        after = await this.revision();
        this.seen = after;
      }
    }
  }

  private count(key: Uint8Array, bytes: number): void {
    const name = key.subarray(0, folderLength(key, this.depth));
    const id = idOf(name);
    const row = this.rows.getOrInsertComputed(id, () => ({
      ...noRates(),
      name: new Uint8Array(name),
      isUser: false,
      waiting: 0,
      connection: "",
    }));
    row.writes++;
    row.bytesIn += bytes;
  }
}
