/** What a revert needs of a store. The commands provide it by gRPC, and the web page by JSON. */

/** The keys in [key, rangeEnd), as in etcd's API. An empty `rangeEnd` means only `key`. */
export type Span = { readonly key: Uint8Array; readonly rangeEnd: Uint8Array };

/** What a key holds, or should hold. */
export type Entry = { readonly key: Uint8Array; readonly value: Uint8Array; readonly lease: bigint };
export type Pair = Entry & { readonly modRevision: number };

/** Some pairs in the order of their keys, and the revision at which they were read. */
export type Page = { readonly pairs: readonly Pair[]; readonly revision: number };

/** Counts what is held in memory, and throws if it does not fit. `take` adds a key, and `grow` bytes, which may be negative. */
export type Room = { take(keyBytes: number): void; grow(bytes: number): void };

export type RangeOptions = { readonly revision?: number; readonly keysOnly?: boolean };

export type Txn = {
  /** `at`: the key was last written at `revision`, or is absent for 0. `up-to`: no key of the span was written after it. */
  readonly guards: ReadonlyArray<Span & { readonly written: "at" | "up-to"; readonly revision: number }>;
  /** Made if all guards hold. */
  readonly puts: readonly Entry[];
  readonly deletes: readonly Span[];
  /** Made if a guard fails. */
  readonly reads: ReadonlyArray<Span & { readonly minModRevision?: number; readonly keysOnly?: boolean }>;
};

export type TxnAnswer = {
  readonly succeeded: boolean;
  readonly revision: number;
  readonly deletedKeys: number;
  /** The pairs of each read. */
  readonly found: ReadonlyArray<readonly Pair[]>;
};

export type WatchRequest = Span & {
  readonly revisionFrom: number;
  /** The watch says when it has passed this revision, even if no key of the span was written then. */
  readonly progressTo: number;
  /** Leaves out puts, and gives each deletion its `previous`. */
  readonly isForHistory: boolean;
};

/** The deletions of whole revisions. The watch has passed `revision` with them. */
export type Heard = {
  readonly deletions: ReadonlyArray<{ readonly key: Uint8Array; readonly revision: number; readonly previous: Entry | undefined }>;
  readonly revision: number;
};

/** The errors that a revert can work around. */
export type Refusal = "compacted" | "too-large" | "lease-ended";

/** The part of an `AbortSignal` that is needed here. */
export type Stop = { readonly aborted: boolean; throwIfAborted(): void };

export interface StorePort {
  /** At least one page, all at one revision, which is the newest by default. */
  range(span: Span, options: RangeOptions): AsyncIterable<Page>;
  /** Is sent again while the servers are away or the answer is lost, until `stop`. So it must be safe to repeat. */
  txn(txn: Txn, stop: Stop): Promise<TxnAnswer>;
  /** Goes on at another server if its own dies. Throws once the port is closed. */
  watch(request: WatchRequest): AsyncIterable<Heard>;
  /** False for an old etcd, which ignores `progressTo`. */
  reportsProgress(): Promise<boolean>;
  /** Rejects if a watch takes so long for `work` that it must be lost. */
  inTime<T>(work: Promise<T>): Promise<T>;
  refusalOf(error: unknown): Refusal | undefined;
}

const NO_END = new Uint8Array(0);

export function spanOfKey(key: Uint8Array): Span {
  return { key, rangeEnd: NO_END };
}

/** The first key that sorts after `key`. */
export function keyAfter(key: Uint8Array): Uint8Array {
  const next = new Uint8Array(key.length + 1);
  next.set(key);
  return next;
}

/** The store's newest revision. With `revision`, it rejects if that is compacted. Reads only a key that the user of `span` may read. */
export async function readRevision(port: StorePort, span: Span, revision = 0): Promise<number> {
  for await (const page of port.range(spanOfKey(span.key), { keysOnly: true, ...(revision > 0 && { revision }) })) {
    return page.revision;
  }
  throw new Error("a range has no page");
}
