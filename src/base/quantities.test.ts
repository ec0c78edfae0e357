/** Tests durations and sizes by tables: what people write, and what is written for them. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { ambiguityNote, formatBytes, formatDuration, millisText, parseBytes, parseDuration } from "./quantities.ts";
import { nearest } from "./suggest.ts";
import { fc } from "./testing/fast-check.ts";

test("durations", () => {
  const table: ReadonlyArray<readonly [text: string, ms: number | undefined]> = [
    ["5s", 5000],
    ["500ms", 500],
    ["1m30s", 90_000],
    ["1.5h", 5_400_000],
    ["250us", 0.25],
    ["0", 0],
    ["5", undefined],
    ["5 s", 5000],
    ["s", undefined],
    ["-1s", undefined],
    ["", undefined],
    ["1d", 86_400_000],
    ["365 d", 31_536_000_000],
    ["5 min", 300_000],
    ["1 day, 6 hours", 108_000_000],
    ["an hour and 30 minutes", 5_400_000],
    [".5s", 500],
    ["2.s", 2000],
    ["1.1h", 3_960_000],
    ["1500000ns", 1.5],
    ["2µs3μs", 0.005],
    ["1h30", undefined],
    ["1..5s", undefined],
    ["1 h,", undefined],
  ];
  for (const [text, ms] of table) {
    assert.equal(parseDuration(text), ms, text);
  }
  assert.equal(parseDuration("250", { bareIsMs: true }), 250);
});

test("a duration with two meanings is refused with the cause", () => {
  const table = {
    "1M": /minutes or months/,
    "1h 30M": /minutes or months/,
    "1,5h": /comma/,
    "1,500 ms": /comma/,
    "2 months": /differ in length/,
    "1y": /differ in length/,
  };
  for (const [text, cause] of Object.entries(table)) {
    assert.equal(parseDuration(text, { bareIsMs: true }), undefined, text);
    assert.match(ambiguityNote(text), cause);
  }
  assert.equal(ambiguityNote("soon"), "");
});

test("property: a printed duration is read back, up to the printer's last digit", async () => {
  const lengths = fc.oneof(fc.double({ min: 0, max: 2000, noNaN: true }), fc.nat(10_000_000), fc.integer({ min: 0, max: 4e12 }));
  await fc.assert(
    fc.property(lengths, (ms) => {
      // The second unit is cut off, or left out if it is zero: that loses less than an hour of a day, or a second.
      const long = parseDuration(formatDuration(ms)) ?? Number.NaN;
      assert.ok(long <= ms + 0.5 && ms - long <= Math.max(ms < 1000 ? 0.5 : 1000, ms / 24), formatDuration(ms));
      const short = parseDuration(millisText(ms)) ?? Number.NaN;
      assert.ok(Math.abs(short - ms) <= Math.max(0.005, Math.min(ms / 20, 50)) * 1.001, millisText(ms));
    }),
    { numRuns: 1000 },
  );
});

test("sizes", () => {
  const table: ReadonlyArray<readonly [text: string, bytes: number | undefined]> = [
    ["1024", 1024],
    ["64KiB", 65_536],
    ["1.5 mib", 1_572_864],
    ["2GB", 2_000_000_000],
    ["10B", 10],
    ["1.5", undefined],
    ["5K", undefined],
    ["KiB", undefined],
    ["-1", undefined],
  ];
  for (const [text, bytes] of table) {
    assert.equal(parseBytes(text), bytes, text);
  }
});

test("durations and sizes as people read them", () => {
  assert.deepEqual([0, 999, 1000, 61_000, 3_600_000, 90_061_000].map(formatDuration), [
    "0 ms",
    "999 ms",
    "1 s",
    "1 min 1 s",
    "1 h",
    "1 d 1 h",
  ]);
  assert.deepEqual([0, 1023, 1024, 1_572_864, 2 ** 31, 104_857_600].map(formatBytes), [
    "0 B",
    "1023 B",
    "1 KiB",
    "1.5 MiB",
    "2 GiB",
    "100 MiB",
  ]);
});

test("suggestions are near or none", () => {
  const names = ["my_addr", "my_paxos", "replica", "fail_rate", "data_dir"];
  assert.equal(nearest("my_adr", names), "my_addr");
  assert.equal(nearest("MY-PAXOS", names), "my_paxos");
  assert.equal(nearest("replcia", names), "replica");
  assert.equal(nearest("failrate", names), "fail_rate");
  assert.equal(nearest("colour", names), undefined);
});
