import { deepEqual } from "node:assert/strict";
import { test } from "node:test";
import { nextInt, seedPrng } from "../../../base/prng.ts";
import { Versions } from "../versions/versions.ts";
import { KeyRings } from "./key-rings.ts";

test("rings keep their rows in order, as sets do, and ignore the removal of a row that they lack", () => {
  const { places } = new Versions();
  while (places.take() < 13 * 1001) {
    // The next row.
  }
  const [prng, rings] = [seedPrng(1), new KeyRings(places)];
  const leases = [0, 1, 2].map(() => ({ firstRow: 0, keyCount: 0, addedCount: 0, rows: new Set<number>() }));
  for (let step = 0; step < 5000; step++) {
    const row = 1 + 1001 * nextInt(prng, 0, 12);
    const lease = leases[row % 3] as (typeof leases)[number];
    if (lease.rows.has(row) || step % 5 === 0) {
      rings.remove(lease, row);
      lease.rows.delete(row);
    } else {
      rings.add(lease, row);
      lease.rows.add(row);
    }
    deepEqual(
      leases.map((one) => [...rings.rowsOf(one)]),
      leases.map(({ rows }) => [...rows]),
    );
  }
});
