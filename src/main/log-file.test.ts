/** Rotation of the log file, in a real directory. */
import assert from "node:assert/strict";
import { mkdtempSync, readdirSync, readFileSync, rmSync, statSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { gunzipSync } from "node:zlib";
import { append, type Rotation, rotateIfFull } from "./log-file.ts";

const root = mkdtempSync(join(tmpdir(), "synod-log-"));
after(() => rmSync(root, { recursive: true }));
const USUAL: Rotation = { logRotateBytes: 2, logRotateKeep: 0, logRotateKeepMs: 0, logRotateGzip: "false" };
const nameOf = (day: number): string => `a-2026-12-0${day}T00-00-00.000.log`;

/** Logs each of `days` as one byte on that day, beside `others`. Returns the text of each file. */
async function filesAfter(days: string, rotation: Partial<Rotation>, others: readonly string[] = []) {
  const folder = mkdtempSync(join(root, "case-"));
  for (const name of ["a.log", ...others]) {
    append(join(folder, name), "", 0o600);
  }
  await Promise.all(
    [...days].map((day) => {
      append(join(folder, "a.log"), day);
      return rotateIfFull(join(folder, "a.log"), { ...USUAL, ...rotation }, new Date(`2026-12-0${day}`));
    }),
  );
  const files = readdirSync(folder).map((name) => {
    assert.equal(statSync(join(folder, name)).mode & 0o777, 0o600, "a private log stays private");
    const bytes = readFileSync(join(folder, name));
    return [name, String(name.endsWith(".gz") ? gunzipSync(bytes) : bytes)];
  });
  return Object.fromEntries(files);
}

test("a full file is moved aside, and never over another", async () => {
  assert.deepEqual(await filesAfter("122234", {}), { [nameOf(2)]: "12", [nameOf(3)]: "223", "a.log": "4" });
  assert.deepEqual(await filesAfter("123", { logRotateBytes: 0 }), { "a.log": "123" });
});

test("rotated files are deleted by number or age, and no others", async () => {
  const others = [nameOf(1).replace("a", "b"), `${nameOf(1)}.saved`, "a-old.log"];
  const kept = { ...Object.fromEntries(others.map((name) => [name, ""])), [nameOf(4)]: "34", [nameOf(6)]: "56", "a.log": "" };
  for (const rotation of [{ logRotateKeep: 2 }, { logRotateKeepMs: 3 * 86_400_000 }]) {
    assert.deepEqual(await filesAfter("123456", rotation, [...others, `${nameOf(1)}.gz`]), kept);
  }
});

test("rotated files are compressed, also one whose compression a crash cut short", async () => {
  assert.deepEqual(await filesAfter("123", { logRotateGzip: "true", logRotateKeep: 2 }, [nameOf(1), `${nameOf(1)}.gz`]), {
    [`${nameOf(1)}.gz`]: "",
    [`${nameOf(2)}.gz`]: "12",
    "a.log": "3",
  });
});
