/** The pages that a growing slab has prepared on another thread. Each is one request for random bytes. */
import { equal } from "node:assert/strict";
import crypto from "node:crypto";
import { test } from "node:test";
import { setImmediate } from "node:timers/promises";
import { LARGE_PAGE_BYTES, OWN_PAGE_SHARE, PAGE_BYTES, Slab } from "./slab.ts";

const OWN_PAGE_BYTES = PAGE_BYTES * OWN_PAGE_SHARE;

test("a load that never yields has one page prepared, not a second one for each that it fills", async (t) => {
  const { mock } = t.mock.method(crypto, "randomFill");
  const slab = new Slab();
  const fill = (pages: number): void => {
    for (let bytes = 0; bytes < pages * LARGE_PAGE_BYTES; bytes += OWN_PAGE_BYTES) {
      slab.allocate(OWN_PAGE_BYTES);
    }
  };
  slab.expectGrowth(true);
  fill(4);
  equal(mock.callCount(), 1);
  while (slab.donated === undefined) {
    await setImmediate();
  }
  const { donated } = slab;
  fill(1);
  equal(slab.pageAt(slab.page).bytes === donated, true, "the prepared page is used");
  equal(mock.callCount(), 2);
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
