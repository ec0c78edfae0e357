/** Files, devices and streams at their limit, and one byte above it. */
import { deepEqual, equal, rejects, throws } from "node:assert/strict";
import * as files from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { InputTooLarge, readWithin } from "../../base/limited-input.ts";
import { gatherWithin } from "./stream.ts";

test("a file is read whole up to its limit, also in short reads and without a known size", async (t) => {
  const folder = files.mkdtempSync(join(tmpdir(), "synod-test-"));
  t.after(() => files.rmSync(folder, { recursive: true }));
  const path = join(folder, "input");
  const asPipe = {
    ...files,
    fstatSync: () => ({ size: 0 }),
    readSync: (descriptor: number, into: Uint8Array) => files.readSync(descriptor, into.subarray(0, 5000)),
  };
  for (const size of [1, 65_535, 65_536, 65_537, 300_000]) {
    const content = Uint8Array.from({ length: size }, (_, at) => at % 251);
    files.writeFileSync(path, content);
    for (const system of [files, asPipe]) {
      deepEqual(readWithin(system, path, size), content);
      throws(() => readWithin(system, path, size - 1), InputTooLarge);
    }
    equal(Buffer.compare(await gatherWithin(files.createReadStream(path), size), content), 0);
    await rejects(gatherWithin(files.createReadStream(path), size - 1), InputTooLarge);
  }
  files.writeFileSync(path, "");
  equal(readWithin(files, path, 1).length, 0);
});
