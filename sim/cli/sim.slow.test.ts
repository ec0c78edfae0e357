// Only in a full run.
/**
 * `npm run sim` as a user meets it: a process of its own with short seeds, its exit status, output and files. A planted bug
 * stands for a violation.
 */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";

const ROOT = join(import.meta.dirname, "../..");
const folder = mkdtempSync(join(tmpdir(), "synod-sim-"));
after(() => rmSync(folder, { recursive: true, force: true }));

/** A line of --json: of a seed, or the last one. */
type Line = { readonly [name in "seed" | "violation" | "summary" | "seeds" | "isWhole" | "violations"]?: unknown };
type Run = { readonly code: number | null; readonly stdout: string; readonly stderr: string };

/** Runs the command in an empty folder; `onOutput` is told of what has come so far. */
function sim(args: readonly string[], onOutput: (stdout: string, kill: () => void) => void = () => undefined): Promise<Run> {
  const child = spawn(process.execPath, [join(ROOT, "dist/simulator/main.js"), ...args], {
    cwd: folder,
    stdio: ["ignore", "pipe", "pipe"],
  });
  const output = { stdout: "", stderr: "" };
  child.stdout.setEncoding("utf8").on("data", (text: string) => {
    output.stdout += text;
    onOutput(output.stdout, () => child.kill("SIGINT"));
  });
  child.stderr.setEncoding("utf8").on("data", (text: string) => {
    output.stderr += text;
  });
  return new Promise((resolve) => child.on("close", (code) => resolve({ code, ...output })));
}

test("clean seeds: status 0, what was seen, and the trace on request", async () => {
  const { code, stdout } = await sim(["--seeds", "2", "--minutes", "0.1", "--servers", "3", "--trace", "run.txt"]);
  assert.equal(code, 0);
  assert.match(stdout, /^2 seeds, no violation\n.* of virtual time in .*\n\d+ slots decided, /);
  assert.match(
    stdout,
    /Cases seen:\n(.*\n)+.*Coverage is not judged: --faults, --servers, --policy, --storm and --rise leave cases out on purpose\.\n$/,
  );
  const trace = readFileSync(join(folder, "run.txt"), "utf8");
  assert.match(trace, /^== seed 1: .*, 3 servers and 1 spare\n/);
  assert.match(trace, /\n== seed 2: /);
});

test("JSON: a line for each seed, and one for all; the same seed gives the same trace hash", async () => {
  const { code, stdout } = await sim(["--seed", "3", "--seeds", "2", "--minutes", "0.1", "--json"]);
  assert.equal(code, 0);
  const lines = stdout.trimEnd().split("\n");
  assert.equal(lines.length, 3);
  const [third, fourth, all] = lines.map((line) => JSON.parse(line) as Line);
  assert.deepEqual([third?.seed, third?.violation, fourth?.seed], [3, null, 4]);
  assert.deepEqual([all?.summary, all?.seeds, all?.isWhole, all?.violations], [true, 2, true, 0]);
  const again = await sim(["--seed", "4", "--minutes", "0.1", "--json"]);
  assert.equal(again.stdout.split("\n")[0], lines[1]);
});

test("a violation: status 1, a report a person can read, and a file that replays it", async () => {
  const { code, stdout, stderr } = await sim(["--mutant", "accepted-before-sync", "--seed", "4", "--minutes", "0.25", "--servers", "5"]);
  assert.equal(code, 1);
  assert.match(stderr, /Making seed 4 smaller/);
  assert.match(stdout, /\nViolation of invariant 14, seed 4, (commit [0-9a-f]{12}|version )/);
  assert.match(stdout, /\nShrunk from \d+ faults to 0 faults in \d+ runs: \d servers?, 1 client, /);
  assert.match(stdout, /\nTranscript.*:\n +0\.\d\d\d {2}-- n1 is started, incarnation 1\n/);
  assert.match(stdout, /\nTo replay the whole run: {3}npm run sim -- --seed 4 --mutant accepted-before-sync --minutes 0\.25 --servers 5\n/);
  const file = /To replay the shrunk run: {2}npm run sim -- --replay (\S+)\n/.exec(stdout)?.[1] ?? "";
  assert.ok(file.endsWith("synod-sim-4.json"), file);
  const replayed = await sim(["--replay", file, "--trace", "replay.txt", "--html", "replay.html"]);
  assert.match(replayed.stderr, /^Wrote replay\.html: \d+ steps/);
  assert.equal(replayed.code, 1);
  assert.match(replayed.stdout, /\nViolation of invariant 14, seed 4, /);
  assert.match(readFileSync(join(folder, "replay.txt"), "utf8"), /n1 is started/);
  const text = readFileSync(file, "utf8");
  writeFileSync(join(folder, "well.json"), text.replace('"mutant": "accepted-before-sync"', '"mutant": null'));
  const well = await sim(["--replay", "well.json"]);
  assert.deepEqual([well.code, /^No violation: .* It broke invariant 14 once\.\n$/.test(well.stdout)], [0, true]);
  writeFileSync(join(folder, "bad.json"), text.replace('"servers": ', '"servers": "many", "x": '));
  const bad = await sim(["--replay", "bad.json"]);
  assert.equal(bad.code, 3);
  assert.match(
    bad.stderr,
    /^Error: --replay bad\.json is not a scenario: scenario\.servers .*\ntry: the file synod-sim-SEED\.json that a failing run wrote/,
  );
  assert.equal((await sim(["--replay", "nowhere.json"])).code, 6);
  const unwritten = await sim(["--html", "nowhere/run.html"]);
  assert.deepEqual([unwritten.code, unwritten.stdout], [6, ""]);
});

test("an interrupt ends with the summary, status 5", async () => {
  let isKilled = false;
  const { code, stdout } = await sim(["--seeds", "100000", "--minutes", "0.1", "--faults", "none", "--json"], (text, kill) => {
    if (!isKilled && text.includes("\n")) {
      isKilled = true;
      kill();
    }
  });
  assert.equal(code, 5);
  const last = JSON.parse(stdout.trimEnd().split("\n").at(-1) ?? "") as Line;
  assert.deepEqual([last.summary, last.isWhole], [true, false]);
});

test("a demonstration prints what is recorded", async () => {
  const { code, stdout } = await sim(["--demo", "restart"]);
  assert.equal(code, 0);
  const recorded = (rule: string): string => readFileSync(join(ROOT, `sim/demos/testdata/restart-${rule}.txt`), "utf8");
  assert.equal(stdout, `${recorded("live")}\n\n${recorded("majority")}`);
});

test("--search: a planted bug is printed as a transcript, with the command that repeats it", async () => {
  const { code, stdout } = await sim(["--search", "--servers", "2", "--mutant", "reported-value-ignored"]);
  assert.equal(code, 1);
  assert.match(stdout, /\n# two values: .*\n(.+\n){3,30}----\n/);
  assert.match(stdout, /--search --seed \d+ --servers 2 --mutant reported-value-ignored\n$/);
});

test("--search: --minutes ends it with status 0, and flags that it cannot obey are refused", async () => {
  const { code, stdout } = await sim(["--search", "--seed", "3", "--minutes", "0.001"]);
  assert.equal(code, 0);
  assert.match(stdout, /Seeds 3 to 3: \d+ schedules .* no harm/);
  assert.match((await sim(["--search", "--storm"])).stderr, /--storm does not go with --search/);
  assert.match((await sim(["--search", "--servers", "7"])).stderr, /from 2 to 5/);
});

test("--client: a planted bug breaks its promise, and flags that it cannot obey are refused", async () => {
  const { code, stdout } = await sim(["--client", "--seed", "1", "--mutant", "npm-success-unobserved"]);
  assert.equal(code, 1);
  assert.match(stdout, /^seed 1 breaks "observe is told of each request".*--client --seed 1 --mutant npm-success-unobserved/s);
  assert.match((await sim(["--client", "--storm"])).stderr, /--storm does not go with --client/);
});

test("--long: a planted bug fails its check, the output says how to see it again, and other flags are refused", async () => {
  const { code, stdout } = await sim(["--long", "--seed", "9", "--days", "2", "--mutant", "long-uptime-wraps"]);
  assert.equal(code, 1);
  assert.match(stdout, /reported times are true: n1 is off by .*--long --seed 9 --days 2 --servers 1 --mutant long-uptime-wraps/s);
  assert.match((await sim(["--long", "--storm"])).stderr, /--storm does not go with --long/);
  assert.match((await sim(["--days", "2"])).stderr, /--days goes with --long/);
});
