/** The tree against the server's own listing of a real store: after any puts, deletes and scrolling, its rows equal a fresh listing. */
import { deepEqual, ok } from "node:assert/strict";
import { test } from "node:test";
import { callUnary, StoreBackend } from "../../../src/api/etcd/testing/store-backend.ts";
import { keyspaceService } from "../../../src/api/synod/keyspace/keyspace-service.ts";
import { handlersOf } from "../../../src/api/testing/handlers.ts";
import { fc } from "../../../src/base/testing/fast-check.ts";
import { sized } from "../../../src/base/testing/run-settings.ts";
import { prefixEnd } from "../../../src/core/kv/model.ts";
import type { Members } from "../../members/members.ts";
import { bytesOf, foldersOf, type KeyName, ROOT } from "../../parts/key-name.ts";
import { type Listings, type Row, rowsOf, stretchesOf } from "./tree.ts";
import { TreeLoader } from "./tree-loader.ts";

const VIEWPORT_ROWS = 5;
/** Each round may bring further folders into view. */
const ROUNDS_MAX = 20;

/** A person with a small window. */
class Viewer {
  readonly store = new StoreBackend();
  readonly keys = new Set<KeyName>();
  readonly open = new Set<KeyName>();
  listings: Listings = new Map();
  top = 0;
  private readonly handlers = handlersOf(
    keyspaceService({ server: this.store, times: { spanOf: () => ({ afterMs: 0, beforeMs: 0 }) } }),
  ).unary;

  get rows(): readonly Row[] {
    return rowsOf(this.listings, this.open);
  }

  /** Its server answers with few entries, as one does whose keys are long or mostly deleted. */
  loader(): TreeLoader {
    const read: Members["read"] = async (method, request) => {
      const handler = this.handlers.get(`/${method.parent.typeName}/${method.name}`);
      const limit = Math.min(3, (request as { limit: number }).limit);
      const ended = await callUnary(handler, [method.input, method.output] as const, { ...request, limit });
      ok("response" in ended);
      return ended.response;
    };
    return new TreeLoader({ read }, this.listings, { withDeleted: false, signal: new AbortController().signal });
  }

  /** Polls until the rows stand still. Returns those in view. */
  async settle(): Promise<readonly Row[]> {
    for (let round = 0, last = ""; round < ROUNDS_MAX; round++) {
      this.top = Math.max(0, Math.min(this.top, this.rows.length - VIEWPORT_ROWS));
      const stretches = stretchesOf(this.listings, this.rows, { from: this.top, end: this.top + VIEWPORT_ROWS });
      const now = JSON.stringify([this.top, stretches]);
      if (now === last) {
        return this.rows.slice(this.top, this.top + VIEWPORT_ROWS);
      }
      last = now;
      const loader = this.loader();
      await loader.refresh(stretches);
      this.listings = loader.listings;
    }
    throw new Error("the rows never stand still");
  }

  /** All rows, worked out from the keys alone. */
  freshListing(): string[] {
    const keys = [...this.keys].sort();
    const lines = keys.flatMap((key) => {
      const folders = foldersOf(key);
      const closedAt = folders.findIndex((folder) => !this.open.has(folder));
      const shown = closedAt < 0 ? folders : folders.slice(0, closedAt + 1);
      return [
        ...shown.map((folder) => `${folder} ${keys.filter((one) => one.startsWith(folder)).length}`),
        ...(closedAt < 0 ? [`${key} key`] : []),
      ];
    });
    return [...new Set(lines)];
  }
}

function lineOf(row: Row): string {
  return row.kind === "entry" ? `${row.entry.name} ${row.entry.folder?.keys ?? "key"}` : row.kind;
}

const name = fc.string({
  unit: fc.constantFrom("a", "b", "/", "/", "0", ".", "\0", "\xff"),
  minLength: 1,
  maxLength: 4,
}) as fc.Arbitrary<KeyName>;
const step = fc.oneof(
  fc.record({ kind: fc.constant("put"), names: fc.array(name, { maxLength: 20, size: "max" }) }),
  fc.record({ kind: fc.constantFrom("delete", "delete folder", "toggle", "scroll", "reveal"), at: fc.nat(1000) }),
);

async function take(viewer: Viewer, next: typeof step extends fc.Arbitrary<infer Step> ? Step : never): Promise<void> {
  const { store, keys, open, rows } = viewer;
  if (next.kind === "put") {
    for (const key of next.names) {
      store.apply({ kind: "put", key: bytesOf(key), value: Uint8Array.of(1) });
      keys.add(key);
    }
    return;
  }
  const key = [...keys][next.at % keys.size] ?? ("a" as KeyName);
  const folder = foldersOf(key)[next.at % 2] ?? ("a/" as KeyName);
  if (next.kind === "delete") {
    store.apply({ kind: "deleteRange", key: bytesOf(key) });
    keys.delete(key);
  } else if (next.kind === "delete folder") {
    store.apply({ kind: "deleteRange", key: bytesOf(folder), rangeEnd: prefixEnd(bytesOf(folder)) });
    for (const gone of [...keys].filter((one) => one.startsWith(folder))) {
      keys.delete(gone);
    }
  } else if (next.kind === "toggle") {
    open.delete(folder) || open.add(folder);
  } else if (next.kind === "scroll") {
    viewer.top = next.at % (rows.length + 1);
  } else {
    const loader = viewer.loader();
    await loader.reveal(key);
    viewer.listings = loader.listings;
    for (const one of foldersOf(key)) {
      open.add(one);
    }
    ok(!keys.has(key) || viewer.rows.map(lineOf).includes(`${key} key`), "a link leads to its row");
  }
}

test("after any puts, deletes and scrolling, the rows in view equal a fresh listing", async () => {
  const property = fc.property(fc.array(step, { maxLength: 30, size: "max" }), async (steps) => {
    const viewer = new Viewer();
    await viewer.settle();
    for (const next of steps) {
      await take(viewer, next);
      const shown = (await viewer.settle()).map(lineOf);
      const fresh = viewer.freshListing();
      const from = viewer.top === 0 ? 0 : fresh.indexOf(shown[0] ?? "");
      deepEqual(shown, fresh.slice(from, from + VIEWPORT_ROWS));
    }
    for (let top = 0; top <= viewer.rows.length; top++) {
      viewer.top = top;
      await viewer.settle();
    }
    // Out of view, "more" may stand for nothing but deleted keys.
    const entries = viewer.rows.filter(({ kind }) => kind !== "more");
    deepEqual(entries.map(lineOf), viewer.freshListing(), "after scrolling through all of it");
  });
  await fc.assert(property, { numRuns: sized({ short: 60, full: 600 }) });
});

test("a link to a key far down in a large folder skips the keys before it", async () => {
  const viewer = new Viewer();
  const names = Array.from({ length: 1200 }, (_, index) => `many/${1000 + index}` as KeyName);
  await take(viewer, { kind: "put", names });
  await take(viewer, { kind: "reveal", at: 1198 });
  deepEqual(viewer.rows.map(lineOf), ["many/ 1200", "earlier", "many/2198 key", "many/2199 key"]);
  deepEqual((await viewer.settle()).map(lineOf), viewer.rows.map(lineOf));
  deepEqual(viewer.listings.get(ROOT)?.from, ROOT);
});
