/** Reads the archive as `list` and `extract` do, loads each file, and compares it with the model. */
import assert from "node:assert/strict";
import type { Timeline } from "../../src/archive/format/catalog.ts";
import { UNKNOWN_TTL_SECONDS } from "../../src/archive/format/part.ts";
import { completeMsOf, readLastHeaders } from "../../src/archive/read/age.ts";
import { doubtMsOf } from "../../src/archive/read/doubt.ts";
import { nextExpiry } from "../../src/archive/read/expiry.ts";
import { snapshotOf } from "../../src/archive/read/extract.ts";
import { type Gap, gapsOf } from "../../src/archive/read/gaps.ts";
import { type Point, resolvePoint, type Wanted } from "../../src/archive/read/point.ts";
import { type ArchiveReader, openArchive } from "../../src/archive/read/reader.ts";
import { readKeys } from "../../src/archive/read/state.ts";
import { chooseUsers } from "../../src/archive/read/users.ts";
import { verifyArchive } from "../../src/archive/read/verify.ts";
import { MemoryBucket } from "../../src/archive/testing/memory-bucket.ts";
import { hasPrefix } from "../../src/base/compare-bytes.ts";
import { importOf } from "../../src/core/etcd-file/testing/files.ts";
import type { UserListing } from "../../src/core/kv/auth/model.ts";
import { NO_LEASE, type Pair } from "../../src/core/kv/model.ts";
import { CliError } from "../../src/terminal/errors.ts";
import type { History } from "./history.ts";
import { CALM_MS, type Sight, type Stage } from "./stage.ts";

/** The archiver knows the moment of a jump only as well as it looks at its clock. */
const JUMP_DOUBT_MS = 2000;
/** The manual's bound. */
const UNDONE_MS_MAX = 3000;

/** How often each kind of answer was checked. */
export type Tally = Map<string, number>;

type File = Awaited<ReturnType<typeof extract>>;

export function readArchive({ bucket, world }: Stage): Promise<ArchiveReader> {
  const copy = Object.assign(new MemoryBucket(bucket.store.objects), { pageObjects: bucket.store.pageObjects });
  return openArchive(copy, { nowMs: world.clockMs });
}

export async function extract(archive: ArchiveReader, wanted: Wanted) {
  const point = await resolvePoint(archive, wanted);
  const keys = await readKeys(archive, point);
  const chosen = await chooseUsers(archive, point, keys);
  keys.store.loadUsers(chosen.users);
  const { store } = await importOf(
    Buffer.concat(
      Array.from(
        snapshotOf(keys.store, () => {}),
        (piece) => Buffer.from(piece),
      ),
    ),
  );
  const image = store.openHistoryImage();
  return {
    point,
    chosen,
    guessedLeases: keys.guessedLeases,
    store,
    users: image.users,
    pairs: [...image.versions()].filter((pair) => pair !== undefined),
  };
}

export async function checkNewest(stage: Stage): Promise<File> {
  const file = await extract(await readArchive(stage), {});
  checkRevision(stage, file);
  return file;
}

/** The oldest calm time that --keep covers can be restored. */
export async function checkKept(stage: Stage): Promise<void> {
  const { world, lastDamageMs } = stage;
  const sight = stage.sights.find(({ isCalm, trueMs }) => isCalm && trueMs > Math.max(lastDamageMs, stage.keptSinceMs));
  if (sight !== undefined && sight.trueMs < world.nowMs - CALM_MS / 2) {
    checkTime(stage, sight, await orRefusal(extract(await readArchive(stage), { timeMs: sight.clockMs })));
  }
}

/** What `list` says of the archive's age is true now. What it says of the next deletion is noted, and judged when that comes. */
export async function checkList(stage: Stage): Promise<void> {
  const { world, keepMs, isKeepStored } = stage;
  const archive = await readArchive(stage);
  const completeMs = completeMsOf(archive, await readLastHeaders(archive));
  if (completeMs !== undefined) {
    stage.checkRestorable(completeMs, "the age in list");
  }
  if (stage.isCalm) {
    assert.equal(archive.catalog.keepMs, isKeepStored ? keepMs : undefined);
    const nextMs = nextExpiry(archive.catalog)?.atMs ?? Number.POSITIVE_INFINITY;
    // A base that is being copied is not listed yet. After a jump of the clock, a time of day says nothing about age.
    stage.announcedMs = world.steps.length > 0 ? 0 : Math.min(nextMs, world.clockMs + keepMs - CALM_MS);
  }
}

/** Checks `count` revisions of each span that `list` offers, with both ends, and as many times. */
export async function checkArchive(stage: Stage, count: number, tally: Tally): Promise<void> {
  const archive = await readArchive(stage);
  const { world, damage, sights } = stage;
  const note = (what: string): void => void tally.set(what, (tally.get(what) ?? 0) + 1);
  const { timelines } = archive.catalog;
  const isPlanted = (text: string): boolean => [...damage.keys()].some((folder) => text.includes(folder));
  const problems = [...(await verifyArchive(archive, timelines)).problems];
  assert.deepEqual(
    problems.filter((problem) => !isPlanted(problem)),
    [],
    "verify finds only the damage that was done",
  );
  checkGaps(stage, gapsOf(timelines, await readLastHeaders(archive)), timelines, note);
  for (const { timeline, first, last } of timelines.flatMap(({ spans }) => spans)) {
    for (const revision of new Set([first, last, ...Array.from({ length: count }, () => world.int(first, last + 1))])) {
      const file = await orRefusal(extract(archive, { timeline, revision }));
      if (file instanceof CliError) {
        assert.ok(
          [...damage].some(([folder, kind]) => kind === "hidden" && file.message.includes(folder)),
          file.message,
        );
      } else {
        assert.equal(file.point.revision, revision);
        checkRevision(stage, file);
        note(`users ${file.chosen.match}`);
      }
    }
  }
  const nearJumps = sights.filter(({ trueMs }) => world.steps.some(({ atMs }) => Math.abs(trueMs - atMs) < 35_000));
  for (const sight of new Set(
    [nearJumps, sights].flatMap((list) => (list.length === 0 ? [] : Array.from({ length: 5 * count }, () => world.pick(list)))),
  )) {
    const file = await orRefusal(extract(archive, { timeMs: sight.clockMs }));
    const answer = checkTime(stage, sight, file);
    note(answer);
    if (answer === "time may lack writes" && !(file instanceof CliError)) {
      note(await checkRevert(archive, sight, file.point, stage));
    }
  }
}

/** Each revision between two timelines of one history was written in a gap that the commands name. */
function checkGaps({ owners, world }: Stage, gaps: readonly Gap[], timelines: readonly Timeline[], note: (what: string) => void): void {
  for (const [at, { name, log }] of timelines.entries()) {
    const [before, history] = [timelines[at - 1], owners.get(name)];
    if (before?.log.first !== undefined && history === owners.get(before.name) && (log.first ?? 0) > before.last + 1) {
      const gap = gaps.find(({ after }) => after.name === name) ?? assert.fail(`no gap is named before ${name}`);
      const [fromMs = 0] = world.timesShown(gap.fromMs);
      assert.ok(fromMs <= (history?.writtenMsOf(before.last + 1) ?? 0), `the gap before ${name} is said to begin after its first write`);
      note("gap named");
    }
  }
}

/** A revert to that time either is refused, or undoes no write of its prefix that is more than a few seconds older. */
async function checkRevert(archive: ArchiveReader, sight: Sight, point: Point, { world }: Stage): Promise<string> {
  const { history } = sight;
  const { key } = world.pick(history.writes.flat());
  const prefix = key.subarray(0, world.pick([0, key.length]));
  const undone = history.writes.slice(point.revision - 1, sight.revision - 1).flat();
  const oldest = undone.find((pair) => hasPrefix(pair.key, prefix));
  if ((await doubtMsOf(archive, point, prefix)) > 0) {
    assert.ok(!sight.isCalm || world.steps.length > 0, `a revert to the calm time ${new Date(sight.clockMs).toISOString()} is refused`);
    return "revert refused";
  }
  const ageMs = oldest === undefined ? 0 : sight.trueMs - history.writtenMsOf(oldest.modRevision);
  assert.ok(ageMs <= UNDONE_MS_MAX, `a revert undoes revision ${oldest?.modRevision}, which is ${ageMs} ms older than its time`);
  return "revert allowed";
}

function orRefusal(work: Promise<File>): Promise<File | CliError> {
  return work.catch((error) => (error instanceof CliError ? error : Promise.reject(error)));
}

function checkRevision({ owners, wasCutOff }: Stage, file: File): void {
  const {
    point: { timeline, revision },
    pairs,
    store,
    users,
    chosen,
  } = file;
  const history = owners.get(timeline.name) as History;
  const where = `revision ${revision} of ${timeline.name}`;
  assert.equal(store.revision, revision);
  assert.deepEqual(linesOf(pairs), linesOf(history.pairsAt(revision)), where);
  for (const { lease } of pairs.filter((pair) => pair.lease !== NO_LEASE)) {
    const ttl = store.leases.get(lease)?.ttlSeconds;
    assert.ok(
      ttl === history.ttls.get(lease) ||
        (ttl === UNKNOWN_TTL_SECONDS && file.guessedLeases > 0 && (wasCutOff || !history.liveLeases.has(lease))),
      `a lease of ${where}`,
    );
  }
  assert.equal(store.leases.size, new Set(pairs.map(({ lease }) => lease).filter((id) => id !== NO_LEASE)).size, `the leases of ${where}`);
  const then = history.usersAt(revision);
  const [atWrite] = then as [UserListing];
  assert.ok(
    history.users.some(({ listing }) => textOf(listing) === textOf(users)),
    `the users of ${where} are the cluster's`,
  );
  assert.ok(chosen.match !== "same" || then.map(textOf).includes(textOf(users)), `the users of ${where} are called the same`);
  assert.ok(chosen.match !== "newer" || !isOlder(users, atWrite), `the users of ${where} are called newer`);
  const isOpened = then.every(({ isEnabled }) => isEnabled) && !users.isEnabled;
  assert.ok(!isOpened || chosen.opensCluster || chosen.match !== "same", `${where} is open to all without a word`);
}

/** Gives the kind of the answer. */
function checkTime(stage: Stage, sight: Sight, file: File | CliError): string {
  const { world } = stage;
  const where = `${new Date(sight.clockMs).toISOString()}, at revision ${sight.revision}`;
  const isJumpNear = [-JUMP_DOUBT_MS, 0, JUMP_DOUBT_MS].some((ms) => world.timesShown(sight.clockMs + ms).length !== 1);
  if (file instanceof CliError) {
    const isKept = sight.trueMs > stage.keptSinceMs;
    const isLost = sight.trueMs < stage.lastDamageMs;
    assert.ok(!sight.isCalm || !isKept || isLost || isJumpNear, `${where} is refused: ${file.message}`);
    return /clock was wrong/.test(file.message) ? "time refused for the clock" : "time not archived";
  }
  const { revision, completeMs = 0, timeline } = file.point;
  const isExact = completeMs >= sight.clockMs;
  checkRevision(stage, file);
  // Nobody can tell which moment is meant if the clock also showed that time while no archiver looked.
  if (!sight.isCalm && world.timesShown(sight.clockMs).length > 1) {
    return "time shown twice in a fault";
  }
  // Once all before it has expired, a run whose clock was behind from its start looks like an early run and a long downtime.
  if (sight.trueMs < stage.keptSinceMs && file.point.writtenMs < (stage.sights[0]?.clockMs ?? 0) - CALM_MS) {
    return "expired time after a run with a wrong clock";
  }
  assert.equal(stage.owners.get(timeline.name), sight.history, `${where} is of another history`);
  assert.ok(revision <= sight.revision, `${where} has the later revision ${revision}`);
  assert.ok(!isExact || revision === sight.revision, `${where} is called exact at revision ${revision}`);
  assert.ok(!isExact || file.chosen.match !== "same" || textOf(file.users) === textOf(sight.users), `${where} has other users`);
  return isExact ? "time exact" : "time may lack writes";
}

function linesOf(pairs: readonly Pair[]): readonly string[] {
  const lineOf = (pair: Pair): string =>
    [Buffer.from(pair.key), Buffer.from(pair.value), pair.createRevision, pair.modRevision, pair.version, pair.lease].join();
  return pairs
    .filter(({ version }) => version > 0)
    .map(lineOf)
    .sort();
}

function textOf({ isEnabled, revision, users }: UserListing): string {
  return [isEnabled, revision, ...users.map(({ name }) => name).sort()].join();
}

export function isOlder(users: UserListing, than: UserListing): boolean {
  return users.revision < than.revision || (users.revision === than.revision && !users.isEnabled && than.isEnabled);
}
