/** The methods of `Queue`, which api.ts documents. */
import type * as Api from "../api.ts";
import { invalid } from "../checks.ts";
import { checked, LIST_JOBS, REQUEST, WORK } from "../fields.ts";
import type { Scope } from "../scope.ts";
import { commit } from "../store/commit.ts";
import { pagesOf, readPages } from "../store/reads.ts";
import { createdAt } from "../wire/compares.ts";
import { KV } from "../wire/etcd.ts";
import { asBuffer } from "../wire/keys.ts";
import { newJob, queueScopes } from "./adding.ts";
import { FAILED, placeOf, placesOf, type StoredPlace, VALUES, WAITING } from "./layout.ts";
import { discard, retry } from "./moves.ts";
import { readStatus } from "./status.ts";
import { moveAll, moveOne } from "./tending.ts";
import { work } from "./worker.ts";

/** The values of this many failed jobs are read at once. */
const READ_TOGETHER = 64;

export class WorkQueue<V> implements Api.Queue<V> {
  /** That of the view in which the queue was named. Transactions of jobs begin there. */
  readonly #home: Scope<V>;
  readonly #scope: Scope<V>;

  constructor(home: Scope<V>, name: string) {
    if (typeof name !== "string" || name === "") {
      throw invalid("the name", name, "a string of at least one character");
    }
    this.#home = home;
    this.#scope = home.under(`${name}/`);
    queueScopes.set(this, this.#scope);
  }

  async add(value: V, options: Api.AddOptions & Api.RequestOptions = {}): Promise<string> {
    const { id, puts, receipt } = newJob(this.#scope, value, options);
    const once = receipt && { compare: [createdAt(receipt, 0)], failure: [{ requestRange: { key: receipt } }] };
    const { responses } = await commit(this.#scope, { success: puts.map((requestPut) => ({ requestPut })), ...once }, options);
    const earlier = responses[0]?.responseRange?.kvs[0];
    return earlier === undefined ? id : asBuffer(earlier.value).toString();
  }

  async work(handler: (job: Api.Job<V>) => unknown, options: Api.WorkOptions = {}): Promise<void> {
    if (typeof handler !== "function") {
      throw invalid("the handler", handler, "a function, as in work(handler, options)");
    }
    await work({ home: this.#home, scope: this.#scope, handler }, checked(WORK, options));
  }

  async count(options: Api.RequestOptions = {}): Promise<Api.JobCounts> {
    const { waiting, running, failed } = await this.status(options);
    return { waiting, running, failed };
  }

  async status(options: Api.RequestOptions = {}): Promise<Api.QueueStatus> {
    return await readStatus(this.#scope, checked(REQUEST, options));
  }

  failed(options: Pick<Api.ListOptions, "limit" | "reverse" | "after" | keyof Api.RequestOptions> = {}): Api.Pages<Api.FailedJob<V>> {
    return pagesOf(
      () => this.#readFailed(checked(LIST_JOBS, options)),
      (job) => job,
      options.signal,
    );
  }

  async retry(id: string, options: Api.RequestOptions = {}): Promise<boolean> {
    return await moveOne(this.#scope, { id, mayWait: false }, retry, checked(REQUEST, options));
  }

  async discard(id: string, options: Api.RequestOptions = {}): Promise<boolean> {
    return await moveOne(this.#scope, { id, mayWait: true }, discard, checked(REQUEST, options));
  }

  async retryAll(options: Api.RequestOptions = {}): Promise<number> {
    return await moveAll(this.#scope, FAILED, retry, checked(REQUEST, options));
  }

  async discardAll(state: "failed" | "waiting", options: Api.RequestOptions = {}): Promise<number> {
    if (state !== "failed" && state !== "waiting") {
      throw invalid("the state", state, '"failed" or "waiting"');
    }
    return await moveAll(this.#scope, state === "failed" ? FAILED : WAITING, discard, checked(REQUEST, options));
  }

  async *#readFailed(options: Api.ListOptions): AsyncGenerator<{ readonly pairs: ReadonlyArray<Api.FailedJob<V>> }> {
    const scope = this.#scope;
    const span = scope.under(FAILED).listed({ prefix: "" }, options);
    for await (const { pairs, revision } of readPages(scope.core.caller, span, options, (pair) => placeOf(scope, pair) !== undefined)) {
      for (let at = 0; at < pairs.length; at += READ_TOGETHER) {
        const places = placesOf(scope, pairs.slice(at, at + READ_TOGETHER));
        yield { pairs: await Promise.all(places.map((place) => this.#failedJob(place, revision, options))) };
      }
    }
  }

  async #failedJob(place: StoredPlace, revision: number, options: Api.RequestOptions): Promise<Api.FailedJob<V>> {
    const scope = this.#scope;
    const { id, tries, error = "", failedAtMs } = place;
    const [stored] = (await scope.core.caller.read(KV.range, { key: scope.key(VALUES + id), revision }, options)).kvs;
    const value = stored && scope.canRead(stored.value) ? scope.decode(stored) : undefined;
    return { id, value, tries, error, failedAt: failedAtMs === undefined ? undefined : new Date(failedAtMs) };
  }
}
