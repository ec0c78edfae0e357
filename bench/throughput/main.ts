/**
 * `npm run bench`: measures Synod against etcd, or with `--compare` against another commit of itself, row by row and in turns. Prints a table;
 * `--write` puts it into bench/results/. docs/internals/performance.md says what the figures mean.
 */
import { execFileSync } from "node:child_process";
import { existsSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { parseArgs } from "node:util";
import { isRecent } from "../../test/support/etcd.ts";
import { fail, numberOf } from "../../test/support/flags.ts";
import { MACHINE_TEXT, writeResult } from "../../test/support/page.ts";
import { ROOT } from "../../test/support/processes.ts";
import { bothWays } from "../common/statistics.ts";
import { etcdIfAny, type System, synodAt } from "../common/systems.ts";
import { fullName } from "../common/text.ts";
import { measureFloods } from "../floods/measure.ts";
import type { Pace } from "./contest.ts";
import { FULL, measureAll } from "./measure.ts";
import { passage, type Run, ratiosOf } from "./report.ts";
import { hasEitherApi, pickRows, ROWS } from "./rows.ts";

const QUICK: Pace = { ...FULL, rounds: 3, clusterWarmUpMs: 8000, productionMs: 2000, pacedCallsMin: 0, restMs: 1000 };
const TLS_ROWS = "put 1x1,put 16x16,get 16x16,100 KB";

const HELP = `Usage: npm run bench -- [options]

  --quick         eight rows, three short rounds, and no control of a commit against itself
  --rows NAMES    only these rows, or parts of their names, parted by commas
  --rounds N      in place of five, or three with --quick
  --seconds N     the measured time of each system in a round of load; with --floods, of each flood (default 10)
  --warm-up N     the seconds of load that a cluster gets first, in place of 20, or 8 with --quick
  --seed N        the seed of the calls, and of the order of the turns; default: a random one
  --node PATH     Synod under this Node.js too, in the same turns; with --compare, both commits under it
  --compare REV   against another commit of Synod, or a folder with a built one, in place of etcd
  --apis          Synod's etcd API against its own, in place of etcd
  --tls           clients with TLS against clients without, in place of etcd
  --write         write the table to bench/results/; "npm run bench -- all" writes the manual
  --floods        in place of the rows: memory and latency under the floods of docs/reference/access.md

Rows: ${ROWS.map((row) => row.name).join(", ")}`;

/** Another commit of this repository, built in a temporary folder that ends with this process. */
function checkOut(revision: string): string {
  const git = (cwd: string, ...args: string[]): string => execFileSync("git", args, { cwd, encoding: "utf8" }).trim();
  const commit = git(ROOT, "rev-parse", "--verify", `${revision}^{commit}`);
  const folder = mkdtempSync(join(tmpdir(), "synod-compare-"));
  process.on("exit", () => rmSync(folder, { recursive: true, force: true }));
  console.error(`Building ${revision} ...`);
  git(ROOT, "clone", "--quiet", "--shared", "--no-checkout", ROOT, folder);
  git(folder, "checkout", "--quiet", "--detach", commit);
  execFileSync(process.execPath, [join(folder, "scripts", "prepare.js")], { cwd: folder, stdio: ["ignore", 2, 2] });
  return folder;
}

type Choice = { readonly compare?: string; readonly node?: string; readonly tls?: boolean; readonly apis?: boolean };

function chooseSystems({ compare, node, tls = false, apis = false }: Choice): System[] {
  if (node !== undefined && (tls || apis)) {
    fail("--node is for comparisons with etcd and with another commit");
  }
  if (tls) {
    return [
      { ...synodAt(ROOT, { isEncrypted: true }), name: "TLS" },
      { ...synodAt(ROOT), name: "plain text" },
    ];
  }
  if (apis) {
    return [
      { ...synodAt(ROOT), name: "etcd's API" },
      { ...synodAt(ROOT, { api: "synod" }), name: "own API" },
    ];
  }
  if (compare !== undefined) {
    // With default settings, which every commit understands.
    const other = existsSync(join(compare, "bin", "synod")) ? resolve(compare) : checkOut(compare);
    return [ROOT, other]
      .map((at) => synodAt(at, { settings: {}, ...(node !== undefined && { node }) }))
      .map((system) => ({ ...system, name: system.version }));
  }
  const etcd = etcdIfAny();
  if (node !== undefined && etcd.length === 0) {
    fail("--node needs etcd to compare with");
  }
  return [...(node === undefined ? [] : [synodAt(ROOT, { node })]), synodAt(ROOT), ...etcd];
}

const millisOf = (flag: string, seconds: string): number => 1000 * numberOf(flag, seconds, { min: 0.1, max: 600, isWhole: false });

function paceOf(usual: Pace, flags: Partial<Record<"rounds" | "seconds" | "warm-up" | "seed", string>>): Pace {
  const { rounds, seconds, "warm-up": warmUp, seed } = flags;
  const roundMs = seconds === undefined ? undefined : millisOf("seconds", seconds);
  return {
    ...usual,
    ...(rounds !== undefined && { rounds: numberOf("rounds", rounds, { min: 1, max: 100, isWhole: true }) }),
    ...(roundMs !== undefined && { measureMs: roundMs, productionMs: roundMs, pacedCallsMin: 0 }),
    ...(warmUp !== undefined && { clusterWarmUpMs: millisOf("warm-up", warmUp) }),
    ...(seed !== undefined && { seed: numberOf("seed", seed, { min: 0, max: 2 ** 32, isWhole: true }) }),
  };
}

/** Adds to each row the ratios of each system against itself. */
async function withNoChange(run: Run, systems: readonly System[]): Promise<Run> {
  const selves: Run[] = [];
  for (const system of systems) {
    selves.push(
      await measureAll(
        run.results.map(({ row }) => row),
        [system, system],
        run.pace,
      ),
    );
  }
  const all = selves.flatMap((self) => self.results);
  const results = run.results.map((result) => {
    const noChange = all.flatMap(({ row, figures }) => (row === result.row ? bothWays(ratiosOf(row, figures)) : []));
    return noChange.length === 0 ? result : { ...result, noChange };
  });
  return { ...run, results, remarks: [run, ...selves].flatMap(({ remarks }) => remarks) };
}

async function main(): Promise<void> {
  const { values } = parseArgs({
    options: {
      quick: { type: "boolean", default: false },
      rows: { type: "string" },
      rounds: { type: "string" },
      node: { type: "string" },
      compare: { type: "string" },
      tls: { type: "boolean", default: false },
      apis: { type: "boolean", default: false },
      write: { type: "boolean", default: false },
      floods: { type: "boolean", default: false },
      seconds: { type: "string" },
      "warm-up": { type: "string" },
      seed: { type: "string" },
      help: { type: "boolean", default: false },
    },
  });
  if (values.help) {
    console.log(HELP);
    return;
  }
  const isPartial = values.quick || [values.rows, values.rounds, values["warm-up"], !values.floods && values.seconds].some(Boolean);
  if (values.write && (values.apis || values.compare !== undefined || (isPartial && !values.tls))) {
    fail("--write is for the whole benchmark, for --tls and --floods");
  }
  const systems = chooseSystems(values);
  if (values.write && !values.tls && !systems.some(({ kind, version }) => kind === "etcd" && isRecent(version))) {
    fail("--write needs etcd 3.7 or newer to compare with\ntry: set SYNOD_ETCD to the path of that program");
  }
  const publish = (name: string, text: string): void => {
    console.log(`\n${text}`);
    if (values.write) {
      writeResult(`${name}.md`, text);
    }
  };
  if (values.floods) {
    const floodMs = millisOf("seconds", values.seconds ?? "10");
    publish("floods", `${systems.map(fullName).join(" and ")}. ${MACHINE_TEXT}\n\n${await measureFloods(systems, floodMs)}`);
    return;
  }
  const rows = pickRows(values.rows ?? (values.tls && !values.quick ? TLS_ROWS : undefined), values.quick).filter(
    (row) => (!values.apis || hasEitherApi(row)) && !(values.tls && row.kind === "production"),
  );
  const measured = await measureAll(rows, systems, paceOf(values.quick ? QUICK : FULL, values));
  const run = values.compare === undefined || values.quick ? measured : await withNoChange(measured, systems);
  publish(values.tls ? "tls" : "benchmark", passage(run));
}

await main();
