import { equal } from "node:assert/strict";
import { test } from "node:test";
import { isKept } from "../core/server/testing/is-kept.ts";
import { StartupPort } from "./startup-port.ts";

test("a closed port lets go of the store whose progress it told", async () => {
  const port = new StartupPort();
  const report = (store: { appliedSlot: number }): WeakRef<object> => {
    port.report(() => `slot ${store.appliedSlot}`);
    return new WeakRef(store);
  };
  const store = report({ appliedSlot: 1 });
  equal(await isKept(() => store), true);
  await port.close();
  equal(await isKept(() => store), false);
  await port.close();
});
