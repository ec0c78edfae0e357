/** What retention leaves of archives that are laid out by hand. Times are in hours, and the cutoff is at 100. */
import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { type Bucket, listAll } from "../bucket/bucket.ts";
import { BucketFailure } from "../bucket/failure.ts";
import { openBucket } from "../bucket/open.ts";
import { readCatalog } from "../format/catalog.ts";
import { expireName, keepName, manifestName, partName, pieceName, timelineName } from "../format/names.ts";
import { encodeObject, type Header } from "../format/object.ts";
import { keptTimelines, nextExpiry } from "../read/expiry.ts";
import { MemoryBucket } from "../testing/memory-bucket.ts";
import { Retention } from "./retention.ts";
import { checkEndTimelines, RetentionRules, type RulesOptions } from "./retention-rules.ts";
import { newStatus } from "./status.ts";

const HOUR_MS = 3_600_000;
const NOW = 110;
const KEEP_MS = (NOW - 100) * HOUR_MS;
const FOREVER = Number.POSITIVE_INFINITY;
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
  "a named timeline goes once a later one reaches back to the cutoff": ["-base 1 5 5 10", "-part 1 6 9 20", "-named 1", "base 2 3 3 90"],
  "and not before": ["base 1 5 5 10", "part 1 6 9 20", "named 1", "base 2 3 3 101"],
  "nor while it has later times": ["base 1 5 5 10", "part 1 6 9 102", "named 1", "base 2 3 3 90"],
  "an ended timeline keeps its last base and the log after it": [
    ...["-base 1 5 5 10", "-part 1 6 8 15", "base 1 9 9 20", "part 1 9 12 30"],
    ...["base 2 30 30 90", "part 2 31 31 91"],
  ],
  "each of several ended timelines keeps its last state, even one that has lost its manifest": [
    ...["base 1 5 5 10", "-unfinished 1 6 6 11", "unfinished 2 6 6 15", "base 3 7 7 20", "part 3 8 8 21", "base 4 20 20 30"],
    ...["part 5 25 25 40", "base 6 30 30 90", "part 6 31 31 91"],
  ],
  "to name a timeline lets no earlier one expire": ["base 1 5 5 10", "-base 2 7 7 20", "-named 2", "base 3 3 3 90"],
  "an unfinished base goes when nobody can still be writing it": ["base 1 5 5 10", "-unfinished 1 5 5 103", "unfinished 1 5 5 109"],
};

const nameOf = (number: number) => timelineName(number, "c".repeat(16), "0".repeat(8));

/** `line` is KIND TIMELINE FIRST LAST TIME. Resolves to the names. */
async function write(bucket: Bucket, line: string): Promise<readonly string[]> {
  const [kind, ...numbers] = line.replace(/^-/, "").split(" ");
  const [number = 0, first = 0, last = 0, hours = 0] = numbers.map(Number);
  const extent = { timeline: nameOf(number), first, last, timeMs: hours * HOUR_MS, writer: "0".repeat(8) };
  const put = async (name: string, header: Header): Promise<string> => {
    const { bytes, checksum } = await encodeObject(name, header);
    await bucket.put(name, bytes);
    return checksum;
  };
  if (kind === "named") {
    await bucket.put(expireName(extent.timeline), new Uint8Array());
    return [expireName(extent.timeline)];
  }
  if (kind === "part") {
    await put(partName(extent), { kind, before: "", after: "", anchors: [], saltDigest: "" });
    return [partName(extent)];
  }
  const checksum = await put(pieceName(extent, 1), { kind: "piece" });
  if (kind === "unfinished") {
    return [pieceName(extent, 1)];
  }
  await put(manifestName(extent), { kind: "manifest", pieces: [kind === "damaged" ? "other" : checksum], fileBytes: 0, authRevision: 0 });
  return [pieceName(extent, 1), manifestName(extent)];
}

/** The retention of one run of an archiver. */
function runWith(bucket: Bucket, flags: Partial<RulesOptions>, { hours = NOW, recordedHours = NOW } = {}) {
  const [log, status]: [string[], ReturnType<typeof newStatus>] = [[], newStatus()];
  const clock = { now: () => ({ timeMs: hours * HOUR_MS, steadyMs: 0, writer: "" }), recordedMs: () => recordedHours * HOUR_MS };
  const common = { bucket, note: (text: string) => log.push(text), warn: (text: string) => log.push(`Warning: ${text}`) };
  const rules = new RetentionRules({ ...common, endTimelines: [], ...flags });
  const retention = new Retention({ ...common, rules, clock, status, manifests: new Map(), verdicts: new Map() });
  return { log, status, rules, apply: () => retention.apply(new AbortController().signal) };
}

function apply(bucket: Bucket, times = {}): Promise<void> {
  return runWith(bucket, { keepMs: KEEP_MS }, times).apply();
}

async function archiveOf(...lines: readonly string[]): Promise<MemoryBucket> {
  const bucket = new MemoryBucket();
  await Promise.all(lines.map((line) => write(bucket, line)));
  return bucket;
}

const basesOf = async (bucket: Bucket) => (await readCatalog(bucket)).timelines.flatMap(({ bases }) => bases.map(({ last }) => last));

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

test("a run without --keep follows the stored value, which only a flag changes", async () => {
  const bucket = await archiveOf("base 1 5 5 10", "base 1 6 6 50", "base 1 7 7 90");
  const run = async (keepMs?: number) => {
    const one = runWith(bucket, { keepMs }, { hours: 1000, recordedHours: 1000 });
    await one.rules.save(nameOf(1), false);
    await one.apply();
    return one;
  };
  assert.match((await run()).log.join(), /^Warning: The archive stores no --keep/);
  assert.deepEqual((await run(FOREVER)).log, ["The archive keeps everything."]);
  assert.deepEqual((await run()).log, []);
  assert.deepEqual(await basesOf(bucket), [5, 6, 7]);
  const shorter = await run(930 * HOUR_MS);
  assert.deepEqual(shorter.log, [
    "The archive keeps 38 d 18 h, in place of everything.",
    `Deleting timeline ${nameOf(1)} before its base at revision 6 of 1970-01-03T02:00:00.000Z, which is older than --keep (38 d 18 h).`,
  ]);
  assert.equal((await run()).status.keepMs, 930 * HOUR_MS);
  const longer = await run(FOREVER);
  await shorter.apply();
  assert.equal(shorter.status.keepMs, FOREVER, "an archiver that still runs follows the later value");
  await runWith(bucket, { keepMs: HOUR_MS }).rules.save(nameOf(1), false);
  await longer.apply();
  assert.deepEqual(await basesOf(bucket), [6, 7], "but never below its own flag");
  assert.deepEqual([(await listAll(bucket, "keep/")).length, (await readCatalog(bucket)).foreign], [1, []]);
});

test("a new archive stores 7 days, unless another archiver stores a flag at that moment", async () => {
  const [alone, shared] = [new MemoryBucket(), new MemoryBucket()];
  const first = runWith(alone, {});
  await Promise.all([first.rules.save(nameOf(1), true), first.apply()]);
  assert.deepEqual(first.log, ["The archive keeps 7 d."]);
  assert.equal((await readCatalog(alone)).keepMs, 168 * HOUR_MS);
  await Promise.all([undefined, HOUR_MS, 2 * HOUR_MS].map((keepMs) => runWith(shared, { keepMs }).rules.save(nameOf(1), true)));
  assert.deepEqual([shared.objects.size, (await readCatalog(shared)).keepMs], [3, 2 * HOUR_MS]);
});

test("--end-timeline takes a name or a number, and the archive remembers it", async () => {
  const bucket = await archiveOf("base 1 5 5 10", "base 2 6 6 20", "base 3 7 7 30", "base 4 8 8 90");
  const naming = runWith(bucket, { keepMs: KEEP_MS, endTimelines: ["1", nameOf(3), nameOf(4)] });
  await naming.rules.save(nameOf(4), false);
  assert.match(naming.log.join(), /--end-timeline 000004-\S+ names no timeline that has ended/);
  const later = runWith(bucket, {});
  await later.apply();
  assert.deepEqual([await basesOf(bucket), later.status.keptTimelines], [[6, 8], 1]);
  assert.deepEqual(later.log, [
    `Warning: The last state of timeline ${nameOf(2)} is kept beyond --keep. To delete it, add --end-timeline ${nameOf(2)}.`,
    ...[1, 3].map((number) => `Deleting all of timeline ${nameOf(number)}, which is older than --keep (10 h).`),
  ]);
});

test("--end-timeline refuses what never was a timeline, and a number that may mean one that goes on", () => {
  checkEndTimelines(["1", "000002", nameOf(1), nameOf(3)], [nameOf(2), nameOf(3)]);
  assert.throws(() => checkEndTimelines(["2"], [nameOf(2)]), { message: /no later timeline/, hint: `--end-timeline ${nameOf(2)}` });
  assert.throws(() => checkEndTimelines(["2"], [nameOf(2), nameOf(2).replace(/.$/, "f"), nameOf(3)]), /several timelines/);
  for (const text of ["nonsense", "0", "3", "1e0", nameOf(2).slice(0, -1)]) {
    assert.throws(() => checkEndTimelines([text], [nameOf(2)]), { exitCode: 128, message: /has no such timeline/ }, text);
  }
});

test("list announces each deletion for the hour at which retention makes it", async () => {
  const bucket = await archiveOf("base 1 5 5 10", "base 1 6 6 20", "base 2 7 7 30", "named 2", "base 3 8 8 40", "base 3 9 9 50");
  assert.equal(nextExpiry(await readCatalog(bucket)), undefined);
  await bucket.put(keepName({ number: 1, keepMs: KEEP_MS }), new Uint8Array());
  const left: number[][] = [];
  for (let next = nextExpiry(await readCatalog(bucket)); next !== undefined; next = nextExpiry(await readCatalog(bucket))) {
    for (const hours of [next.atMs / HOUR_MS - 1, next.atMs / HOUR_MS]) {
      await runWith(bucket, {}, { hours, recordedHours: hours }).apply();
      left.push(await basesOf(bucket));
    }
    assert.notDeepEqual(left.at(-1), left.at(-2));
  }
  assert.deepEqual(left.map(String), ["5,6,7,8,9", "6,7,8,9", "6,7,8,9", "6,8,9", "6,8,9", "6,9"]);
  assert.deepEqual(keptTimelines(await readCatalog(bucket)), [nameOf(1)]);
});
