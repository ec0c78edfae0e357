/** When a write that keeps losing gives up. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { NEVER } from "../waiting.ts";
import { afterConflict } from "./writes.ts";

const PAST = 0;

test("the client's timeout ends a call only after 1,000 conflicts, and the call's own timeout at once", async () => {
  await afterConflict(999, { endsAt: NEVER }, PAST);
  await afterConflict(1000, { endsAt: NEVER }, NEVER);
  await assert.rejects(afterConflict(1000, { endsAt: NEVER }, PAST), { code: "busy" });
  await assert.rejects(afterConflict(1, { endsAt: PAST }, PAST), { code: "busy" });
});
