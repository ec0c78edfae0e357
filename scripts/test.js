/**
 * Runs the tests under node's own runner: first those that only compute, then those with real servers.
 *
 *   npm test                everything but the files named *.slow.test.ts and the tests marked SLOW, as a short run
 *   npm run test:slow       only those files, whole
 *   npm run test:all        everything, whole
 *   npm test -- PATTERN     the files whose path contains PATTERN, slow ones too, whole
 *
 *   --short   fewer rounds and seeds, and without the tests that only a full run has: as in the gate of CI
 *   --node-apis, --moves, --executable   only that group of scripts/test/jobs.js, slow files too
 *   --part=NAME   only that part of scripts/test/jobs.js
 *   --record  notes what each process costs in test/costs.json, for later runs; needs Linux
 *
 * Prints one line for each process as it ends, then the failures and the skipped tests, and last the totals.
 */
import { accessSync, constants, rmSync, statfsSync, writeFileSync } from "node:fs";
import { availableParallelism, tmpdir } from "node:os";
import { join } from "node:path";
import { costOf, recordCosts } from "./test/costs.js";
import { GROUPS, hasPatientServers, jobsOf, ROOT, testFiles } from "./test/jobs.js";
import { runJob } from "./test/run-job.js";
import { runWeighted } from "./test/schedule.js";

const CORES = availableParallelism();
/** Servers have timeouts, so they get no more than this share of the cores. */
const SERVERS_SHARE = 0.75;
/** A file that mostly waits still needs a core for a moment whenever it starts a process. */
const WEIGHT_MIN = 0.25;
/** On two cores, two files of this weight run at once. Servers with the tests' long timeouts bear that. */
const PATIENT_WEIGHT_MAX = SERVERS_SHARE;
const MEMORY_FOLDER = "/dev/shm";
const MEMORY_BYTES_MIN = 4 * 2 ** 30;

/** Whether temporary files can lie in memory. In a container that folder is often small, or forbids running programs. */
function hasMemoryFolder() {
  const probe = join(MEMORY_FOLDER, `synod-probe-${process.pid}`);
  try {
    writeFileSync(probe, "", { mode: 0o700, flag: "wx" });
  } catch {
    return false;
  }
  try {
    accessSync(probe, constants.X_OK);
    const { bavail, bsize } = statfsSync(MEMORY_FOLDER);
    return bavail * bsize >= MEMORY_BYTES_MIN;
  } catch {
    return false;
  } finally {
    rmSync(probe);
  }
}

/** src/base/testing/run-settings.ts reads these variables. */
function setEnvironment(tier, isShort) {
  const { env } = process;
  env.TEST_QUICK = tier === "quick" ? "1" : "";
  env.TEST_SHORT = isShort ? "1" : "";
  // Stripping the types of all sources anew would double the start of each file.
  env.NODE_COMPILE_CACHE = join(ROOT, "node_modules/.cache/tests");
  env.TEST_DISK_TMPDIR = tmpdir();
  env.AWS_EC2_METADATA_DISABLED = "true"; // no test may ask for the role of the machine that runs it
  // A sync of a server waits for all that others have written to its disk.
  if (env.TMPDIR === undefined && hasMemoryFolder()) {
    env.TMPDIR = MEMORY_FOLDER;
  }
  // Node reads these certificates at every start, which can quadruple its cost. Only tests that call npm need them.
  env.TEST_EXTRA_CA_CERTS = env.NODE_EXTRA_CA_CERTS ?? "";
  delete env.NODE_EXTRA_CA_CERTS;
}

function weightOf(job, usedCores) {
  return Math.min(hasPatientServers(job) ? PATIENT_WEIGHT_MAX : 1, Math.max(WEIGHT_MIN, usedCores));
}

/** Runs the jobs, the longest first, while their use of the processor adds up to at most `cores`. */
async function runPhase(title, jobs, cores, result) {
  const weighted = jobs
    .map((job) => ({ job, ...costOf(job.name, isShort) }))
    .map(({ job, seconds, cpuSeconds }) => ({ job, seconds, weight: weightOf(job, cpuSeconds / seconds) }))
    .sort((a, b) => b.seconds - a.seconds);
  const startedAt = performance.now();
  await runWeighted(weighted, cores, ({ job }) => runJob(job, result));
  if (jobs.length > 0) {
    console.log(`-- ${title}: ${Math.round((performance.now() - startedAt) / 1000)} s`);
  }
}

const words = process.argv.slice(2);
const group = words.find((word) => Object.hasOwn(GROUPS, word));
const part = words.find((word) => word.startsWith("--part="))?.slice("--part=".length);
const patterns = words.filter((word) => !["--all", "--slow", "--short", "--record", group, `--part=${part}`].includes(word));
const tier = words.includes("--slow") ? "slow" : words.includes("--all") || group !== undefined || patterns.length > 0 ? "all" : "quick";
const isShort = words.includes("--short") || tier === "quick";
const { files, leftOut } = testFiles({ tier, patterns, isShort, group, part });
if (files.length === 0) {
  console.error(`Error: no test file matches ${words.join(" ")}`);
  process.exit(1);
}
setEnvironment(tier, isShort);
process.setMaxListeners(0); // each run adds its own

const result = { passed: 0, leftOut: 0, skipped: [], failed: [], printed: [], costs: {} };
const { computing, withServers } = jobsOf(files);
await runPhase("tests without servers", computing, CORES, result);
await runPhase("tests with servers", withServers, SERVERS_SHARE * CORES, result);
if (words.includes("--record")) {
  // A part has only some of the files that share a process.
  const whole = Object.entries(result.costs).filter(([name]) => part === undefined || files.includes(name));
  recordCosts(Object.fromEntries(whole), isShort);
}
const { passed, skipped, failed, printed } = result;
const note =
  result.leftOut + leftOut > 0 ? [`A short run: ${leftOut} files and ${result.leftOut} more tests run only in a longer one.`] : [];
const totals = [`${skipped.length} skipped`, `${passed} passed, ${failed.length} failed`];
console.log(["", ...printed, ...failed, ...skipped, ...note, ...totals].join("\n"));
process.exitCode = failed.length > 0 ? 1 : 0;
