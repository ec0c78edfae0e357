/** The lease checker rejects early ends and overlapping locks, and accepts correct runs. */
import { doesNotThrow, throws } from "node:assert/strict";
import { test } from "node:test";
import { LeaseChecker } from "./leases.ts";

test("a lease may end when its holder believes no more, and not before, whichever is heard of first", () => {
  const checker = new LeaseChecker();
  checker.believes(1n, 100, 10);
  doesNotThrow(() => checker.ended(1n, 100));
  checker.believes(2n, 100, 10);
  throws(() => checker.ended(2n, 99), /27: lease 2 ended at .* believe in it until/);
  checker.believes(3n, 100, 10);
  checker.ended(3n, 120);
  throws(() => checker.believes(3n, 130, 125), /27: lease 3 ended/);
  checker.believes(4n, 100, 10);
  checker.gaveUp(4n, 50);
  doesNotThrow(() => checker.ended(4n, 60));
});

test("an id that is granted again names a new lease, which must not end early either", () => {
  const checker = new LeaseChecker();
  checker.believes(1n, 100, 10);
  checker.ended(1n, 120);
  checker.granted(1n);
  doesNotThrow(() => checker.believes(1n, 230, 130));
  throws(() => checker.ended(1n, 229), /27: lease 1 ended/);
});

test("two holders of one lock never overlap", () => {
  const checker = new LeaseChecker();
  checker.believes(1n, 100, 10);
  checker.took(1n, "lock0", 20);
  checker.believes(2n, 200, 30);
  checker.took(2n, "lock1", 40);
  checker.believes(3n, 200, 90);
  throws(() => checker.took(3n, "lock0", 99), /27: the holders of leases 3 and 1 both believe/);
  doesNotThrow(() => checker.took(3n, "lock0", 100));
  throws(() => checker.believes(1n, 150, 110), /27: the holders/);
});
