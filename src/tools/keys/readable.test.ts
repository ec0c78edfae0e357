/** The parts of a range that rights cover, against a test of each key by itself. */
import { deepEqual } from "node:assert/strict";
import { test } from "node:test";
import { fc } from "../../base/testing/fast-check.ts";
import { contains, FIRST_KEY, prefixSpan } from "../../client/wire/keys.ts";
import { partsOf } from "./readable.ts";

test("each key that a right covers lies in exactly one part, and no other key in any", async () => {
  const key = fc.array(fc.constantFrom(0, 1, 97, 255), { minLength: 1, maxLength: 2 }).map((bytes) => Buffer.from(bytes));
  const right = fc.record({ key, rangeEnd: fc.oneof(key, fc.constantFrom(FIRST_KEY, Buffer.of())) });
  await fc.assert(
    fc.property(fc.oneof(key, fc.constant(Buffer.of())), fc.array(right), key, (prefix, rights, probe) => {
      const span = prefixSpan(prefix);
      const isCovered = rights.some((one) => (one.rangeEnd.length === 0 ? one.key.equals(probe) : contains(one, probe)));
      deepEqual(partsOf(span, rights).filter((part) => contains(part, probe)).length, Number(isCovered && contains(span, probe)));
    }),
    { numRuns: 2000 },
  );
});
