/** Which writes of the log bypass the page cache, seen in the flags of the descriptors that they go to. */
import assert from "node:assert/strict";
import fs from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { DISK_TMPDIR } from "../../base/testing/run-settings.ts";
import { writeAt } from "../../core/storage/directory/layout.ts";
import { openStorage } from "../../core/storage/storage.ts";
import { commandsBatch } from "../../paxos/terms/batch.ts";
import { slot } from "../../paxos/terms/ids.ts";
import { alignedBytes, isAligned } from "./aligned-memory.ts";
import { FlushPace } from "./flush-pace.ts";
import { addressOf } from "./libc.ts";
import { NodeClock } from "./node-clock.ts";
import { NodeFileSystem } from "./node-file-system.ts";
import { NodeRandom } from "./node-random.ts";

const BLOCK = 4096;
const { O_CREAT, O_DIRECT, O_DSYNC, O_RDWR } = fs.constants;
const DIRECT = O_DIRECT | O_DSYNC;
const newFolder = () => fs.mkdtempDisposableSync(join(DISK_TMPDIR, "synod-test-"));

function hasDirectWrites(): boolean {
  using folder = newFolder();
  try {
    fs.closeSync(fs.openSync(join(folder.path, "file"), O_RDWR | O_CREAT | O_DIRECT));
    return process.platform === "linux";
  } catch {
    return false;
  }
}

const NEEDS_DIRECT = { skip: !hasDirectWrites() && "no O_DIRECT here" };

/** Sends every write to the thread pool, where `watchWrites` sees it. */
class SlowPace extends FlushPace {
  override allows(): boolean {
    return false;
  }
}

/** Lists the flags and lengths of the writes from now on. Direct ones fail with `code`, if that is given. */
function watchWrites(t: TestContext, code?: string): Array<readonly [flags: number, bytes: number]> {
  const seen: Array<readonly [number, number]> = [];
  const { write } = fs;
  const watched = t.mock.method(fs, "write", (...words: [number, Uint8Array, number, number, number, (error: Error | null) => void]) => {
    const [descriptor, bytes, , , , done] = words;
    const octal = /^flags:\s*(\d+)/m.exec(fs.readFileSync(`/proc/self/fdinfo/${descriptor}`, "utf8"))?.[1] ?? "";
    const flags = Number.parseInt(octal, 8) & DIRECT;
    seen.push([flags, bytes.length]);
    code !== undefined && flags === DIRECT ? setImmediate(done, Object.assign(new Error(code), { code })) : write(...words);
  });
  syncBuiltinESMExports();
  t.after(() => {
    watched.mock.restore();
    syncBuiltinESMExports();
  });
  return seen;
}

test("only whole sectors of aligned memory, at the start of a sector, are aligned", () => {
  const bytes = alignedBytes(3 * BLOCK);
  assert.deepEqual(bytes, new Uint8Array(3 * BLOCK));
  assert.equal((Number(addressOf(bytes.buffer as ArrayBuffer)) + bytes.byteOffset) % BLOCK, 0);
  assert.ok(isAligned(bytes, 0) && isAligned(bytes.subarray(BLOCK), 5 * BLOCK));
  assert.ok(!isAligned(bytes, 512));
  assert.ok(!isAligned(bytes.subarray(0, 512), 0));
  assert.ok(!isAligned(bytes.subarray(512, 512 + BLOCK), 0));
  assert.ok(!isAligned(new Uint8Array(BLOCK), 0));
});

test("direct and cached writes replace each other's bytes, also after a read, and a close frees all", NEEDS_DIRECT, async (t) => {
  using folder = newFolder();
  const descriptors = fs.readdirSync("/proc/self/fd").length;
  const file = await new NodeFileSystem(new SlowPace()).open(join(folder.path, "file"), { mode: "create", durable: true });
  const seen = watchWrites(t);
  for (const bytes of [alignedBytes(BLOCK).fill(1), new Uint8Array(BLOCK).fill(2), alignedBytes(BLOCK).fill(3)]) {
    await writeAt(file, BLOCK, bytes);
    assert.deepEqual(await file.read(BLOCK, BLOCK), bytes);
  }
  assert.deepEqual(
    seen.map(([flags]) => flags),
    [DIRECT, O_DSYNC, DIRECT],
  );
  await file.close();
  assert.equal(fs.readdirSync("/proc/self/fd").length, descriptors);
});

test("a file system that refuses the alignment is asked once, and gets cached writes", NEEDS_DIRECT, async (t) => {
  using folder = newFolder();
  await using file = await new NodeFileSystem(new SlowPace()).open(join(folder.path, "file"), { mode: "create", durable: true });
  const seen = watchWrites(t, "EINVAL");
  await writeAt(file, 0, alignedBytes(BLOCK).fill(1));
  await writeAt(file, BLOCK, alignedBytes(BLOCK).fill(1));
  assert.deepEqual(await file.read(0, 2 * BLOCK), new Uint8Array(2 * BLOCK).fill(1));
  assert.deepEqual(
    seen.map(([flags]) => flags),
    [DIRECT, O_DSYNC, O_DSYNC],
  );
});

test("any other failure of a direct write is reported, and never repeated", NEEDS_DIRECT, async (t) => {
  using folder = newFolder();
  await using file = await new NodeFileSystem(new SlowPace()).open(join(folder.path, "file"), { mode: "create", durable: true });
  const seen = watchWrites(t, "EIO");
  await assert.rejects(writeAt(file, 0, alignedBytes(BLOCK)), { code: "EIO" });
  assert.equal(seen.length, 1);
});

test("the log's zeros and commits are direct, also once its buffer has grown", NEEDS_DIRECT, async (t) => {
  using folder = newFolder();
  const seen = watchWrites(t);
  const storage = await openStorage({
    fileSystem: new NodeFileSystem(new SlowPace()),
    clock: new NodeClock(),
    random: new NodeRandom(),
    directory: join(folder.path, "data"),
    segmentBytes: 64 * BLOCK,
    onFailure: (failure) => assert.fail(failure.message),
  });
  const batch = commandsBatch(new Uint8Array(30 * BLOCK));
  await new Promise<void>((done) => storage.wal.commit([{ kind: "learn", slot: slot(1), batch }], done));
  await storage.close();
  const direct = new Set(seen.filter(([flags]) => flags === DIRECT).map(([, bytes]) => bytes / BLOCK));
  assert.deepEqual(direct, new Set([1, 31, 64]));
});
