/** A table that gives chunks back keeps the words of the others. */
import { deepEqual } from "node:assert/strict";
import { test } from "node:test";
import { Chunks } from "./chunks.ts";

const CHUNK_BYTES = 256 * 1024;

test("the chunks that stay keep their words, wherever a table is cut", () => {
  const chunks = new Chunks(CHUNK_BYTES);
  const marks = Array.from({ length: 50 }, (_, at) => at + 1);
  for (const [at, mark] of marks.entries()) {
    chunks.add(at)[0] = mark;
  }
  for (let count = marks.length; count >= 0; count--) {
    chunks.truncate(count);
    deepEqual(
      chunks.words.map((chunk) => chunk?.[0]),
      marks.slice(0, count),
    );
  }
});
