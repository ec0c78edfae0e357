/** Chooses the test files of a run, and divides them into jobs. A job is one process: `{ name, files }`. */
import { globSync, readFileSync } from "node:fs";
import { join } from "node:path";

export const ROOT = join(import.meta.dirname, "../..");

/** Quick unit tests share a process, in which their code is loaded and compiled once. The first pattern that matches names it. */
const SHARED = {
  "unit tests of sim/, paxos/ and kv/": /^(sim|src\/(paxos|core\/(kv|etcd-file)|linearizability))\//,
  "unit tests of server/, api/ and storage/": /^src\/(core\/(server|storage|offline)|api|main\/http)\//,
  "other unit tests": /^(src|console)\//,
};
/** Slow files that share it too: compiling a whole server would take longer than their tests. */
const SLOW_AND_SHARED = /^src\/(core\/server|api)\//;
/** A file that changes its process, ends it, or has hooks or mocks for every test in it, runs alone. */
const NEEDS_OWN_PROCESS = /\bprocess\.(env\b[^\n;]*\] = |env, |chdir|exit|on\b|once\b|argv)|^(before|beforeEach|afterEach)\(|^mock\./m;
/** These start real servers, and run after the tests that only compute. */
const WITH_SERVERS = /^(test\/(?!release\/(house|package)\/)|src\/(tools\/|main\/(?!adapters)).*\.slow\.)/;

/** The tests that `.ci/run` repeats with other programs, by the flag that chooses them. */
export const GROUPS = {
  // What lies directly on Node's sockets, HTTP, TLS, files, threads, processes and loader.
  "--node-apis":
    /^(src\/(grpc\/|main\/(?!settings))|test\/\w+\/(archive\/bucket-proxy|commands\/exit|embedded\/guest|package\/compile-cache|cluster\/(json-gateway|tls-versions|up)\.))/,
  // What carries data or scripts over from etcd, or back.
  "--moves": /^test\/\w+\/(migrate\/|mirror\/|etcd\/(snapshot-file|fence|moved-session|runbooks\/(runbooks|flags|discovery))\.)/,
  // The commands as users type them, with `up`, the console, WebSockets, S3, users and etcd's names. SYNOD_EXECUTABLE names the file.
  "--executable":
    /^test\/\w+\/(commands\/(?!exit|restarts)|scripting\/|advice\/(?!following)|archive\/run\.|etcd\/runbooks\/runbooks\.|cluster\/(up|full-house|json-gateway|users)\.)/,
};

/** The parts of `.ci/run --full PART`. A file belongs to the first that matches. */
export const PARTS = {
  simulator: /^sim\//,
  client: /^(src|test)\/client\//,
  tools: /^(src\/(terminal|connect|follow|archive|mirror|revert|linearizability)|(src|test)\/tools|console)\//,
  release: /^test\/release\//,
  server: /^/,
};

const partOf = (file) => Object.keys(PARTS).find((name) => PARTS[name].test(file));
const isSlow = (file) => file.endsWith(".slow.test.ts");

/** Whether short runs leave the file out, as its first line may ask. */
export const isOnlyInFull = (file) => readFileSync(join(ROOT, file), "utf8").startsWith("// Only in a full run.\n");

/** Whether the job starts servers, and leaves them the timeouts of test/support/timeouts.ts. */
export const hasPatientServers = ({ name }) =>
  WITH_SERVERS.test(name) && !readFileSync(join(ROOT, name), "utf8").includes("useDefaultTimeouts(");

/** The tests to run, and how many more a full run would have. `tier` is "quick", "slow" or "all". */
export function testFiles({ tier, patterns, isShort, group, part }) {
  const chosen = globSync("{test,src,console,sim}/**/*.test.ts", { cwd: ROOT })
    .filter((file) => patterns.every((pattern) => file.includes(pattern)))
    .filter((file) => tier === "all" || isSlow(file) === (tier === "slow"))
    .filter((file) => group === undefined || GROUPS[group].test(file))
    .filter((file) => part === undefined || partOf(file) === part)
    .sort();
  const files = chosen.filter((file) => !(isShort && isOnlyInFull(file)));
  return { files, leftOut: chosen.length - files.length };
}

function jobNameOf(file) {
  const shared = Object.keys(SHARED).find((name) => SHARED[name].test(file));
  const isLong = isSlow(file) && (isOnlyInFull(file) || !SLOW_AND_SHARED.test(file));
  return shared === undefined || isLong || NEEDS_OWN_PROCESS.test(readFileSync(join(ROOT, file), "utf8")) ? file : shared;
}

export function jobsOf(files) {
  const byName = new Map();
  for (const file of files) {
    const name = jobNameOf(file);
    byName.set(name, [...(byName.get(name) ?? []), file]);
  }
  const jobs = [...byName].map(([name, own]) => ({ name: own.length === 1 ? own[0] : name, files: own }));
  return {
    computing: jobs.filter(({ name }) => !WITH_SERVERS.test(name)),
    withServers: jobs.filter(({ name }) => WITH_SERVERS.test(name)),
  };
}
