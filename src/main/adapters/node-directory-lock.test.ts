/** The lock of a real directory: who has its file, and what the storage does when it is lost. test/server/cluster/shared-volume has two machines. */
import assert from "node:assert/strict";
import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, mkdtempSync, readdirSync, readFileSync, readlinkSync, rmSync, writeFileSync } from "node:fs";
import { Server } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import type { File, OpenOptions } from "../../core/ports/file.ts";
import { isDeleted, whileHeld } from "../../core/storage/directory/held-directory.ts";
import { openStorage } from "../../core/storage/storage.ts";
import type { StorageFailure } from "../../core/storage/storage-failure.ts";
import { ballot } from "../../paxos/terms/ballot.ts";
import { NodeClock } from "./node-clock.ts";
import { lockDirectory } from "./node-directory-lock.ts";
import { NodeFileSystem } from "./node-file-system.ts";
import { NodeRandom } from "./node-random.ts";

const skip = process.platform !== "linux" && "needs Linux";

function place(t: TestContext): string {
  const directory = mkdtempSync(join(tmpdir(), "synod-test-"));
  t.after(() => rmSync(directory, { recursive: true }));
  return directory;
}

/** As a successor on another machine does. */
function removeSockets(directory: string): void {
  for (const name of readdirSync(directory).filter((one) => /^lock\.\d/.test(one))) {
    rmSync(join(directory, name));
  }
}

test("the file lock alone keeps others out, and a release leaves nothing", async (t) => {
  const directory = place(t);
  await (await lockDirectory(directory)).release();
  assert.deepEqual(readdirSync(directory), []);
  const lock = await lockDirectory(directory);
  removeSockets(directory);
  await assert.rejects(lockDirectory(directory), { code: "ELOCKED", message: /another process/ });
  await lock.release();
});

test("on a file system without sockets, the file lock keeps others out", { skip }, async (t) => {
  t.mock.method(Server.prototype, "listen", function (this: Server) {
    process.nextTick(() => this.emit("error", Object.assign(new Error("no sockets here"), { code: "EOPNOTSUPP" })));
    return this;
  });
  const directory = place(t);
  const lock = await lockDirectory(directory);
  await assert.rejects(lockDirectory(directory), { code: "ELOCKED" });
  assert.equal(await lock.isHeld?.(), true);
  await lock.release();
  assert.deepEqual(readdirSync(directory), []);
});

test("a child process does not inherit the lock", { skip }, async (t) => {
  const directory = place(t);
  const lock = await lockDirectory(directory);
  const child = spawn("cat");
  t.after(() => child.kill());
  child.stdin.write("runs");
  await once(child.stdout, "data");
  const open = readdirSync(`/proc/${child.pid}/fd`).map((name) => readlinkSync(`/proc/${child.pid}/fd/${name}`));
  assert.deepEqual(
    open.filter((path) => path.includes("lock.file")),
    [],
  );
  await lock.release();
});

/** Has the kernel refuse each `flock`, by asking it for no operation. */
function breakFlock(t: TestContext) {
  const { prototype } = process.getBuiltinModule("node:ffi").DynamicLibrary;
  const { getFunction } = prototype;
  return t.mock.method(prototype, "getFunction", function (this: unknown, name: string, signature: object) {
    const call = Reflect.apply(getFunction, this, [name, signature]);
    return name === "flock" ? (descriptor: number) => call(descriptor, 0) : call;
  });
}

test("where files cannot be locked, the lock says why, and the socket keeps others out", { skip }, async (t) => {
  const directory = place(t);
  breakFlock(t);
  const lock = await lockDirectory(directory);
  assert.equal(lock.lack, "EINVAL: invalid argument, flock");
  await assert.rejects(lockDirectory(directory), { code: "ELOCKED", message: /this very process/ });
  await lock.release();
  assert.deepEqual(readdirSync(directory), []);
});

test("a lock that was seen taken does not count as free when flock fails", { skip }, async (t) => {
  const directory = place(t);
  const lock = await lockDirectory(directory);
  removeSockets(directory);
  await assert.rejects(lockDirectory(directory), { code: "ELOCKED" });
  const broken = breakFlock(t);
  await assert.rejects(lockDirectory(directory), { code: "ELOCKED" });
  broken.mock.restore();
  await lock.release();
  await (await lockDirectory(directory)).release();
});

test("a holder waits for a descriptor before it judges its lock", { skip }, async (t) => {
  const program = `
    import { closeSync, openSync, rmSync, readdirSync } from "node:fs";
    const { lockDirectory } = await import(process.argv[1]);
    const lock = await lockDirectory(".");
    for (const name of readdirSync(".")) rmSync(name);
    const open = [];
    try { for (;;) open.push(openSync(".")); } catch {}
    setTimeout(() => open.map((one) => closeSync(one)), 100);
    console.log(await lock.isHeld());`;
  const node = [process.execPath, "--input-type=module", "-e", program, new URL("./node-directory-lock.ts", import.meta.url).href];
  assert.equal(execFileSync("sh", ["-c", 'ulimit -n 100 && exec "$@"', "sh", ...node], { cwd: place(t), encoding: "utf8" }), "false\n");
});

test("a server is excused only if its files are gone, not while a successor exchanges them", async (t) => {
  const [directory, fileSystem, clock] = [place(t), new NodeFileSystem(), new NodeClock()];
  const lock = await lockDirectory(directory);
  assert.equal(await isDeleted({ fileSystem, directory, clock }), false);
  await lock.release();
  assert.equal(await isDeleted({ fileSystem, directory, clock }), true);
});

test("whileHeld changes no name in a directory whose lock is lost", async (t) => {
  const directory = place(t);
  const lock = await lockDirectory(directory);
  const disk = whileHeld({ fileSystem: new NodeFileSystem(), directory, lock });
  const [theirs, other] = [join(directory, "theirs"), join(directory, "other")];
  writeFileSync(theirs, "");
  removeSockets(directory);
  for (const change of [() => disk.rename(theirs, other), () => disk.remove(theirs), () => disk.makeDirectory(other)]) {
    await assert.rejects(change, /the lock of the data directory was lost/);
  }
  await lock.release();
  assert.deepEqual([existsSync(theirs), existsSync(other)], [true, false]);
});

class Watched extends NodeFileSystem {
  onDurableWrite = (): void => {};

  override async open(path: string, options: OpenOptions): Promise<File> {
    const file = await super.open(path, options);
    const write = file.write.bind(file);
    file.write = (position, bytes, done) => {
      if (options.durable) {
        this.onDurableWrite();
      }
      write(position, bytes, done);
    };
    return file;
  }
}

for (const moment of ["before", "during"] as const) {
  test(`a commit does not count if the lock is lost ${moment} its write`, async (t) => {
    const [directory, fileSystem] = [place(t), new Watched()];
    const { promise: outcome, resolve: end } = Promise.withResolvers<StorageFailure | null>();
    const tools = { fileSystem, clock: new NodeClock(), random: new NodeRandom() };
    const storage = await openStorage({ ...tools, directory, segmentBytes: 256 * 1024, onFailure: end });
    const log = (): Buffer => readFileSync(join(directory, "wal-00000001.log"));
    const before = log();
    fileSystem.onDurableWrite = () => removeSockets(directory);
    if (moment === "before") {
      removeSockets(directory);
    }
    storage.wal.commit([{ kind: "promise", ballot: ballot(1, 1) }], () => end(null));
    const failure = await outcome;
    await storage.close();
    assert.equal(failure?.kind, "locked");
    assert.equal(log().equals(before), moment === "before");
  });
}
