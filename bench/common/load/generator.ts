/**
 * The load generator, a process of its own: takes jobs from the runner and checks every answer. The same process loads all
 * systems, so that its own compiled code favours none.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { cpuSince } from "../../../test/support/usage.ts";
import { quantiles } from "../statistics.ts";
import { CallLoad } from "./call-load.ts";
import type { Job, Order, Outcome, Reply } from "./job.ts";
import { KeepAlives } from "./keep-alives.ts";
import type { Load } from "./load.ts";
import { ProductionLoad } from "./production-load.ts";
import { Tally } from "./tally.ts";

/** The measured time of one turn. `cpuMicros` begins with the generator's own. */
type Turn = Pick<Outcome, "calls" | "seconds" | "gapMs" | "cpuMicros"> & { readonly latencies: Float32Array };

/** A job whose connections stay open between its turns. */
type Side = { readonly job: Job; readonly tally: Tally; readonly load: Load; readonly turns: Turn[] };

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

async function run({ jobs, turns = [...jobs.keys()] }: Order): Promise<Outcome[]> {
  const sides = jobs.map((job): Side => {
    const tally = new Tally(job.name);
    return { job, tally, load: loadOf(job, tally), turns: [] };
  });
  try {
    await Promise.all(sides.map(({ tally, load }) => tally.patiently(load.ready, () => load.open)));
    for (const side of turns.map((at) => sides[at] as Side)) {
      side.turns.push(await takeTurn(side));
    }
    return sides.map(totalOf);
  } finally {
    for (const { load } of sides) {
      load.close();
    }
  }
}

async function takeTurn({ job, load, tally }: Side): Promise<Turn> {
  load.start();
  if (job.measureMs > 0) {
    await Promise.race([sleep(job.warmUpMs), tally.broken]);
  }
  if (job.fault !== undefined) {
    process.kill(job.fault.pid, "SIGKILL");
  }
  const meters = [process.pid, ...job.pids].map((pid) => cpuSince([pid]));
  const from = tally.begin();
  await Promise.race([sleep(job.measureMs), tally.broken]);
  const seconds = (performance.now() - from) / 1000;
  const cpuMicros = meters.map((usedMicros) => usedMicros());
  const gapMs = Math.max(tally.gapMs, performance.now() - tally.lastGoodAt);
  const { count, untimed } = tally;
  await tally.patiently(load.finish(), () => load.open);
  return { calls: count + untimed, seconds, gapMs, cpuMicros, latencies: tally.firstLatencies(count) };
}

/** All turns count as one, so that work which falls into few of them, such as a full collection, is not lost. */
function totalOf({ job, tally, turns }: Side): Outcome {
  const total = (figureOf: (turn: Turn) => number): number => turns.reduce((sum, turn) => sum + figureOf(turn), 0);
  const [ownCpuMicros = 0, ...cpuMicros] = [process.pid, ...job.pids].map((_, at) => total((turn) => turn.cpuMicros[at] ?? 0));
  const [p50Ms = 0, p99Ms = 0] = quantiles(
    turns.flatMap(({ latencies }) => [...latencies]),
    [0.5, 0.99],
  );
  return {
    puts: tally.puts,
    failures: tally.failures,
    calls: total(({ calls }) => calls),
    seconds: total(({ seconds }) => seconds),
    p50Ms,
    p99Ms,
    gapMs: Math.max(...turns.map(({ gapMs }) => gapMs)),
    cpuMicros,
    ownCpuMicros,
  };
}

process.on("message", async (order: Order) => {
  const { id } = order;
  const reply: Reply = await run(order).then(
    (outcomes) => ({ id, outcomes }),
    (error: Error) => ({ id, error: error.message }),
  );
  process.send?.(reply);
});
