/** Saving pieces on a real disk, whose writes and syncs can be made to fail. */
import { deepEqual, ok, rejects, throws } from "node:assert/strict";
import fs from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { temporaryFolder } from "../../base/testing/temporary-folder.ts";
import { checkNewFile, save } from "./save.ts";

/** Of 1 MiB each: enough for two syncs before the last. */
const PIECES = 10;
const KEEP = { existing: "keep" } as const;
const REPLACE = { existing: "replace" } as const;
const TAKEN = { exitCode: 1, message: /exists already/ };

function site() {
  const folder = temporaryFolder();
  return { folder, path: join(folder, "file"), names: () => fs.readdirSync(folder) };
}

function* pieces(onTaken = (): void => {}): Generator<Uint8Array, void> {
  const room = new Uint8Array(2 ** 20);
  for (let at = 0; at < PIECES; at++) {
    yield room.fill(at);
    onTaken();
  }
}

const CONTENT = Buffer.concat(Array.from(pieces(), (piece) => piece.slice()));
const untouched = () => pieces(() => ok(false, "the pieces were read"));

test("pieces that share their memory arrive whole, in a file that only its owner can read, or in a pipe", async () => {
  const { path, names } = site();
  fs.writeFileSync(path, "old", { mode: 0o644 });
  await save(path, pieces(), REPLACE);
  ok(fs.readFileSync(path).equals(CONTENT));
  deepEqual([fs.statSync(path).mode & 0o777, names()], [0o600, ["file"]]);

  const taken: Uint8Array[] = [];
  await save({ name: "pipe", write: async (piece) => void taken.push(piece.slice()) }, pieces(), KEEP);
  ok(Buffer.concat(taken).equals(CONTENT));
});

test("what must stay gives status 1: at once, or when it appears meanwhile", async () => {
  const { folder, path, names } = site();
  await rejects(save(folder, untouched(), REPLACE), TAKEN);
  fs.symlinkSync("nowhere", path);
  await rejects(save(path, untouched(), KEEP), TAKEN);
  throws(() => checkNewFile(path), TAKEN);
  fs.rmSync(path);
  const overtaken = pieces(() => fs.writeFileSync(path, "other"));
  await rejects(save(path, overtaken, KEEP), TAKEN);
  deepEqual([fs.readFileSync(path, "utf8"), names()], ["other", ["file"]]);
});

test("a wrong path is named at once, with status 6", async () => {
  const { folder, path } = site();
  fs.writeFileSync(path, "");
  for (const [wrong, message] of [
    [join(folder, "none", "f"), /there is no such directory/],
    [join(path, "f"), /a file, not a directory/],
  ] as const) {
    await rejects(save(wrong, untouched(), REPLACE), { exitCode: 6, message });
    throws(() => checkNewFile(wrong), { exitCode: 6, message });
  }
});

test("the check gets the whole draft, and its failure keeps the old file", async () => {
  const { path, names } = site();
  fs.writeFileSync(path, "old");
  const check = (draft: string) => Promise.reject(new Error(`refused ${fs.statSync(draft).size}`));
  await rejects(save(path, pieces(), { ...REPLACE, check }), { message: `refused ${CONTENT.length}` });
  deepEqual([fs.readFileSync(path, "utf8"), names()], ["old", ["file"]]);
});

for (const phase of ["writing", "check"]) {
  test(`an interruption of the ${phase} leaves no file`, async () => {
    const { path, names } = site();
    const stop = new AbortController();
    const interrupt = (): void => stop.abort(new Error("interrupted"));
    const given = pieces(phase === "writing" ? interrupt : undefined);
    await rejects(save(path, given, { ...KEEP, signal: stop.signal, check: async () => interrupt() }), { message: "interrupted" });
    deepEqual(names(), []);
  });
}

for (const [name, method, call] of [
  ["first write", "writeFileSync", 0],
  ["last write", "writeFileSync", PIECES - 1],
  ["first early sync", "datasync", 0],
  ["second early sync", "datasync", 1],
  ["last sync", "sync", 0],
] as const) {
  test(`a failure of the ${name} is told, and leaves no file`, async (t) => {
    const { folder, path, names } = site();
    const fail = (): never => {
      throw Object.assign(new Error("broken disk"), { code: "EIO", syscall: method });
    };
    await using handle = await fs.promises.open(folder);
    if (method === "writeFileSync") {
      t.mock.method(fs, method).mock.mockImplementationOnce(fail, call);
    } else {
      const prototype: typeof handle = Object.getPrototypeOf(handle);
      t.mock.method(prototype, method).mock.mockImplementationOnce(async () => fail(), call);
    }
    await rejects(save(path, pieces(), KEEP), { exitCode: 6, message: /cannot be written: EIO/ });
    deepEqual(names(), []);
  });
}
