/**
 * One worker with a concurrency of 100, on three servers of Synod and with BullMQ on one Valkey that syncs every write. BullMQ comes from
 * npm and Valkey from conda-forge, into a temporary folder.
 */
import assert from "node:assert/strict";
import { createRequire } from "node:module";
import { join } from "node:path";
import { tableOf } from "../../test/support/page.ts";
import { ending, freePorts, runProgram, startLogged } from "../../test/support/processes.ts";
import type { Servers } from "../../test/support/stores.ts";
import { cpuSince } from "../../test/support/usage.ts";
import { eachOf, within } from "../../test/support/wait.ts";
import { awaitCalm, CALM_WAIT_MS_MAX } from "../common/calm.ts";
import { spread } from "../common/statistics.ts";
import { start } from "../common/systems.ts";
import { numberText } from "../common/text.ts";
import { JOB, type Pace, patient } from "./load.ts";

const CONCURRENCY = 100;
const JOBS_PER_SECOND_OF_PACE = 10_000;
const INSTALL_MS = 600_000;

/** A queue under test. `work` starts a worker, and returns the function that stops it once its jobs are completed. */
type Rival = AsyncDisposable & {
  readonly pids: readonly number[];
  add(): Promise<unknown>;
  work(handler: () => Promise<void>): () => Promise<void>;
  left(): Promise<number>;
};
type Cost = { readonly jobsPerSecond: number; readonly cpuMicros: number };

const LOADS = ["works off a backlog", `works while ${CONCURRENCY} calls add jobs`] as const;

function synodOn(servers: Servers): Rival {
  const [producer, consumer] = [patient(servers), patient(servers)];
  const queue = producer.queue("queue");
  return {
    pids: servers.pids,
    add: () => queue.add(JOB),
    work(handler) {
      const stop = new AbortController();
      const worked = consumer.queue("queue").work(handler, { concurrency: CONCURRENCY, signal: stop.signal });
      return () => {
        stop.abort();
        return assert.rejects(worked, { name: "AbortError" });
      };
    },
    left: async () => Object.values(await queue.count()).reduce((sum, count) => sum + count),
    [Symbol.asyncDispose]: async () => void (await Promise.all([producer.close(), consumer.close()])),
  };
}

async function outputOf(program: string, words: readonly string[]): Promise<string> {
  const { status, stdout, stderr } = await runProgram(program, words, { withinMs: INSTALL_MS });
  assert.equal(status, 0, stderr);
  return stdout;
}

async function bullMqIn(folder: string): Promise<Rival & { readonly versions: string }> {
  await outputOf("npm", ["install", "--prefix", folder, "--ignore-scripts", "--no-audit", "--no-fund", "bullmq", "ioredis"]);
  await outputOf("micromamba", ["create", "-y", "-q", "-p", join(folder, "valkey"), "-c", "conda-forge", "valkey-server"]);
  const [program, [port], require] = [join(folder, "valkey/bin/valkey-server"), await freePorts(1), createRequire(`${folder}/`)];
  const settings = { bind: "127.0.0.1", port, dir: folder, appendonly: "yes", appendfsync: "always", save: "" };
  const flags = Object.entries(settings).flatMap(([name, value]) => [`--${name}`, `${value}`]);
  const valkey = startLogged([program, ...flags], join(folder, "valkey.log"));
  const [, valkeyVersion] = /v=(\S+)/.exec(await outputOf(program, ["--version"])) ?? [];
  const { Queue, Worker } = require("bullmq");
  const connection = { host: "127.0.0.1", port };
  const queue = new Queue("queue", { connection, defaultJobOptions: { removeOnComplete: true } });
  return {
    versions: `BullMQ ${require("bullmq/package.json").version} on Valkey ${valkeyVersion}`,
    pids: [valkey.pid ?? 0],
    add: () => queue.add("job", JOB),
    work(handler) {
      const worker = new Worker("queue", handler, { connection, concurrency: CONCURRENCY });
      return () => worker.close();
    },
    left: () => queue.getJobCountByTypes("waiting", "active", "failed"),
    async [Symbol.asyncDispose]() {
      await queue.close();
      valkey.kill();
      await ending(valkey);
    },
  };
}

/** From the start of the worker until it has stopped. CPU time is that of servers, worker and producers together. */
async function run(rival: Rival, load: (typeof LOADS)[number], jobs: number): Promise<Cost> {
  const produce = (): Promise<void> => eachOf(Array(jobs).keys(), CONCURRENCY, async () => void (await rival.add()));
  const hasBacklog = load === LOADS[0];
  await (hasBacklog ? produce() : undefined);
  const { promise: done, resolve } = Promise.withResolvers<void>();
  const [begunAt, usedMicros] = [performance.now(), cpuSince([process.pid, ...rival.pids])];
  let left = jobs;
  const stop = rival.work(async () => (--left === 0 ? resolve() : undefined));
  await (hasBacklog ? undefined : produce());
  await within("all jobs", done);
  await stop();
  const cost = { jobsPerSecond: (1000 * jobs) / (performance.now() - begunAt), cpuMicros: usedMicros() / jobs };
  assert.deepEqual([left, await rival.left()], [0, 0]);
  return cost;
}

export async function besideBullMq({ synod, rounds, measureMs }: Pace): Promise<string> {
  const jobs = Math.ceil((JOBS_PER_SECOND_OF_PACE * measureMs) / 1000);
  const servers = await start(synod, 3);
  try {
    await using ours = synodOn(servers);
    await using theirs = await bullMqIn(servers.cluster.folder);
    await awaitCalm(CALM_WAIT_MS_MAX);
    const rows: string[][] = [];
    for (const load of LOADS) {
      const all: Array<readonly [Cost, Cost]> = [];
      // The first round lets V8 compile the code.
      for (let round = 0; round <= rounds; round++) {
        all.push([await run(ours, load, jobs), await run(theirs, load, jobs)]);
      }
      const medians = (figure: keyof Cost) => ([0, 1] as const).map((at) => spread(all.slice(1).map((round) => round[at][figure])).median);
      const [our = 0, their = 0] = medians("jobsPerSecond");
      rows.push([load, ...[our, their, ...medians("cpuMicros")].map(numberText), `**${numberText(our / their)}x**`]);
    }
    const heads = ["one worker", "jobs/s", "BullMQ, jobs/s", "CPU µs a job", "BullMQ, CPU µs", "Synod / BullMQ"];
    return `${tableOf(heads, rows)}\n\nBeside ${theirs.versions}.`;
  } finally {
    await servers.close();
  }
}
