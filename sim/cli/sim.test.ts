/**
 * The parts of `npm run sim`: flags, the bar of progress against a made-up screen, summary, report and files. The command itself:
 * sim.slow.test.ts.
 */
import assert from "node:assert/strict";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { newTotals } from "../batch.ts";
import { COVERAGE_GATES, COVERAGE_SEEDS_MIN, RARE_SEEDS_MIN } from "../checkers/coverage.ts";
import { drawScenario } from "../scenario/draw.ts";
import { runExhaustive } from "./exhaustive.ts";
import { simOptions } from "./options.ts";
import { makeProgress } from "./progress.ts";
import { readReplay } from "./replay-file.ts";
import { headingOf, renderReport } from "./report.ts";
import { summarize } from "./summary.ts";

const folder = mkdtempSync(join(tmpdir(), "synod-sim-"));
after(() => rmSync(folder, { recursive: true, force: true }));

test("--exhaustive refuses an unknown family, and the flags of seeds", async () => {
  await assert.rejects(runExhaustive({ exhaustive: "wipe" }), /--exhaustive is 'wipe', and must be ballots or /);
  await assert.rejects(runExhaustive({ exhaustive: true, seed: "1" }), /takes no other flag than --mutant/);
});

test("wrong flags are named, with what would be right", () => {
  const cases: ReadonlyArray<readonly [Readonly<Record<string, unknown>>, RegExp]> = [
    [{ seed: "x" }, /^--seed is 'x', and must be a whole number from 0 to /],
    [{ seed: "-1" }, /^--seed is '-1'/],
    [{ seeds: "0" }, /^--seeds is '0', and must be a whole number from 1 to /],
    [{ servers: "8" }, /^--servers is '8', and must be a whole number from 1 to 7$/],
    [{ minutes: "0" }, /^--minutes is '0', and must be a number above 0/],
    [{ minutes: "1h" }, /^--minutes is '1h'/],
    [{ faults: "dorp" }, /^--faults has 'dorp', which is not a kind of fault\. Families .*network \(drop .*clock \(/],
    [{ faults: "" }, /^--faults is ''/],
    [{ faults: "none,drop" }, /^--faults is 'none,drop'/],
    [{ demo: "partitoin" }, /^--demo is 'partitoin', and must be partition or restart$/],
    [{ pulse: true }, /^--pulse goes with --trace/],
    [{ quorum: "live" }, /^--quorum goes with --demo/],
    [{ demo: "restart", seed: "1" }, /^--seed does not go with --demo/],
    [{ demo: "restart", replay: "f" }, /^--replay does not go with --demo/],
    [{ html: "f", seeds: "2" }, /^--seeds does not go with --html/],
    [{ html: "f", replay: "./f" }, /^--html names the file of --trace or --replay/],
    [{ html: "f", demo: "partition" }, /^--html does not go with --demo/],
    [{ html: "f", from: "soon" }, /^--from is 'soon', and must be a number/],
    [{ from: "3" }, /^--from goes with --html/],
    [{ story: "duel" }, /^--story needs --html/],
    [{ story: "dual", html: "f" }, /^--story is 'dual', and must be basics or duel or partition$/],
    [{ story: "duel", html: "f", seed: "1" }, /^--seed does not go with --story/],
    [{ replay: "f", faults: "drop" }, /^--faults does not go with --replay/],
  ];
  for (const [flags, message] of cases) {
    assert.throws(() => simOptions(flags), { message, exitCode: 128 });
  }
  assert.throws(() => simOptions({ faults: "dorp" }), { hint: "npm run sim -- --faults drop" });
  assert.throws(() => simOptions({ demo: "partitoin" }), { hint: "npm run sim -- --demo partition" });
});

test("flags and their defaults", () => {
  const { seed, seeds, shrink, faults, minutes, servers } = simOptions({});
  assert.deepEqual([seed, seeds, shrink, faults, minutes, servers], [1, 10, "auto", null, null, null]);
  assert.equal(simOptions({ seed: "7" }).seeds, 1, "a seed alone is run alone");
  assert.equal(simOptions({ html: "f" }).seeds, 1);
  assert.equal(simOptions({ seed: "7", seeds: "3" }).seeds, 3);
  assert.equal(simOptions({ shrink: true }).shrink, "full");
  assert.equal(simOptions({ shrink: false }).shrink, "off");
  assert.deepEqual(simOptions({ faults: "clock, kill,jump" }).faults, ["kill", "rate", "jump", "suspend"]);
  assert.deepEqual(simOptions({ faults: "none" }).faults, []);
});

test("progress: a bar on a terminal, few lines elsewhere", () => {
  const draw = (isTTY: boolean): readonly string[] => {
    const written: string[] = [];
    let now = 0;
    const screen = { isTTY, columns: 60, write: (text: string) => written.push(text) };
    const progress = makeProgress(screen, 200, () => now);
    const totals = newTotals();
    for (let i = 0; i < 100; i++) {
      now += 70;
      totals.seeds++;
      totals.virtualMicros += 60_000_000;
      progress.update(totals);
    }
    progress.clear();
    return written;
  };
  const bar = draw(true);
  assert.equal(bar.length, 51, "every other seed is too soon, and the bar goes away in the end");
  assert.match(bar[49] ?? "", /^\r.\[K\[#{12}\.{12}\] 100\/200 seeds, 14\.3 seeds/);
  assert.ok(bar.every((text) => text.length <= 60 + 4));
  const lines = draw(false);
  assert.equal(lines.length, 1);
  assert.match(
    lines[0] ?? "",
    /^72\/200 seeds, 14\.3 seeds\/s, 1 h 12 min of virtual time in 5 s \(857x\), violations 0, .*faults: network 0 disk 0 process 0 clock 0 members 0 attacks 0 names 0\n$/,
  );
});

test("a batch that never saw a case fails, where it is large enough to be judged", () => {
  const totals = newTotals();
  const run = { elapsedMs: 1000, isWhole: true, broken: new Map() };
  assert.deepEqual(summarize(totals, simOptions({}), run).missing, []);
  totals.seeds = RARE_SEEDS_MIN;
  assert.deepEqual(summarize(totals, simOptions({}), run).missing, COVERAGE_GATES);
  totals.seeds = COVERAGE_SEEDS_MIN;
  const common = summarize(totals, simOptions({}), run).missing;
  const rare = COVERAGE_GATES.filter((name) => !common.includes(name));
  assert.ok(rare.includes("stale entry") && rare.length < COVERAGE_GATES.length / 10, `demanded from ${RARE_SEEDS_MIN} seeds on: ${rare}`);
  assert.deepEqual(summarize(totals, simOptions({ servers: "3" }), run).missing, []);
  assert.deepEqual(summarize(totals, simOptions({}), { ...run, isWhole: false }).missing, []);
  for (const name of COVERAGE_GATES.slice(1)) {
    totals.tally.add(name);
  }
  const broken = new Map([["liveness", Array.from({ length: 22 }, (_, i) => i)]]);
  const { text, missing } = summarize(totals, simOptions({}), { ...run, broken });
  assert.match(text, /\n {2}liveness: seeds 0 1 .* 19 and 2 more\n/);
  assert.deepEqual(missing, COVERAGE_GATES.slice(0, 1));
  assert.match(text, new RegExp(`Coverage: these cases were never seen: ${COVERAGE_GATES[0]}\n$`));
});

test("a batch fails if too many of its runs demanded nothing", () => {
  const totals = { ...newTotals(), seeds: RARE_SEEDS_MIN };
  const summary = () => summarize(totals, simOptions({}), { elapsedMs: 1000, isWhole: true, broken: new Map() });
  totals.tally.add("nothing demanded", 15);
  assert.deepEqual(summary().overused, []);
  totals.tally.add("nothing demanded");
  assert.equal(summary().overused.length, 1);
  assert.match(summary().text, /Too many runs were excused: nothing demanded in 16 seeds, where 15 are allowed\.\n$/);
});

test("a report without shrinking lists the whole schedule, up to a bound", () => {
  const scenario = drawScenario(1);
  const faults = Array.from({ length: 50 }, (_, i) => ({ kind: "kill", at: i, forMs: 10, server: 0 }) as const);
  const text = renderReport({
    scenario: { ...scenario, faults, held: [], left: [1] },
    violation: { invariant: "liveness", message: "nothing\nmoves", at: 2_500_000 },
    revision: "version 1.2.3",
    command: "npm run sim -- --seed 1",
    shrunk: null,
    transcript: ["a", "b"],
    lines: 9,
  });
  assert.match(text, /^\nViolation of liveness, seed 1, version 1\.2\.3\n {2}nothing\n {2}moves\n {2}at 2\.500 s of virtual time, /);
  assert.match(
    text,
    /\nSchedule \(50 faults\):\n {2}at 0\.000 s for 10 ms: kill server=n1\n(.*\n){39} {2}and 10 more\n {2}in the healing n2 stay away; /,
  );
  assert.match(
    text,
    /\nTranscript, its last 2 lines \(all 9 of them: npm run sim -- --seed 1 --trace FILE\):\na\nb\n\nTo replay the whole run: {3}npm run sim -- --seed 1\n$/,
  );
});

test("files are checked before they are believed", () => {
  const path = join(folder, "other.json");
  writeFileSync(path, "{");
  assert.throws(() => readReplay(path), { exitCode: 3, message: /cannot be read/ });
  writeFileSync(path, JSON.stringify({ format: 2, invariant: null, mutant: null, scenario: {} }));
  assert.throws(() => readReplay(path), { exitCode: 3, message: /is not a scenario: format/ });
});

test("a page's heading counts the spares, and names a policy only when it changes", () => {
  const scenario = { ...drawScenario(7), servers: 4, spares: 1, policies: [["shrinking", "shrinking", "majority"]] } as const;
  const { paragraphs } = headingOf(scenario, { command: "", revision: "" });
  assert.match(paragraphs.join(), /of 4 servers and 1 spare, .* n5 runs with quorum shrinking, from incarnation 3 majority[;.]/);
});
