/** A file that a user can name is read within a limit, by src/base/limited-input.ts. A new reader without one fails here. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { readTexts } from "./texts.ts";

/** The sources that read whole files by themselves, and why those cannot be large. */
const EXEMPT: Readonly<Record<string, readonly string[]>> = {
  "the system's own files, mostly in /proc": [
    "src/grpc/machine-memory.ts",
    "src/main/directory/volumes.ts",
    "src/main/http/metrics/process-metrics.ts",
    "src/main/settings/open-files.ts",
    "src/terminal/family.ts",
    "src/terminal/inheritance.ts",
    "src/connect/srv-records.ts",
    "src/tools/migrate/running-server.ts",
    "src/terminal/process-record.ts",
  ],
  "the package's own files": [
    "src/main/http/web-files.ts",
    "src/package/root.ts",
    "src/tools/launcher/loader.ts",
    "src/tools/programs/synodctl.ts",
  ],
  "it checks the size first": ["src/archive/bucket/directory.ts"],
  "what etcd has written: the segments of its log, and its output in a trial": [
    "src/tools/migrate/etcd.ts",
    "src/tools/migrate/etcd-trial.ts",
  ],
};

test("no other source reads a file without a limit", () => {
  const sources = readTexts().filter(({ path }) => /^src\/.*\.ts$/.test(path) && !/\.test\.ts$|\/testing\//.test(path));
  assert.ok(sources.length > 400, `${sources.length} found`);
  const readers = sources.filter(({ text }) => /\breadFileSync\b|\breadFile\b.*"node:fs|fs\/promises"\)\.readFile/.test(text));
  const exempt = Object.values(EXEMPT).flat();
  assert.deepEqual(
    readers.map(({ path }) => path).filter((path) => !exempt.includes(path)),
    [],
  );
});
