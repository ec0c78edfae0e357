/** The snapshot of a new directory, whose writes and syncs run behind: it arrives whole, and no failure is lost. On a disk in memory. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { TestDisk } from "../../../../sim/testing/test-disk.ts";
import { SNAPSHOT_WRITE_TEMP } from "../directory/layout.ts";
import { createDirectory } from "../directory/new-directory.ts";
import { SNAPSHOT_CHUNK_MAX } from "../limits.ts";
import { DIRECTORY, snapshotBase, worldParts } from "../testing/storage-world.ts";

const CHUNKS = 9;

/** Fails the `failing`th write or sync of the snapshot. Returns how many there were. */
async function create(disk: TestDisk, failing: number): Promise<number> {
  const fileSystem = disk.fileSystem();
  const open = fileSystem.open.bind(fileSystem);
  const failure = Object.assign(new Error("the disk failed"), { code: "EIO" });
  let calls = 0;
  fileSystem.open = async (path, options) => {
    const file = await open(path, options);
    const [write, sync] = [file.write.bind(file), file.sync.bind(file)];
    if (path.endsWith(SNAPSHOT_WRITE_TEMP)) {
      file.write = (position, bytes, done) => {
        const error = ++calls === failing ? failure : null;
        setImmediate(() => write(position, bytes, () => done(error)));
      };
      file.sync = () => (++calls === failing ? Promise.reject(failure) : sync());
    }
    return file;
  };
  await createDirectory(worldParts(disk, 1, { fileSystem }).options, async ({ diskId, createSnapshot }) => {
    const writer = await createSnapshot(snapshotBase(1));
    const chunk = new Uint8Array(SNAPSHOT_CHUNK_MAX);
    for (let i = 0; i < CHUNKS; i++) {
      await writer.push(chunk.fill(i));
    }
    return [
      { kind: "boot", diskId, boot: 1, start: 0 },
      { kind: "snapshotInstalled", meta: await writer.finish() },
    ];
  });
  return calls;
}

test("whichever write or sync fails, the directory is refused and left empty", async () => {
  const calls = await create(new TestDisk(), 0);
  assert.ok(calls > CHUNKS + 3, "some syncs come before the last");
  for (let failing = 1; failing <= calls; failing++) {
    const disk = new TestDisk();
    await assert.rejects(create(disk, failing), /^StorageFailure: .*the disk failed/);
    assert.deepEqual(await disk.fileSystem().list(DIRECTORY), []);
  }
});
