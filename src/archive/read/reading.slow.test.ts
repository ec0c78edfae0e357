/** Never a wrong restore: reads made-up archives, whole and with each kind of harm, and compares with what their history says. */
import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { test } from "node:test";
import { Decrypter, generateIdentity, identityToRecipient } from "age-encryption";
import { importOf } from "../../core/etcd-file/testing/files.ts";
import type { Pair } from "../../core/kv/model.ts";
import { CliError } from "../../terminal/errors.ts";
import { readTail } from "../format/catalog.ts";
import { type Decrypt, type Encrypt, encryptTo } from "../format/encryption.ts";
import { HEAD } from "../format/names.ts";
import { findStart } from "../record/start.ts";
import { msAt, Story, ttlOf } from "../testing/archives.ts";
import { MemoryBucket } from "../testing/memory-bucket.ts";
import { type Change, changesOf } from "./changes.ts";
import { snapshotOf } from "./extract.ts";
import { describePoint, resolvePoint, type Wanted } from "./point.ts";
import { openArchive } from "./reader.ts";
import { BrokenLog } from "./replay.ts";
import { readKeys, readState } from "./state.ts";
import { chooseUsers } from "./users.ts";
import { hasExpiredSince, verifyArchive } from "./verify.ts";

async function newKey(): Promise<{ readonly encrypt: Encrypt; readonly decrypt: Decrypt }> {
  const identity = await generateIdentity();
  const decrypter = new Decrypter();
  decrypter.addIdentity(identity);
  return { encrypt: await encryptTo([await identityToRecipient(identity)]), decrypt: (bytes) => decrypter.decrypt(bytes) };
}

/** Bases at 5 and 22, and the log from 4 to 35. */
async function usual(encrypt?: Encrypt) {
  const bucket = new MemoryBucket();
  const story = new Story(bucket, { encrypt });
  const bases = [await story.base(4, 5), await story.base(19, 22)] as const;
  const parts = [await story.part(4, 12), await story.part(13, 20), await story.part(21, 28), await story.part(29, 35)] as const;
  await story.head(22, 35);
  return { bucket, story, bases, parts };
}

function linesOf(pairs: Iterable<Pair | undefined>, ttl: (pair: Pair) => number | undefined): readonly string[] {
  const line = (pair: Pair): string =>
    [Buffer.from(pair.key), Buffer.from(pair.value), pair.createRevision, pair.modRevision, pair.version, pair.lease, ttl(pair)].join();
  return [...pairs].flatMap((pair) => (pair === undefined || pair.version === 0 ? [] : line(pair))).sort();
}

/** Extracts a file, loads it, and asserts that it is what `story` had at its revision. */
async function restore(
  bucket: MemoryBucket,
  story: Story,
  wanted: Wanted,
  { decrypt = undefined as Decrypt | undefined, prefix = "", memoryBytesMax = Number.POSITIVE_INFINITY } = {},
) {
  const warnings: string[] = [];
  const archive = await openArchive(bucket, { decrypt, memoryBytesMax, warn: (text) => warnings.push(text) });
  const point = await resolvePoint(archive, wanted);
  const pieces = snapshotOf(await readState(archive, point, Buffer.from(prefix)), () => {});
  const { store } = await importOf(Buffer.concat(Array.from(pieces, (piece) => Buffer.from(piece))));
  const expected = story.pairsAt(point.revision).filter(({ key }) => String(key).startsWith(prefix));
  assert.equal(store.revision, point.revision);
  assert.deepEqual(
    linesOf(store.openHistoryImage().versions(), ({ lease }) => store.leases.get(lease)?.ttlSeconds),
    linesOf(expected, ({ lease }) => (lease === 0n ? undefined : ttlOf(lease))),
  );
  return { ...point, warnings: warnings.join("\n"), store };
}

async function problemsOf(bucket: MemoryBucket, decrypt?: Decrypt): Promise<string> {
  const archive = await openArchive(bucket, { decrypt });
  return [...(await verifyArchive(archive, archive.catalog.timelines)).problems].join("\n");
}

function flipped(bytes: Uint8Array, at = bytes.length >> 1): Uint8Array {
  return Uint8Array.from(bytes, (byte, index) => (index === at ? byte ^ 1 : byte));
}

test("each revision is restored with its leases, and so is a prefix alone", async () => {
  const { bucket, story } = await usual();
  for (let revision = 5; revision <= 35; revision++) {
    assert.equal((await restore(bucket, story, { revision })).warnings, "");
  }
  const newest = await restore(bucket, story, {}, { prefix: "b/" });
  assert.deepEqual([newest.revision, newest.store.stats().keys], [35, 2]);
  assert.equal(newest.store.leases.get(24n as Pair["lease"]), undefined, "a lease of the log without keys is left out");
});

test("a restore needs memory for the live keys, not for the log", async () => {
  const bucket = new MemoryBucket();
  const story = new Story(bucket, { valueBytes: 2 ** 20 });
  await story.base(12);
  for (let first = 13; first < 60; first += 4) {
    await story.part(first, first + 3);
  }
  for (const revision of [41, 59]) {
    await restore(bucket, story, { revision }, { memoryBytesMax: 16 * 2 ** 20 });
  }
  await assert.rejects(restore(bucket, story, { revision: 59 }, { memoryBytesMax: 2 * 2 ** 20 }), /more than the 2 MiB of memory/);
});

test("an empty cluster is restored from a base alone", async () => {
  const bucket = new MemoryBucket();
  const story = new Story(bucket);
  await story.base(1);
  await story.head(1, 1, 100);
  assert.equal((await restore(bucket, story, { timeMs: msAt(50) })).revision, 1);
});

test("a time gives the last revision that had arrived, and says what may be missing", async () => {
  const { bucket, story } = await usual();
  await story.head(22, 35, 500);
  const at = (seconds: number) => restore(bucket, story, { timeMs: msAt(seconds) });
  for (const [seconds, revision] of [
    [5.5, 5],
    [12.5, 12],
    [13.4, 12],
    [13.5, 13],
    [21.7, 21],
    [400, 35],
  ] as const) {
    assert.equal((await at(seconds)).revision, revision, `second ${seconds}`);
  }
  assert.match(describePoint(await at(13.4)), /^Revision 12 .* by 2026-03-01T00:00:12.500Z.\n.* may lack those of the 400 ms before.$/);
  assert.match(describePoint(await at(12.7)), /exactly the state at 2026-03-01T00:00:12.700Z/);
  assert.match(describePoint(await at(400)), /exactly/);
  await assert.rejects(at(5), { message: /is before all .* The first good revision is 5, as of/, hint: /^--rev 5\n/ });
  await assert.rejects(at(501), { message: /is after the archive's end. The last good revision is 35,/, hint: /^--rev 35\n/ });
  await assert.rejects(restore(bucket, story, { revision: 4 }), /The first good revision is 5/);
  await assert.rejects(restore(bucket, story, { revision: 36 }), /The last good revision is 35/);
});

test("a time is refused where the archiver's clock was wrong, but not where a second archiver lagged", async () => {
  const withClock = async (...laterSeconds: readonly number[]) => {
    const bucket = new MemoryBucket();
    const story = new Story(bucket);
    await story.base(5);
    for (const [at, seconds] of laterSeconds.entries()) {
      await new Story(bucket, { laterSeconds: seconds }).part(6 + 10 * at, 15 + 10 * at, `0000000${at}`);
    }
    return async (seconds: number) => (await restore(bucket, story, { timeMs: msAt(seconds) })).revision;
  };
  const refusal = { message: /clock was wrong/, hint: /^--rev/ };
  const behind = await withClock(0, 1000, 500, 3000);
  await assert.rejects(behind(600), refusal);
  await assert.rejects(behind(2000), refusal);
  assert.deepEqual([await behind(10.7), await behind(3040.7)], [10, 40]);
  const ahead = await withClock(0, 9000, 1000);
  await assert.rejects(ahead(500), refusal);
  const { bucket, story } = await usual();
  await new Story(bucket, { lagSeconds: 1000 }).part(10, 17, "0000000b");
  await new Story(bucket, { lagSeconds: 1000 }).part(18, 17, "0000000b");
  assert.equal((await restore(bucket, story, { timeMs: msAt(25.7) })).revision, 25);
});

test("an archiver without a recipient is refused while any part or base shows that the archive is encrypted", async () => {
  const { bucket, story, parts } = await usual((await newKey()).encrypt);
  const cluster = {
    clusterId: "00000000000000c1",
    revision: 35,
    asked: { timeMs: 0, steadyMs: 0, writer: "0000000b" },
    users: [35, 0, 0, 2],
  } as const;
  const options = { bucket, recipients: [], endTimelines: [], oldest: 0 };
  for (const name of parts.toReversed()) {
    await bucket.put(name, new Uint8Array());
    await assert.rejects(
      findStart({ names: [story.timeline], newest: await readTail(bucket, story.timeline) }, cluster, options),
      /is encrypted, and no recipient/,
    );
  }
});

for (const isEncrypted of [false, true]) {
  test(`each object harmed in turn gives the right state or the last good revision${isEncrypted ? ", encrypted" : ""}`, async () => {
    const { encrypt, decrypt } = isEncrypted ? await newKey() : { encrypt: undefined, decrypt: undefined };
    const { bucket: whole, story, bases, parts } = await usual(encrypt);
    const harms: Readonly<Record<string, (bytes: Uint8Array) => Uint8Array | undefined>> = {
      removed: () => undefined,
      flipped,
      "replaced by another": (bytes) => [...whole.objects.values()].findLast((other) => other !== bytes && other.length > 500),
    };
    for (const [name, bytes] of whole.objects) {
      for (const [harm, change] of Object.entries(harms)) {
        const bucket = new MemoryBucket(whole.objects);
        const changed = change(bytes);
        await (changed === undefined ? bucket.delete(name) : bucket.put(name, changed));
        const refused: string[] = [];
        for (const [label, wanted] of Object.entries({ early: { revision: 15 }, timed: { timeMs: msAt(25.7) }, newest: {} })) {
          const result = await restore(bucket, story, wanted, { decrypt }).catch((error: unknown) => error);
          if (result instanceof CliError) {
            refused.push(label);
            const good = /good revision is (\d+)/.exec(result.message)?.[1];
            assert.ok(good !== undefined || /No earlier revision/.test(result.message), result.message);
            await (good === undefined ? undefined : restore(bucket, story, { revision: Number(good) }, { decrypt }));
          } else {
            assert.equal((result as { revision: number }).revision, { early: 15, timed: 25, newest: 35 }[label], String(result));
          }
        }
        // The second base holds revision 19, so it needs the part that ends with 20.
        const needs = [["early"], ["early", "timed", "newest"], ["timed", "newest"], ["newest"]][parts.indexOf(name)];
        assert.deepEqual(refused, needs ?? (name.startsWith(bases[0].slice(0, -"manifest".length)) ? ["early"] : []), `${name} ${harm}`);
        // A first base without its manifest is what retention leaves for a moment.
        const isUnseen = name === HEAD || (name === bases[0] && harm === "removed");
        assert.equal((await problemsOf(bucket)) === "", isUnseen, `verify without a key: ${name} ${harm}`);
      }
    }
  });
}

test("an older base serves for a damaged one, with a warning", async () => {
  const { bucket, story, bases } = await usual();
  const piece = bases[1].replace("manifest", "000002");
  await bucket.put(piece, flipped(bucket.objects.get(piece) as Uint8Array));
  assert.match((await restore(bucket, story, {})).warnings, /000002 is damaged.* The base at revision 5 serves instead/);
  await bucket.delete(piece);
  assert.match((await restore(bucket, story, {})).warnings, /incomplete: .*000002 is missing/);
  await bucket.delete(bases[1]);
  assert.match((await restore(bucket, story, {})).warnings, /the base of .* at revision 22 is missing/);
});

test("without marks in the log, as from 0.3.0, users come from the next base that has changes, or are called unknown", async () => {
  const { bucket, story } = await usual();
  await story.base(30, 30, { authRevision: 7, hasAuth: false });
  await story.base(33, 33, { authRevision: 8, hasAuth: false });
  const archive = await openArchive(bucket);
  const usersAt = async (revision: number) => {
    const point = await resolvePoint(archive, { revision });
    const { match, users } = await chooseUsers(archive, point, await readKeys(archive, point));
    return `${match} ${users.revision}`;
  };
  const expected = ["newer 7", "same 7", "newer 8", "same 8", "unknown 8"];
  assert.deepEqual(await Promise.all([29, 30, 31, 33, 35].map(usersAt)), expected);
  assert.equal(await usersAt(15), "same 1");
});

test("a time at which one of two archivers was away is answered by the other", async () => {
  const bucket = new MemoryBucket();
  const story = new Story(bucket);
  await story.base(5);
  await story.part(6, 10);
  await story.part(6, 30, "0000000b");
  await story.part(31, 35);
  assert.equal((await restore(bucket, story, { timeMs: msAt(15.7) })).revision, 15);
});

test("users are never taken from a later base that has authentication off", async () => {
  const { bucket, story } = await usual();
  await story.base(25, 25, { authRevision: 7, hasAuth: true });
  await story.base(33, 33, { authRevision: 8, hasAuth: false });
  const archive = await openArchive(bucket);
  const point = await resolvePoint(archive, { revision: 30 });
  assert.equal((await chooseUsers(archive, point, await readKeys(archive, point))).users.isEnabled, true);
});

test("verify can tell what retention deleted meanwhile from what was lost", async () => {
  const { bucket, bases, parts } = await usual();
  const archive = await openArchive(bucket);
  await bucket.delete(parts[2]);
  assert.equal(await hasExpiredSince(archive), false);
  await bucket.delete(bases[0]);
  assert.equal(await hasExpiredSince(archive), true);
});

test("list and extract know of a piece that is cut short", async () => {
  const { bucket, story, bases } = await usual();
  await bucket.put(bases[1].replace("manifest", "000002"), new Uint8Array());
  assert.match(String((await openArchive(bucket)).catalog.timelines[0]?.losses), /000002 is damaged: it has 0 bytes$/);
  await restore(bucket, story, {});
});

test("a small step back of the clock refuses only the times that it showed twice", async () => {
  const bucket = new MemoryBucket();
  const story = new Story(bucket);
  await story.base(5);
  await story.part(6, 20);
  await new Story(bucket, { laterSeconds: -4 }).part(21, 22, "0000000b");
  await new Story(bucket, { laterSeconds: -4 }).part(23, 40, "0000000b");
  const at = async (seconds: number) => (await restore(bucket, story, { timeMs: msAt(seconds) })).revision;
  await assert.rejects(at(18.7), /clock was wrong/);
  assert.deepEqual([await at(15.7), await at(22.7)], [15, 26]);
});

test("without a head, the newest revision comes with a warning", async () => {
  const { bucket, story } = await usual();
  await bucket.delete(HEAD);
  assert.match((await restore(bucket, story, {})).warnings, /head is missing/);
});

test("a part under a name that claims more is refused", async () => {
  const { bucket, story, parts } = await usual();
  await bucket.put(parts[3].replace("0035-", "0036-"), bucket.objects.get(parts[3]) as Uint8Array);
  await bucket.delete(parts[3]);
  await assert.rejects(restore(bucket, story, {}), /it was written as .* The last good revision is 28$/);
});

test("a second archiver's parts stand in for damaged ones, unless they are of another history", async () => {
  const { bucket, story, parts } = await usual();
  await story.part(18, 25, "0000000b");
  await story.part(26, 31, "0000000b");
  assert.equal(await problemsOf(bucket), "");
  const forked = new MemoryBucket(bucket.objects);
  await bucket.put(parts[2], new Uint8Array());
  assert.match((await restore(bucket, story, {})).warnings, /is damaged.* Other parts hold the same revisions/);
  await new Story(forked, { forkAt: 32 }).part(30, 34, "0000000c");
  await assert.rejects(restore(forked, story, {}), /are of different histories. The last good revision is 31$/);
  await restore(forked, story, { revision: 31 });
  assert.match(await problemsOf(forked), /different histories/);
});

test("a revision in two timelines is restored only if they agree, and a gap between them is refused", async () => {
  const { bucket, story } = await usual();
  const restored = new Story(bucket, { number: 2, forkAt: 31, laterSeconds: 100 });
  await restored.base(25);
  await restored.part(26, 33);
  await restored.head(25, 33);
  assert.equal((await restore(bucket, restored, {})).revision, 33);
  await restore(bucket, story, { revision: 30 });
  assert.match((await restore(bucket, story, { revision: 35 })).warnings, /not the newest timeline/);
  await assert.rejects(restore(bucket, story, { revision: 20 }), { message: /went back/, hint: /^--timeline 000001-/ });
  await assert.rejects(restore(bucket, story, { revision: 31 }), {
    message: /in 2 timelines/,
    hint: /--timeline 000001-.*\nor --timeline 000002-/,
  });
  await restore(bucket, story, { revision: 31, timeline: "1" });
  await restore(bucket, restored, { revision: 31, timeline: restored.timeline });
  await restore(bucket, story, { timeMs: msAt(32) });
  await restore(bucket, restored, { timeMs: msAt(132) });
  await assert.rejects(restore(bucket, story, { timeMs: msAt(80) }), /in a gap .* last good revision is 35,.* next good revision is 25,/);
  await assert.rejects(restore(bucket, story, { timeline: "3" }), /no timeline 3/);
  for (const name of [...bucket.objects.keys()].filter((one) => one.startsWith(restored.timeline))) {
    await bucket.delete(name);
  }
  await assert.rejects(restore(bucket, story, {}), {
    message: /is missing. The last good revision is 35$/,
    hint: /^--rev 35 --timeline 000001-/,
  });
});

test("a time at which a write had reached only one of two archivers that began at once is restored, if they agree on it", async () => {
  for (const founder of ["00000001", "0000000b"]) {
    const { bucket, story } = await usual();
    const slower = new Story(bucket, { founder, laterSeconds: 0.2, forkAt: 25 });
    await slower.base(10);
    await slower.part(11, 30);
    assert.equal((await restore(bucket, story, { timeMs: msAt(24.6) })).revision, 24);
    await assert.rejects(restore(bucket, story, { timeMs: msAt(25.6) }), /2 timelines were recorded at .* their keys differ/);
  }
});

test("of two clusters that were recorded at once, the user must choose", async () => {
  const { bucket, story } = await usual();
  const other = new Story(bucket, { number: 2, clusterId: "00000000000000c2", forkAt: 2 });
  await other.base(10);
  await other.part(11, 30);
  for (const wanted of [{}, { timeMs: msAt(20) }, { revision: 20 }]) {
    await assert.rejects(restore(bucket, story, wanted), { hint: /--timeline 000002-00000000000000c2/ });
    await restore(bucket, story, { ...wanted, timeline: "1" });
  }
});

test("a missing key, a wrong key, a newer format and an empty bucket each have their remedy", async () => {
  const { encrypt, decrypt } = await newKey();
  const { bucket, story, parts } = await usual(encrypt);
  await assert.rejects(restore(bucket, story, {}), { message: /is encrypted/, hint: /^--identity/ });
  await assert.rejects(restore(bucket, story, {}, await newKey()), {
    message: /the key does not open it/,
    hint: /^--identity.*archive list/s,
  });
  const makeNewer = (name: string) => {
    const text = Buffer.from(bucket.objects.get(name) as Uint8Array).toString("latin1", 0, (bucket.objects.get(name)?.length ?? 0) - 32);
    const bytes = Buffer.from(text.replace(/"format":\d+/, '"format":99'), "latin1");
    return bucket.put(name, Buffer.concat([bytes, createHash("sha256").update(bytes).digest()]));
  };
  await makeNewer(parts[3]);
  await assert.rejects(restore(bucket, story, {}, { decrypt }), { message: /format 99.* last good revision is 28$/, hint: /release/ });
  await makeNewer(HEAD);
  await assert.rejects(openArchive(bucket), { message: /format 99/, hint: /release/ });
  await assert.rejects(openArchive(new MemoryBucket([["notes.txt", new Uint8Array()]])), /no archive at memory, only .* notes.txt/);
});

test("only with the key, verify finds a base that does not follow from the log", async () => {
  const { encrypt, decrypt } = await newKey();
  const { bucket } = await usual(encrypt);
  const archive = await openArchive(bucket, { decrypt });
  const { problems, rebuilt, objects } = await verifyArchive(archive, archive.catalog.timelines);
  assert.deepEqual([problems.size, rebuilt, objects], [0, 1, 10]);
  const wrong = await new Story(bucket, { forkAt: 33, encrypt }).base(33);
  assert.equal(await problemsOf(bucket), "");
  assert.equal(await problemsOf(bucket, decrypt), `${wrong} differs from the base before it plus the log`);
});

test("changes sums up each revision of a prefix and a time, and goes on after a break", async () => {
  const { bucket, parts } = await usual();
  const lineOf = ({ revision, puts, deletes, prefix }: Change): string => `${revision} +${puts} -${deletes} ${Buffer.from(prefix)}`;
  const changes = async (prefix: string, since: number, until: number): Promise<readonly string[]> => {
    const archive = await openArchive(bucket);
    const lines: string[] = [];
    for (const timeline of archive.catalog.timelines) {
      for await (const found of changesOf(archive, timeline, { prefix: Buffer.from(prefix), sinceMs: msAt(since), untilMs: msAt(until) })) {
        lines.push(...(found instanceof BrokenLog ? [`broken after ${found.goodLast}`] : found.map(lineOf)));
      }
    }
    return lines;
  };
  assert.deepEqual(await changes("", 19, 21.2), ["19 +1 -0 b/5", "20 +0 -5 a/", "21 +1 -0 a/0"]);
  await bucket.delete(parts[1]);
  assert.deepEqual(await changes("b/6", 0, 99), ["6 +1 -0 b/6", "broken after 12", "27 +1 -0 b/6", "34 +1 -0 b/6"]);
});
