/** The sizes of a slab's pages, and when they are allocated. */
import { deepEqual, equal } from "node:assert/strict";
import { test } from "node:test";
import { LARGE_PAGE_BYTES, OWN_PAGE_SHARE, PAGE_BYTES, RESERVED_PAGES, Slab } from "./slab.ts";

const OWN_PAGE_BYTES = PAGE_BYTES * OWN_PAGE_SHARE;

test("a growing slab allocates many large pages at once, and drops the unused ones when the growth ends", (t) => {
  const { mock } = t.mock.method(Buffer, "allocUnsafeSlow");
  const slab = new Slab();
  const allocatedFor = (pages: number): number => {
    mock.resetCalls();
    for (let bytes = 0; bytes < pages * LARGE_PAGE_BYTES; bytes += OWN_PAGE_BYTES) {
      slab.allocate(OWN_PAGE_BYTES);
    }
    return mock.calls.filter(({ arguments: [bytes] }) => bytes === LARGE_PAGE_BYTES).length;
  };
  slab.expectGrowth(true);
  deepEqual([allocatedFor(2), allocatedFor(3), slab.memoryBytes], [RESERVED_PAGES, 0, 5 * LARGE_PAGE_BYTES]);
  slab.expectGrowth(false);
  equal(allocatedFor(2), 2);
});

test("the slab of a small server leaves the allocator no more small pages than fit into one of its large ones", () => {
  const slab = new Slab();
  slab.fitPagesTo(512 * PAGE_BYTES);
  const sizes = new Map<number, number>();
  for (let bytes = 0; bytes < LARGE_PAGE_BYTES; bytes += OWN_PAGE_BYTES) {
    slab.allocate(OWN_PAGE_BYTES);
    sizes.set(slab.page, slab.pageAt(slab.page).bytes.length / PAGE_BYTES);
  }
  equal([...sizes.values()].join(" "), "1 1 1 1 1 1 1 1 8 8 8");
});

test("a slab that was large once takes large pages again after it was emptied", () => {
  const slab = new Slab();
  const fill = (bytes: number): readonly number[] =>
    Array.from({ length: bytes / OWN_PAGE_BYTES }, () => {
      slab.allocate(OWN_PAGE_BYTES);
      return slab.page;
    });
  for (const page of fill(2 * LARGE_PAGE_BYTES)) {
    slab.free(page, OWN_PAGE_BYTES);
  }
  fill(8 * PAGE_BYTES);
  equal(slab.pageAt(slab.page).bytes.length, LARGE_PAGE_BYTES);
});
