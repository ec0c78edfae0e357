/** Writing the extracted file on a real disk, whose writes and syncs can be made to fail. */
import assert from "node:assert/strict";
import { mkdtempSync, readdirSync, readFileSync, rmSync, statSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { type TestContext, test } from "node:test";
import type { File, OpenOptions } from "../../core/ports/file.ts";
import { NodeFileSystem } from "../../main/adapters/node-file-system.ts";
import { writeNewFile } from "./extract.ts";

/** Enough for one sync before the last. */
const PIECES = 40;
const NEVER = new AbortController().signal;

function newPath(context: TestContext): string {
  const folder = mkdtempSync(join(tmpdir(), "synod-extract-"));
  context.after(() => rmSync(folder, { recursive: true }));
  return join(folder, "snapshot.db");
}

function* pieces(onTaken = (): void => {}): Generator<Uint8Array, void> {
  const room = new Uint8Array(2 ** 20);
  for (let at = 0; at < PIECES; at++) {
    yield room.fill(at);
    onTaken();
  }
}

test("pieces that share their memory arrive whole, in a file that only its owner can read", async (context) => {
  const path = newPath(context);
  await writeNewFile(path, pieces(), NEVER);
  assert.ok(readFileSync(path).equals(Buffer.concat(Array.from(pieces(), (piece) => piece.slice()))));
  assert.equal(statSync(path).mode & 0o777, 0o600);
});

test("an interruption leaves no file", async (context) => {
  const path = newPath(context);
  const stop = new AbortController();
  const interrupted = pieces(() => stop.abort(new Error("interrupted")));
  await assert.rejects(writeNewFile(path, interrupted, stop.signal), { message: "interrupted" });
  assert.deepEqual(readdirSync(dirname(path)), []);
});

for (const [name, method, call] of [
  ["first write", "write", 0],
  ["last write", "write", PIECES - 1],
  ["early sync", "sync", 0],
  ["last sync", "sync", 1],
] as const) {
  test(`a failure of the ${name} is told, and leaves no file`, async (context) => {
    const path = newPath(context);
    const error = Object.assign(new Error("broken disk"), { code: "EIO" });
    const broken: Pick<File, "write" | "sync"> = { write: (_position, _bytes, done) => done(error), sync: () => Promise.reject(error) };
    const open = NodeFileSystem.prototype.open.bind(new NodeFileSystem());
    context.mock.method(NodeFileSystem.prototype, "open", async (opened: string, options: OpenOptions): Promise<File> => {
      const file = await open(opened, options);
      context.mock.method(file, method).mock.mockImplementationOnce(broken[method], call);
      return file;
    });
    await assert.rejects(writeNewFile(path, pieces(), NEVER), /cannot be written: EIO/);
    assert.deepEqual(readdirSync(dirname(path)), []);
  });
}
