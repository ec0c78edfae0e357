/** Translates between a view's keys and values and the stored bytes, and checks them. It must never let a key leave its namespace. */

import { unpooled } from "../grpc/http2/unpooled.ts";
import type { Change, Codec, Entry, Key, LeaseId, ListOptions, PutOptions, Range } from "./api.ts";
import { checkWhole, invalid, messageOf } from "./checks.ts";
import type { Core } from "./core.ts";
import { StoreError } from "./error.ts";
import { checkFields, RANGE, type Shape } from "./fields.ts";
import type { Put } from "./hold/ttl-leases.ts";
import type { Guard } from "./store/commit.ts";
import { EVENT_TYPE, type Event, type KeyValue } from "./wire/etcd.ts";
import { asBuffer, idOf, prefixSpan, type Span, spanAfter, spanBetween } from "./wire/keys.ts";

/** A prefix and a codec on one client, and the guards of its writes. */
export class Scope<V> {
  readonly core: Core;
  readonly prefix: Uint8Array;
  readonly codec: Codec<V>;
  readonly guards: readonly Guard[];

  constructor(core: Core, prefix: Uint8Array, codec: Codec<V>, guards: readonly Guard[] = []) {
    if (typeof codec?.encode !== "function" || typeof codec.decode !== "function") {
      throw invalid("the codec", codec, "an object with encode and decode, such as json()");
    }
    this.core = core;
    this.prefix = prefix;
    this.codec = codec;
    this.guards = guards;
  }

  /** The same scope seen from `prefix`. */
  under(prefix: Key): Scope<V> {
    return new Scope(this.core, unpooled([this.prefixed("the namespace", prefix)]), this.codec, this.guards);
  }

  /** The same scope with further guards. */
  guardedBy(...guards: readonly Guard[]): Scope<V> {
    return new Scope(this.core, this.prefix, this.codec, [...this.guards, ...guards]);
  }

  /** The stored form of one key. */
  key(key: Key): Uint8Array {
    const stored = this.prefixed("the key", key);
    if (stored.length === 0) {
      throw invalid("the key", "", "at least one character");
    }
    return stored;
  }

  /** The stored form of a key with its value. */
  pair(name: Key, value: V): { readonly key: Uint8Array; readonly value: Uint8Array } {
    const key = this.key(name);
    return { key, value: this.encode(key, value) };
  }

  /** A stored key without the prefix. Throws if it lies outside of the namespace. */
  inside(key: Uint8Array): Uint8Array {
    if (Buffer.compare(key.subarray(0, this.prefix.length), this.prefix) !== 0) {
      throw invalid("the key of the entry", `${asBuffer(key)}`, `a key in the namespace '${asBuffer(this.prefix)}'`);
    }
    return key.subarray(this.prefix.length);
  }

  /** The prefix and then `part`, in new memory. `name` is for the error. */
  prefixed(name: string, part: Key): Uint8Array {
    const bytes = bytesOf(name, part);
    return this.prefix.length === 0 && bytes !== part ? bytes : Buffer.concat([this.prefix, bytes]);
  }

  /** The stored form of a range. */
  span(range: Range, shape: Shape = RANGE): Required<Span> {
    if (typeof range !== "object" || range === null || !("prefix" in range || "from" in range || "to" in range)) {
      throw invalid("the range", range, "{ prefix } or { from, to }");
    }
    if ("prefix" in range && ("from" in range || "to" in range)) {
      const message =
        "the range has both a prefix and ends; expected { prefix } or { from, to }. A listing goes on with the option `after`";
      throw new StoreError(message, { code: "invalid-argument" });
    }
    checkFields(shape, range);
    if ("prefix" in range) {
      return prefixSpan(this.prefixed("prefix", range.prefix as string));
    }
    const from = this.prefixed("from", range.from);
    return range.to === undefined
      ? { key: prefixSpan(from).key, rangeEnd: prefixSpan(this.prefix).rangeEnd }
      : spanBetween(from, this.prefixed("to", range.to));
  }

  /** The part of a range that a listing reads. */
  listed(range: Range, { after, reverse }: Pick<ListOptions, "after" | "reverse">): Required<Span> {
    const span = this.span(range);
    return after === undefined ? span : spanAfter(span, this.prefixed("after", after), reverse === true);
  }

  /** The stored form of a key or a range. */
  keyOrSpan(what: Key | Range, shape: Shape = RANGE): Span {
    return typeof what === "string" || ArrayBuffer.isView(what) ? { key: this.key(what) } : this.span(what, shape);
  }

  /** A stored key as the user knows it. */
  nameOf(key: Uint8Array): string {
    return asBuffer(key).toString("utf8", this.prefix.length);
  }

  /**
   * The stored form of a value, in new memory: the user may change theirs while the write waits. `stored` is the form that was read to
   * make the value, if there was one.
   */
  encode(key: Uint8Array, value: V, stored?: Uint8Array): Uint8Array {
    const { codec } = this;
    try {
      const encoded = stored === undefined || codec.revise === undefined ? codec.encode(value) : codec.revise(stored, value);
      const bytes = bytesOf("it", encoded);
      return bytes === encoded ? Buffer.from(bytes) : bytes;
    } catch (error) {
      throw this.badValue({ key }, "stored", error);
    }
  }

  decode(pair: Pick<KeyValue, "key" | "value"> & Partial<KeyValue>): V {
    try {
      return this.codec.decode(pair.value);
    } catch (error) {
      throw this.badValue(pair, "read", error);
    }
  }

  /** False for the empty key `NAME/LEASE` of a lock, if the codec cannot read it. Reads of ranges leave such a key out. */
  isValue({ key, value, lease = 0n }: Pick<KeyValue, "key"> & Partial<KeyValue>): boolean {
    if (
      value?.length !== 0 ||
      lease === 0n ||
      !asBuffer(key)
        .toString("latin1")
        .endsWith(`/${lease.toString(16)}`)
    ) {
      return true;
    }
    return this.canRead(value);
  }

  /** Whether the codec accepts a stored value. */
  canRead(value: Uint8Array): boolean {
    try {
      this.codec.decode(value);
      return true;
    } catch {
      return false;
    }
  }

  /** `isValue` for the events of one watch. A deletion names only its key, so the filter remembers the puts that it left out. */
  eventFilter(): (event: Event) => boolean {
    const hidden = new Set<string>();
    return ({ type, kv, prevKv }) => {
      const wasHidden = hidden.size > 0 && hidden.delete(idOf(kv.key));
      if (type !== EVENT_TYPE.put) {
        return !wasHidden && (prevKv === undefined || this.isValue(prevKv));
      }
      const isShown = this.isValue(kv);
      if (!isShown) {
        hidden.add(idOf(kv.key));
      }
      return isShown;
    };
  }

  entryOf(pair: KeyValue): Entry<V> {
    const { key, modRevision: revision, createRevision, version, lease } = pair;
    const entry = { key: this.nameOf(key), value: this.decode(pair), revision, createRevision, version, keyBytes: new Uint8Array(key) };
    return lease === 0n ? entry : { ...entry, lease: leaseText(lease) };
  }

  /** Throws for a bad value only at the end of its revision, so that a watch which goes on after that revision misses nothing. */
  *changesOf(events: readonly Event[]): Generator<Change<V>> {
    let refusal: unknown;
    for (const [at, event] of events.entries()) {
      try {
        yield this.changeOf(event);
      } catch (error) {
        refusal ??= error;
      }
      if (refusal !== undefined && events[at + 1]?.kv.modRevision !== event.kv.modRevision) {
        throw refusal;
      }
    }
  }

  private changeOf({ type, kv, prevKv }: Event): Change<V> {
    const entry = type === EVENT_TYPE.put ? this.entryOf(kv) : undefined;
    return changeTo(entry ?? { key: this.nameOf(kv.key), revision: kv.modRevision }, prevKv && this.previousOf(prevKv));
  }

  /** The change that repairs a bad value must not fail for it. */
  private previousOf(pair: KeyValue): Entry<V> | undefined {
    try {
      return this.entryOf(pair);
    } catch {
      return undefined;
    }
  }

  private badValue({ key, modRevision }: Pick<KeyValue, "key"> & Partial<KeyValue>, action: string, cause: unknown): StoreError {
    const error = new StoreError(`the value of '${asBuffer(key)}' cannot be ${action}: ${messageOf(cause)}`, { code: "bad-value" }, cause);
    return Object.assign(error, { key: this.nameOf(key) }, modRevision === undefined ? {} : { revision: modRevision });
  }
}

/** The put that led to an entry, or the deletion of a key. */
export function changeTo<V>(now: Entry<V> | Pick<Entry<V>, "key" | "revision">, previous: Entry<V> | undefined): Change<V> {
  const { key, revision } = now;
  const change: Change<V> =
    "value" in now ? { type: "put", key, revision, value: now.value, entry: now } : { type: "delete", key, revision };
  return previous === undefined ? change : { ...change, previous };
}

/** A lease as etcdctl prints it. */
export function leaseText(id: bigint): LeaseId {
  return BigInt.asUintN(64, id).toString(16).padStart(16, "0");
}

/** The id of a lease that the user named; 0 for none. */
export function leaseIdOf(lease: PutOptions["lease"]): bigint {
  if (lease === undefined) {
    return 0n;
  }
  const text = typeof lease === "string" ? lease : lease?.lease;
  if (typeof text !== "string" || !/^[0-9a-f]{1,16}$/i.test(text)) {
    throw invalid("lease", lease, "the result of `await db.lease()`, or up to 16 hex digits");
  }
  return BigInt(`0x${text}`);
}

/** What ends a key that is put with these options. */
export function lifetimeOf({ lease, ttlSeconds }: Pick<PutOptions, "lease" | "ttlSeconds">): Pick<Put, "lease" | "ttlSeconds"> {
  if (lease !== undefined && ttlSeconds !== undefined) {
    throw invalid("ttlSeconds", ttlSeconds, "either lease or ttlSeconds, not both");
  }
  return { lease: leaseIdOf(lease), ttlSeconds: checkWhole("ttlSeconds", ttlSeconds, 1) };
}

function bytesOf(name: string, given: Key): Uint8Array {
  if (ArrayBuffer.isView(given) && given.BYTES_PER_ELEMENT === 1) {
    return given;
  }
  if (typeof given !== "string") {
    throw invalid(name, given, "a string or a Uint8Array");
  }
  // UTF-8 has no form for half a surrogate pair: it would come back as another character.
  if (!given.isWellFormed()) {
    throw new StoreError(`${name} is not valid Unicode: it holds half of a surrogate pair`, { code: "invalid-argument" });
  }
  return Buffer.from(given);
}
