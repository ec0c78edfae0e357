import assert from "node:assert/strict";
import { test } from "node:test";
import { ItemHasher } from "./state-hash.ts";

test("many words at once hash as they do one by one", () => {
  const words = Int32Array.from({ length: 10_000 }, (_, i) => Math.imul(i * i + 1, 0x9e3779b1)).subarray(1);
  for (const count of [0, 255, 256, 257, 258, 259, 4096, 4101, 9990]) {
    const single = new ItemHasher().begin(count).word(7);
    for (const word of words.subarray(3, 3 + count)) {
      single.word(word);
    }
    const bulk = new ItemHasher().begin(count).word(7);
    assert.deepEqual(bulk.words(words, 3, 3 + count).end(), single.end());
  }
});
