import { equal } from "node:assert/strict";
import { test } from "node:test";
import { withLineEndsOf } from "./line-ends.ts";

test("withLineEndsOf keeps the end of each line that was not touched", () => {
  const before = "a\r\nb\nc\rd";
  for (const after of [before, "a\r\nB\nc\rd", "a\r\nnew\r\nb\nc\rd", "a\r\nc\rd", "ab\nc\rd", `${before}\r\ne`, "a\r\nb", ""]) {
    equal(withLineEndsOf(before, after.replace(/\r\n?/g, "\n")), after);
  }
});
