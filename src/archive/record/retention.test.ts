/** What retention leaves of archives that are laid out by hand. Times are in hours, and the cutoff is at 100. */
import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { type Bucket, listAll } from "../bucket/bucket.js";
import { BucketFailure } from "../bucket/failure.js";
import { openBucket } from "../bucket/open.js";
import { manifestName, partName, pieceName, timelineName } from "../format/names.js";
import { type Cause, encodeObject, type Header } from "../format/object.js";
import { MemoryBucket } from "../testing/memory-bucket.js";
import { Retention } from "./retention.js";

const HOUR_MS = 3_600_000;
const NOW = 110;
const LOCKED = new BucketFailure("refused", "it is locked");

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
  "the end of a timeline stays if the next one began without a comparison": [
    ...["-base 1 5 5 10", "-part 1 6 8 15", "base 1 9 9 20", "part 1 9 12 30"],
    ...["base 2 30 30 90", "part 2 31 31 91 recipients"],
  ],
  "of several such ends the first and the last stay, of those that have a base": [
    ...["base 1 5 5 10", "-unfinished 2 6 6 15", "-base 3 7 7 20", "-part 3 8 8 21 damage", "base 4 20 20 30", "part 4 21 21 31 gap"],
    ...["-part 5 25 25 40 gap", "base 6 30 30 90", "part 6 31 31 91 gap"],
  ],
  "none stays from before the operator let another history in": [
    ...["-base 1 5 5 10", "-base 2 7 7 20", "-part 2 8 8 21 gap"],
    ...["base 3 3 3 90", "part 3 4 4 91 other-history"],
  ],
  "an unfinished base goes when nobody can still be writing it": ["base 1 5 5 10", "-unfinished 1 5 5 103", "unfinished 1 5 5 109"],
};

/** `line` is KIND TIMELINE FIRST LAST TIME, and for a part perhaps CAUSE. Resolves to the names. */
async function write(bucket: Bucket, line: string): Promise<readonly string[]> {
  const [kind, ...numbers] = line.replace(/^-/, "").split(" ");
  const [number = 0, first = 0, last = 0, hours = 0] = numbers.map(Number);
  const writer = "0".repeat(8);
  const extent = { timeline: timelineName(number, "c".repeat(16), writer), first, last, timeMs: hours * HOUR_MS, writer };
  const put = async (name: string, header: Header): Promise<string> => {
    const { bytes, checksum } = await encodeObject(name, header);
    await bucket.put(name, bytes);
    return checksum;
  };
  if (kind === "part") {
    await put(partName(extent), { kind, before: "", after: "", anchors: [], saltDigest: "", cause: numbers[4] as Cause | undefined });
    return [partName(extent)];
  }
  const checksum = await put(pieceName(extent, 1), { kind: "piece" });
  if (kind === "unfinished") {
    return [pieceName(extent, 1)];
  }
  await put(manifestName(extent), { kind: "manifest", pieces: [kind === "damaged" ? "other" : checksum], fileBytes: 0, authRevision: 0 });
  return [pieceName(extent, 1), manifestName(extent)];
}

function apply(bucket: Bucket, { hours = NOW, recordedHours = NOW } = {}): Promise<void> {
  const clock = { now: () => ({ timeMs: hours * HOUR_MS, steadyMs: 0, writer: "" }), recordedMs: () => recordedHours * HOUR_MS };
  const options = { bucket, clock, keepMs: (NOW - 100) * HOUR_MS, manifests: new Map(), verdicts: new Map(), warn: () => {} };
  return new Retention(options).apply(new AbortController().signal);
}

for (const [title, lines] of Object.entries(CASES)) {
  test(title, async (t) => {
    const folder = mkdtempSync(join(tmpdir(), "synod-retention-"));
    t.after(() => rmSync(folder, { recursive: true }));
    for (const bucket of [await openBucket(folder), new MemoryBucket()]) {
      await bucket.put("notes", Buffer.from("not the archiver's"));
      const kept = ["notes"];
      for (const line of lines) {
        kept.push(...(await write(bucket, line)).filter(() => !line.startsWith("-")));
      }
      await apply(bucket);
      assert.deepEqual(
        (await listAll(bucket, "")).map(({ name }) => name),
        kept.sort(),
      );
    }
  });
}

test("under a lock that outlasts --keep, the log goes with its bases", async () => {
  const bucket = new MemoryBucket();
  const lines = ["base 1 5 5 10", "part 1 6 9 20", "part 1 10 12 30", "base 1 11 11 60", "part 1 13 20 70", "base 1 15 15 90"];
  const names = await Promise.all(lines.map((line) => write(bucket, line)));
  const unlocked = names.slice(0, 3).flat();
  bucket.delete = async (name) => void (unlocked.includes(name) ? bucket.objects.delete(name) : await Promise.reject(LOCKED));
  await assert.rejects(apply(bucket), { kind: "unavailable", message: /old objects stay/ });
  assert.deepEqual([...bucket.objects.keys()].sort(), names.slice(2).flat().sort());
});

test("a base expires only by both clocks", async () => {
  const bucket = new MemoryBucket();
  await write(bucket, "base 1 5 5 105");
  await write(bucket, "base 1 5 5 106");
  await apply(bucket, { hours: 1000 });
  await apply(bucket, { recordedHours: 1000 });
  assert.equal(bucket.objects.size, 4);
  await apply(bucket, { hours: 1000, recordedHours: 1000 });
  assert.equal(bucket.objects.size, 2);
});
