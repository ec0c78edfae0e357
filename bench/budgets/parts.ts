/** The measurements of `npm run bench -- budgets`, each on fresh server processes. They must never change a setting of the servers. */
import { mkdtempSync, readdirSync, readFileSync, rmSync, statSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import type { Servers } from "../../test/support/stores.js";
import { cpuMicros, residentBytes } from "../../test/support/usage.js";
import { until } from "../../test/support/wait.js";
import { Keys } from "../keys.js";
import { spread } from "../statistics.js";
import { type Server, type System, start, viewOf } from "../systems.js";

/** One row of the table. Less is better, and `budget` is the most that Synod may take. */
export type Figure = { readonly name: string; readonly value: number; readonly budget?: number };

const MB = 1e6;
/** The time that a server gets to tidy up before it counts as at rest. */
const REST_MS = 15_000;
/** A new server compiles its code and shrinks its heap for about this long. */
const YOUNG_MS = 25_000;
const IDLE_MS = 8000;
const PATIENCE_MS = 120_000;
/** The median of this many restarts counts, because the cost of fresh memory varies widely on a virtual machine. */
const RESTARTS = 5;
const TURN_MS_MAX = 10;

async function firstOf(cluster: Servers): Promise<Server> {
  return (await viewOf(cluster)).servers[0] as Server;
}

function diskBytes({ cluster }: Servers): number {
  const { dataDir } = cluster.server(0);
  const names = readdirSync(dataDir, { recursive: true, encoding: "utf8" });
  return names.reduce((sum, name) => sum + (statSync(join(dataDir, name), { throwIfNoEntry: false })?.size ?? 0), 0);
}

async function* restart(cluster: Servers, keys: Keys, when: string): AsyncGenerator<Figure> {
  const seconds: number[] = [];
  const cpuSeconds: number[] = [];
  while (seconds.length < RESTARTS) {
    await cluster.kill(0);
    cluster.restart(0);
    const from = performance.now();
    await until("the first read", () => keys.readLast(), PATIENCE_MS);
    seconds.push((performance.now() - from) / 1000);
    cpuSeconds.push(cpuMicros((await firstOf(cluster)).pid) / 1e6);
  }
  yield { name: `restart ${when}, s`, value: spread(seconds).median };
  yield { name: `restart ${when}, slowest, s`, value: Math.max(...seconds) };
  yield { name: `restart ${when}, s of CPU`, value: spread(cpuSeconds).median };
}

/** Memory, disk and restart of one server with `count` keys, and what it gives back when nine tenths are deleted. */
export async function* measureSpace(system: System, count: number): AsyncGenerator<Figure> {
  const cluster = await start(system, 1);
  const keys = new Keys((await firstOf(cluster)).port, count);
  const memory = async (): Promise<number> => residentBytes((await firstOf(cluster)).pid);
  const empty = await memory();
  await keys.write(count);
  yield { name: "memory as the load ends, B a key", value: ((await memory()) - empty) / count, budget: 450 };
  await sleep(REST_MS);
  yield { name: "memory at rest, B a key", value: ((await memory()) - empty) / count, budget: 450 };
  yield { name: "memory at rest, MB", value: (await memory()) / MB };
  yield { name: "disk at rest, MB", value: diskBytes(cluster) / MB };
  yield* restart(cluster, keys, "at rest");
  await sleep(REST_MS / 5);
  yield { name: "memory after a restart, B a key", value: ((await memory()) - empty) / count, budget: 450 };
  await keys.write(count / 5);
  yield* restart(cluster, keys, "amid writes");
  await keys.write(count / 4);
  yield* restart(cluster, keys, "with a full log");
  for (let tenth = 0; tenth < 9; tenth++) {
    await keys.delete((tenth * count) / 10, ((tenth + 1) * count) / 10);
  }
  await keys.compact();
  await sleep(REST_MS);
  yield { name: "memory after deleting 90 %, MB", value: (await memory()) / MB };
  yield { name: "disk after deleting 90 %, MB", value: diskBytes(cluster) / MB };
  await cluster.close();
}

/** Synod's event loop at `count` keys: a fifth is deleted and compacted, then writes go on until a whole snapshot is written. */
export async function* measureTurns(synod: System, count: number): AsyncGenerator<Figure> {
  const folder = mkdtempSync(join(tmpdir(), "synod-turns-"));
  process.on("exit", () => rmSync(folder, { recursive: true }));
  const file = join(folder, "turns.json");
  const probe = `NODE_OPTIONS=--import=${new URL(`turn-probe.js?to=${encodeURIComponent(file)}`, import.meta.url)}`;
  const cluster = await start({ ...synod, options: { ...synod.options, program: ["env", probe, ...(synod.options.program ?? [])] } }, 1);
  const { port, pid } = await firstOf(cluster);
  const status = () => cluster.cluster.awaitStatus(0, "an answer", () => true);
  const keys = new Keys(port, count);
  const empty = residentBytes(pid);
  await keys.write(count);
  yield { name: "memory with the keys of the turns, B a key", value: (residentBytes(pid) - empty) / count };
  process.kill(pid, "SIGUSR2");
  await keys.delete(0, count / 5);
  await keys.compact();
  const { appliedSlot } = await status();
  while ((await status()).snapshotSlot < appliedSlot) {
    await Promise.all([keys.write(5000), sleep(250)]);
  }
  process.kill(pid, "SIGUSR2");
  const turns = await until("the probe's times", (): number[] => JSON.parse(readFileSync(file, "utf8")), PATIENCE_MS);
  await cluster.close();
  turns.sort((a, b) => b - a);
  yield { name: "longest turn, ms of CPU", value: turns[0] as number, budget: TURN_MS_MAX };
  yield { name: "p99 of the turns, ms of CPU", value: turns[Math.floor(turns.length / 100)] as number };
  yield { name: "turns", value: turns.length };
  yield { name: `turns over ${TURN_MS_MAX} ms`, value: turns.filter((millis) => millis > TURN_MS_MAX).length };
}

/** The mean server of an empty cluster of five. */
export async function* measureIdle(system: System): AsyncGenerator<Figure> {
  const cluster = await start(system, 5);
  const { servers } = await viewOf(cluster);
  const mean = (read: (pid: number) => number): number => servers.reduce((sum, { pid }) => sum + read(pid), 0) / servers.length;
  await sleep(YOUNG_MS);
  const before = mean(cpuMicros);
  await sleep(IDLE_MS);
  yield { name: "idle server, % of a core", value: (100 * (mean(cpuMicros) - before)) / (IDLE_MS * 1000), budget: 0.8 };
  yield { name: "idle server, MB", value: mean(residentBytes) / MB, budget: 70 };
  await cluster.close();
}
