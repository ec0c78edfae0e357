import assert from "node:assert/strict";
import { test } from "node:test";
import { Store } from "../../../core/kv/store.ts";
import { bytes, put, run } from "../../../core/kv/testing/kit.ts";
import { readVersions } from "./versions.ts";

test("the versions of an answer keep their values when later writes reuse the store's memory", () => {
  const store = Store.empty();
  const values = [..."ABCDEFGHIJ"].map((letter) => letter.repeat(200_000));
  for (const value of values) {
    put(store, "k", value);
  }
  const { versions } = readVersions(store, { spanOf: () => ({ afterMs: 0, beforeMs: 0 }) }, { key: bytes("k"), before: 0, limit: 0 });
  run(store, { kind: "compact", revision: store.revision });
  for (const _ of values) {
    store.maintain(1000);
    put(store, "secret", "s".repeat(200_000));
  }
  assert.equal(versions.map(({ value }) => String.fromCharCode(value[9] ?? 0)).join(""), "JIHGFEDCBA");
});
