/**
 * The public types of `synod-client`. This file must hold no code: it is shipped as the package's declarations.
 *
 * Rules that hold everywhere:
 * - Values are text until you say otherwise: `db.as(json<Job>())`, `db.as(bytes)`.
 * - An absent key is `undefined`, not an error.
 * - Long-running things are AsyncIterables (leave the loop to stop them) or work with `await using`.
 * - Things that can be lost, such as locks, carry a `signal` that aborts before another process can have them.
 * - Requests, open loops, workers and the work of a lock keep the process alive. Leases, `live` and `announce` in the background do not.
 * - A failure is a `StoreError`, whose `outcome` says whether the write may have been applied.
 * - An unknown field is refused if ignoring it would give a wrong result. Any other gets one process warning.
 * - An aborted call rejects with the reason of its signal.
 */
/// <reference lib="esnext.disposable" preserve="true" />
import type { DELETE } from "./deletion-mark.ts";
import type { StoreError } from "./error.ts";

// ─── Connecting ──────────────────────────────────────────────────────────────────────────────────────────────────────

/** The second argument of `connect`. */
export interface ConnectOptions {
  /**
   * How long one request may take, all attempts on all servers together. Milliseconds, default 5,000. Above 1,024 requests at once the
   * others queue in the client; that time does not count while the queue moves.
   */
  readonly timeoutMs?: number | undefined;
  /**
   * How long a server may take to accept a connection before the next is tried. Milliseconds, default 2,000. The lookup of its name gets
   * as long again, and goes on while the next is tried.
   */
  readonly dialTimeoutMs?: number | undefined;
  /**
   * For a program that may start before its store. Until a first request has succeeded, calls wait this long for a server and its quorum;
   * a call's own `timeoutMs` still bounds it. Milliseconds or `Infinity`. Default 0: if no server listens, calls fail at once.
   */
  readonly waitForStartMs?: number | undefined;
  /** Watches move to the next server at most this long after theirs froze or was cut off. Milliseconds, default 10,000, at least 500. */
  readonly silenceMs?: number | undefined;
  /** Certificates as PEM text. A function is asked again for each new connection, so renewed certificates need no restart. */
  readonly tls?: TlsOptions | (() => TlsOptions | Promise<TlsOptions>) | undefined;
  /** Logs in with the first request, and again by itself whenever the token has expired. */
  readonly login?: { readonly user: string; readonly password: string | (() => string | Promise<string>) } | undefined;
  /** Asks the servers for further members, and uses those too. Default false: only the given endpoints are dialled. */
  readonly discover?: boolean | undefined;
  /** Told of everything worth a metric or a log line. It must not throw. */
  readonly observe?: ((event: ClientEvent) => void) | undefined;
}

export interface TlsOptions {
  /** The authorities that may sign the servers' certificates: PEM text, not a path. Default: those of Node. */
  readonly ca?: string | Uint8Array | undefined;
  /** This client's certificate, as PEM text. Without `login`, its common name is the user. */
  readonly cert?: string | Uint8Array | undefined;
  /** The private key of `cert`, as PEM text without a passphrase. */
  readonly key?: string | Uint8Array | undefined;
  /** The name that the server's certificate must have, where it is not the host of the endpoint. */
  readonly serverName?: string | undefined;
  /** Accepts any certificate: the traffic is encrypted, but the server may be an impostor. For tests. */
  readonly insecureSkipVerify?: boolean | undefined;
}

/** The whole store, as text. */
export interface Client extends Store<string>, AsyncDisposable {
  /** The state of each endpoint, or why it does not answer. A server that is down does not make it reject. */
  status(options?: RequestOptions): Promise<readonly ServerStatus[]>;
  /** The newest revision, for reads of several keys `at` one point in time. */
  revision(options?: RequestOptions): Promise<Revision>;
  /** Gives back leases and locks, ends watches and disconnects. Takes a second at most and never rejects. */
  close(): Promise<void>;
}

export type ServerStatus =
  | {
      readonly endpoint: string;
      readonly isUp: true;
      readonly version: string;
      readonly isLeader: boolean;
      readonly revision: Revision;
      readonly sizeBytes: number;
      readonly answeredInMs: number;
    }
  | { readonly endpoint: string; readonly isUp: false; readonly error: StoreError };

// ─── Values ──────────────────────────────────────────────────────────────────────────────────────────────────────────

/** How values are stored. Anything with `encode` and `decode` will do. */
export interface Codec<V> {
  encode(value: V): Uint8Array | string;
  /** May throw; the request then fails with `bad-value`, which names the key. */
  decode(bytes: Uint8Array): V;
  /**
   * As `encode`, for a value that takes the place of `stored`: in `update`, in `replace`, and in a transaction that has read the key.
   * A codec whose `decode` leaves something out can keep it here. Another view may have read `stored`, so `decode` may refuse it.
   */
  revise?(stored: Uint8Array, value: V): Uint8Array | string;
}
/** The part of Standard Schema (version 1) that is used here. */
export interface Schema<V> {
  readonly "~standard": {
    readonly version: 1;
    readonly vendor: string;
    readonly validate: (value: unknown) => Checked<V> | Promise<Checked<V>>;
  };
}
type Checked<V> =
  | { readonly value: V; readonly issues?: undefined }
  | { readonly issues: ReadonlyArray<{ readonly message: string; readonly path?: readonly unknown[] | undefined }> };

/** Counts the changes of the whole store; each write has a higher one. A plain number: 2^53 of them last for centuries. */
export type Revision = number;
/** 16 hex digits, as etcdctl prints them. */
export type LeaseId = string;
/** Text, or bytes where keys are not text. */
export type Key = string | Uint8Array;
/** Several keys: all that begin with a text, or all from one key up to another, which is not included. */
export type Range =
  | { readonly prefix: string; readonly from?: never; readonly to?: never }
  | { readonly from: Key; readonly to?: Key; readonly prefix?: never };

export interface Entry<V> {
  readonly key: string;
  readonly value: V;
  /** When the value was last written; `createRevision` when the key was created. */
  readonly revision: Revision;
  readonly createRevision: Revision;
  /** 1 for a new key, and one more with each write. */
  readonly version: number;
  readonly lease?: LeaseId;
  /** The whole key as it is stored, with its namespace. */
  readonly keyBytes: Uint8Array;
}

export interface RequestOptions {
  /** Bounds the whole call, in place of the client's `timeoutMs`. For `Pages` it bounds each page. */
  readonly timeoutMs?: number | undefined;
  /** Makes the call reject with the signal's reason. A write that was sent may still be applied. */
  readonly signal?: AbortSignal | undefined;
}
export interface ReadOptions extends RequestOptions {
  /** Reads the store as it was at this revision. Fails with `compacted` if that is too long ago. */
  readonly at?: Revision | undefined;
  /** Takes the answer of any one server, which may be old, but is there even without a quorum. Default false: sees every finished write. */
  readonly stale?: boolean | undefined;
}
export interface ListOptions extends ReadOptions {
  /** The last keys first. */
  readonly reverse?: boolean | undefined;
  /** At most this many. Default: all. */
  readonly limit?: number | undefined;
  /** Goes on behind this key, such as the last one of the page before. With `reverse`, that is below it. */
  readonly after?: Key | undefined;
}
export interface PutOptions extends RequestOptions {
  /** Deletes the key when this lease ends. A `put` with neither of the two makes the key permanent. */
  readonly lease?: Held | LeaseId | undefined;
  /**
   * Deletes the key after this time, like EX in Redis. It may live a tenth longer, rounded up to a second, because keys share leases.
   * `update` counts from the creation of the key, and leaves an existing key its lease.
   */
  readonly ttlSeconds?: number | undefined;
}
export interface HoldOptions extends RequestOptions {
  /** How long others wait if this process dies. Renewed at a third of it. Default 15; servers may raise it to a few seconds. */
  readonly ttlSeconds?: number | undefined;
}

// ─── The store ───────────────────────────────────────────────────────────────────────────────────────────────────────

/** A view of the store: all keys under a prefix (at first the empty one), with values of type `V`. Views cost nothing. */
export interface Store<V> {
  /**
   * The same store seen from `prefix`: keys are given and returned without it, also those of locks and elections.
   * @example
   * await db.namespace("app/").put("city", "Paris"); // stores app/city
   */
  namespace(prefix: string): Store<V>;
  /**
   * The same keys with another kind of value.
   * @example
   * const jobs = db.namespace("jobs/").as(json<{ tries: number }>());
   * await jobs.put("mail", { tries: 0 });
   */
  as<W>(codec: Codec<W>): Store<W>;

  // One key
  /** The value; `undefined` if the key is absent. */
  get(key: Key, options?: ReadOptions): Promise<V | undefined>;
  /** The value with its revisions and lease. */
  entry(key: Key, options?: ReadOptions): Promise<Entry<V> | undefined>;
  /**
   * Resolves once a quorum of the servers has it on disk.
   * @example
   * await db.put("session/ada", "active", { ttlSeconds: 60 });
   */
  put(key: Key, value: V, options?: PutOptions): Promise<Revision>;
  /** Puts only if the key is absent; `undefined` if it exists. */
  create(key: Key, value: V, options?: PutOptions): Promise<Revision | undefined>;
  /** Puts only if nobody wrote the key since `entry` was read; `undefined` if somebody did. */
  replace(entry: Pick<Entry<unknown>, "keyBytes" | "revision">, value: V, options?: PutOptions): Promise<Revision | undefined>;
  /**
   * Reads, changes and writes as one step: `update("hits", (n = 0) => n + 1)`. `change` runs again if somebody else was faster, so it must
   * only compute. It must return the new value, or `DELETE`. Resolves with what was written. Calls for the same key queue up in the
   * client. Under contention it keeps trying, for at least 1,000 conflicts; a `timeoutMs` of the call ends it earlier.
   */
  update<R extends V | typeof DELETE>(key: Key, change: (current: V | undefined) => R, options?: PutOptions): Promise<Updated<R>>;
  /** Whether there was something to delete. */
  delete(key: Key, options?: RequestOptions): Promise<boolean>;
  /** Earlier values, newest first, back to the key's creation or to what the store has forgotten. */
  history(key: Key, options?: Omit<ListOptions, "after">): Pages<Entry<V>>;

  // Many keys; without a range: all of this view
  /**
   * Reads in pages, as large as a message may be, all at the revision of the first.
   * @example
   * for await (const { key, value } of db.list({ prefix: "app/" })) console.log(key, value);
   */
  list(range?: Range, options?: ListOptions): Pages<Entry<V>>;
  /** As `list`, without the values. */
  keys(range?: Range, options?: ListOptions): Pages<string>;
  /** As `list`, all in one map. */
  getAll(range?: Range, options?: ListOptions): Promise<Map<string, V>>;
  /** The number of keys. It reads none of them. */
  count(range?: Range, options?: ReadOptions): Promise<number>;
  /** How many keys were deleted. The range must be given: `{ prefix: "" }` empties the view. */
  deleteRange(range: Range, options?: RequestOptions): Promise<number>;

  // Changes
  /**
   * Every change of a key or range from now on, or `after` a revision: none left out, none twice, in order, also across server failures.
   * A slow reader is waited for. Throws `compacted` if the store forgot changes before they were read; `live` goes on even then.
   * Throws `bad-value` after the good changes of that revision; to go on, watch again `after` the error's `revision`.
   * @example
   * for await (const change of db.watch({ prefix: "app/" })) console.log(change.type, change.key, change.value);
   */
  watch(what?: Key | Range, options?: WatchOptions): AsyncIterable<Change<V>>;
  /**
   * A map of a range in memory that follows the store. Resolves once it is filled.
   * @example
   * await using settings = await db.live({ prefix: "app/" });
   * console.log(settings.get("app/city"));
   */
  live(range?: Range, options?: RequestOptions): Promise<Live<V>>;

  // Several keys at once
  /**
   * Runs `body` as if alone: its reads see one revision, its writes are applied together or not at all. It runs again if a key it read was
   * changed meanwhile, so it must do nothing but read, compute and write here. At most 128 keys read and 128 written (a limit of etcd).
   * @example
   * await db.transact(async (tx) => {
   *   tx.put("new", (await tx.get("old")) ?? "");
   *   tx.delete("old");
   * });
   */
  transact<T>(body: (tx: Transaction<V>) => Promise<T> | T, options?: RequestOptions): Promise<T>;
  /**
   * The single round trip beneath it: tests conditions, then does one list of steps or the other.
   * @example
   * const { succeeded } = await db.txn((step) => ({ if: [step.absent("owner")], do: [step.put("owner", "ada")] }));
   * console.log(succeeded);
   */
  txn<const Do extends Steps, const Else extends Steps = readonly []>(
    plan: (step: Planner<V>) => Plan<Do, Else>,
    options?: RequestOptions,
  ): Promise<Done<Do, Else>>;

  /**
   * The work queue of that name, whose jobs are values of this view. It owns every key under `NAME/`.
   * @example
   * await db.as(json<{ to: string }>()).queue("mails").add({ to: "ada" });
   */
  queue(name: string): Queue<V>;
  /**
   * The sorted names of this view's queues that have a job or a worker. It skips over their backlogs, but reads the name of every other
   * key, so call it on a namespace if the store is large. `timeoutMs` bounds each of its requests.
   */
  queues(options?: RequestOptions): Promise<string[]>;

  // Things held while this process lives
  /**
   * Keeps a key for as long as this process lives, and puts it again if it was lost or deleted. For registries and presence.
   * The key should name the process: of two that announce the same key, the later one wins.
   * @example
   * await using presence = await db.announce("servers/web-1", "starting");
   * await presence.update("ready");
   */
  announce(key: Key, value: V, options?: HoldOptions): Promise<Announcement<V>>;
  /** Waits for its turn, for ever unless `timeoutMs` is given. The same lock as that of `etcdctl lock` and of Go's concurrency package. */
  lock(name: string, options?: HoldOptions): Promise<Lock>;
  /**
   * Locks, works, unlocks. Rejects with `lost` if the lock was lost before `work` was done, or if no server confirms it afterwards.
   * @example
   * await db.lock("locks/report", async (lock) => lock.guard(db).put("report", "done"));
   */
  lock<T>(name: string, work: (lock: Lock) => Promise<T>, options?: HoldOptions): Promise<T>;
  /** `undefined` if somebody else has it. */
  tryLock(name: string, options?: HoldOptions): Promise<Lock | undefined>;
  /**
   * Stands for election. Each turn of the loop is one term as leader; its end resigns, and the next turn waits for the next term. Leave the
   * loop to stand no more. There is never a second turn before the first has ended. The same election as that of `etcdctl elect`.
   * @example
   * for await (const { signal } of db.elect("scheduler", "web-1")) {
   *   await new Promise((lost) => signal.addEventListener("abort", lost)); // lead until then
   * }
   */
  elect(name: string, value: V, options?: HoldOptions): AsyncIterable<Term<V>>;
  /** The value of the current leader. */
  leader(name: string, options?: ReadOptions): Promise<V | undefined>;
  /** The value of the current leader, and then each change. A slow reader skips to the newest. */
  leaders(name: string, options?: RequestOptions): AsyncIterable<V | undefined>;
  /** A lease to put several keys under. Most programs need `ttlSeconds` or `announce` instead. */
  lease(options?: HoldOptions): Promise<Held>;
}

/** What `update` has written: `undefined` if it deleted the key. */
export type Updated<R> = R extends typeof DELETE ? undefined : R;

/** Items that are fetched while you read them. `for await` or `toArray()`. */
export interface Pages<T> extends AsyncIterable<T> {
  toArray(): Promise<T[]>;
}

// ─── Changes ─────────────────────────────────────────────────────────────────────────────────────────────────────────

export interface WatchOptions {
  /** Begins behind this revision, such as that of an entry that was read. */
  readonly after?: Revision | undefined;
  /** Also fetches what each key had before. It is left out if the codec refuses it. */
  readonly previous?: boolean | undefined;
  readonly signal?: AbortSignal | undefined;
}

export type Change<V> = { readonly key: string; readonly revision: Revision; readonly previous?: Entry<V> } & (
  | { readonly type: "put"; readonly value: V; readonly entry: Entry<V> }
  | { readonly type: "delete"; readonly value?: undefined }
);

/**
 * A map that follows the store: `get`, `has`, `size` and `for … of` answer from memory. A value that the codec refuses is skipped, at the
 * start and later: its key keeps its last good value or stays absent, and `observe` gets a `background-error`.
 */
export interface Live<V> extends ReadonlyMap<string, V>, AsyncDisposable {
  /** The map shows the store as of this revision; changes of one revision appear together. */
  readonly revision: Revision;
  /**
   * False while no server can be reached, at the latest after `silenceMs`: the map then shows what it last knew. After an outage of that
   * length, or a read of the range that took as long, it is false until the map is known to have the changes that it missed.
   */
  readonly isCurrent: boolean;
  /** Waits until the map shows everything that was written before this call, or before `revision`. */
  catchUp(revision?: Revision, options?: RequestOptions): Promise<void>;
  /**
   * Calls `listener` after each change of the map; several that came together count as one. A key that came and went during an outage may
   * be left out. Returns a function that ends it.
   */
  onChange(listener: (changes: ReadonlyArray<Change<V>>) => void): () => void;
  /** Stops following. The map keeps its entries. */
  close(): Promise<void>;
}

// ─── Transactions ────────────────────────────────────────────────────────────────────────────────────────────────────

export interface Transaction<V> {
  get(key: Key): Promise<V | undefined>;
  /** Runs again also if a key came into the range or left it. If `limit` is reached, keys behind the last one do not count. */
  getAll(range: Range, options?: Pick<ListOptions, "limit" | "reverse" | "after">): Promise<Map<string, V>>;
  /** As `Store.put`: without `lease` and `ttlSeconds`, the key becomes permanent. The time counts from the commit. */
  put(key: Key, value: V, options?: Pick<PutOptions, "lease" | "ttlSeconds">): void;
  delete(key: Key): void;
  /** As `Queue.add`, if the transaction commits. It counts as two writes, or three with an `id`. */
  add<J>(queue: Queue<J>, value: NoInfer<J>, options?: AddOptions): string;
  /** Applies the writes only if this lock or term is still held; fails with `lost` otherwise. */
  require(held: Lock): void;
  /** The same transaction in another view of the store. */
  in<W>(view: Store<W>): Transaction<W>;
}

export interface Planner<V> {
  // Conditions
  absent(key: Key): Condition;
  exists(key: Key): Condition;
  unchanged(entry: Pick<Entry<unknown>, "keyBytes" | "revision">): Condition;
  has(key: Key, value: V): Condition;
  held(lock: Lock): Condition;
  // Steps
  get(key: Key): Step<Entry<V> | undefined>;
  getAll(range: Range, options?: Pick<ListOptions, "limit" | "reverse" | "after">): Step<ReadonlyArray<Entry<V>>>;
  put(key: Key, value: V, options?: Pick<PutOptions, "lease" | "ttlSeconds">): Step<void>;
  delete(what: Key | Range): Step<number>;
  in<W>(view: Store<W>): Planner<W>;
}
declare const result: unique symbol;
export interface Step<R> {
  readonly [result]: R;
}
declare const condition: unique symbol;
export interface Condition {
  readonly [condition]: true;
}
type Steps = ReadonlyArray<Step<unknown>>;
/** `do` if all conditions hold, otherwise `else`. (Not `then`: a value with `then` is taken for a promise.) */
export interface Plan<Do extends Steps, Else extends Steps> {
  readonly if: readonly Condition[];
  readonly do: Do;
  readonly else?: Else;
}
type Results<S extends Steps> = { readonly [I in keyof S]: S[I] extends Step<infer R> ? R : never };
export type Done<Do extends Steps, Else extends Steps> =
  | { readonly succeeded: true; readonly revision: Revision; readonly results: Results<Do> }
  | { readonly succeeded: false; readonly revision: Revision; readonly results: Results<Else> };

// ─── Held things ─────────────────────────────────────────────────────────────────────────────────────────────────────

/** Ours only while we renew it. Released by `release`, or at the end of the block with `await using`. */
export interface Held extends AsyncDisposable {
  readonly lease: LeaseId;
  /**
   * Aborts as soon as we cannot be sure to hold it any more: before the lease can have ended on any server, also if no server answers.
   * Give it to whatever must not go on then.
   */
  readonly signal: AbortSignal;
  /**
   * Aborts `signal`, then gives the lease back. Never rejects: if no server answers, the lease ends by itself. On Synod, a lock or term is
   * given back only once no write that this client has sent can still be applied.
   */
  release(): Promise<void>;
}
export interface Lock extends Held {
  /**
   * The same view, except that the store refuses all of its writes with `lost` once this lock or term is gone, even those of a process
   * that slept through the loss. That holds for the views, transactions and queues made from it too. Reads are not guarded.
   */
  guard<W>(view: Store<W>): Store<W>;
  /** Higher for each later holder. A resource that refuses lower numbers is safe even from a process that slept through its loss. */
  readonly fence: Revision;
  /** The key that stands for this holder, as it is stored. */
  readonly keyBytes: Uint8Array;
}
export interface Term<V> extends Lock {
  /** Changes what `leader` answers. */
  proclaim(value: V): Promise<void>;
}
export interface Announcement<V> extends AsyncDisposable {
  update(value: V): Promise<void>;
  withdraw(): Promise<void>;
}

// ─── Work queues ─────────────────────────────────────────────────────────────────────────────────────────────────────

/** Jobs of type `V`. Each may run more than once, and is completed at most once. */
export interface Queue<V> {
  /** Adds a job, and resolves with the id that the queue gives it. Inside a transaction use `tx.add`. */
  add(value: V, options?: AddOptions & RequestOptions): Promise<string>;
  /**
   * Takes jobs in order and gives each to `handler`. If that returns, the job is complete. If it throws, the job is tried again later.
   * An abort of `signal` lets the running handlers finish, and then rejects with its reason. `close()` hands their jobs back, and
   * resolves it.
   * @example
   * await db.queue("mails").work(async (job) => console.log(job.value), { concurrency: 10 });
   */
  work(handler: (job: Job<V>) => unknown, options?: WorkOptions): Promise<void>;
  count(options?: RequestOptions): Promise<JobCounts>;
  /** `count` and more, all at one revision. A queue that was never used gives zeros. */
  status(options?: RequestOptions): Promise<QueueStatus>;
  /** The jobs that have no try left or gave up, oldest first. `after` takes an id. They stay until `retry` or `discard`. */
  failed(options?: Pick<ListOptions, "limit" | "reverse" | "after" | keyof RequestOptions>): Pages<FailedJob<V>>;
  /** Puts a failed job back in its first place, with all of its tries. False if there is no such failed job. */
  retry(id: string, options?: RequestOptions): Promise<boolean>;
  /** Deletes a job. False if a worker has it, or it is gone. */
  discard(id: string, options?: RequestOptions): Promise<boolean>;
  /** Retries the jobs that have failed so far, and resolves with their number. `timeoutMs` bounds each of its requests. */
  retryAll(options?: RequestOptions): Promise<number>;
  /** The same for `discard`. */
  discardAll(state: "failed" | "waiting", options?: RequestOptions): Promise<number>;
}
export interface AddOptions {
  /** No worker takes the job before its own clock shows this much more than ours does now. Whole milliseconds, default 0. */
  readonly delayMs?: number | undefined;
  /** Adds the job only once. While the queue remembers this id, a further call adds nothing, and gives the first job's id. */
  readonly id?: string | undefined;
  /** How long `id` is remembered after the first call, whatever becomes of the job. Default a day; up to a tenth is added. */
  readonly rememberSeconds?: number | undefined;
}
export interface WorkOptions {
  /** How many jobs this worker runs at once. Default 1. */
  readonly concurrency?: number | undefined;
  /** This worker claims no job while so many run in all workers together. Default: no limit. */
  readonly limit?: number | undefined;
  /** How often a job may fail before it is kept as failed. Default 5. */
  readonly tries?: number | undefined;
  /** The pause after a handler's first failure. It doubles with each try, up to an hour. Milliseconds, default 1,000. */
  readonly retryMs?: number | undefined;
  /** A try fails after this time. Its signal aborts, and the worker does not wait for the handler any more. Default: no timeout. */
  readonly timeoutMs?: number | undefined;
  /** How long this worker's jobs wait for another if its process dies. Default 15. It does not limit how long a job runs. */
  readonly ttlSeconds?: number | undefined;
  readonly signal?: AbortSignal | undefined;
}
export interface Job<V> {
  /** The same in every try, so other systems can use it to notice a repeat. */
  readonly id: string;
  readonly value: V;
  /** One more than the tries that have failed. A job that was postponed, handed back or rescued runs again with the same number. */
  readonly tries: number;
  /** Aborts before another worker can have the job, as `Held.signal` does, and at the end of the try. Then it cannot be completed. */
  readonly signal: AbortSignal;
  /**
   * Completes the job in one transaction with the writes of `body`, which runs as in `transact`, in the view that named the queue.
   * Rejects with `lost` if the claim is gone. If no call succeeds, the try has failed, even if the handler catches the error.
   */
  complete<T = void>(body?: (tx: Transaction<V>) => Promise<T> | T): Promise<T>;
  /** Gives up: when the handler ends, the job is kept as failed with this reason, however many tries it has left. */
  fail(reason: string | Error): void;
  /** If the handler then returns, the job waits until so many milliseconds from now. That costs no try. */
  postpone(delayMs: number): void;
  /** As `Lock.guard`, for writes before the job is complete. */
  guard<W>(view: Store<W>): Store<W>;
}
export interface FailedJob<V> {
  readonly id: string;
  /** `undefined` if the codec refuses it. */
  readonly value: V | undefined;
  readonly tries: number;
  /** The first 1,000 characters of the last error's message and those of its causes. A full store may have no room for it. */
  readonly error: string;
  /** By its worker's clock. `undefined` if the store was full, or the worker older than 0.10.0. */
  readonly failedAt: Date | undefined;
}
export interface JobCounts {
  /** Delayed jobs, and those that wait for their next try, are among them. */
  readonly waiting: number;
  readonly running: number;
  readonly failed: number;
}
export interface QueueStatus extends JobCounts {
  /** The waiting jobs that a worker may take now, by this client's clock. */
  readonly due: number;
  /** The calls of `work`, in all processes. One whose process has died counts until its `ttlSeconds` are over. */
  readonly workers: number;
  /** When the oldest due job became due. For a job that was retried, rescued or handed back, that is when it was first due. */
  readonly oldestDueAt: Date | undefined;
}

// ─── Metrics ─────────────────────────────────────────────────────────────────────────────────────────────────────────

export type ClientEvent =
  | {
      readonly kind: "request";
      readonly method: string;
      readonly endpoint: string;
      readonly durationMs: number;
      readonly attempts: number;
      readonly error?: StoreError;
    }
  | { readonly kind: "connected" | "disconnected"; readonly endpoint: string; readonly reason?: string }
  /** A failure in `live`, `announce` or the handler of a job, which have no caller to reject. Without `observe` it is a process warning. */
  | { readonly kind: "background-error"; readonly error: StoreError }
  | { readonly kind: "watch-resumed"; readonly endpoint: string; readonly after: Revision; readonly silentForMs: number }
  | { readonly kind: "lease-renewed" | "lease-late" | "lease-lost"; readonly lease: LeaseId; readonly remainingMs: number };
