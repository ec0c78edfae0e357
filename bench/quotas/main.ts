/** `npm run bench -- quotas`: what the quotas of prefixes cost. docs/internals/performance.md has the method. */
import assert from "node:assert/strict";
import { fork } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { Caller } from "../../src/client/calls/caller.ts";
import { KV } from "../../src/client/wire/etcd.ts";
import { listQuotas, removeQuota, setQuota } from "../../src/connect/quotas.ts";
import { fillKeys, keyAt } from "../../test/support/fill-keys.ts";
import { flagsOf, numberOf } from "../../test/support/flags.ts";
import { HARDWARE_TEXT, writeFigures } from "../../test/support/page.ts";
import { ROOT } from "../../test/support/processes.ts";
import type { Servers } from "../../test/support/stores.ts";
import { eachOf } from "../../test/support/wait.ts";
import { type Job, type Order, type Outcome, outcomeOf, type Reply } from "../common/load/job.ts";
import { KEY_PREFIX } from "../common/load/messages.ts";
import { pairRatios, quantiles, spread, turns } from "../common/statistics.ts";
import { start, synodAt, viewOf } from "../common/systems.ts";
import { fullName } from "../common/text.ts";
import { lookups } from "./lookup.ts";

const QUOTAS = 1000;
const LIMIT_BYTES = 2 ** 30;
const LARGE_KEYS = 1_000_000;
const LOAD = { api: "etcd", isEncrypted: false, connections: 8, streams: 32, keys: 100 * QUOTAS, valueBytes: 256, putShare: 1 } as const;
/** Each covers 100 keys of the load. */
const PREFIXES = Array.from({ length: QUOTAS }, (_, at) => Buffer.from(KEY_PREFIX + String(at).padStart(4, "0")));

const options = { rounds: { type: "string", default: "40" }, write: { type: "boolean", default: false } } as const;
const flags = flagsOf(() => parseArgs({ options }).values, "npm run bench -- quotas [--rounds 40] [--write]");
const rounds = numberOf("rounds", flags.rounds, { min: 1, max: 999, isWhole: true });

/** One cluster takes turns with and without quotas. A second side without them shows the noise. */
async function underLoad(servers: Servers, caller: Caller): Promise<string> {
  const generator = fork(join(import.meta.dirname, "../common/load/generator.ts"));
  const view = await viewOf(servers);
  const job: Job = { ...LOAD, ports: view.servers.slice(0, 1).map(({ port }) => port), pids: servers.pids, warmUpMs: 200, measureMs: 600 };
  const run = async (measureMs: number): Promise<Outcome> => {
    generator.send({ id: 0, jobs: [{ ...job, measureMs }] } satisfies Order);
    return outcomeOf((await once(generator, "message"))[0] as Reply);
  };
  await run(0); // writes each key once
  const microsEach = async (hasQuotas: boolean): Promise<number> => {
    await eachOf(
      PREFIXES,
      64,
      async (prefix) => void (await (hasQuotas ? setQuota(caller, prefix, LIMIT_BYTES) : removeQuota(caller, prefix))),
    );
    const { calls, cpuMicros } = await run(job.measureMs);
    const list = await listQuotas(caller);
    assert.equal(list?.quotas.filter(({ usedBytes }) => usedBytes > 0).length, hasQuotas ? QUOTAS : 0);
    return cpuMicros.reduce((sum, micros) => sum + micros) / calls;
  };
  const sides: [number[], number[], number[]] = [[], [], []];
  for (let round = -2; round < rounds; round++) {
    for (const side of turns(sides.length, Math.abs(round))) {
      const micros = await microsEach(side === 0);
      sides[side]?.push(...(round < 0 ? [] : [micros]));
    }
  }
  generator.disconnect();
  const textOf = (figures: readonly number[]): string => {
    const [low, median, high] = quantiles(pairRatios(figures, sides[1], "higher"), [0.25, 0.5, 0.75]).map((ratio) => ratio.toFixed(3));
    return `**${median}** (quartiles ${low} and ${high})`;
  };
  return `- With 1,000 quotas, a put takes ${textOf(sides[0])} times the CPU time.\n- Two sides without quotas differ by ${textOf(sides[2])}.`;
}

async function onLargePrefix(caller: Caller): Promise<string> {
  const [prefix, value] = [Buffer.from("k/"), Buffer.from("v")];
  await fillKeys(caller, LARGE_KEYS, (at) => ({ key: Buffer.from(keyAt(at)), value }));
  const timed = async (work: () => Promise<unknown>): Promise<number> => {
    const from = performance.now();
    await work();
    return performance.now() - from;
  };
  const [sets, puts]: [number[], number[]] = [[], []];
  while (sets.length < 21) {
    await removeQuota(caller, prefix);
    puts.push(await timed(() => caller.write(KV.put, { key: value, value })));
    sets.push(await timed(() => setQuota(caller, prefix, LIMIT_BYTES)));
  }
  assert.equal((await listQuotas(caller, prefix))?.quotas[0]?.usedBytes, LARGE_KEYS * (keyAt(0).length + 1 + 96));
  return `- Setting a quota on a million keys takes ${spread(sets).median.toFixed(1)} ms, and a put ${spread(puts).median.toFixed(1)} ms.`;
}

async function onCluster(): Promise<string> {
  const servers = await start(synod, 3);
  try {
    await using caller = new Caller([servers.endpoint(await servers.leader())], { timeoutMs: 60_000 });
    return [await underLoad(servers, caller), await onLargePrefix(caller)].join("\n");
  } finally {
    await servers.close();
  }
}

const synod = synodAt(ROOT);
const text = [await onCluster(), lookups(), `${fullName(synod)}, Node ${process.versions.node}.\n${HARDWARE_TEXT}.`].join("\n\n");
console.log(text);
if (flags.write) {
  writeFigures("internals/performance", "quotas", text);
}
