/** How many trips to the disk a new segment takes. On a busy server each of them waits for a turn of the event loop. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { drain } from "../../../../sim/testing/drain.ts";
import { TestClock } from "../../../../sim/testing/test-clock.ts";
import { TestDisk } from "../../../../sim/testing/test-disk.ts";
import { SpaceKeeper } from "../directory/space.ts";
import { PREFILL_SLICE_BYTES, SEGMENT_BYTES_DEFAULT } from "../limits.ts";
import { SegmentPool } from "./segment-pool.ts";

for (const isPrefilling of [true, false]) {
  test(`a commit waits for few writes of zeros if the segment ${isPrefilling ? "is being filled" : "was not begun"}`, async (t) => {
    const fileSystem = new TestDisk().fileSystem();
    await fileSystem.makeDirectory("/data");
    const anyFile = await fileSystem.open("/data/any", { mode: "create", durable: false });
    const { mock } = t.mock.method(Object.getPrototypeOf(anyFile) as typeof anyFile, "write");
    const written = () => mock.calls.map((call) => call.arguments[1].length);
    const common = { fileSystem, clock: new TestClock(), directory: "/data", onFailure: assert.ifError };
    const space = new SpaceKeeper({ ...common, ballastBytes: 0, reserveBytes: 0, onCheck: () => {} }, 2 ** 30, false);
    const pool = new SegmentPool({ ...common, space, segmentBytes: SEGMENT_BYTES_DEFAULT }, 0);
    if (isPrefilling) {
      pool.start();
      await drain();
      assert.deepEqual(written(), [PREFILL_SLICE_BYTES]);
    }
    const { file } = await pool.take(100_000);
    assert.ok(written().length <= 5, `${written().length} writes`);
    assert.equal(
      written().reduce((sum, bytes) => sum + bytes),
      SEGMENT_BYTES_DEFAULT,
    );
    assert.equal(await file.size(), SEGMENT_BYTES_DEFAULT);
  });
}
