/**
 * Runs the tests of the built tree under node's own runner, the longest files first, as many at a time as keep the cores busy.
 *
 *   npm test                everything but the files named *.slow.test.ts
 *   npm run test:slow       only those
 *   npm run test:all        everything
 *   npm test -- PATTERN     the files whose path contains PATTERN, slow ones too
 *
 * Prints one line for each file as it ends, then the failures and the skipped tests, and last the totals.
 * With --record it notes the long files' times in test/seconds.json, for the order of later runs.
 */
import { existsSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { SourceMap } from "node:module";
import { availableParallelism, cpus } from "node:os";
import { dirname, join, relative, resolve } from "node:path";
import { run } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { inspect } from "node:util";

/** A file that takes longer than this hangs, even on a busy machine. */
const FILE_MS_MAX = 900_000;
/** Tests with servers mostly wait. While half a core is idle, one more file starts each second, up to the maximum. */
const FILES_MIN = availableParallelism() + 1;
const FILES_MAX = 4 * availableParallelism();
const LOOK_EVERY_MS = 1000;
/** The order of shorter files does not matter. */
const LONG_SECONDS = 10;

const root = join(dirname(fileURLToPath(import.meta.url)), "..");
const secondsPath = join(root, "test", "seconds.json");
const seconds = JSON.parse(readFileSync(secondsPath, "utf8"));
const words = process.argv.slice(2);
const patterns = words.filter((word) => !["--all", "--slow", "--record"].includes(word));
const isSlow = (file) => file.endsWith(".slow.test.js");
const isInTier = (file) => (words.includes("--slow") ? isSlow(file) : words.includes("--all") || patterns.length > 0 || !isSlow(file));

/** Among the short files those with servers come first, so that the unit tests can fill their pauses. */
function testFiles() {
  const secondsOf = (file) => seconds[sourceOf(file)] ?? 0;
  return ["test", "src", "packages", "console-logic", "sim"]
    .flatMap((folder) =>
      readdirSync(join(root, "dist", folder), { recursive: true })
        .map((name) => join("dist", folder, name))
        .sort(),
    )
    .filter((file) => file.endsWith(".test.js") && isInTier(file) && patterns.every((pattern) => file.includes(pattern)))
    .map((file) => join(root, file))
    .sort((a, b) => secondsOf(b) - secondsOf(a));
}

/** The source path of a test. */
function sourceOf(path) {
  return relative(root, path)
    .replace(/^dist./, "")
    .replace(/^console-logic/, "console")
    .replace(/\.js$/, ".ts");
}

/** `file:line` in the sources for a place in a built file, or undefined. Lines and columns count from 1. */
function placeInSource(built, line, column) {
  const path = built.startsWith("file:") ? fileURLToPath(built) : built;
  if (line === undefined || !existsSync(`${path}.map`)) {
    return undefined;
  }
  const { originalSource, originalLine } = new SourceMap(JSON.parse(readFileSync(`${path}.map`, "utf8"))).findEntry(line - 1, column - 1);
  return originalSource && `${relative(root, resolve(dirname(path), originalSource))}:${originalLine + 1}`;
}

/** Lets the stacks in `text` name the sources. Node's --enable-source-maps would make every test file read all of its maps at its start. */
function withSources(text) {
  return text.replace(
    /(file:\/\/\/\S+\.js):(\d+):(\d+)/g,
    (all, url, line, column) => placeInSource(url, Number(line), Number(column)) ?? all,
  );
}

/** Runs one file, adds its tests to `result`, and prints its line. */
async function runFile(path, result) {
  const file = sourceOf(path);
  const startedAt = performance.now();
  let output = "";
  let hasFailed = false;
  for await (const { type, data } of run({ files: [path], timeout: FILE_MS_MAX })) {
    if (type === "test:pass" && data.skip !== undefined) {
      result.skipped.push(`SKIPPED ${file}: ${data.name}: ${data.skip}`);
    } else if (type === "test:pass") {
      result.passed++;
    } else if (type === "test:fail" && data.details.error.failureType !== "subtestsFailed") {
      const { error } = data.details;
      hasFailed = true;
      const place = placeInSource(data.file ?? path, data.line, data.column) ?? file;
      result.failed.push(`FAILED ${place}: ${data.name}\n${withSources(inspect(error.cause ?? error))}\n`);
    } else if (type === "test:stdout" || type === "test:stderr" || type === "test:diagnostic") {
      output += `${data.message.trimEnd()}\n`;
    }
  }
  if (hasFailed) {
    result.printed.push(`Printed by ${file}:\n${withSources(output)}`);
  }
  seconds[file] = (performance.now() - startedAt) / 1000;
  console.log(`${hasFailed ? "FAILED" : "ok    "} ${seconds[file].toFixed(1).padStart(6)} s  ${file}`);
}

/** The time that all cores together have been idle. */
function idleMs() {
  return cpus().reduce((sum, { times }) => sum + times.idle, 0);
}

async function runFiles(files) {
  const result = { passed: 0, skipped: [], failed: [], printed: [] };
  const waiting = [...files];
  const running = new Set();
  const startUpTo = (count) => {
    while (running.size < count && waiting.length > 0) {
      const done = runFile(waiting.shift(), result).then(() => {
        running.delete(done);
        startUpTo(FILES_MIN);
      });
      running.add(done);
    }
  };
  startUpTo(FILES_MIN);
  while (waiting.length > 0) {
    const before = idleMs();
    await sleep(LOOK_EVERY_MS);
    if (idleMs() - before > LOOK_EVERY_MS / 2) {
      startUpTo(Math.min(running.size + 1, FILES_MAX));
    }
  }
  await Promise.all(running);
  return result;
}

// Node reads these certificates at every start, which can quadruple its cost. Only test/package/npm.ts needs them.
process.env.TEST_EXTRA_CA_CERTS = process.env.NODE_EXTRA_CA_CERTS ?? "";
delete process.env.NODE_EXTRA_CA_CERTS;
process.setMaxListeners(0); // each run adds its own
const files = testFiles();
if (files.length === 0) {
  console.error(`Error: no test file matches ${patterns.join(" ")}`);
  process.exit(1);
}
const { passed, skipped, failed, printed } = await runFiles(files);
if (words.includes("--record")) {
  const long = Object.entries(seconds).flatMap(([file, time]) => (time >= LONG_SECONDS ? [[file, Math.round(time)]] : []));
  writeFileSync(secondsPath, `${JSON.stringify(Object.fromEntries(long.sort()), null, 2)}\n`);
}
console.log(["", ...printed, ...failed, ...skipped, `${skipped.length} skipped`, `${passed} passed, ${failed.length} failed`].join("\n"));
process.exitCode = failed.length > 0 ? 1 : 0;
