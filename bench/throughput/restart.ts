/** The cost of starting a lone server with its data, beside that of starting Node.js alone. */
import { execFileSync } from "node:child_process";
import { setTimeout as sleep } from "node:timers/promises";
import type { Servers } from "../../test/support/stores.ts";
import { cpuMicros } from "../../test/support/usage.ts";
import { until } from "../../test/support/wait.ts";
import { Keys } from "../common/keys.ts";
import { type Server, type System, viewOf } from "../common/systems.ts";

const PATIENCE_MS = 120_000;
/** CPU time counts for this long after the first read, so that work which was only put off counts too. */
const AFTER_MS = 500;
const BARE_NODE = `require("node:tls"); require("node:http");
const { user, system } = process.cpuUsage(); require("node:fs").writeSync(1, String((user + system) / 1000));`;

type Start = { readonly startMs: number; readonly startCpuMs: number; readonly bareNodeCpuMs?: number };

/** Writes `count` keys to a lone server. */
export async function fill(servers: Servers, count: number): Promise<Keys> {
  const keys = new Keys(((await viewOf(servers)).servers[0] as Server).port, count);
  await keys.write(count);
  return keys;
}

/** kill -9, then a start, until a linearizable read returns the last of `keys`. */
export async function restart({ node }: System, servers: Servers, keys: Keys): Promise<Start> {
  await servers.kill(0);
  const [program, ...words] = node?.program ?? [];
  const bare = program === undefined ? {} : { bareNodeCpuMs: Number(execFileSync(program, [...words, "-e", BARE_NODE])) };
  const from = performance.now();
  servers.restart(0);
  await until("the first read", () => keys.readLast(), PATIENCE_MS);
  const startMs = performance.now() - from;
  await sleep(AFTER_MS);
  return { startMs, startCpuMs: cpuMicros(servers.cluster.server(0).pid as number) / 1000, ...bare };
}
