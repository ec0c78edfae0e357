/** What an operator asks: which queues there are, and how each stands. */
import { utf8Decode } from "../../base/utf8.ts";
import type { QueueStatus, ReadOptions, RequestOptions } from "../api.ts";
import { runtime } from "../runtime.ts";
import type { Scope } from "../scope.ts";
import { readPages } from "../store/reads.ts";
import { KV } from "../wire/etcd.ts";
import { contains, type Span, spanAfter } from "../wire/keys.ts";
import { FAILED, LATER, NOW, type Place, placesOf, RUNNING, timeText, turnAtUs, WORKERS } from "./layout.ts";

/** etcd counts the whole rest of a range for each request. So pages are large, and only a folder with so many keys in one is skipped. */
const SKIP_KEYS = 8000;
const PAGE_BYTES = 4 * 1024 * 1024;
const QUEUE_KEY = /^(.+)\/(?:values\/\d{16}-[0-9a-z]+|workers\/[0-9a-f]{16})$/s;
const QUEUE_FOLDER = /^(.+)\/(?:failed|ids|running|values|waiting)\//s;

export async function readStatus(scope: Scope<unknown>, options: RequestOptions): Promise<QueueStatus> {
  // Below each folder comes a time or a lease, so a key that begins with no digit is stray.
  const decimal = (folder: string) => scope.span({ from: `${folder}0`, to: `${folder}:` });
  const hex = (folder: string) => scope.span({ from: `${folder}0`, to: `${folder}g` });
  const notDue = scope.key(LATER + timeText(Math.floor(runtime.wallMs() + 1) * 1000));
  const due = [decimal(NOW), { ...decimal(LATER), rangeEnd: notDue }];
  const others = [{ ...decimal(LATER), key: notDue }, hex(RUNNING), decimal(FAILED), hex(WORKERS)];
  const ranges = [...due.map((span) => ({ ...span, limit: 1 })), ...others.map((span) => ({ ...span, countOnly: true }))];
  const { caller } = scope.core;
  const { responses, header } = await caller.read(KV.txn, { success: ranges.map((requestRange) => ({ requestRange })) }, options);
  const [now = 0, late = 0, delayed = 0, running = 0, failed = 0, workers = 0] = responses.map(({ responseRange }) => responseRange?.count);
  const firsts: Place[] = [];
  for (const [at, span] of due.entries()) {
    const { kvs = [], more } = responses[at]?.responseRange ?? {};
    const [first] = placesOf(scope, kvs);
    firsts.push(...(first ? [first] : more ? await behindStrays(scope, span, { ...options, at: header.revision }) : []));
  }
  const oldestDueAt = firsts.length === 0 ? undefined : new Date(Math.min(...firsts.map(turnAtUs)) / 1000);
  return { waiting: now + late + delayed, due: now + late, running, failed, workers, oldestDueAt };
}

/** The first job of `span`, if it has any. */
async function behindStrays(scope: Scope<unknown>, span: Required<Span>, options: ReadOptions): Promise<readonly Place[]> {
  for await (const { pairs } of readPages(scope.core.caller, span, options)) {
    const [first] = placesOf(scope, pairs);
    if (first !== undefined) {
      return [first];
    }
  }
  return [];
}

/** The queues that have a job or a worker in `spans`. The rest of a large folder is put off, and read only if no queue owns it. */
export async function findQueues(scope: Scope<unknown>, spans: ReadonlyArray<Required<Span>>, options: RequestOptions): Promise<string[]> {
  const names = new Set<string>();
  const open: Array<{ readonly span: Required<Span>; readonly owner?: string | undefined }> = spans.map((span) => ({ span }));
  const match = (form: RegExp, key: Uint8Array) => form.exec(utf8Decode(scope.inside(key)) ?? "") ?? [];
  for (let next = open.pop(); next !== undefined; next = open.pop()) {
    const { span, owner } = next;
    if (owner !== undefined && names.has(owner)) {
      continue;
    }
    for await (const { pairs, more } of readPages(scope.core.caller, { ...span, keysOnly: true }, { ...options, pageBytes: PAGE_BYTES })) {
      for (const { key } of pairs) {
        const [, name] = match(QUEUE_KEY, key);
        if (name !== undefined) {
          names.add(name);
        }
      }
      const [first, last] = [pairs.at(-SKIP_KEYS)?.key, pairs.at(-1)?.key];
      const [folder, name] = more && first ? match(QUEUE_FOLDER, first) : [];
      const inside = folder === undefined || name === owner ? undefined : scope.span({ prefix: folder });
      if (inside !== undefined && last !== undefined && contains(inside, last)) {
        const isLast = !contains(span, inside.rangeEnd);
        open.push({ span: spanAfter(isLast ? span : inside, last, false), owner: name });
        open.push(...(isLast ? [] : [{ span: { ...span, key: inside.rangeEnd }, owner }]));
        break;
      }
    }
  }
  return [...names].sort();
}
