/** Tests and benchmarks run from their source, so Node must be able to strip the types of every file, also of one that only a full run loads. */
import { doesNotThrow, ok } from "node:assert/strict";
import { stripTypeScriptTypes } from "node:module";
import { test } from "node:test";
import { readTexts } from "./texts.ts";

test("Node can strip the types of each source", () => {
  const sources = readTexts().filter(({ path }) => path.endsWith(".ts"));
  ok(sources.length > 1000, `${sources.length} found`);
  for (const { path, text } of sources) {
    doesNotThrow(() => stripTypeScriptTypes(text), path);
  }
});
