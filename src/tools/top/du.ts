/**
 * `synod du`: the number and size of the keys in each folder, counted as a quota counts them, and the quotas. Synod sums them up itself; other
 * stores have to send every value.
 */

import { Keyspace } from "../../api/gen/keyspace_pb.ts";
import { concatBytes, EMPTY_BYTES } from "../../base/bytes.ts";
import { folderLength } from "../../base/folders.ts";
import { formatBytes } from "../../base/quantities.ts";
import { shareUsed } from "../../base/quota-share.ts";
import type { Caller } from "../../client/calls/caller.ts";
import { hasCode } from "../../client/checks.ts";
import { readPages } from "../../client/store/reads.ts";
import { KV } from "../../client/wire/etcd.ts";
import { idOf, prefixSpan, type Span } from "../../client/wire/keys.ts";
import { methodOf } from "../../connect/admin-client.ts";
import { listQuotas, type QuotaList } from "../../connect/quotas.ts";
import type { PrefixQuota } from "../../core/kv/kv-store.ts";
import { VERSION_OVERHEAD_BYTES } from "../../core/kv/limits.ts";
import { asTyped } from "../../terminal/as-typed.ts";
import { refusal } from "../../terminal/errors.ts";
import { note, print, printEach, warn } from "../../terminal/output/print.ts";
import { renderTable } from "../../terminal/output/table.ts";
import { bytesOf, textOf } from "../../terminal/output/text.ts";
import type { StoreJob } from "../frame/command.ts";
import { narrowedText } from "../keys/browse.ts";
import { withinRights } from "../keys/readable.ts";
import { Room } from "../keys/room.ts";
import { quotaTable } from "../quota/table.ts";
import { depthOf, wantsJson } from "./flags.ts";
import { OTHERS, prefixText } from "./view.ts";

const USAGE = methodOf(Keyspace.method.usage);
const TABLE_ROWS_MAX = 40;

type Sum = { keys: number; bytes: number };
type Folder = Sum & { readonly name: Uint8Array };
type Query = { readonly caller: Caller; readonly prefix: Uint8Array; readonly depth: number };

export async function runDu({ args: [prefix = ""], flags, caller }: StoreJob): Promise<void> {
  const depth = depthOf(flags, 0);
  const query = { caller, prefix: bytesOf(prefix), depth };
  const read = async (spans: ReadonlyArray<Required<Span>>): Promise<readonly Folder[]> => {
    // Usage leaves out in silence what the user may not read, while a range is refused.
    await Promise.all(spans.map((span) => caller.read(KV.range, { ...span, countOnly: true })));
    return added(summedByServer(query)).catch((error: unknown) =>
      hasCode(error, "unsupported") ? added(readWhole(query, spans)) : Promise.reject(error),
    );
  };
  const folders = await withinRights(caller, prefixSpan(query.prefix), read, (user) => note(narrowedText(user)));
  const list = await listQuotas(caller, query.prefix);
  if (wantsJson(flags)) {
    await printEach(folders, jsonLineOf(list?.quotas ?? []));
  } else {
    await print([usageTable(folders), ...(list === undefined ? [] : quotaLines(list))]);
  }
}

/** A folder's line has the innermost quota that applies to all of its keys. */
function jsonLineOf(quotas: readonly PrefixQuota[]): (folder: Folder) => string {
  const byPrefix = new Map(quotas.map((quota) => [idOf(quota.prefix), { ...quota, prefix: textOf(quota.prefix) }]));
  const lengths = [...new Set(quotas.map(({ prefix }) => prefix.length))].sort((a, b) => b - a);
  return ({ name, keys, bytes }) => {
    const around = lengths.values().map((length) => byPrefix.get(idOf(name.subarray(0, length))));
    return JSON.stringify({ prefix: textOf(name), keys, bytes, quota: around.find((quota) => quota !== undefined) });
  };
}

/** The fullest quotas, and the store's. */
function quotaLines({ quotas, store }: QuotaList): readonly string[] {
  const fullest = quotas.toSorted((a, b) => shareUsed(b) - shareUsed(a)).slice(0, TABLE_ROWS_MAX);
  const more = quotas.length > fullest.length ? [`${asTyped("synod quota list")} shows all ${quotas.length} quotas.`] : [];
  return ["", quotaTable(store === undefined ? fullest : [...fullest, store]), ...more];
}

/** One entry for each name, the largest first. */
async function added(pages: AsyncIterable<readonly Folder[]>): Promise<readonly Folder[]> {
  const room = new Room({ items: "folders", itemBytes: 450, remedy: "a lower --depth or a longer prefix" });
  const sums = new Map<string, Folder>();
  for await (const page of pages) {
    for (const { name, keys, bytes } of page) {
      const id = idOf(name);
      const sum = sums.getOrInsertComputed(id, () => {
        room.take(2 * name.length);
        return { name: new Uint8Array(name), keys: 0, bytes: 0 };
      });
      sum.keys += keys;
      sum.bytes += bytes;
    }
  }
  return [...sums.values()].sort((a, b) => b.bytes - a.bytes);
}

async function* summedByServer({ caller, prefix, depth }: Query): AsyncGenerator<readonly Folder[]> {
  let from: Uint8Array = EMPTY_BYTES;
  let isConfirmed = true;
  do {
    const { entries, next, mayBeOld } = await caller.read(USAGE, { prefix, from, depth });
    yield entries.map(({ name, keys, keyBytes = 0n, valueBytes }) => ({
      name: concatBytes([prefix, name]),
      keys: Number(keys),
      bytes: Number(keyBytes + valueBytes) + Number(keys) * VERSION_OVERHEAD_BYTES,
    }));
    from = next;
    isConfirmed &&= !mayBeOld;
  } while (from.length > 0);
  if (!isConfirmed) {
    warn("no quorum has confirmed that these sizes are the newest.");
  }
}

/** All at one revision. */
async function* readWhole({ caller, prefix, depth }: Query, spans: ReadonlyArray<Required<Span>>): AsyncGenerator<readonly Folder[]> {
  let at: number | undefined;
  try {
    for (const span of spans) {
      for await (const { pairs, revision } of readPages(caller, span, { at })) {
        at = revision;
        yield pairs.map(({ key, value }) => ({
          name: key.subarray(0, folderLength(key, depth, prefix.length)),
          keys: 1,
          bytes: key.length + value.length + VERSION_OVERHEAD_BYTES,
        }));
      }
    }
  } catch (error) {
    const hint = "the command again, or a longer prefix";
    throw hasCode(error, "compacted") ? refusal(`revision ${at} was compacted while it was read`, hint) : error;
  }
}

/** `folders`: the largest first. The name comes last, so that a long one moves no number. */
export function usageTable(folders: readonly Folder[]): string {
  const sumOf = (some: readonly Sum[]): Sum =>
    some.reduce((a, b) => ({ keys: a.keys + b.keys, bytes: a.bytes + b.bytes }), { keys: 0, bytes: 0 });
  const total = sumOf(folders);
  const cells = ({ keys, bytes }: Sum, name: string): readonly string[] => [
    formatBytes(bytes),
    total.bytes === 0 ? "" : `${Math.round((100 * bytes) / total.bytes)}%`,
    keys.toLocaleString("en"),
    name,
  ];
  const rest = folders.slice(TABLE_ROWS_MAX);
  const rows = [
    ...folders.slice(0, TABLE_ROWS_MAX).map((folder) => cells(folder, prefixText(folder.name))),
    ...(rest.length === 0 ? [] : [cells(sumOf(rest), OTHERS)]),
    cells(total, "(total)"),
  ];
  return renderTable(["SIZE", "SHARE", "KEYS", "PREFIX"], rows, [0, 1, 2]).trimEnd();
}
