/** Many workers that start at once on delayed jobs that are due, as after a deployment, while another client writes. */
import { tableOf } from "../../test/support/page.ts";
import type { Servers } from "../../test/support/stores.ts";
import { cpuSince } from "../../test/support/usage.ts";
import { pause, within } from "../../test/support/wait.ts";
import { awaitCalm, CALM_WAIT_MS_MAX } from "../common/calm.ts";
import { spread } from "../common/statistics.ts";
import { start } from "../common/systems.ts";
import { numberText } from "../common/text.ts";
import { fill, type Pace, patient } from "./load.ts";

const [SHORT, LONG] = [4000, 400_000];
const WORKERS = 100;
const JOBS = 3000;
const PUT_EVERY_MS = 20;

type Cost = { readonly seconds: number; readonly cpuMicros: number };

/** From the start of the workers until they have begun `JOBS` jobs. CPU time is for one job, of servers and workers together. */
async function run(servers: Servers, backlog: number): Promise<Cost> {
  const clients = Array.from({ length: WORKERS }, () => patient(servers));
  await using other = patient(servers);
  const { promise: done, resolve } = Promise.withResolvers<void>();
  let jobs = 0;
  const write = async (): Promise<void> => {
    while (jobs < JOBS) {
      await Promise.all([other.put("other", `${jobs}`), pause(PUT_EVERY_MS)]);
    }
  };
  const [begunAt, usedMicros] = [performance.now(), cpuSince([process.pid, ...servers.pids])];
  const ends = [write(), ...clients.map((db) => db.queue(`queue-${backlog}`).work(() => ++jobs === JOBS && resolve()))];
  await within(`${JOBS} jobs`, done);
  const cost = { seconds: (performance.now() - begunAt) / 1000, cpuMicros: usedMicros() / jobs };
  await Promise.all([...clients.map((db) => db.close()), ...ends]);
  return cost;
}

export async function stampede({ synod, rounds }: Pace): Promise<string> {
  await awaitCalm(CALM_WAIT_MS_MAX);
  const servers = await start(synod, 3);
  try {
    await fill(servers, LONG, 1);
    const all: Array<readonly [Cost, Cost]> = [];
    // The first round lets V8 compile the code.
    for (let round = 0; round <= rounds; round++) {
      await patient(servers).deleteRange({ prefix: `queue-${SHORT}/` });
      await fill(servers, SHORT, 1);
      all.push([await run(servers, SHORT), await run(servers, LONG)]);
    }
    const median = (at: 0 | 1, figure: keyof Cost): number => spread(all.slice(1).map((round) => round[at][figure])).median;
    const rowOf = (backlog: number, at: 0 | 1): string[] => [
      ...[backlog, median(at, "seconds"), median(at, "cpuMicros")].map(numberText),
      at === 0 ? "" : `**${numberText(median(1, "cpuMicros") / median(0, "cpuMicros"))}x**`,
    ];
    const heads = ["delayed jobs that are due", `seconds for ${numberText(JOBS)} jobs`, "CPU µs a job", "over the first row"];
    return tableOf(heads, [rowOf(SHORT, 0), rowOf(LONG, 1)]);
  } finally {
    await servers.close();
  }
}
