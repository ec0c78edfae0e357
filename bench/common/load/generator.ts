/**
 * The load generator, a process of its own: takes jobs from the runner and checks every answer. The same process loads all
 * systems, so that its own compiled code favours none.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { cpuMicros } from "../../../test/support/usage.ts";
import { CallLoad } from "./call-load.ts";
import type { Job, Order, Outcome, Reply } from "./job.ts";
import { KeepAlives } from "./keep-alives.ts";
import type { Load } from "./load.ts";
import { ProductionLoad } from "./production-load.ts";
import { Tally } from "./tally.ts";

function loadOf(job: Job, tally: Tally): Load {
  switch (job.work) {
    case "production":
      return new ProductionLoad(job, tally);
    case "keep-alives":
      return new KeepAlives(job, tally);
    default:
      return new CallLoad(job, tally);
  }
}

async function run(job: Job): Promise<Outcome> {
  const tally = new Tally();
  const load = loadOf(job, tally);
  try {
    return await measure(job, load, tally);
  } finally {
    load.close();
  }
}

async function measure(job: Job, load: Load, tally: Tally): Promise<Outcome> {
  const open = (): number => load.open;
  await tally.patiently(load.ready, open);
  load.start();
  if (job.measureMs > 0) {
    await Promise.race([sleep(job.warmUpMs), tally.broken]);
  }
  if (job.fault !== undefined) {
    process.kill(job.fault.pid, "SIGKILL");
  }
  const cpuBefore = [process.pid, ...job.pids].map(cpuMicros);
  const from = tally.begin();
  await Promise.race([sleep(job.measureMs), tally.broken]);
  const seconds = (performance.now() - from) / 1000;
  const [ownCpuMicros = 0, ...cpu] = [process.pid, ...job.pids].map((pid, i) => cpuMicros(pid) - (cpuBefore[i] ?? 0));
  const gapMs = Math.max(tally.gapMs, performance.now() - tally.lastGoodAt);
  const { count, untimed } = tally;
  await tally.patiently(load.finish(), open);
  const [p50Ms = 0, p99Ms = 0] = tally.quantiles(count, [0.5, 0.99]);
  return { puts: tally.puts, failures: tally.failures, calls: count + untimed, seconds, p50Ms, p99Ms, gapMs, cpuMicros: cpu, ownCpuMicros };
}

process.on("message", async ({ id, job }: Order) => {
  const reply: Reply = await run(job).then(
    (outcome) => ({ id, outcome }),
    (error: Error) => ({ id, error: error.message }),
  );
  process.send?.(reply);
});
