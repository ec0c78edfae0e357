/** Workers on a queue whose backlog stays the same, because each adds a job for every one that it takes. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { type Client, connect } from "../../src/client/index.ts";
import { GO } from "../../test/client/languages/toolchains.ts";
import { runProgram } from "../../test/support/processes.ts";
import type { Servers } from "../../test/support/stores.ts";
import { cpuSince } from "../../test/support/usage.ts";
import { eachOf, PATIENCE_MS, pause } from "../../test/support/wait.ts";
import type { System } from "../common/systems.ts";

/** What the flags of the benchmark say. */
export type Pace = { readonly synod: System; readonly measureMs: number; readonly rounds: number };
export type Load = { readonly backlog: number; readonly workers: number; readonly warmUpMs: number; readonly measureMs: number };
/** `cpuMicros` is that of the servers and the workers together. Both it and `calls` are for one job. */
export type Cost = { readonly jobsPerSecond: number; readonly cpuMicros: number; readonly calls: number };

export const JOB = "x".repeat(100);
const JOBS_PER_CALL = 50;
const RECIPE_MS_MAX = 120_000;

export const patient = (servers: Servers, observe?: () => void): Client =>
  connect(servers.endpoints, { timeoutMs: PATIENCE_MS, dialTimeoutMs: PATIENCE_MS, observe });

/** Fills the queue `queue-BACKLOG`, which `runQueue` uses. */
export async function fill(servers: Servers, backlog: number, delayMs = 0): Promise<void> {
  await using db = patient(servers);
  const queue = db.queue(`queue-${backlog}`);
  const firsts = Array.from({ length: Math.ceil(backlog / JOBS_PER_CALL) }, (_, call) => call * JOBS_PER_CALL);
  await eachOf(firsts, 8, async (first) => {
    await db.transact((tx) => {
      for (let job = first; job < Math.min(backlog, first + JOBS_PER_CALL); job++) {
        tx.add(queue, JOB, { delayMs });
      }
    });
  });
}

/** Each worker has a client of its own, as it would in a process of its own. A job is added, claimed, read and completed. */
export async function runQueue(servers: Servers, { backlog, workers, warmUpMs, measureMs }: Load): Promise<Cost> {
  const counts = { jobs: 0, calls: 0 };
  const stop = new AbortController();
  const ends = Array.from({ length: workers }, async () => {
    await using db = patient(servers, () => counts.calls++);
    const queue = db.queue(`queue-${backlog}`);
    const handler = async (): Promise<void> => {
      await queue.add(JOB);
      counts.jobs++;
    };
    await assert.rejects(queue.work(handler, { signal: stop.signal }), { name: "AbortError" });
  });
  await pause(warmUpMs);
  const [before, begunAt, usedMicros] = [{ ...counts }, performance.now(), cpuSince([process.pid, ...servers.pids])];
  await pause(measureMs);
  const jobs = counts.jobs - before.jobs;
  const cost = {
    jobsPerSecond: (1000 * jobs) / (performance.now() - begunAt),
    cpuMicros: usedMicros() / jobs,
    calls: (counts.calls - before.calls) / jobs,
  };
  stop.abort();
  await Promise.all(ends);
  await using db = patient(servers);
  assert.deepEqual(await db.queue(`queue-${backlog}`).count(), { waiting: backlog, running: 0, failed: 0 });
  return cost;
}

/** Builds the program that runs etcd's recipe into `folder`, and returns its path. */
export async function buildRecipe(folder: string): Promise<string> {
  const program = join(folder, "recipe");
  const { status, stderr } = await runProgram("go", ["build", "-o", program, "./recipe"], { cwd: GO.sources, withinMs: 600_000 });
  assert.equal(status, 0, stderr);
  return program;
}

/** Jobs a second. The recipe deletes a job as it takes it, so the job of a worker that dies is lost. */
export async function runRecipe(program: string, servers: Servers, { backlog, workers, warmUpMs, measureMs }: Load): Promise<number> {
  await using db = patient(servers);
  const name = `recipe-${backlog}`;
  const missing = backlog - (await db.count({ prefix: `${name}/` })); // an earlier run has ended with jobs in its hands
  const stamp = Date.now();
  await eachOf(Array(missing).keys(), 256, async (job) => void (await db.put(`${name}/${stamp}${job}`, JOB)));
  const flags = { endpoints: servers.endpoints.join(), queue: `${name}/`, workers, "warm-up": `${warmUpMs}ms`, time: `${measureMs}ms` };
  const words = Object.entries(flags).map(([flag, value]) => `--${flag}=${value}`);
  const { status, stdout, stderr } = await runProgram(program, words, { withinMs: RECIPE_MS_MAX });
  assert.equal(status, 0, stderr);
  const [jobs = 0, seconds = 1] = stdout.split(" ").map(Number);
  return jobs / seconds;
}
