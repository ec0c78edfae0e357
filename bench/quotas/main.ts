/** `npm run bench -- quotas`: what the quotas of prefixes cost. docs/internals/performance.md has the method. */
import assert from "node:assert/strict";
import { fork } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { splitAddress } from "../../src/base/address.ts";
import { seedPrng } from "../../src/base/prng.ts";
import { Caller } from "../../src/client/calls/caller.ts";
import { KV } from "../../src/client/wire/etcd.ts";
import { listQuotas, removeQuota, setQuota } from "../../src/connect/quotas.ts";
import { fillKeys, keyAt } from "../../test/support/fill-keys.ts";
import { flagsOf, numberOf } from "../../test/support/flags.ts";
import { MACHINE_TEXT } from "../../test/support/page.ts";
import { ROOT } from "../../test/support/processes.ts";
import type { Servers } from "../../test/support/stores.ts";
import { eachOf } from "../../test/support/wait.ts";
import { type Job, type Order, outcomesOf, type Reply } from "../common/load/job.ts";
import { KEY_PREFIX } from "../common/load/messages.ts";
import { randomTurns, spread } from "../common/statistics.ts";
import { start, synodAt } from "../common/systems.ts";
import { fullName } from "../common/text.ts";
import { lookups } from "./lookup.ts";

const QUOTAS = 1000;
const TURNS = 30;
const LIMIT_BYTES = 2 ** 30;
const LARGE_KEYS = 1_000_000;
const LOAD = { api: "etcd", isEncrypted: false, connections: 8, streams: 32, keys: 100 * QUOTAS, valueBytes: 256, putShare: 1 } as const;
/** Each covers 100 keys of the load. */
const PREFIXES = Array.from({ length: QUOTAS }, (_, at) => Buffer.from(KEY_PREFIX + String(at).padStart(4, "0")));

const options = { rounds: { type: "string", default: "5" } } as const;
const flags = flagsOf(() => parseArgs({ options }).values, "npm run bench -- quotas [--rounds 5]");
const rounds = numberOf("rounds", flags.rounds, { min: 1, max: 999, isWhole: true });

type Side = { readonly caller: Caller; readonly job: Job };

async function sideOf(servers: Servers): Promise<Side> {
  const leader = await servers.leader();
  const caller = new Caller([servers.endpoint(leader)], { timeoutMs: 60_000 });
  const ports = [splitAddress(servers.endpoint(leader)).port];
  return { caller, job: { ...LOAD, ports, pids: servers.pids, warmUpMs: 50, measureMs: 150 } };
}

/** Two clusters take short turns. Each has the quotas in one half of a round, so that neither's luck counts. */
async function underLoad(sides: readonly Side[]): Promise<string> {
  const generator = fork(join(import.meta.dirname, "../common/load/generator.ts"));
  const prng = seedPrng(1);
  const microsEach = async (jobs: readonly Job[], count: number): Promise<number[]> => {
    generator.send({ id: 0, jobs, turns: randomTurns(prng, jobs.length, count) } satisfies Order);
    const outcomes = outcomesOf((await once(generator, "message"))[0] as Reply);
    return outcomes.map(({ calls, cpuMicros }) => cpuMicros.reduce((sum, micros) => sum + micros, 0) / calls);
  };
  const jobs = sides.map(({ job }) => job);
  const half = async (limited: number): Promise<number> => {
    for (const [at, { caller }] of sides.entries()) {
      await eachOf(
        PREFIXES,
        64,
        async (prefix) => void (await (at === limited ? setQuota(caller, prefix, LIMIT_BYTES) : removeQuota(caller, prefix))),
      );
      const list = await listQuotas(caller);
      assert.equal(list?.quotas.filter(({ usedBytes }) => usedBytes > 0).length, at === limited ? QUOTAS : 0);
    }
    const micros = await microsEach(jobs, TURNS);
    return (micros[limited] ?? 0) / (micros[1 - limited] ?? 0);
  };
  await microsEach(
    jobs.map((job) => ({ ...job, measureMs: 0 })),
    1,
  ); // writes each key once
  const ratios: number[] = [];
  while (ratios.length <= rounds) {
    ratios.push(Math.sqrt((await half(0)) * (await half(1))));
  }
  generator.disconnect();
  const { min, median, max } = spread(ratios.slice(1)); // the first round warms up
  return `- With 1,000 quotas, a put takes **${median.toFixed(3)}** times the CPU time (${min.toFixed(3)} to ${max.toFixed(3)}).`;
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

async function onClusters(): Promise<string> {
  const clusters = await Promise.all([start(synod, 3), start(synod, 3)]);
  const sides = await Promise.all([sideOf(clusters[0]), sideOf(clusters[1])]);
  try {
    return [await underLoad(sides), await onLargePrefix(sides[0].caller)].join("\n");
  } finally {
    await Promise.all(sides.map(({ caller }) => caller.close()));
    await Promise.all(clusters.map((servers) => servers.close()));
  }
}

const synod = synodAt(ROOT);
const findings = await onClusters();
console.log([`${fullName(synod)}.\n${MACHINE_TEXT}`, lookups(), findings].join("\n\n"));
