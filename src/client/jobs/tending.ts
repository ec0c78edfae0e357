/** The moves that an operator makes: retrying and discarding jobs that no worker has. */
import type { RequestOptions } from "../api.ts";
import { invalid } from "../checks.ts";
import type { Scope } from "../scope.ts";
import { commit } from "../store/commit.ts";
import { readPages } from "../store/reads.ts";
import { type KeyValue, KV } from "../wire/etcd.ts";
import { asBuffer, spanAfter } from "../wire/keys.ts";
import { FAILED, LATER, NOW, placesOf, RUNNING, type StoredPlace, timeText, turnAtUs, VALUES, WORKERS } from "./layout.ts";
import { MOVES_MAX, type Move, operationOf } from "./moves.ts";

const PAGE_JOBS = 10 * MOVES_MAX;

/** Moves the job, if it has failed or, with `mayWait`, if it waits. Resolves with whether it did. */
export async function moveOne(
  scope: Scope<unknown>,
  { id, mayWait }: { readonly id: string; readonly mayWait: boolean },
  moveOf: (job: StoredPlace) => Move,
  options: RequestOptions,
): Promise<boolean> {
  if (typeof id !== "string") {
    throw invalid("the id", id, "the `id` of a job");
  }
  for (;;) {
    const job = await (mayWait ? find(scope, id, options) : readFirst(scope, [FAILED + id], options));
    if (job === undefined || (job.state === "running" && (await hasWorker(scope, job, options)))) {
      return false;
    }
    if ((await send(scope, [moveOf(job)], options)) === 1) {
      return true;
    }
  }
}

/** Moves the jobs that are in `folder` when it begins, and resolves with their number. It is not one transaction. */
export async function moveAll(
  scope: Scope<unknown>,
  folder: string,
  moveOf: (job: StoredPlace) => Move,
  options: RequestOptions,
): Promise<number> {
  let [count, begunAt] = [0, 0];
  for (let span = scope.span({ prefix: folder }); ;) {
    const { kvs, more, header } = await scope.core.caller.read(KV.range, { ...span, limit: PAGE_JOBS }, options);
    begunAt ||= header.revision;
    const moves = placesOf(scope, kvs).flatMap((job) => (job.revision <= begunAt ? moveOf(job) : []));
    for (let at = 0; at < moves.length; at += MOVES_MAX) {
      count += await send(scope, moves.slice(at, at + MOVES_MAX), options);
    }
    const last = kvs.at(-1);
    if (!more || last === undefined) {
      return count;
    }
    span = spanAfter(span, last.key, false);
  }
}

async function send(scope: Scope<unknown>, moves: readonly Move[], options: RequestOptions): Promise<number> {
  const { responses } = await commit(scope, { success: moves.map((move) => operationOf(scope, move)) }, options);
  return responses.filter(({ responseTxn }) => responseTxn?.succeeded).length;
}

async function hasWorker(scope: Scope<unknown>, { worker }: StoredPlace, options: RequestOptions): Promise<boolean> {
  return (await scope.core.caller.read(KV.range, { key: scope.key(WORKERS + worker), countOnly: true }, options)).count > 0;
}

/** An id tells where its job waits until the first try. A job that was put off since is searched for. */
async function find(scope: Scope<unknown>, id: string, options: RequestOptions): Promise<StoredPlace | undefined> {
  const { caller } = scope.core;
  const { count, header } = await caller.read(KV.range, { key: scope.key(VALUES + id), countOnly: true }, options);
  const at = header.revision;
  const known = await readFirst(scope, [FAILED + id, NOW + id, `${LATER}${timeText(turnAtUs({ id }))}/${id}`], options, at);
  if (known !== undefined || count === 0) {
    return known;
  }
  const isIt = ({ key }: KeyValue): boolean => asBuffer(key).toString("latin1").endsWith(`/${id}`);
  for (const prefix of [RUNNING, LATER]) {
    for await (const { pairs } of readPages(caller, scope.span({ prefix }), { ...options, at }, isIt)) {
      const [job] = placesOf(scope, pairs);
      if (job !== undefined) {
        return job;
      }
    }
  }
  return undefined;
}

async function readFirst(
  scope: Scope<unknown>,
  names: readonly string[],
  options: RequestOptions,
  revision = 0,
): Promise<StoredPlace | undefined> {
  const success = names.map((name) => ({ requestRange: { key: scope.key(name), revision } }));
  const { responses } = await scope.core.caller.read(KV.txn, { success }, options);
  return placesOf(
    scope,
    responses.flatMap(({ responseRange }) => responseRange?.kvs ?? []),
  )[0];
}
