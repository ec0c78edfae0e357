// Only in a full run.
/**
 * The tree, the search and the history of keys, asked of a state machine alone.
 * Long answers are made in slices, and writes go on in between.
 */

import { deepEqual, equal, ok } from "node:assert/strict";
import { test } from "node:test";
import type { DescMessage, DescMethodUnary, MessageInitShape, MessageShape } from "@bufbuild/protobuf";
import { ALL_KEYS } from "../../../core/kv/auth/ranges.ts";
import { leaseId } from "../../../core/kv/model.ts";
import { StoreError } from "../../../core/server/terms/store-error.ts";
import { GRPC_STATUS } from "../../../grpc/terms/status.ts";
import { callBytes, callUnary, StoreBackend } from "../../etcd/testing/store-backend.ts";
import { type KeyEntry, Keyspace } from "../../gen/keyspace_pb.ts";
import { handlersOf } from "../../testing/handlers.ts";
import { keyspaceService } from "./keyspace-service.ts";
import { FOLDER_KEYS_MAX } from "./prefix-page.ts";
import { SearchPage } from "./search-page.ts";

const { listPrefix, findKeys, history, usage } = Keyspace.method;
const times = { spanOf: (revision: number) => ({ afterMs: revision * 1000, beforeMs: revision * 1000 + 999 }) };
const bytes = (text: string): Uint8Array => Buffer.from(text, "latin1");
const text = (some: Uint8Array): string => Buffer.from(some).toString("latin1");

class Kit extends StoreBackend {
  readonly handlers = handlersOf(keyspaceService({ server: this, times })).unary;

  put(key: string, value = "v"): void {
    this.apply({ kind: "put", key: bytes(key), value: bytes(value) });
  }

  delete(key: string): void {
    this.apply({ kind: "deleteRange", key: bytes(key) });
  }

  async ask<In extends DescMessage, Out extends DescMessage>(
    method: DescMethodUnary<In, Out>,
    request: MessageInitShape<In>,
  ): Promise<MessageShape<Out>> {
    const ended = await callUnary(
      this.handlers.get(`/${method.parent.typeName}/${method.name}`),
      [method.input, method.output] as const,
      request,
    );
    ok("response" in ended);
    return ended.response;
  }

  /** All pages of a list, one after the other. */
  async listAll(request: MessageInitShape<typeof listPrefix.input>): Promise<string[][]> {
    const pages: string[][] = [];
    let from: Uint8Array = bytes("");
    do {
      const { entries, next } = await this.ask(listPrefix, { ...request, from });
      pages.push(entries.map(inShort));
      from = next;
    } while (from.length > 0);
    return pages;
  }
}

/** `app/ 2 keys 5 B @7` for a folder, `limits 3 B @4` for a key. */
function inShort({ name, keys, atLeast, valueBytes, revision, deleted }: KeyEntry): string {
  const count = text(name).endsWith("/") ? ` ${keys}${atLeast ? "+" : ""} keys` : "";
  return `${text(name)}${count} ${valueBytes} B @${revision}${deleted ? " deleted" : ""}`;
}

test("the usage of a prefix counts each key once, however many pages it takes", async () => {
  const kit = new Kit();
  const many = Array.from({ length: 700 }, (_, index) => `a/${index}/key`);
  for (const key of ["a", "a/", "a/0", "a/gone/x", "a/z", "b/x", ...many]) {
    kit.put(key, "12345");
  }
  kit.delete("a/gone/x");
  const sums = async (depth: number): Promise<Map<string, readonly number[]>> => {
    const all = new Map<string, readonly number[]>();
    let from: Uint8Array = bytes("");
    do {
      const { entries, next } = await kit.ask(usage, { prefix: bytes("a/"), depth, from });
      for (const { name, keys, keyBytes, valueBytes } of entries) {
        const before = all.get(text(name));
        all.set(
          text(name),
          [keys, keyBytes, valueBytes].map((count, at) => Number(count) + (before?.[at] ?? 0)),
        );
      }
      from = next;
    } while (from.length > 0);
    return all;
  };
  const level = await sums(1);
  deepEqual([level.size, level.get(""), level.get("699/")], [701, [3, 8, 15], [1, 9, 5]]);
  deepEqual(await sums(0), new Map([["", [703, 8 + many.join("").length, 703 * 5]]]));
});

test("a prefix is listed as a directory, with the sums of each folder", async () => {
  const kit = new Kit();
  for (const key of ["version", "app/limits", "app/search/a", "app/search/b", "app", "b\xff/\x00", "/registry/x"]) {
    kit.put(key, key);
  }
  deepEqual(await kit.listAll({}), [["/ 1 keys 11 B @8", "app 3 B @6", "app/ 3 keys 34 B @5", "b\xff/ 1 keys 4 B @7", "version 7 B @2"]]);
  deepEqual(await kit.listAll({ prefix: bytes("app/") }), [["limits 10 B @3", "search/ 2 keys 24 B @5"]]);
  deepEqual(await kit.listAll({ prefix: bytes("app/"), limit: 1 }), [["limits 10 B @3"], ["search/ 2 keys 24 B @5"]]);
  deepEqual(await kit.listAll({ prefix: bytes("none/") }), [[]]);
  kit.put("app/");
  deepEqual((await kit.listAll({ prefix: bytes("app/") }))[0]?.[0], " 1 B @9", "the key that is the prefix itself has no name");
});

test("deleted keys are listed on demand, until compaction passes them", async () => {
  const kit = new Kit();
  for (const key of ["a/1", "a/2", "b/1", "c"]) {
    kit.put(key);
  }
  kit.delete("b/1");
  kit.delete("a/1");
  kit.delete("c");
  deepEqual(await kit.listAll({}), [["a/ 1 keys 1 B @3"]]);
  deepEqual(await kit.listAll({ deleted: true }), [["a/ 2 keys 1 B @7", "b/ 1 keys 0 B @6 deleted", "c 0 B @8 deleted"]]);
  kit.apply({ kind: "compact", revision: 7 });
  deepEqual(await kit.listAll({ deleted: true }), [["a/ 1 keys 1 B @3", "c 0 B @8 deleted"]]);
});

test("a key names its lease, and a listing says how many keys it looked at", async () => {
  const kit = new Kit();
  const lease = leaseId(-7n);
  kit.apply({ kind: "grantLease", lease, ttlSeconds: 60 });
  kit.apply({ kind: "put", key: bytes("k"), value: bytes(""), lease });
  const { entries } = await kit.ask(listPrefix, {});
  equal(entries[0]?.lease, lease);
  kit.put("l/1");
  kit.put("l/2");
  kit.delete("l/2");
  equal((await kit.ask(listPrefix, {})).searched, 3n);
});

test("a search ignores the case of all letters, and how an accent is encoded", async () => {
  const kit = new Kit();
  const keys = ["ÄPFEL/1", "äpfel/2", "apfel/3", "ΟΔΟΣ", "Москва", "Straße", "cafe\u0301", `x${"\u0301\u0316".repeat(300_000)}`];
  for (const key of keys) {
    kit.apply({ kind: "put", key: Buffer.from(key), value: bytes("") });
  }
  const find = async (wanted: string) =>
    (await kit.ask(findKeys, { text: Buffer.from(wanted) })).entries.map(({ name }) => `${Buffer.from(name)}`);
  deepEqual(await find("äPf"), ["ÄPFEL/1", "äpfel/2"]);
  deepEqual([await find("STRASSE"), await find("CAF\u00c9")], [["Straße"], ["cafe\u0301"]]);
  deepEqual(await find("мОСК"), ["Москва"]);
  deepEqual([await find("οδοσ"), await find("οδος")], [["ΟΔΟΣ"], ["ΟΔΟΣ"]]);
});

test("a search finds a key by its very bytes, whatever their lower case is", async () => {
  const kit = new Kit();
  const keys = [Buffer.from("İzmir"), Buffer.from("Ⅷ"), Buffer.concat([Buffer.from("Ä"), Buffer.of(0xff)])];
  for (const key of keys) {
    kit.apply({ kind: "put", key, value: bytes("") });
  }
  const count = async (wanted: string) => (await kit.ask(findKeys, { text: Buffer.from(wanted) })).entries.length;
  deepEqual(await Promise.all(["İzmir", "İZ", "Ⅷ", "ⅷ", "Ä"].map(count)), [1, 1, 1, 1, 1]);
});

test("a very large folder is counted in part, and does not hide what follows it", async () => {
  const kit = new Kit();
  for (let i = 0; i <= FOLDER_KEYS_MAX; i++) {
    kit.put(`many/${i}`);
  }
  kit.put("next");
  const last = FOLDER_KEYS_MAX + 3;
  const [page] = await kit.listAll({});
  deepEqual([page?.length, page?.[0]?.startsWith(`many/ ${FOLDER_KEYS_MAX}+ keys`), page?.[1]], [2, true, `next 1 B @${last}`]);
  kit.delete("many/0");
  kit.apply({ kind: "compact", revision: last + 1 });
  kit.store.maintain(1_000_000);
  deepEqual((await kit.listAll({}))[0]?.[0], `many/ ${FOLDER_KEYS_MAX} keys ${FOLDER_KEYS_MAX} B @${last - 1}`);
  const pages = await kit.listAll({ prefix: bytes("many/") });
  equal(new Set(pages.flat()).size, FOLDER_KEYS_MAX);
});

test("a search finds a text anywhere in all keys, a part of them at a time", async () => {
  const kit = new Kit();
  for (let i = 0; i < 400_000; i++) {
    kit.put(`sessions/${i}`);
  }
  kit.put("App/Checkout");
  kit.put("zoo/checkout\xff");
  kit.put("gone/checkout");
  kit.delete("gone/checkout");
  const find = async (wanted: string, deleted: boolean): Promise<{ readonly found: string[]; readonly parts: number }> => {
    const found: string[] = [];
    let searched = 0n;
    let parts = 0;
    for (let from = bytes(""); parts === 0 || from.length > 0; parts++) {
      const part = await kit.ask(findKeys, { text: bytes(wanted), from, deleted });
      found.push(...part.entries.map(({ name }) => text(name)));
      searched += part.searched;
      from = part.next;
    }
    equal(searched, 400_003n);
    return { found, parts };
  };
  deepEqual(await find("CHECK", false), { found: ["App/Checkout", "zoo/checkout\xff"], parts: 2 });
  deepEqual(await find("out\xff", false), { found: ["zoo/checkout\xff"], parts: 2 });
  deepEqual((await find("e/check", true)).found, ["gone/checkout"]);
});

test("long keys that nearly match take no longer than others, and come in slices of their own", async () => {
  const kit = new Kit();
  for (let i = 0; i < 100; i++) {
    kit.put(`${"a".repeat(60_000)}${i}`);
  }
  const { entries } = await kit.ask(findKeys, { text: bytes(`${"A".repeat(30_000)}99`) });
  deepEqual(entries.length, 1);
  const page = new SearchPage(bytes("b"), { store: kit.store, readable: ALL_KEYS, from: bytes(""), limit: 0, withDeleted: false });
  equal(page.step(), false);
  equal(page.searched, 1);
});

test("writes between the slices neither stop a list nor make it repeat a key", async () => {
  const kit = new Kit();
  for (let i = 10_000; i < 60_000; i++) {
    kit.put(`k${i}`);
  }
  const asked = kit.ask(findKeys, { text: bytes("9999") });
  kit.delete("k19999");
  for (let i = 10_000; i < 60_000; i += 2) {
    kit.delete(`k${i}`);
    kit.put(`k${i}+`);
  }
  const { entries, revision } = await asked;
  const names = entries.map(({ name }) => text(name));
  ok(revision < kit.store.revision);
  deepEqual([...new Set(names)].sort(), names);
  ok(
    ["k29999", "k39999", "k49999", "k59999"].every((name) => names.includes(name)),
    `${names}`,
  );
});

test("a key's history has every version with its time, its deletions too, back to the compaction", async () => {
  const kit = new Kit();
  const read = async (request: MessageInitShape<typeof history.input> = {}): Promise<string[]> => {
    const { versions, more } = await kit.ask(history, { key: bytes("k"), ...request });
    const told = versions.map((one) => `${one.revision} ${one.deleted ? "deleted" : `${text(one.value)} v${one.version}`}`);
    return more ? [...told, "more"] : told;
  };
  deepEqual(await read(), []);
  kit.put("k", "one"); // 2
  kit.put("other"); // 3
  kit.put("k", "two"); // 4
  kit.delete("k"); // 5
  kit.put("k", "three"); // 6
  deepEqual(await read(), ["6 three v1", "5 deleted", "4 two v2", "2 one v1"]);
  deepEqual(await read({ limit: 2 }), ["6 three v1", "5 deleted", "more"]);
  deepEqual(await read({ before: 5n }), ["4 two v2", "2 one v1"]);
  const { versions, compactedRevision } = await kit.ask(history, { key: bytes("k"), limit: 1 });
  deepEqual([versions[0]?.afterMs, versions[0]?.beforeMs, compactedRevision], [6000n, 6999n, 0n]);
  // A compaction keeps the events of the next revision, but not what they replaced.
  kit.apply({ kind: "compact", revision: 3 });
  deepEqual(await read(), ["6 three v1", "5 deleted", "4 two v2"]);
  kit.apply({ kind: "compact", revision: 4 });
  deepEqual(await read(), ["6 three v1", "5 deleted"]);
  kit.apply({ kind: "compact", revision: 5 });
  deepEqual(await read(), ["6 three v1"]);
});

test("large versions come a few at a time", async () => {
  const kit = new Kit();
  for (let i = 0; i < 5; i++) {
    kit.put("k", `${i}`.repeat(900_000));
  }
  const { versions, more } = await kit.ask(history, { key: bytes("k") });
  deepEqual([versions.map(({ revision }) => revision), more], [[6n, 5n], true]);
});

test("without a quorum the calls show what this server has, and say so", async () => {
  const kit = new Kit();
  kit.put("k");
  kit.read = (waiter) => waiter.fail(new StoreError("unavailable", "not-applied", "no quorum"));
  const { entries, mayBeOld } = await kit.ask(listPrefix, {});
  deepEqual([entries.length, mayBeOld], [1, true]);
  equal((await kit.ask(history, { key: bytes("k") })).mayBeOld, true);
  kit.readStale = (waiter) => waiter.fail(new StoreError("unavailable", "not-applied", "The server is starting."));
  const refused = await callUnary(kit.handlers.get("/synod.Keyspace/FindKeys"), [findKeys.input, findKeys.output], {});
  deepEqual(refused, {
    status: GRPC_STATUS.UNAVAILABLE,
    text: "The server is starting.",
    trailers: [
      ["synod-outcome", "not-applied"],
      ["synod-code", "unavailable"],
    ],
  });
});

test("bytes that are not a request are refused", async () => {
  const refused = await callBytes(new Kit().handlers.get("/synod.Keyspace/History"), Uint8Array.of(0xff));
  deepEqual("status" in refused && refused.status, GRPC_STATUS.INVALID_ARGUMENT);
});
