/** Jest runs the libraries in a context of their own, whose classes are not those of Node's errors. tools.slow.test.ts runs the real Jest. */
import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { runInNewContext } from "node:vm";
import { isError, messageOf } from "../../../src/base/errors.ts";
import { ROOT } from "../../support/processes.ts";

test("an error of another context is an error", () => {
  assert.equal(messageOf(runInNewContext("new RangeError('too far')")), "too far");
  assert.equal([null, "text", { message: "text" }].some(isError), false);
});

test("the libraries know errors by isError, and hold none of the commands", () => {
  const folder = join(ROOT, "dist/synod");
  const code = readdirSync(folder).flatMap((name) => (name.startsWith("module-") ? readFileSync(join(folder, name), "utf8") : []));
  // The bundler names each source before its code.
  const sections = code.join("").split(/^(?:"use strict";)?\/\/ (?=\S+\.[cm]?[jt]s$)/m);
  const sourcesWith = (pattern: RegExp) => sections.filter((one) => pattern.test(one)).map((one) => one.split("\n", 1)[0]);
  assert.deepEqual(sourcesWith(/^src\/.*instanceof Error\b/s), ["src/base/errors.ts"]);
  assert.deepEqual(sourcesWith(/^src\/tools\//), []);
});
