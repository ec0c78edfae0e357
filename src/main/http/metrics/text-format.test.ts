/** The corners of the text format that a real server rarely shows. Promtool checks a whole page in test/server/cluster/meters.slow.test.ts. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { gauge } from "./family.ts";
import { textOf } from "./text-format.ts";

test("help and labels are escaped, and infinity has a sign", () => {
  const text = 'a "b"\\\nc';
  assert.deepEqual(textOf(gauge("x", text, [{ labels: { one: text, two: "" }, value: Number.POSITIVE_INFINITY }])).split("\n"), [
    String.raw`# HELP x a "b"\\\nc`,
    "# TYPE x gauge",
    String.raw`x{one="a \"b\"\\\nc",two=""} +Inf`,
    "",
  ]);
});

test("labels are sorted, and the bound of a bucket comes last", () => {
  assert.match(textOf(gauge("x", "", [{ labels: { type: "t", le: "1", code: "c" }, value: 1 }])), /^x\{code="c",type="t",le="1"\} 1$/m);
});
