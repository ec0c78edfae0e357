/**
 * Runs the tests of the built tree under node's own runner, a few files at a time, and checks the types of the whole tree beside them.
 *
 *   npm test                everything but the files named *.slow.test.ts
 *   npm run test:all        everything
 *   npm test -- PATTERN     the files whose path contains PATTERN, slow ones too
 *
 * Says one line for each file as it ends; what failed and what was skipped comes last, with one line that counts.
 */
import { spawn } from "node:child_process";
import { readdirSync } from "node:fs";
import { availableParallelism } from "node:os";
import { dirname, join, relative } from "node:path";
import { run } from "node:test";
import { fileURLToPath } from "node:url";
import { inspect } from "node:util";

/** A file that takes longer than this hangs, even on a busy machine. */
const FILE_MS_MAX = 900_000;
const root = join(dirname(fileURLToPath(import.meta.url)), "..");
const words = process.argv.slice(2);
const patterns = words.filter((word) => word !== "--all");
const takesSlow = words.length > 0;
const isSlow = (file) => file.endsWith(".slow.test.js");

/** Tests with processes come first. They mostly wait, so the unit tests, which mostly compute, can fill their pauses. */
function testFiles() {
  const files = ["dist/test", "dist/src", "dist/packages", "dist/console-logic", "dist/sim"].flatMap((folder) =>
    readdirSync(join(root, folder), { recursive: true })
      .map((name) => join(folder, name))
      .filter((name) => name.endsWith(".test.js") && patterns.every((pattern) => name.includes(pattern)))
      .sort(),
  );
  return [...files.filter((file) => !isSlow(file)), ...(takesSlow ? files.filter(isSlow) : [])];
}

/** Resolves to the compiler's errors for the whole tree; "" if there are none. */
function checkTypes() {
  const child = spawn(process.execPath, [join(root, "node_modules", "typescript", "bin", "tsc"), "-b"], { cwd: root });
  const said = [];
  child.stdout.on("data", (data) => said.push(data));
  child.stderr.on("data", (data) => said.push(data));
  return new Promise((resolve) => {
    child.on("close", (status) => resolve(status === 0 ? "" : `${Buffer.concat(said)}` || `tsc ended with ${status}`));
  });
}

/** The source path of a test. The runner reports either that or the built file. */
function sourceOf(path) {
  return relative(root, path)
    .replace(/^dist./, "")
    .replace(/^console-logic/, "console")
    .replace(/\.js$/, ".ts");
}

/** Runs `files` and prints a line as each ends. Returns the results for the final report. */
async function runFiles(files) {
  const result = { passed: 0, skipped: [], failed: [], output: new Map() };
  const concurrency = availableParallelism() + 1;
  const stream = run({ files: files.map((file) => join(root, file)), concurrency, timeout: FILE_MS_MAX });
  for await (const { type, data } of stream) {
    const file = sourceOf(data.file ?? "");
    if (type === "test:complete" && data.name === data.file) {
      const seconds = (data.details.duration_ms / 1000).toFixed(1);
      console.log(`${data.details.passed ? "ok    " : "FAILED"} ${seconds.padStart(6)} s  ${file}`);
    } else if (type === "test:pass" && data.skip !== undefined) {
      result.skipped.push(`${file}: ${data.name}: ${data.skip}`);
    } else if (type === "test:pass") {
      result.passed++;
    } else if (type === "test:fail" && data.details.error.failureType !== "subtestsFailed") {
      result.failed.push({ ...data, file });
    } else if (type === "test:stdout" || type === "test:stderr" || type === "test:diagnostic") {
      result.output.set(file, `${result.output.get(file) ?? ""}${data.message.trimEnd()}\n`);
    }
  }
  return result;
}

/** Prints the output of failed files, the failures, the skipped tests with their reasons, the type errors, and the totals. */
function report({ passed, skipped, failed, output }, complaints) {
  for (const file of new Set(failed.map(({ file }) => file).filter((file) => output.has(file)))) {
    console.log(`\nPrinted by ${file}:\n${output.get(file)}`);
  }
  for (const { file, name, line, details } of failed) {
    console.log(`\nFAILED ${file}:${line}: ${name}\n${inspect(details.error.cause ?? details.error)}`);
  }
  for (const text of skipped) {
    console.log(`SKIPPED ${text}`);
  }
  if (complaints !== "") {
    console.log(`\nFAILED types\n${complaints}`);
  }
  const types = complaints === "" ? [1, 0] : [0, 1]; // they count as one test
  console.log(`\n${passed + types[0]} passed, ${failed.length + types[1]} failed, ${skipped.length} skipped`);
}

process.env.NODE_OPTIONS = `${process.env.NODE_OPTIONS ?? ""} --enable-source-maps`; // stacks name the sources
const files = testFiles();
if (files.length === 0) {
  console.error(`Error: no test file matches ${patterns.join(" ")}`);
  process.exit(1);
}
const [result, complaints] = await Promise.all([runFiles(files), checkTypes()]);
report(result, complaints);
process.exitCode = result.failed.length > 0 || complaints !== "" ? 1 : 0;
