/** The client's work queue on Synod and on etcd, beside the queue of etcd's Go recipes. */
import { fail } from "../../test/support/flags.ts";
import { tableOf } from "../../test/support/page.ts";
import { awaitCalm, CALM_WAIT_MS_MAX } from "../common/calm.ts";
import { spread } from "../common/statistics.ts";
import { etcdIfAny, type System, start } from "../common/systems.ts";
import { fullName, numberText } from "../common/text.ts";
import { buildRecipe, type Cost, fill, type Load, type Pace, runQueue, runRecipe } from "./load.ts";

const BACKLOGS = [1000, 100_000];
const WORKERS = [1, 10, 100];
const HEADS = ["backlog", "workers", "jobs/s", "CPU µs a job", "calls a job", "on etcd, jobs/s", "etcd's recipe, jobs/s", "Synod / recipe"];

type Round = { readonly ours: Cost; readonly onEtcd: number; readonly recipe: number };

function rowOf({ backlog, workers }: Load, all: readonly Round[]): string[] {
  const median = (figureOf: (round: Round) => number): number => spread(all.map(figureOf)).median;
  const recipe = median((round) => round.recipe);
  const jobsPerSecond = median(({ ours }) => ours.jobsPerSecond);
  const figures = [jobsPerSecond, median(({ ours }) => ours.cpuMicros), median(({ ours }) => ours.calls), median(({ onEtcd }) => onEtcd)];
  const ratio = recipe === 0 ? "" : `**${numberText(jobsPerSecond / recipe)}x**`;
  return [...[backlog, workers, ...figures].map(numberText), recipe === 0 ? "none in 30 s" : numberText(recipe), ratio];
}

/** The recipe may leave etcd busy and swollen, so each row has new clusters. */
async function measure(load: Load, { synod, rounds }: Pace, etcd: System): Promise<string[]> {
  await awaitCalm(CALM_WAIT_MS_MAX);
  const clusters = await Promise.all([start(synod, 3), start(etcd, 3)]);
  const [ours, theirs] = clusters;
  try {
    const program = await buildRecipe(theirs.cluster.folder);
    await Promise.all(clusters.map((servers) => fill(servers, load.backlog)));
    await runQueue(ours, { ...load, workers: 10 }); // lets V8 compile the servers' code
    const ofClient: Array<Omit<Round, "recipe">> = [];
    for (let round = 0; round < rounds; round++) {
      ofClient.push({ ours: await runQueue(ours, load), onEtcd: (await runQueue(theirs, load)).jobsPerSecond });
    }
    const all: Round[] = [];
    for (const round of ofClient) {
      all.push({ ...round, recipe: await runRecipe(program, theirs, load) });
    }
    return rowOf(load, all);
  } finally {
    await Promise.all(clusters.map((servers) => servers.close()));
  }
}

export async function besideRecipe(pace: Pace): Promise<string> {
  const [etcd = fail("this benchmark needs etcd\ntry: set SYNOD_ETCD to its path")] = etcdIfAny();
  const { measureMs } = pace;
  const rows: string[][] = [];
  for (const backlog of BACKLOGS) {
    for (const workers of WORKERS) {
      rows.push(await measure({ backlog, workers, warmUpMs: measureMs / 2, measureMs }, pace, etcd));
      console.error(rows.at(-1)?.join(" | "));
    }
  }
  return `${tableOf(HEADS, rows)}\n\nOn ${fullName(etcd)}.`;
}
