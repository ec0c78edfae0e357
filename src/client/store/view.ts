/** The methods of `Store`, which api.ts documents. Each translates its arguments and hands over to the room that does the work. */

import type * as Api from "../api.ts";
import { boundsOf } from "../calls/caller.ts";
import { checkWhole, invalid, isPromise } from "../checks.ts";
import { DELETE as DELETION_MARK } from "../deletion-mark.ts";
import { checked, DELETE, DELETED_RANGE, HISTORY, HOLD, LIST, LIVE, PUT, READ, REQUEST, WATCH } from "../fields.ts";
import { announce } from "../hold/announcement.ts";
import { elect, followLeaders, readLeader } from "../hold/election.ts";
import { grantLease } from "../hold/lease.ts";
import { lock, tryLock, withLock } from "../hold/lock.ts";
import { findQueues } from "../jobs/status.ts";
import { WorkQueue } from "../jobs/work-queue.ts";
import { stoppable } from "../loop.ts";
import { despiteSlowStart, Patience } from "../outlast.ts";
import { Scope } from "../scope.ts";
import { LiveMap } from "../watch/live-map.ts";
import { Mirror } from "../watch/mirror.ts";
import { createdAt } from "../wire/compares.ts";
import { asBuffer, lastingSpan } from "../wire/keys.ts";
import { checkEntry, plannerOf, runPlan } from "./plan.ts";
import { type Page, pagesOf, readHistory, readPages, readRange } from "./reads.ts";
import { transact } from "./transact.ts";
import { register } from "./views.ts";
import { put, putIf, remove, replace, update } from "./writes.ts";

const ALL: Api.Range = { prefix: "" };
type Steps = ReadonlyArray<Api.Step<unknown>>;

export class View<V> implements Api.Store<V> {
  /** Hidden at run time too: a client that is logged must not print its keys and secrets. */
  readonly #scope: Scope<V>;

  constructor(scope: Scope<V>) {
    this.#scope = scope;
    register(this, { scope, View });
  }

  namespace(prefix: string): Api.Store<V> {
    return new View(this.#scope.under(prefix));
  }

  as<W>(codec: Api.Codec<W>): Api.Store<W> {
    return new View(new Scope(this.#scope.core, this.#scope.prefix, codec, this.#scope.guards));
  }

  async get(key: Api.Key, options: Api.ReadOptions = {}): Promise<V | undefined> {
    const [pair] = (await readRange(this.#caller, { key: this.#scope.key(key) }, checked(READ, options))).kvs;
    return pair && this.#scope.decode(pair);
  }

  async entry(key: Api.Key, options: Api.ReadOptions = {}): Promise<Api.Entry<V> | undefined> {
    const [pair] = (await readRange(this.#caller, { key: this.#scope.key(key) }, checked(READ, options))).kvs;
    return pair && this.#scope.entryOf(pair);
  }

  async put(key: Api.Key, value: V, options: Api.PutOptions = {}): Promise<Api.Revision> {
    return await put(this.#scope, this.#scope.pair(key, value), checked(PUT, options));
  }

  async create(key: Api.Key, value: V, options: Api.PutOptions = {}): Promise<Api.Revision | undefined> {
    const pair = this.#scope.pair(key, value);
    return await putIf(this.#scope, createdAt(pair.key, 0), pair, checked(PUT, options));
  }

  async replace(
    entry: Pick<Api.Entry<unknown>, "keyBytes" | "revision">,
    value: V,
    options: Api.PutOptions = {},
  ): Promise<Api.Revision | undefined> {
    const key = this.#scope.key(this.#scope.inside(checkEntry(entry).keyBytes));
    return await replace(this.#scope, { key, revision: entry.revision }, value, checked(PUT, options));
  }

  async update<R extends V | typeof DELETION_MARK>(
    key: Api.Key,
    change: (current: V | undefined) => R,
    options: Api.PutOptions = {},
  ): Promise<Api.Updated<R>> {
    const result = await update(this.#scope, this.#scope.key(key), change, checked(PUT, options));
    return (result === DELETION_MARK ? undefined : result) as Api.Updated<R>;
  }

  async delete(key: Api.Key, options: Api.RequestOptions = {}): Promise<boolean> {
    return (await remove(this.#scope, { key: this.#scope.key(key) }, checked(DELETE, options))) > 0;
  }

  history(key: Api.Key, options: Omit<Api.ListOptions, "after"> = {}): Api.Pages<Api.Entry<V>> {
    const read = () => readHistory(this.#caller, this.#scope.key(key), checked(HISTORY, options));
    return pagesOf(read, (pair) => this.#scope.entryOf(pair), options.signal);
  }

  list(range = ALL, options: Api.ListOptions = {}): Api.Pages<Api.Entry<V>> {
    const read = () => this.#values(range, checked(LIST, options));
    return pagesOf(read, (pair) => this.#scope.entryOf(pair), options.signal);
  }

  keys(range = ALL, options: Api.ListOptions = {}): Api.Pages<string> {
    const read = () => readPages(this.#caller, { ...this.#scope.listed(range, checked(LIST, options)), keysOnly: true }, options);
    return pagesOf(read, ({ key }) => this.#scope.nameOf(key), options.signal);
  }

  async getAll(range = ALL, options: Api.ListOptions = {}): Promise<Map<string, V>> {
    const values = new Map<string, V>();
    for await (const { pairs } of this.#values(range, { ...checked(LIST, options), ...boundsOf(options) })) {
      for (const pair of pairs) {
        values.set(this.#scope.nameOf(pair.key), this.#scope.decode(pair));
      }
    }
    return values;
  }

  async count(range = ALL, options: Api.ReadOptions = {}): Promise<number> {
    return (await readRange(this.#caller, { ...this.#scope.span(range), countOnly: true }, checked(READ, options))).count;
  }

  async deleteRange(range: Api.Range, options: Api.RequestOptions = {}): Promise<number> {
    return await remove(this.#scope, this.#scope.span(range, DELETED_RANGE), checked(DELETE, options));
  }

  watch(what: Api.Key | Api.Range = ALL, options: Api.WatchOptions = {}): AsyncIterable<Api.Change<V>> {
    const { after, previous, signal } = checked(WATCH, options);
    const scope = this.#scope;
    const { watches, closing } = scope.core;
    const startRevision = (checkWhole("after", after, 0) ?? -1) + 1;
    const request = { ...lastingSpan(scope.keyOrSpan(what)), startRevision, prevKv: previous === true };
    const bounds = boundsOf({ signal });
    const patience = new Patience(scope.core, `the watch of '${asBuffer(request.key)}'`);
    const follow = watches.prepare(request, bounds, (read) => patience.start(read, bounds));
    const isShown = scope.eventFilter();
    return stoppable(
      (stop) => follow({ signal: stop, isResumed: after !== undefined }),
      ({ events }) => scope.changesOf(events.filter(isShown)),
      { signal, closing },
    );
  }

  async live(range = ALL, options: Api.RequestOptions = {}): Promise<Api.Live<V>> {
    const span = lastingSpan(this.#scope.span(range));
    const bounds = boundsOf(checked(LIVE, options));
    return new LiveMap(await despiteSlowStart(this.#caller, () => Mirror.open(this.#scope, span, bounds), bounds));
  }

  async transact<T>(body: (tx: Api.Transaction<V>) => Promise<T> | T, options: Api.RequestOptions = {}): Promise<T> {
    return await transact(this.#scope, body, checked(REQUEST, options));
  }

  async txn<const Do extends Steps, const Else extends Steps = readonly []>(
    plan: (step: Api.Planner<V>) => Api.Plan<Do, Else>,
    options: Api.RequestOptions = {},
  ): Promise<Api.Done<Do, Else>> {
    return (await runPlan(this.#scope, plan(plannerOf(this.#scope)), checked(REQUEST, options))) as Api.Done<Do, Else>;
  }

  queue(name: string): Api.Queue<V> {
    return new WorkQueue(this.#scope, name);
  }

  async queues(options: Api.RequestOptions = {}): Promise<string[]> {
    return await findQueues(this.#scope, [this.#scope.span(ALL)], checked(REQUEST, options));
  }

  async announce(key: Api.Key, value: V, options: Api.HoldOptions = {}): Promise<Api.Announcement<V>> {
    return await announce(this.#scope, key, value, checked(HOLD, options));
  }

  lock(name: string, options?: Api.HoldOptions): Promise<Api.Lock>;
  lock<T>(name: string, work: (lock: Api.Lock) => Promise<T>, options?: Api.HoldOptions): Promise<T>;
  async lock<T>(
    name: string,
    second: Api.HoldOptions | ((lock: Api.Lock) => Promise<T>) = {},
    options: Api.HoldOptions = {},
  ): Promise<Api.Lock | T> {
    // Either mistake would take the lock and never give it back.
    if (typeof options === "function" || isPromise(second)) {
      throw invalid("the work", second, "a function, as in lock(name, work, options)");
    }
    if (typeof second === "function") {
      return await withLock(this.#scope, name, second, checked(HOLD, options));
    }
    return await lock(this.#scope, name, checked(HOLD, second));
  }

  async tryLock(name: string, options: Api.HoldOptions = {}): Promise<Api.Lock | undefined> {
    return await tryLock(this.#scope, name, checked(HOLD, options));
  }

  elect(name: string, value: V, options: Api.HoldOptions = {}): AsyncIterable<Api.Term<V>> {
    return this.#loop((signal) => elect(this.#scope, name, value, { ...options, signal }), checked(HOLD, options));
  }

  async leader(name: string, options: Api.ReadOptions = {}): Promise<V | undefined> {
    return await readLeader(this.#scope, name, checked(READ, options));
  }

  leaders(name: string, options: Api.RequestOptions = {}): AsyncIterable<V | undefined> {
    return this.#loop((signal) => followLeaders(this.#scope, name, { ...options, signal }), checked(REQUEST, options));
  }

  async lease(options: Api.HoldOptions = {}): Promise<Api.Held> {
    const bounds = boundsOf(checked(HOLD, options));
    const grant = () => grantLease(this.#scope.core, this.#scope.span(ALL).key, { ...options, ...bounds });
    return (await despiteSlowStart(this.#caller, grant, bounds)).handle({});
  }

  get #caller() {
    return this.#scope.core.caller;
  }

  #values(range: Api.Range, options: Api.ListOptions): AsyncIterable<Page> {
    return readPages(this.#caller, this.#scope.listed(range, options), options, (pair) => this.#scope.isValue(pair));
  }

  #loop<T>(generate: (stop: AbortSignal) => AsyncIterable<T>, options: Api.RequestOptions): AsyncIterable<T> {
    return stoppable(generate, (item) => [item], { signal: boundsOf(options).signal, closing: this.#scope.core.closing });
  }
}
