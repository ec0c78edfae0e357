/** Takes one store through a restart, a backup, a restore and the catch-up of an empty member, and tells what each has cost. */
import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { splitAddress } from "../../src/base/address.ts";
import { restoring, runTool, toolOf } from "../../test/support/snapshots.ts";
import { type Kind, Servers, type StoreOptions } from "../../test/support/stores.ts";
import { cpuMicros, endedChildrenMicros } from "../../test/support/usage.ts";
import { pause, until } from "../../test/support/wait.ts";
import { Keys, keyOf } from "../common/keys.ts";

export const STEPS = ["restart", "backup", "backup in etcd's format", "restore", "restore of etcd's format", "catch-up"] as const;
export type Step = (typeof STEPS)[number];

/** `cpu` is that of all servers and commands. Both are in seconds. */
export type Cost = { readonly cpu: number; readonly wall: number };

export type Plan = {
  readonly kind: Kind;
  /** The words that start a server of `kind`. */
  readonly program: readonly string[];
  readonly etcd: string;
  readonly keys: number;
  readonly valueBytes: number;
  readonly rounds: number;
  readonly onCost: (step: Step, cost: Cost) => void;
};

const STEP_MS_MAX = 900_000;
/** etcd counts its history and its free pages too. */
const QUOTA = `--quota-backend-bytes=${32 * 2 ** 30}`;
/** A server is at rest when it uses less than a tenth of a core for this long. */
const REST_MS = 500;

/** One format of backups: its steps, and the words of the command that saves it. */
type Format = { readonly backups: readonly Step[]; readonly restores: readonly Step[]; readonly save: readonly string[] };

export async function measureSteps(plan: Plan): Promise<void> {
  const folder = mkdtempSync(join(tmpdir(), "synod-backups-"));
  const files = formatsOf(plan).map((format, index) => ({ ...format, path: join(folder, `${index}`) }));
  try {
    await closeAfter(await Servers.start(plan.kind, optionsOf(plan)), async (source) => {
      await keysAt(plan, source).write(plan.keys);
      for (let round = 0; round < plan.rounds; round++) {
        await restart(plan, source);
        for (const file of files) {
          await backUp(plan, source, file);
        }
      }
    });
    for (const file of files) {
      for (let round = 0; round < plan.rounds; round++) {
        await restore(plan, file);
      }
      rmSync(file.path);
    }
  } finally {
    rmSync(folder, { recursive: true });
  }
}

/** etcd has one format, which stands beside both of Synod's. */
function formatsOf({ kind, program, etcd }: Plan): readonly Format[] {
  if (kind === "etcd") {
    const save = [toolOf(etcd, "etcdctl"), "snapshot", "save"];
    return [{ backups: ["backup", "backup in etcd's format"], restores: ["restore", "restore of etcd's format"], save }];
  }
  const synod = program.slice(0, -1);
  return [
    { backups: ["backup in etcd's format"], restores: ["restore of etcd's format"], save: [...synod, "snapshot", "save"] },
    { backups: ["backup"], restores: ["restore"], save: [...synod, "backup"] },
  ];
}

async function restart(plan: Plan, servers: Servers): Promise<void> {
  await rest(servers);
  await servers.kill(0);
  await measure(plan, ["restart"], servers, () => start(plan, servers));
}

async function backUp(plan: Plan, servers: Servers, { backups, save, path }: Format & { readonly path: string }): Promise<void> {
  rmSync(path, { force: true });
  await measure(plan, backups, servers, () => runTool([...save, path, `--endpoints=${servers.endpoint(0)}`]));
}

/** The restored server has no log, so both stores send a snapshot to the new member. */
async function restore(plan: Plan, { restores, path }: Format & { readonly path: string }): Promise<void> {
  const { servers, command } = await restoring(plan.kind, path, plan.etcd, { ...optionsOf(plan), size: 2 });
  await closeAfter(servers, async () => {
    await measure(plan, restores, servers, async () => {
      await runTool(plan.kind === "etcd" ? command : [...plan.program.slice(0, -1), ...command.slice(1)]);
      await start(plan, servers);
    });
    if (restores.includes("restore")) {
      await catchUp(plan, servers);
    }
  });
}

async function catchUp(plan: Plan, servers: Servers): Promise<void> {
  const learner = { peerURLs: [`http://${servers.cluster.server(1).paxosAddress}`], isLearner: true };
  await until("a new member", () => servers.ask(0, "cluster/member/add", learner));
  const read = { key: keyOf(plan.keys - 1).toBase64(), serializable: true, count_only: true };
  const hasKey = async (): Promise<void> => assert.equal((await servers.ask<{ count?: string }>(1, "kv/range", read)).count, "1");
  await measure(plan, ["catch-up"], servers, () => {
    servers.startWith(1, { members: 2, state: "existing" });
    return until("the new member's first read", hasKey, STEP_MS_MAX);
  });
}

/** Until the first linearizable read. */
async function start(plan: Plan, servers: Servers): Promise<void> {
  const keys = keysAt(plan, servers);
  servers.startWith(0, { members: 1, state: "new" });
  await until("the first read", () => keys.readLast(), STEP_MS_MAX);
}

/** The CPU time includes what the servers put off until after the work. */
async function measure({ onCost }: Plan, steps: readonly Step[], servers: Servers, work: () => Promise<unknown>): Promise<void> {
  await rest(servers);
  const usedMicros = (): number => endedChildrenMicros() + serverMicros(servers);
  const [before, from] = [usedMicros(), performance.now()];
  await work();
  const wall = (performance.now() - from) / 1000;
  await rest(servers);
  const cpu = (usedMicros() - before) / 1e6;
  for (const step of steps) {
    onCost(step, { cpu, wall });
  }
}

async function rest(servers: Servers): Promise<void> {
  let before: number;
  do {
    before = serverMicros(servers);
    await pause(REST_MS);
  } while (serverMicros(servers) - before > (REST_MS * 1000) / 10);
}

function serverMicros({ pids }: Servers): number {
  return pids.reduce((sum, pid) => sum + cpuMicros(pid), 0);
}

function optionsOf({ program }: Plan): StoreOptions {
  return { program, byEtcdFlags: true, etcdFlags: [QUOTA] };
}

function keysAt({ keys, valueBytes }: Plan, servers: Servers): Keys {
  return new Keys(splitAddress(servers.endpoint(0)).port, keys, valueBytes);
}

async function closeAfter(servers: Servers, body: (servers: Servers) => Promise<void>): Promise<void> {
  await body(servers).finally(() => servers.close());
}
