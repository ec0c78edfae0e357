/**
 * `npm run bench -- --floods`: runs each attack of attacks.ts against the coordinator of a new cluster, while a normal client writes.
 * Reports the coordinator's memory and that client's results, next to etcd's if it is installed.
 */

import { type ChildProcess, fork } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { ending } from "../../test/support/processes.ts";
import { residentBytes } from "../../test/support/usage.ts";
import type { Job, Order, Reply } from "../common/load/job.ts";
import { type System, start, viewOf } from "../common/systems.ts";
import { ATTACKS, type Attack } from "./attacks.ts";

const SERVERS = 3;
/** The flood runs for this share of its time before the puts count. */
const WARM_UP_SHARE = 0.2;
const PUT_EVERY_MS = 10;
const SAMPLE_MS = 50;
const MIB = 2 ** 20;

const script = (path: string): string => join(import.meta.dirname, path);

async function run(generator: ChildProcess, job: Job): Promise<Reply> {
  generator.send({ id: 0, jobs: [job] } satisfies Order);
  const [reply] = await once(generator, "message");
  return reply;
}

/** Measures memory before the flood and at its peak, in MiB, and the puts of the normal client. */
async function measure(system: System, attack: Attack, generator: ChildProcess, floodMs: number): Promise<string> {
  const cluster = await start(system, SERVERS);
  let attacker: ChildProcess | undefined;
  let timer: NodeJS.Timeout | undefined;
  try {
    const [coordinator] = (await viewOf(cluster)).servers;
    if (coordinator === undefined) {
      throw new Error("no coordinator");
    }
    const { port, pid } = coordinator;
    const client = { connections: 1, streams: 1, keys: 1, valueBytes: 256, putShare: 1 };
    const job: Job = { ...system.protocol, ports: [port], pids: [], warmUpMs: WARM_UP_SHARE * floodMs, measureMs: floodMs, ...client };
    // Without this, the p99 would be that of a new cluster and a new generator, which compile their code and prepare their logs.
    await run(generator, job);
    const before = residentBytes(pid);
    let highest = before;
    timer = setInterval(() => {
      highest = Math.max(highest, residentBytes(pid));
    }, SAMPLE_MS);
    attacker = fork(script("attacker.ts"), [system.protocol.api, String(port), attack.name]);
    const reply = await run(generator, { ...job, everyMs: PUT_EVERY_MS });
    const noticed = "error" in reply ? `failed: ${reply.error}` : `${reply.outcomes[0]?.p99Ms.toFixed(1)} ms`;
    return `${Math.round(before / MIB)} → ${Math.round(highest / MIB)} MiB | ${noticed}`;
  } catch (error) {
    return ` | ${(error as Error).message}`; // a failure, such as a dead server, is a result too
  } finally {
    clearInterval(timer);
    await (attacker?.kill("SIGKILL") && ending(attacker));
    await cluster.close();
  }
}

/** The table, as Markdown. */
export async function measureFloods(systems: readonly System[], floodMs: number): Promise<string> {
  const generator = fork(script("../common/load/generator.ts"));
  const heads = systems.map(({ name }) => `${name}: memory | p99 of puts`);
  const lines = [`| flood | ${heads.join(" | ")} |`, `|---|${"---|---|".repeat(systems.length)}`];
  for (const attack of ATTACKS) {
    const cells: string[] = [];
    for (const system of systems) {
      cells.push(await measure(system, attack, generator, floodMs));
    }
    lines.push(`| ${attack.name} | ${cells.join(" | ")} |`);
    console.error(lines.at(-1));
  }
  generator.disconnect();
  return lines.join("\n");
}
