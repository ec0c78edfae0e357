/** Draws the requests of one client. Most name one key; the others are ranges and transactions with the options of etcd's API. */
import { nextChance, nextInt, type Prng, seedPrng } from "../../src/base/prng.ts";
import { type Compare, type Operation, type PutOperation, prefixEnd, type RangeOperation } from "../../src/core/kv/model.ts";
import type { Input } from "../../src/linearizability/operation.ts";
import { pick } from "../scenario/random.ts";
import type { Request } from "./kv-messages.ts";
import type { Key, Part } from "./parts.ts";
import { textBytes } from "./texts.ts";

/** The share of requests that do more than get, put, delete or swap one key. */
const RICH_CHANCE = 0.2;
/** The share of requests that have the shape of their seed, if it has one. */
const SHAPE_CHANCE = 0.7;
const FILTERS = ["minModRevision", "maxModRevision", "minCreateRevision", "maxCreateRevision"] as const;
/** The chance of each option of a range. */
const OPTION_CHANCE = 0.2;
/** A read of the past goes back by up to this many revisions. */
const PAST_MAX = 40;
/** One value in this many is large, up to this many bytes. */
const LARGE_EVERY = 50;
const LARGE_BYTES_MAX = 12_000;

export type RequestsOptions = {
  /** Names a value that nobody has written. */
  readonly newLabel: () => string;
  /** See `Workload`. */
  readonly shape: number | undefined;
  /** Their names begin with that of the first, less its last character. */
  readonly keys: readonly Key[];
  readonly valueBytes: number;
  /** Whether every server that answers a serializable read follows the same log. */
  readonly mayReadStale: boolean;
};

export class Requests {
  private readonly options: RequestsOptions;
  private readonly own: Prng;
  /** Draws the present request: the client's own stream, or that of the shape from its start. */
  private prng: Prng;
  /** The value of each key as this client saw it last. */
  private readonly seen = new Map<string, string | null>();
  /** The newest revision that it has seen. */
  private revision = 1;

  constructor(options: RequestsOptions, prng: Prng) {
    this.options = options;
    this.own = prng;
    this.prng = prng;
  }

  /** Remembers what an answer says. */
  note(parts: readonly Part[], revision: number): void {
    this.revision = Math.max(this.revision, revision);
    for (const { key, input, output } of parts) {
      if (output?.swapped !== false) {
        this.seen.set(key, "value" in input ? input.value : (output?.value ?? null));
      }
    }
  }

  plain(kind: Input["op"], key: Key): Request {
    switch (kind) {
      case "get":
        return { operation: { kind: "range", key: key.bytes } };
      case "put":
        return { operation: this.put(key) };
      case "delete":
        return { operation: { kind: "deleteRange", key: key.bytes } };
      case "cas":
        return { operation: { kind: "txn", compares: [this.compare(key)], success: [this.put(key)], failure: [] } };
    }
  }

  draw(kind: Input["op"], key: Key): Request {
    const { shape } = this.options;
    const hasShape = shape !== undefined && nextChance(this.own, SHAPE_CHANCE);
    this.prng = hasShape ? seedPrng(shape) : this.own;
    return hasShape || nextChance(this.own, RICH_CHANCE) ? this.rich(kind, key) : this.plain(kind, key);
  }

  private rich(kind: Input["op"], key: Key): Request {
    const { prng } = this;
    switch (kind) {
      case "get": {
        const reads = [this.range(key, true), this.range(pick(prng, this.options.keys), false)] as const;
        const operation: Operation = nextChance(prng, 0.6) ? reads[0] : this.readOnlyTxn(key, reads);
        // A server that is behind would refuse a revision that it has not reached.
        return { operation, isStale: this.options.mayReadStale && reads[0].revision === undefined && nextChance(prng, 0.3) };
      }
      case "put": {
        const put = { ...this.put(key), prevKv: true };
        return { operation: nextChance(prng, 0.4) ? put : { kind: "txn", compares: [], success: [put, ...this.more(key)], failure: [] } };
      }
      case "delete":
        return { operation: { kind: "deleteRange", ...(nextChance(prng, 0.25) ? this.keysFrom(key) : { key: key.bytes }), prevKv: true } };
      case "cas": {
        const success = [this.put(key), ...this.more(key)];
        return { operation: { kind: "txn", compares: [this.compare(key)], success, failure: [{ kind: "range", key: key.bytes }] } };
      }
    }
  }

  /** A write of another key, and a read that may cover what the transaction writes. */
  private more(written: Key): readonly Operation[] {
    const { prng } = this;
    const other = pick(prng, this.options.keys);
    const write: Operation = nextChance(prng, 0.7) ? this.put(other) : { kind: "deleteRange", key: other.bytes };
    const writes = other === written ? [] : [{ ...write, prevKv: nextChance(prng, 0.5) }];
    return nextChance(prng, 0.5) ? writes : [...writes, nextChance(prng, 0.5) ? this.range(other, false) : this.nestedRead(other)];
  }

  /** A transaction that cannot write. Half of them compare, and have a nested transaction in one branch. */
  private readOnlyTxn(key: Key, reads: readonly Operation[]): Operation {
    const { prng } = this;
    if (nextChance(prng, 0.5)) {
      return { kind: "txn", compares: [], success: reads, failure: [] };
    }
    const compare = nextChance(prng, 0.5) ? this.compare(key) : this.anyCompare(key);
    return { kind: "txn", compares: [compare], success: reads, failure: nextChance(prng, 0.8) ? [this.nestedRead(key)] : [] };
  }

  private anyCompare(key: Key): Compare {
    const { prng } = this;
    return {
      ...this.keysFrom(key),
      result: pick(prng, ["equal", "greater", "less", "not-equal"] as const),
      target: pick(prng, ["version", "create", "mod", "lease"] as const),
      operand: BigInt(pick(prng, [0, 2, this.revision])),
    };
  }

  /** Reads one range or another, by a compare of any kind. */
  private nestedRead(key: Key): Operation {
    const { prng } = this;
    return {
      kind: "txn",
      compares: [this.anyCompare(key)],
      success: [this.range(key, false)],
      failure: [this.range(pick(prng, this.options.keys), false)],
    };
  }

  private range(key: Key, mayBePast: boolean): RangeOperation {
    const { prng } = this;
    const sometimes = (): boolean => nextChance(prng, OPTION_CHANCE);
    const past = (): number => Math.max(1, this.revision - nextInt(prng, 0, PAST_MAX));
    return {
      kind: "range",
      ...this.keysFrom(key),
      ...(sometimes() && { limit: nextInt(prng, 1, 4) }),
      ...(sometimes() && pick(prng, [{ countOnly: true }, { keysOnly: true }, { [pick(prng, FILTERS)]: past() }])),
      ...(sometimes() && {
        sortOrder: pick(prng, ["ascend", "descend"] as const),
        sortTarget: pick(prng, ["key", "version", "create", "mod", "value"] as const),
      }),
      ...(mayBePast && sometimes() && { revision: past() }),
    };
  }

  /** The key itself, those with a prefix of its name, or those from it up to another. */
  private keysFrom({ name, bytes }: Key): { readonly key: Uint8Array; readonly rangeEnd?: Uint8Array } {
    const { prng } = this;
    const prefix = textBytes(name.slice(0, (this.options.keys[0]?.name.length ?? 0) - nextInt(prng, 0, 2)), 0);
    const byPrefix = { key: prefix, rangeEnd: prefixEnd(prefix) };
    return pick(prng, [{ key: bytes }, byPrefix, byPrefix, { key: bytes, rangeEnd: pick(prng, this.options.keys).bytes }]);
  }

  private put(key: Key): PutOperation {
    return { kind: "put", key: key.bytes, value: this.bytesOf(this.options.newLabel()) };
  }

  /** Whether the key is as it was seen last. An absent key is one that was never created. */
  private compare({ name, bytes: key }: Key): Compare {
    const label = this.seen.get(name) ?? null;
    return label === null
      ? { result: "equal", key, target: "create", operand: 0n }
      : { result: "equal", key, target: "value", operand: this.bytesOf(label) };
  }

  /** A value's length follows from its label, so that a reader can rebuild the bytes. A few values are large. */
  private bytesOf(label: string): Uint8Array {
    let hash = 7;
    for (let at = 0; at < label.length; at++) {
      hash = (Math.imul(hash, 31) + label.charCodeAt(at)) >>> 0;
    }
    return textBytes(label, this.options.valueBytes + (hash % LARGE_EVERY === 0 ? (hash >>> 8) % LARGE_BYTES_MAX : 0));
  }
}
