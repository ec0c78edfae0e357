/**
 * `npm run bench`: measures Synod against etcd, or with `--compare` against another commit of itself, row by row and in turns. Prints a table;
 * `--write` puts it into bench/results/, with a chart. METHOD.md says what the figures mean.
 */
import { execFileSync } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { parseArgs } from "node:util";
import { installedEtcd, type System, synodAt } from "./clusters.js";
import { Contest, type Pace } from "./contest.js";
import { measureFloods } from "./floods/measure.js";
import { type RowResult, type Run, ratiosOf, summary, table, writeRun } from "./report.js";
import { hasEitherApi, pickRows, ROWS, type Row } from "./rows.js";
import { bothWays } from "./statistics.js";

const root = fileURLToPath(new URL("../..", import.meta.url));

const FULL: Pace = { rounds: 5, firstWarmUpMs: 2000, warmUpMs: 500, measureMs: 2500, idleMs: 10_000, faultMs: 4000 };
const QUICK: Pace = { rounds: 3, firstWarmUpMs: 1500, warmUpMs: 300, measureMs: 2000, idleMs: 5000, faultMs: 3000 };

const HELP = `Usage: npm run bench -- [options]

  --quick         six rows, three rounds: about 3 minutes
  --rows NAMES    only these rows, or parts of their names, parted by commas
  --compare REV   against another commit of Synod, in place of etcd
  --apis          Synod's etcd API against its own, in place of etcd
  --tls           clients with TLS against clients without, in place of etcd
  --write         write the results to bench/results/
  --floods        in place of the rows: memory and latency under the floods of docs/SECURITY.md

Rows: ${ROWS.map((row) => row.name).join(", ")}`;

/** Another commit of this repository, built in a temporary folder that ends with this process. */
function checkOut(revision: string): string {
  const git = (cwd: string, ...args: string[]): string => execFileSync("git", args, { cwd, encoding: "utf8" }).trim();
  const commit = git(root, "rev-parse", "--verify", `${revision}^{commit}`);
  const folder = mkdtempSync(join(tmpdir(), "synod-compare-"));
  process.on("exit", () => rmSync(folder, { recursive: true, force: true }));
  console.error(`Building ${revision} ...`);
  git(root, "clone", "--quiet", "--shared", "--no-checkout", root, folder);
  git(folder, "checkout", "--quiet", "--detach", commit);
  execFileSync(process.execPath, [join(folder, "scripts", "prepare.js")], { cwd: folder, stdio: ["ignore", 2, 2] });
  return folder;
}

type Choice = { readonly compare?: string | undefined; readonly tls?: boolean; readonly apis?: boolean };

function chooseSystems({ compare, tls = false, apis = false }: Choice): System[] {
  if (tls) {
    return [
      { ...synodAt(root, { isEncrypted: true }), name: "TLS" },
      { ...synodAt(root), name: "plain text" },
    ];
  }
  if (apis) {
    return [
      { ...synodAt(root, { api: "etcd" }), name: "etcd's API" },
      { ...synodAt(root), name: "own API" },
    ];
  }
  if (compare !== undefined) {
    return [synodAt(root), synodAt(checkOut(compare))];
  }
  const etcd = installedEtcd();
  if (etcd === null) {
    console.error("WARNING: etcd is not installed, so there is nothing to compare with. Debian: apt install etcd-server");
  }
  return [{ ...synodAt(root), name: "Synod" }, ...(etcd === null ? [] : [etcd])];
}

async function measureRow(contest: Contest, row: Row, systems: readonly System[], withNoChange: boolean): Promise<RowResult> {
  const figures = await contest.measure(row, systems);
  if (!withNoChange) {
    return { row, figures };
  }
  const noChange: number[] = [];
  for (const system of systems) {
    noChange.push(...bothWays(ratiosOf(row, await contest.measure(row, [system, system]))));
  }
  return { row, figures, noChange };
}

async function measureAll(rows: readonly Row[], systems: readonly System[], pace: Pace, withNoChange: boolean): Promise<Run> {
  const contest = new Contest(pace);
  const results: RowResult[] = [];
  const failed: string[] = [];
  for (const row of rows) {
    try {
      const result = await measureRow(contest, row, systems, withNoChange);
      results.push(result);
      console.error(summary(result));
    } catch (error) {
      failed.push(`FAILED ${(error as Error).message}`);
      console.error(failed.at(-1));
      process.exitCode = 1;
    }
  }
  contest.close();
  return { systems, pace, results, remarks: [...failed, ...contest.repeated] };
}

async function main(): Promise<void> {
  const { values } = parseArgs({
    options: {
      quick: { type: "boolean", default: false },
      rows: { type: "string" },
      compare: { type: "string" },
      tls: { type: "boolean", default: false },
      apis: { type: "boolean", default: false },
      write: { type: "boolean", default: false },
      floods: { type: "boolean", default: false },
      help: { type: "boolean", default: false },
    },
  });
  if (values.help) {
    console.log(HELP);
    return;
  }
  if (values.floods) {
    console.log(`\n${await measureFloods(chooseSystems({}))}`);
    return;
  }
  const rows = pickRows(values.rows, values.quick).filter((row) => !values.apis || hasEitherApi(row));
  const systems = chooseSystems(values);
  const run = await measureAll(rows, systems, values.quick ? QUICK : FULL, values.compare !== undefined);
  console.log(`\n${table(run)}`);
  if (values.write) {
    const isWhole = systems[1]?.name === "etcd" && !values.quick && run.results.length === ROWS.length;
    const against = values.tls ? "-tls" : values.apis ? "-apis" : values.compare === undefined ? "" : `-against-${systems[1]?.version}`;
    const name = `${new Date().toISOString().slice(0, 10)}-${systems[0]?.version}${against}`;
    writeRun(run, join(root, "bench", "results"), name, isWhole);
  }
}

for (const signal of ["SIGINT", "SIGTERM"] as const) {
  process.once(signal, () => process.exit(1)); // otherwise the "exit" handlers would not clean up
}
await main();
