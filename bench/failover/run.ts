/**
 * The experiment of `npm run demo`: five real servers, a steady rate of writes through all of them, `kill -9` of the coordinator in
 * the middle, and its return. It records every write and must never leave a server or a file behind.
 */

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { Caller } from "../../src/client/calls/caller.ts";
import { StoreClient } from "../../src/client/client.ts";
import { AdminClient } from "../../src/connect/admin-client.ts";
import { waitForAgreement } from "../../src/tools/up/agreement.ts";
import { Cluster } from "../../src/tools/up/cluster.ts";
import { planUp, type UpPlan } from "../../src/tools/up/plan.ts";
import { checkPortsFree } from "../../src/tools/up/ports.ts";
import type { Run, Write } from "./summary.ts";

/** The course of the experiment. Milliseconds from the first recorded write. */
const WRITE_EVERY_MS = 10;
const KILL_AT_MS = 3000;
const RETURN_AT_MS = 5500;
const END_AT_MS = 9000;
/** Writes before that, so that neither new connections nor cold code are in the picture. Milliseconds. */
const WARM_UP_MS = 1500;
const AGREE_MS_MAX = 60_000;
/** The search for free ports starts here, below the range of ephemeral ports. */
const PORT_FIRST = 23_100;
const PORT_LAST = 23_900;
const PORT_STEP = 20;

/** Reports each step in a few words. */
export type Teller = (text: string) => void;

/** Runs it once. Rejects where the cluster does not come up, or `signal` ends it; the servers are stopped in any case. */
export async function runExperiment(tell: Teller, signal: AbortSignal): Promise<Run> {
  const dataDir = mkdtempSync(join(tmpdir(), "synod-demo-"));
  const cluster = new Cluster(await planOnFreePorts(dataDir), ({ planned }) => tell(`server ${planned.number} ended by itself`));
  try {
    tell("starting five servers");
    cluster.startAll();
    return await observe(cluster, tell, signal);
  } finally {
    await cluster.stopAll(signal);
    rmSync(dataDir, { recursive: true });
  }
}

async function planOnFreePorts(dataDir: string): Promise<UpPlan> {
  for (let port = PORT_FIRST; ; port += PORT_STEP) {
    const plan = planUp(undefined, { dataDir, port: String(port), paxosPort: String(port + PORT_STEP / 2) }, undefined);
    try {
      await checkPortsFree(plan);
      return plan;
    } catch (error) {
      if (port >= PORT_LAST) {
        throw error;
      }
    }
  }
}

async function observe(cluster: Cluster, tell: Teller, signal: AbortSignal): Promise<Run> {
  const endpoints = cluster.plan.servers.map((server) => server.clientAddress);
  // One client for each server: it asks the others only when its own does not answer.
  const clientOf = (index: number): StoreClient => new StoreClient(new Caller([...endpoints.slice(index), ...endpoints.slice(0, index)]));
  using admin = new AdminClient({ endpoints });
  const clients = endpoints.map((_, index) => clientOf(index));
  const spare = clientOf(0);
  try {
    const first = await coordinatorOf(cluster, admin, signal);
    const writes = new Writes(endpoints);
    tell(`writing ${1000 / WRITE_EVERY_MS} times a second through all of them`);
    await writes.send(clients, WARM_UP_MS, signal);
    writes.begin();
    await writes.send(clients, KILL_AT_MS, signal);
    tell(`kill -9 of server ${first}, the coordinator`);
    const killedAtMs = writes.now();
    await Promise.all([cluster.kill(first), writes.send(clients, RETURN_AT_MS, signal)]);
    tell(`starting server ${first} again`);
    cluster.start(first);
    const comeBack = async (): Promise<number> => {
      await coordinatorOf(cluster, admin, signal);
      const client = clientOf(first - 1);
      await client.put("connected", "");
      clients.splice(first - 1, 1, client);
      return writes.now();
    };
    const [returnedAtMs] = await Promise.all([comeBack(), writes.send(clients, END_AT_MS, signal)]);
    const recorded = await writes.all();
    const second = await coordinatorOf(cluster, admin, signal);
    const lost = await writes.countLost(spare);
    return {
      writes: recorded,
      servers: endpoints.length,
      lastsMs: END_AT_MS,
      first,
      second,
      killedAtMs,
      returnedAtMs,
      lost,
    };
  } finally {
    for (const client of [...clients, spare]) {
      await client.close();
    }
  }
}

/** The number of the server that coordinates, once all that run agree on it. */
async function coordinatorOf(cluster: Cluster, client: AdminClient, signal: AbortSignal): Promise<number> {
  const running = (): readonly string[] => cluster.running.map((server) => server.planned.clientAddress);
  const { coordinator } = await waitForAgreement(client, running, { timeoutMs: AGREE_MS_MAX, signal });
  const planned = cluster.plan.servers.find((server) => server.paxosAddress === coordinator);
  signal.throwIfAborted();
  if (planned === undefined) {
    throw new Error(`the servers did not agree on a coordinator within ${AGREE_MS_MAX / 1000} s`);
  }
  return planned.number;
}

/** Sends writes at a steady rate, whether or not earlier ones were answered, and records each. */
class Writes {
  private readonly endpoints: readonly string[];
  private readonly sent = new Map<string, Promise<Write>>();
  private zeroMs = performance.now();
  private count = 0;

  constructor(endpoints: readonly string[]) {
    this.endpoints = endpoints;
  }

  /** Forgets the writes so far: the record begins now. */
  begin(): void {
    this.zeroMs = performance.now();
    this.count = 0;
    this.sent.clear();
  }

  /** Milliseconds since the record began. */
  now(): number {
    return performance.now() - this.zeroMs;
  }

  /** Sends what is due before `untilMs`, to each of `clients` in turn. */
  async send(clients: readonly StoreClient[], untilMs: number, signal: AbortSignal): Promise<void> {
    for (; this.count * WRITE_EVERY_MS < untilMs; this.count++) {
      const client = clients[this.count % clients.length];
      await delay(Math.max(0, this.count * WRITE_EVERY_MS - this.now()), undefined, { signal });
      if (client !== undefined) {
        const key = `write ${this.count}`;
        this.sent.set(key, this.record(client, key));
      }
    }
  }

  all(): Promise<readonly Write[]> {
    return Promise.all(this.sent.values());
  }

  /** How many acknowledged writes are not in the store. */
  async countLost(client: StoreClient): Promise<number> {
    let lost = 0;
    for (const [key, sent] of this.sent) {
      const { isDone } = await sent;
      lost += isDone && (await client.get(key)) !== key ? 1 : 0;
    }
    return lost;
  }

  private async record(client: StoreClient, key: string): Promise<Write> {
    const startedMs = this.now();
    const isDone = await client.put(key, key).then(
      () => true,
      () => false,
    );
    return { startedMs, tookMs: this.now() - startedMs, server: this.endpoints.indexOf(client.core.caller.endpoint) + 1, isDone };
  }
}
