/** What retention leaves of archives that are laid out by hand. Times are in hours, and the cutoff is at 100. */
import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { listAll } from "../bucket/bucket.js";
import { openBucket } from "../bucket/open.js";
import { readCatalog } from "../format/catalog.js";
import { manifestName, partName, pieceName, timelineName } from "../format/names.js";
import { encodeObject, type Header } from "../format/object.js";
import { MemoryBucket } from "../testing/memory-bucket.js";
import { Retention } from "./retention.js";

const HOUR_MS = 3_600_000;
const NOW = 110;

/** A leading `-` marks what must be deleted. */
const CASES: Record<string, readonly string[]> = {
  "the newest base before the cutoff stays, with all after it": [
    ...["-base 1 5 5 10", "-part 1 6 9 20", "-part 1 10 9 25", "part 1 10 15 30", "base 1 12 14 31", "part 1 16 20 105"],
    "base 1 20 20 106",
  ],
  "the last span stays, however old": ["base 1 5 5 10", "part 1 6 9 20", "part 2 30 35 105", "unfinished 2 31 31 105"],
  "a damaged base replaces none": ["base 1 5 5 10", "part 1 6 9 20", "damaged 1 9 9 30", "damaged 2 40 40 40"],
  "nor does one that the log does not complete": ["base 1 5 5 10", "part 1 6 9 20", "base 1 12 14 30"],
  "a timeline goes once a later one reaches back to the cutoff": ["-base 1 5 5 10", "-part 1 6 9 20", "base 2 3 3 90"],
  "and not before": ["base 1 5 5 10", "part 1 6 9 20", "base 2 3 3 101"],
  "nor while it has later times": ["base 1 5 5 10", "part 1 6 9 102", "base 2 3 3 90"],
  "an unfinished base goes when nobody can still be writing it": ["base 1 5 5 10", "-unfinished 1 5 5 103", "unfinished 1 5 5 109"],
};

/** `line` is KIND TIMELINE FIRST LAST TIME. */
function objectsOf(line: string): readonly (readonly [string, Header])[] {
  const [kind, ...numbers] = line.replace("-", "").split(" ");
  const [number = 0, first = 0, last = 0, hours = 0] = numbers.map(Number);
  const writer = "0".repeat(8);
  const extent = { timeline: timelineName(number, "c".repeat(16), writer), first, last, timeMs: hours * HOUR_MS, writer };
  if (kind === "part") {
    return [[partName(extent), { kind, before: "", after: "", anchors: [], saltDigest: "" }]];
  }
  const piece = [pieceName(extent, 1), { kind: "piece" }] as const;
  const pieces = kind === "damaged" ? ["", "lost"] : [""];
  return kind === "unfinished" ? [piece] : [piece, [manifestName(extent), { kind: "manifest", pieces, fileBytes: 0, authRevision: 0 }]];
}

for (const [title, lines] of Object.entries(CASES)) {
  test(title, async (t) => {
    const folder = mkdtempSync(join(tmpdir(), "synod-retention-"));
    t.after(() => rmSync(folder, { recursive: true }));
    const bucket = await openBucket(folder);
    await bucket.put("notes", Buffer.from("not the archiver's"));
    for (const [name, header] of lines.flatMap(objectsOf)) {
      await bucket.put(name, (await encodeObject(name, header)).bytes);
    }
    await new Retention(bucket, (NOW - 100) * HOUR_MS, () => {}).apply(await readCatalog(bucket), NOW * HOUR_MS, () => false);
    const kept = lines.filter((line) => !line.startsWith("-")).flatMap(objectsOf);
    assert.deepEqual(
      (await listAll(bucket, "")).map(({ name }) => name),
      [...kept.map(([name]) => name), "notes"].sort(),
    );
  });
}

test("a clock that jumps ahead expires nothing", async () => {
  const bucket = new MemoryBucket();
  const hours = Math.floor(Date.now() / HOUR_MS);
  for (const [name, header] of [`base 1 5 5 ${hours - 2}`, `base 1 5 5 ${hours - 1}`].flatMap(objectsOf)) {
    await bucket.put(name, (await encodeObject(name, header)).bytes);
  }
  await new Retention(bucket, 24 * HOUR_MS, () => {}).apply(await readCatalog(bucket), (hours + 1000) * HOUR_MS, () => false);
  assert.equal(bucket.objects.size, 4);
});
