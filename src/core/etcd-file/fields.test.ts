import { equal, throws } from "node:assert/strict";
import { test } from "node:test";
import { Fields } from "./fields.ts";

test("a field of fixed width is no number, and is ignored unless it is asked for", () => {
  const fields = new Fields(Uint8Array.of(0x0d, 1, 0, 0, 0, 0x10, 7));
  throws(() => fields.int64(1), /field 1 of a record is no number/);
  equal(fields.int64(2), 7n);
});
