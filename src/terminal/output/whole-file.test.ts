/** Both forms of `writeWhole` on real files. Mocks of `node:fs` stand for file systems that lack a feature. */
import { deepEqual, equal, rejects } from "node:assert/strict";
import fs from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { temporaryFolder } from "../../base/testing/temporary-folder.ts";
import { writeThrough, writeWhole, writeWholeSync } from "./whole-file.ts";

const FORMS: Record<string, (...args: Parameters<typeof writeWholeSync>) => Promise<boolean>> = {
  writeWhole: (path, text, options) => writeWhole(path, Buffer.from(text), options),
  writeWholeSync: async (...args) => writeWholeSync(...args),
};

function site() {
  const folder = temporaryFolder();
  const files = () => Object.fromEntries(fs.readdirSync(folder).map((name) => [name, fs.readFileSync(join(folder, name), "utf8")]));
  return { path: join(folder, "file"), files };
}

function fail(code: string): never {
  throw Object.assign(new Error(code), { code });
}

/** Calls `action` in place of each sync of a folder. */
async function onFolderSync(t: TestContext, action: () => unknown): Promise<void> {
  const sync = (descriptor: number) => fs.fstatSync(descriptor).isDirectory() && action();
  await using handle = await fs.promises.open(temporaryFolder());
  t.mock.method(fs, "fsyncSync", sync);
  t.mock.method(Object.getPrototypeOf(handle), "sync", async function (this: typeof handle) {
    sync(this.fd);
  });
}

for (const [name, write] of Object.entries(FORMS)) {
  test(`${name} replaces a file, and then syncs its folder`, async (t) => {
    const { path, files } = site();
    const synced: unknown[] = [];
    await onFolderSync(t, () => synced.push(files()));
    await write(path, "old", { mode: 0o700 });
    equal(fs.statSync(path).mode & 0o777, 0o700);
    await write(path, "new");
    equal(fs.statSync(path).mode & 0o777, 0o600);
    deepEqual(synced, [{ file: "old" }, { file: "new" }]);
  });

  test(`${name} follows no symbolic link at the name of the file, and removes no other file`, async () => {
    const { path, files } = site();
    fs.writeFileSync(`${path}.other`, "other");
    fs.symlinkSync(`${path}.other`, path);
    fs.symlinkSync(`${path}.other`, `${path}.part`);
    await write(path, "new");
    deepEqual(files(), { file: "new", "file.other": "other", "file.part": "other" });
  });

  test(`${name} keeps an existing file if told to, with and without hard links`, async (t) => {
    for (const existing of ["keep-strictly", "keep"] as const) {
      const { path, files } = site();
      if (existing === "keep") {
        t.mock.method(fs, "linkSync", () => fail("EPERM"));
        await rejects(write(path, "refused", { existing: "keep-strictly" }), /EPERM/);
      }
      deepEqual([await write(path, "first", { existing }), await write(path, "second", { existing })], [true, false]);
      deepEqual(files(), { file: "first" });
    }
  });

  test(`${name} works where folders cannot be synced, but reports a failing disk`, async (t) => {
    const { path } = site();
    const codes = ["EPERM", "EINVAL"];
    await onFolderSync(t, () => fail(codes.shift() ?? "EIO"));
    deepEqual([await write(path, "a"), await write(path, "b")], [true, true]);
    await rejects(write(path, "c"), /EIO/);
  });
}

test("writeWhole leaves the old file and no draft if its stream breaks", async () => {
  const { path, files } = site();
  fs.writeFileSync(path, "old");
  async function* pieces() {
    yield "half";
    fail("ECONNRESET");
  }
  await rejects(writeWhole(path, pieces()), /ECONNRESET/);
  deepEqual(files(), { file: "old" });
});

test("writeThrough replaces the file that a symbolic link names, and keeps its mode", () => {
  const { path, files } = site();
  fs.writeFileSync(`${path}.other`, "old", { mode: 0o700 });
  fs.symlinkSync(`${path}.other`, path);
  writeThrough(path, "new");
  deepEqual([files(), fs.statSync(path).mode & 0o777], [{ file: "new", "file.other": "new" }, 0o700]);
});
