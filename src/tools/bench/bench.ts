/** `bench` and etcdctl's `check perf`. They remove their keys, also after Ctrl-C, and must never touch a key that was there before. */
import { messageOf } from "../../client/checks.ts";
import { KV } from "../../client/wire/etcd.ts";
import { badArgument, badInput, EXIT } from "../../terminal/errors.ts";
import { isSet, numberFlag, oneOf, parseTimeout, textFlag } from "../../terminal/flags.ts";
import { note, print } from "../../terminal/output/print.ts";
import { interruption } from "../../terminal/signals.ts";
import { defragment } from "../alarm-defrag.ts";
import { missing } from "../endpoint.ts";
import type { Command, Group, StoreJob } from "../frame/command.ts";
import { histogram, type Measured, measure, percentile } from "./load.ts";

const BENCH = { total: 10_000, clients: 64, size: 256 };
/** The loads and limits of etcdctl's check. */
const LOADS = {
  s: { perSecond: 150, clients: 50 },
  m: { perSecond: 1000, clients: 200 },
  l: { perSecond: 8000, clients: 500 },
  xl: { perSecond: 15_000, clients: 1000 },
};
const CHECK = { durationMs: 60_000, keyBytes: 256, valueBytes: 1024, rateShareMin: 0.9, slowestMsMax: 500, deviationMsMax: 100 };

/** All requests share one connection, as those of one program do. */
export const bench: Command = {
  name: "bench",
  needs: "store",
  summary: "measure throughput and latency",
  flags: {
    "--total <n>": `number of requests (default ${BENCH.total})`,
    "--clients <n>": `requests at a time (default ${BENCH.clients})`,
    "--size <bytes>": `size of each value (default ${BENCH.size})`,
    "--reads": "measure linearizable gets of one key instead of puts",
    "--prefix <prefix>": "an unused prefix for the keys, which are deleted afterwards",
  },
  formats: ["simple", "json"],
  notes: "It uses one process and one connection, so a fast cluster can do more than it shows.",
  async run(job) {
    const { flags, caller } = job;
    const total = numberFlag(flags, "total", 1) ?? BENCH.total;
    const clients = numberFlag(flags, "clients", 1) ?? BENCH.clients;
    const size = numberFlag(flags, "size") ?? BENCH.size;
    const prefix = textFlag(flags, "prefix") ?? `/synod-bench/${Math.random().toString(36).slice(2)}/`;
    const value = Buffer.alloc(size, "x");
    const put = (index: number) => caller.write(KV.put, { key: Buffer.from(prefix + index), value });
    const get = () => caller.read(KV.range, { key: Buffer.from(`${prefix}0`) });
    const [kind, send] = isSet(flags, "reads") ? ["gets", get] : ["puts", put];
    return await withUnusedPrefix(job, prefix, async (signal) => {
      await put(0); // a refusal shows before the run, and reads find a value
      const { latenciesMs, perSecond, failed, firstError } = await measure({ total, clients, signal, send });
      const [medianMs, p99Ms, longestMs] = [0.5, 0.99, 1].map((share) => Number(percentile(latenciesMs, share).toFixed(2)));
      await job.show({
        simple: () => [
          `${latenciesMs.length} ${kind} of ${size} bytes, ${clients} at a time: ${perSecond}/s, ${failed} failed`,
          `median ${medianMs} ms   p99 ${p99Ms} ms   longest ${longestMs} ms`,
          ...histogram(latenciesMs),
        ],
        json: () => ({ [kind]: latenciesMs.length, size, clients, perSecond, failed, medianMs, p99Ms, longestMs }),
      });
      if (failed > 0) {
        throw firstError;
      }
    });
  },
};

const perf: Command = {
  name: "perf",
  needs: "store",
  summary: "check that the cluster sustains a fixed rate of writes",
  flags: {
    "--load <s|m|l|xl>": "150, 1,000, 8,000 or 15,000 writes a second (default s)",
    "--duration <duration>": "how long to write (default 60s)",
    "--prefix <prefix>": "an unused prefix for the keys (default /etcdctl-check-perf/)",
    "--auto-compact": "afterwards, discard the history of the whole store",
    "--auto-defrag": "afterwards, run defrag",
  },
  async run(job) {
    const { flags, caller, client } = job;
    const load = (textFlag(flags, "load") ?? "s").replace(/mall$|edium$|arge$/, ""); // etcdctl also takes small, medium, large and xLarge
    const { perSecond, clients } = LOADS[oneOf(load, "--load", ["s", "m", "l", "xl"])];
    const durationMs = parseTimeout(textFlag(flags, "duration") ?? `${CHECK.durationMs}ms`, "--duration", CHECK.durationMs);
    const prefix = textFlag(flags, "prefix") ?? "/etcdctl-check-perf/";
    const value = Buffer.alloc(CHECK.valueBytes);
    const send = (index: number) => caller.write(KV.put, { key: Buffer.from(prefix + String(index).padStart(CHECK.keyBytes, "0")), value });
    const total = Math.ceil((perSecond * durationMs) / 1000);
    const measured = await withUnusedPrefix(job, prefix, (signal) => measure({ total, clients, durationMs, signal, send }));
    if (isSet(flags, "autoCompact")) {
      await caller.write(KV.compact, { revision: await client.revision(), physical: true });
    }
    if (isSet(flags, "autoDefrag") && (await defragment(job)) !== EXIT.ok) {
      return EXIT.error;
    }
    const lines = verdicts(measured, perSecond);
    const hasPassed = lines.every((line) => line.startsWith("PASS"));
    await print([...lines, hasPassed ? "PASS" : "FAIL"]);
    return hasPassed ? EXIT.ok : EXIT.error;
  },
};

/** etcdctl's checks. */
export const check: Group = { name: "check", summary: "run etcdctl's performance check", commands: [perf, missing("datascale")] };

/** The lines of `check perf`, in etcdctl's words. */
export function verdicts({ latenciesMs, perSecond, failed, firstError }: Measured, wantedPerSecond: number): string[] {
  const mean = (values: Float64Array): number => values.reduce((sum, value) => sum + value / values.length, 0);
  const meanMs = mean(latenciesMs);
  const deviationMs = Math.sqrt(mean(latenciesMs.map((ms) => (ms - meanMs) ** 2)));
  const slowestMs = percentile(latenciesMs, 1);
  const seconds = (ms: number): string => `${(ms / 1000).toFixed(6)}s`;
  return [
    ...(failed > 0 ? ["FAIL: too many errors", `FAIL: ERROR(${messageOf(firstError)}) -> ${failed}`] : []),
    `${perSecond > CHECK.rateShareMin * wantedPerSecond ? "PASS: Throughput is" : "FAIL: Throughput too low:"} ${perSecond} writes/s`,
    `${slowestMs <= CHECK.slowestMsMax ? "PASS: Slowest request took" : "Slowest request took too long:"} ${seconds(slowestMs)}`,
    `${deviationMs <= CHECK.deviationMsMax ? "PASS: Stddev is" : "Stddev too high:"} ${seconds(deviationMs)}`,
  ];
}

async function withUnusedPrefix<T>({ client }: StoreJob, prefix: string, work: (interrupted: AbortSignal) => Promise<T>): Promise<T> {
  if (prefix === "") {
    throw badArgument("--prefix is empty, so the clean-up would delete all keys", "--prefix /bench/");
  }
  if ((await client.count({ prefix })) > 0) {
    throw badInput(`the prefix '${prefix}' has keys, which the clean-up would delete`, "another --prefix");
  }
  const interrupted = interruption();
  try {
    const result = await work(interrupted);
    interrupted.throwIfAborted();
    return result;
  } finally {
    await client.deleteRange({ prefix }).catch((error: unknown) => note(`Keys may be left under '${prefix}': ${messageOf(error)}`));
  }
}
