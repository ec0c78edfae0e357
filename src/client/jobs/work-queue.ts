/** The methods of `Queue`, which api.ts documents. */
import type * as Api from "../api.ts";
import { invalid } from "../checks.ts";
import { checked, LIST_JOBS, REQUEST, WORK } from "../fields.ts";
import type { Scope } from "../scope.ts";
import { commit, type Operation } from "../store/commit.ts";
import { pagesOf, readPages } from "../store/reads.ts";
import { exists } from "../wire/compares.ts";
import { type KeyValue, KV } from "../wire/etcd.ts";
import { errorOf, FAILED, newJob, queueScopes, RUNNING, standingOf, VALUES, WAITING, waiting } from "./layout.ts";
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
    const { id, pairs } = newJob(this.#scope, value, options);
    await commit(this.#scope, { success: pairs.map((requestPut) => ({ requestPut })) }, options);
    return id;
  }

  async work(handler: (job: Api.Job<V>) => unknown, options: Api.WorkOptions = {}): Promise<void> {
    if (typeof handler !== "function") {
      throw invalid("the handler", handler, "a function, as in work(handler, options)");
    }
    await work({ home: this.#home, scope: this.#scope, handler }, checked(WORK, options));
  }

  async count(options: Api.RequestOptions = {}): Promise<Api.JobCounts> {
    const success = [WAITING, RUNNING, FAILED].map((prefix) => ({ requestRange: { ...this.#scope.span({ prefix }), countOnly: true } }));
    const { responses } = await this.#scope.core.caller.read(KV.txn, { success }, checked(REQUEST, options));
    const [waiting = 0, running = 0, failed = 0] = responses.map(({ responseRange }) => responseRange?.count);
    return { waiting, running, failed };
  }

  failed(options: Pick<Api.ListOptions, "limit" | "reverse" | "after" | keyof Api.RequestOptions> = {}): Api.Pages<Api.FailedJob<V>> {
    return pagesOf(
      () => this.#readFailed(checked(LIST_JOBS, options)),
      (job) => job,
      options.signal,
    );
  }

  async retry(id: string, options: Api.RequestOptions = {}): Promise<boolean> {
    return await this.#leaveFailed(id, { requestPut: waiting(this.#scope, { id, tries: 0 }) }, options);
  }

  async discard(id: string, options: Api.RequestOptions = {}): Promise<boolean> {
    return await this.#leaveFailed(id, { requestDeleteRange: { key: this.#scope.key(VALUES + id) } }, options);
  }

  async #leaveFailed(id: string, step: Operation, options: Api.RequestOptions): Promise<boolean> {
    if (typeof id !== "string") {
      throw invalid("the id", id, "the `id` of a failed job");
    }
    const key = this.#scope.key(FAILED + id);
    const txn = { compare: [exists(key)], success: [{ requestDeleteRange: { key } }, step] };
    return (await commit(this.#scope, txn, checked(REQUEST, options))).succeeded;
  }

  async *#readFailed(options: Api.ListOptions): AsyncGenerator<{ readonly pairs: ReadonlyArray<Api.FailedJob<V>> }> {
    const span = this.#scope.under(FAILED).listed({ prefix: "" }, options);
    for await (const { pairs, revision } of readPages(this.#scope.core.caller, span, options)) {
      for (let at = 0; at < pairs.length; at += READ_TOGETHER) {
        yield { pairs: await Promise.all(pairs.slice(at, at + READ_TOGETHER).map((pair) => this.#failedJob(pair, revision, options))) };
      }
    }
  }

  async #failedJob(pair: KeyValue, revision: number, options: Api.RequestOptions): Promise<Api.FailedJob<V>> {
    const scope = this.#scope;
    const { id, tries } = standingOf(pair);
    const [stored] = (await scope.core.caller.read(KV.range, { key: scope.key(VALUES + id), revision }, options)).kvs;
    return { id, value: stored && scope.canRead(stored.value) ? scope.decode(stored) : undefined, tries, error: errorOf(pair) };
  }
}
