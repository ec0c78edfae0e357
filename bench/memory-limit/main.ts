/**
 * `npm run bench -- memory`: three servers, each in a cgroup with a memory limit, are filled to their quota and emptied by one command.
 * With `--companions`, watchers, slow readers or a frozen member join in. It prints the largest resident memory of any server in each
 * step, as a share of the limit. The exit status is 1 if a server was killed, a share reached 90 %, or a companion got a wrong answer.
 */

import { rmSync } from "node:fs";
import { parseArgs } from "node:util";
import { messageOf } from "../../src/base/errors.ts";
import type { Cluster } from "../../test/support/cluster.ts";
import { LARGE, type Shape, TINY } from "../../test/support/fill.ts";
import { fail, flagsOf, numberOf } from "../../test/support/flags.ts";
import { playRows } from "../../test/support/memory/play.ts";
import { COMPANIONS, MEMORY_ROWS, type MemoryRow, STORES, titleOf } from "../../test/support/memory/rows.ts";
import { DELETES, type DeleteKind, LEASE, type Stage, type StageOptions, withStage } from "../../test/support/memory/stage.ts";
import { LACKS_MEMORY_LIMITS } from "../../test/support/memory-limit.ts";

const SERVERS = [0, 1, 2];
const MIB_BOUNDS = { min: 64, max: 1024 * 1024, isWhole: true };

const SHAPES = {
  tiny: TINY,
  "long-keys": { keyBytes: 2000, valueBytes: 4, putsAtOnce: 100 },
  large: LARGE,
} as const satisfies Readonly<Record<string, Shape>>;

const HELP = `Usage: npm run bench -- memory [options]

  --mib A,B          the limits; 256,1024,2048 by default, or 512 with companions
  --program PATH     the bin/synod of another build

One client, with restarts:
  --shapes A,B       of ${Object.keys(SHAPES).join(", ")}
  --deletes A,B      of ${Object.keys(DELETES).join(", ")}

With companions; each of these flags selects rows of their table:
  --companions A,B   all, or the names that --list shows
  --stores A,B       of ${Object.keys(STORES).join(", ")}
  --at A,B           of coordinator, follower
  --writers A,B      of same, other: the companion's server, or another one
  --list             print the selected rows, and run nothing`;

async function restart(cluster: Cluster, indices: readonly number[], isWiped = false): Promise<void> {
  for (const server of indices.map((index) => cluster.server(index))) {
    await server.kill();
    if (isWiped) {
      rmSync(server.dataDir, { recursive: true });
    }
  }
  cluster.start(...indices);
}

function stepsOf(stage: Stage, shape: Shape, kind: DeleteKind): Readonly<Record<string, () => Promise<unknown>>> {
  return {
    async fill() {
      await stage.grantLease();
      await stage.fillWithHistory(shape, kind === "lease" ? LEASE : 0);
    },
    restart: () => restart(stage.cluster, SERVERS),
    replace: () => restart(stage.cluster, [2], true),
    delete: () => stage.deleteAll(kind),
    replay: () => restart(stage.cluster, SERVERS),
    compact: () => stage.compact(),
    "fill with large values": () => stage.fill(LARGE),
  };
}

function report(title: string, text: string, hasPassed: boolean): void {
  console.log(`${title}: ${text}`);
  if (!hasPassed) {
    process.exitCode = 1;
  }
}

async function measureAlone(options: StageOptions, shape: keyof typeof SHAPES, kind: DeleteKind): Promise<void> {
  let cells: string[] = [];
  let fits = false;
  try {
    await withStage(options, async (stage) => {
      cells = stage.cells;
      for (const [name, work] of Object.entries(stepsOf(stage, SHAPES[shape], kind))) {
        await stage.step(name, work);
      }
      fits = stage.fits;
    });
  } catch (error) {
    cells.push(`FAILED: ${messageOf(error).split("\n")[0]}`);
    fits = false;
  }
  report(`${options.mib} MiB, ${shape}, ${kind}`, cells.join(", "), fits);
}

const text = { type: "string" } as const;
const flag = { type: "boolean", default: false } as const;
const selectors = { companions: text, stores: text, at: text, writers: text };
const options = { mib: text, program: text, shapes: text, deletes: text, ...selectors, list: flag, help: flag };
const flags = flagsOf(() => parseArgs({ options }).values, "npm run bench -- memory --help");

/** The names that a flag lists; all of them by default. */
function chosen<Name extends string>(name: "shapes" | "deletes" | keyof typeof selectors, names: readonly Name[]): readonly Name[] {
  const given = flags[name] ?? "all";
  if (given === "all") {
    return names;
  }
  return given.split(",").map((word) => names.find((one) => one === word) ?? fail(`--${name} ${word}: give some of ${names.join(", ")}`));
}

function namesIn<Name extends string>(table: Readonly<Record<Name, unknown>>): readonly Name[] {
  return Object.keys(table) as Name[];
}

function chosenRows(): readonly MemoryRow[] {
  if (flags.shapes !== undefined || flags.deletes !== undefined) {
    fail("--shapes and --deletes do not go with companions\ntry: --stores");
  }
  const companions = chosen("companions", namesIn(COMPANIONS));
  const stores = chosen("stores", namesIn(STORES));
  const places = chosen("at", ["coordinator", "follower"]);
  const writers = chosen("writers", ["same", "other"]);
  const rows = MEMORY_ROWS.filter(
    (row) => companions.includes(row.companion) && stores.includes(row.store) && writers.includes(row.writers),
  )
    .map((row) => ({ ...row, at: row.at.filter((place) => places.includes(place)) }))
    .filter(({ at }) => at.length > 0);
  return rows.length > 0 ? rows : fail("the table has no such row\ntry: npm run bench -- memory --list");
}

const rows = flags.list || namesIn(selectors).some((name) => flags[name] !== undefined) ? chosenRows() : undefined;
if (flags.help || flags.list) {
  console.log(flags.help ? HELP : rows?.map(titleOf).join("\n"));
  process.exit(0);
}
const limits = (flags.mib ?? (rows === undefined ? "256,1024,2048" : "512")).split(",").map((word) => numberOf("mib", word, MIB_BOUNDS));
const cases = chosen("shapes", namesIn(SHAPES)).flatMap((shape) => chosen("deletes", namesIn(DELETES)).map((kind) => ({ shape, kind })));
if (LACKS_MEMORY_LIMITS !== false) {
  fail(`This cannot run here: ${LACKS_MEMORY_LIMITS}.`);
}
for (const mib of limits) {
  const stage = { mib, servers: SERVERS.length, program: flags.program };
  if (rows === undefined) {
    for (const { shape, kind } of cases) {
      await measureAlone(stage, shape, kind);
    }
  } else {
    await playRows(rows, stage, (result) => report(`${mib} MiB, ${titleOf(result.row)}`, result.text, result.hasPassed));
  }
}
