/** The tree out of answers that came at different times, and the log of a key out of its history and a watch. */
import { deepEqual, equal } from "node:assert/strict";
import { test } from "node:test";
import { create } from "@bufbuild/protobuf";
import { Event_EventType, EventSchema } from "../../../src/api/gen/etcd/data_pb.ts";
import { HistoryResponseSchema } from "../../../src/api/gen/keyspace_pb.ts";
import { type KeyName, ROOT } from "../../parts/key-name.ts";
import { logOf, withEvents, withOlder } from "./key-log.ts";
import { type Entry, type Listing, merged, rowsOf, stretchesOf } from "./tree.ts";

/** `app/` is a folder, `app` a key. */
function entry(name: string): Entry {
  const folder = name.endsWith("/") ? { keys: 2, atLeast: false } : undefined;
  return { name: name as KeyName, folder, sizeBytes: 1, revision: 1, lease: 0n, isDeleted: false };
}

const listing = (names: readonly string[], next = ""): Listing => ({
  from: ROOT,
  entries: names.map((name) => entry(name)),
  next: next as KeyName,
});
const told = ({ entries, next }: Listing): string => `${entries.map(({ name }) => name).join(" ")} > ${next}`;

test("an answer replaces the stretch of keys that it speaks of, and nothing else", () => {
  const page = (from: string, names: readonly string[], next: string) => ({ ...listing(names, next), from: from as KeyName });
  const first = merged(undefined, page("", ["a", "b/"], "c"));
  equal(told(first), "a b/ > c");
  const second = merged(first, page("c", ["c", "d", "e/"], ""));
  equal(told(second), "a b/ c d e/ > ");
  equal(told(merged(second, page("b/", ["b/", "bb"], "d"))), "a b/ bb d e/ > ", "c is gone, bb is new");
  equal(told(merged(second, page("b/", ["b/"], "c"))), "a b/ c d e/ > ");
  equal(told(merged(second, page("c", ["c", "d"], "e/x"))), "a b/ c d e/ > ", "the next key is the first one in a folder");
  equal(told(merged(first, page("a", ["a"], "b/1"))), "a b/ > c", "what was loaded behind stays");
  equal(told(merged(second, page("d", [], ""))), "a b/ c > ");
  equal(told(merged(second, page("e/", ["e/"], "f"))), "a b/ c d e/ > f", "a complete listing has grown");
  equal(told(merged(first, page("x", ["x"], ""))), "x > ", "a page far behind begins a new listing");
});

test("rows: open folders with what is in them, and what is not loaded yet", () => {
  const itself = { ...entry("app/"), folder: undefined };
  const listings = new Map([
    [ROOT, listing(["app/", "b/", "c"])],
    ["app/" as KeyName, { from: ROOT, entries: [itself, entry("app/x/"), entry("app/y")], next: "app/z" as KeyName }],
  ]);
  const rows = rowsOf(listings, new Set(["app/", "b/"] as KeyName[]));
  deepEqual(
    rows.map(
      (row) =>
        `${row.depth} ${row.kind !== "entry" ? `${row.kind} of ${row.prefix}` : `${row.entry.name.slice(row.prefix.length)}${row.isOpen ? " open" : ""}`}`,
    ),
    ["0 app/ open", "1 ", "1 x/", "1 y", "1 more of app/", "0 b/ open", "1 more of b/", "0 c"],
  );
  deepEqual(stretchesOf(listings, rows, { from: 2, end: 12 }), [
    { prefix: "", from: "app0", limit: 10 },
    { prefix: "app/", from: "app/\0", limit: 500 },
    { prefix: "b/", from: "", limit: 500 },
  ]);
});

test("a key's log goes on with a watch, which may begin with what is known", () => {
  const value = Uint8Array.of(1);
  const history = create(HistoryResponseSchema, {
    revision: 9n,
    versions: [
      { revision: 7n, value, version: 2n, beforeMs: 5n },
      { revision: 5n, deleted: true },
    ],
  });
  const put = (modRevision: bigint) => create(EventSchema, { type: Event_EventType.PUT, kv: { modRevision, value, version: 1n } });
  const deleted = create(EventSchema, { type: Event_EventType.DELETE, kv: { modRevision: 11n } });
  const log = withEvents(logOf(history, 50), [put(7n), put(10n), deleted], 100);
  deepEqual(
    log.versions.map(({ revision, value: at, beforeMs }) => [revision, at?.length, beforeMs]),
    [
      [11n, undefined, 100],
      [10n, 1, 100],
      [7n, 1, 5],
      [5n, undefined, 50],
    ],
  );
  equal(log.revision, 11n);
  const older = logOf(create(HistoryResponseSchema, { versions: [{ revision: 3n, value }] }), 50);
  equal(withOlder(withOlder(log, 5n, older), 5n, older).versions.length, 5, "the same older versions come once");
  const events = Array.from({ length: 2000 }, (_, index) => put(BigInt(index + 20)));
  const long = withEvents(log, events, 100);
  deepEqual([long.versions[0]?.revision, long.versions.length, long.hasMore], [2019n, 500, true]);
});
