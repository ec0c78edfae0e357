/**
 * `npm run bench -- start`: what the executable and the npm package cost beside the npm package of a release, taken in turns. A start is
 * that of an empty server until it is ready, with its stop. Each program has its compiled code cached.
 */
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { copyFileSync, mkdtempDisposableSync, readFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { delimiter, dirname, join } from "node:path";
import { parseArgs } from "node:util";
import { gzipSync } from "node:zlib";
import { Service } from "../../test/client/etcd/start/service.ts";
import { fail, flagsOf, numberOf } from "../../test/support/flags.ts";
import { tableOf } from "../../test/support/page.ts";
import { freePorts, ROOT, runProgram } from "../../test/support/processes.ts";
import { buildOf, LAST_RELEASE } from "../../test/support/release.ts";
import { anonymousBytes, endedChildrenMicros, residentBytes } from "../../test/support/usage.ts";
import { pause } from "../../test/support/wait.ts";
import { pairRatios, spread, turns } from "../common/statistics.ts";

const EXECUTABLE = join(ROOT, "dist/executable/synod");
/** CPU time comes in ticks of 10 ms, so each turn has several runs. */
const [STARTS, GETS] = [4, 12];
/** By then a server has given back the garbage of its start. */
const IDLE_MS = 8000;
const ROWS = ["a server's start and stop, CPU ms", "`synod get`, CPU ms", "an idle server, resident MiB", "the same, without mapped files"];

const { values } = flagsOf(() => parseArgs({ options: { rounds: { type: "string", default: "7" } } }), "npm run bench -- start --rounds 5");
const rounds = numberOf("--rounds", values.rounds, { min: 1, max: 100, isWhole: true });
const release = await buildOf(LAST_RELEASE);
execFileSync(process.execPath, [join(ROOT, "scripts/prepare.js"), "--executable"], { stdio: ["ignore", 2, 2] });
// How many pages of a file get mapped, and at what cost, depends on how the file came into the page cache. So all sides run copies.
using copies = mkdtempDisposableSync(join(tmpdir(), "synod-programs-"));
copyFileSync(process.execPath, join(copies.path, "node"));
copyFileSync(EXECUTABLE, join(copies.path, "synod"));
process.env["PATH"] = [copies.path, process.env["PATH"]].join(delimiter);
const programs = [join(dirname(release.program ?? fail(release.lack)), "synod"), join(copies.path, "synod"), join(ROOT, "bin/synod")];
delete process.env["NODE_EXTRA_CA_CERTS"]; // Node would read them at each start
const [client, peer] = (await freePorts(2)).map((port) => `http://127.0.0.1:${port}`);

/** Runs `work` while an empty server is ready. */
async function withServer<T>(program: string, work: (pid: number) => Promise<T>): Promise<T> {
  using folder = mkdtempDisposableSync(join(tmpdir(), "synod-start-"));
  const flags = [`--listen-client-urls=${client}`, `--advertise-client-urls=${client}`, `--listen-peer-urls=${peer}`];
  const server = new Service([program, "server", ...flags], { cwd: folder.path });
  await server.prints(/"code":"caught-up"/);
  return await work(server.child.pid ?? 0).finally(() => server.stop());
}

async function cpuMsOf(count: number, run: () => Promise<unknown>): Promise<number> {
  const before = endedChildrenMicros();
  for (let i = 0; i < count; i++) {
    await run();
  }
  return (endedChildrenMicros() - before) / 1000 / count;
}

async function measure(program: string): Promise<readonly number[]> {
  const startMs = await cpuMsOf(STARTS, () => withServer(program, async () => {}));
  const get = async () => assert.equal((await runProgram(program, ["get", "key", `--endpoints=${client}`])).status, 0);
  return await withServer(program, async (pid) => {
    await pause(IDLE_MS);
    const idleMib = [residentBytes(pid), anonymousBytes(pid)].map((bytes) => bytes / 2 ** 20);
    return [startMs, await cpuMsOf(GETS, get), ...idleMib];
  });
}

const figures = programs.map((): Array<readonly number[]> => []);
// Round 0 fills the caches.
for (let round = 0; round <= rounds; round++) {
  for (const side of turns(programs.length, round)) {
    figures[side]?.push(await measure(programs[side] ?? ""));
  }
}
const rows = ROWS.map((name, at) => {
  const [before = [], ...others] = figures.map((side) => side.slice(1).map((turn) => turn[at] ?? Number.NaN));
  const ratios = others.map((other) => spread(pairRatios(other, before, "higher")));
  const cells = ratios.map(({ median, min, max }) => `${median.toFixed(2)} (${min.toFixed(2)} to ${max.toFixed(2)})`);
  return [name, spread(before).median.toFixed(0), ...cells];
});
const bytes = readFileSync(EXECUTABLE);
console.log(tableOf(["", `npm package of ${LAST_RELEASE}`, "executable: ratio", "npm package: ratio"], rows));
console.log(`\nThe executable has ${(bytes.length / 1e6).toFixed(0)} MB, or ${(gzipSync(bytes).length / 1e6).toFixed(1)} MB by gzip.`);
