import assert from "node:assert/strict";
import { test } from "node:test";
import { gathered } from "./gathered-reads.ts";

const PAGE_BYTES = 4096;

test("pages that lie close are read at once, and each answer is that of a read of its own", async () => {
  const file = Uint8Array.from({ length: 100.5 * PAGE_BYTES }, (_, at) => at % 251);
  const reads: number[][] = [];
  const plain = async (position: number, length: number): Promise<Uint8Array> => {
    reads.push([position / PAGE_BYTES, length / PAGE_BYTES]);
    return file.slice(position, position + length);
  };
  const read = gathered(plain, [9, 100, 3, 60, 99, 4], PAGE_BYTES);
  for (const { page, pages = 1 } of [{ page: 9 }, { page: 3 }, { page: 4, pages: 5 }, { page: 9, pages: 2 }, { page: 100 }, { page: 99 }]) {
    assert.deepEqual(await read(page * PAGE_BYTES, pages * PAGE_BYTES), file.slice(page * PAGE_BYTES, (page + pages) * PAGE_BYTES));
  }
  assert.deepEqual(reads.map(String), ["3,7", "9,2", "99,2"]);
});
