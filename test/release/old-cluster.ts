/** Servers of an earlier build, and the writes that every sample begins with. */
import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import { Admin } from "../../src/api/gen/admin_pb.ts";
import { KeyValueStore } from "../../src/api/gen/keyvaluestore_pb.ts";
import { LEVEL_PREFIX_QUOTAS } from "../../src/base/levels.ts";
import { Caller } from "../../src/client/calls/caller.ts";
import { hasCode } from "../../src/client/checks.ts";
import { KV, Lease } from "../../src/client/wire/etcd.ts";
import { methodOf } from "../../src/connect/admin-client.ts";
import { LEASE_TIMING } from "../../src/core/kv/leases/beats.ts";
import { ending, runProgram, spawnProgram } from "../support/processes.ts";
import { textFormat } from "../support/server-process.ts";
import { until } from "../support/wait.ts";
import { addUsers, BURST, beginQuotas, bytesOf, finishQuotas, SESSION_WRITE, SMALL, textOf, type Write, type Written } from "./sample.ts";

export const SNAPSHOT_SLOTS = 30;
const LEVEL_WITH_USERS = 10;
const LEVEL_WITH_BEATS = 11;
const BURST_WRITERS = 4;
const BURST_KEYS = 20;
const LEASE_SECONDS = 86_400;
const { putPair, deletePair, compareAndSet, registerSession } = KeyValueStore.method;
/** Texts that formats and parsers tend to get wrong. */
const PAIRS = Object.entries({ empty: "", "städte/東京": "🍏 grün", lines: ' a\n"b"\r\n\tc: #\\', number: "007", long: "ab".repeat(3000) });

/** Servers of an earlier build, with their directories in `folder`. */
export class OldCluster {
  readonly caller: Caller;
  readonly addresses: readonly string[];
  private readonly endpoints: readonly string[];
  private readonly build: OldBuild;
  private children: ReadonlyArray<ReturnType<typeof spawnProgram>> = [];

  constructor(build: OldBuild, ports: readonly number[]) {
    const all = ports.map((port) => `127.0.0.1:${port}`);
    this.endpoints = all.splice(0, all.length / 2);
    this.addresses = all;
    this.build = build;
    this.caller = new Caller(this.endpoints.slice(0, 1), { timeoutMs: 60_000 });
  }

  async start(directories: readonly string[], settings: Record<string, number> = {}): Promise<void> {
    const { program, options } = this.build;
    const shared = textFormat({
      segment_bytes: SMALL.segmentBytes,
      batch_max_bytes: SMALL.batchMaxBytes,
      max_request_bytes: SMALL.maxRequestBytes,
      snapshot_every_slots: SNAPSHOT_SLOTS,
      keep_slots: 0,
      log_level: "error",
      ...settings,
    });
    const replicas = this.addresses.map((replica) => textFormat({ replica })).join(" ");
    this.children = directories.map((directory, at) => {
      const own = textFormat({ my_addr: this.endpoints[at] ?? "", my_paxos: this.addresses[at] ?? "", data_dir: directory });
      const child = spawnProgram(process.execPath, [program, "server", `${own} ${shared} ${replicas}`], options);
      child.stdout.pipe(process.stderr, { end: false });
      child.stderr.pipe(process.stderr, { end: false });
      return child;
    });
    await until("a coordinator", async () => ((await this.status().catch(() => null))?.coordinator ? true : null));
  }

  status() {
    return this.caller.read(methodOf(Admin.method.status), {});
  }

  async end(signal: NodeJS.Signals): Promise<void> {
    await Promise.all(this.children.map((child) => child.kill(signal) && ending(child)));
  }

  /** The output of one of the build's commands; undefined if it has no such command. */
  async command(...words: readonly string[]): Promise<string | undefined> {
    const { program, options } = this.build;
    const { status, stdout, stderr } = await runProgram(
      process.execPath,
      [program, ...words, "--endpoints", this.caller.endpoint],
      options,
    );
    assert.ok(status === 0 || /unknown (command|option)/.test(stderr), stderr);
    return status === 0 ? stdout : undefined;
  }
}

export type OldBuild = { readonly program: string; readonly options: { readonly cwd: string; readonly env: Record<string, string> } };

/** Writes a little of everything that the build has, before its first snapshot and after it. */
export async function populate(cluster: Pick<OldCluster, "caller" | "status" | "addresses">): Promise<Omit<Written, "burst">> {
  const { caller } = cluster;
  const writes: Write[] = [];
  const leases: Array<Written["leases"][number]> = [];
  const note = async (done: Promise<unknown>, ...changes: ReadonlyArray<Omit<Write, "revision">>): Promise<void> => {
    await done;
    const revision = Number((await cluster.status()).revision);
    writes.push(...changes.map((change) => ({ revision, ...change })));
  };
  const put = (key: string, value: string): Promise<void> =>
    note(caller.writeOnce(methodOf(putPair), { key, value }), { key: textOf(Buffer.from(key)), value: textOf(Buffer.from(value)) });
  const round = async (name: string): Promise<void> => {
    for (const [key, value] of [...PAIRS, ["gone", name], [name, "first"]] as const) {
      await put(key, value);
    }
    await note(caller.writeOnce(methodOf(deletePair), { key: "gone" }), { key: "gone" });
    const lease = await unlessUnsupported(caller.writeOnce(Lease.grant, { ttl: LEASE_SECONDS + leases.length }));
    if (lease !== undefined) {
      leases.push({ id: String(lease.id), ttl: lease.ttl });
      const puts = [`${name}/leased`, `${name}/\x00\xff`].map((key) => ({ key, value: "\x00\xfe\xff", lease: String(lease.id) }));
      const success = puts.map(({ key, value }) => ({ requestPut: { key: bytesOf(key), value: bytesOf(value), lease: lease.id } }));
      await note(caller.writeOnce(KV.txn, { success }), ...puts);
    }
  };

  const { session } = await caller.writeOnce(methodOf(registerSession), {});
  await note(caller.writeOnce(methodOf(compareAndSet), { ...SESSION_WRITE, session }), {
    key: SESSION_WRITE.key,
    value: SESSION_WRITE.value,
  });
  await round("early");
  const { level } = await cluster.status();
  const [hasUsers, hasBeats] = [level >= LEVEL_WITH_USERS, level >= LEVEL_WITH_BEATS];
  if (hasUsers) {
    await addUsers(caller.endpoint);
  }
  const hasQuotas = level >= LEVEL_PREFIX_QUOTAS;
  if (hasQuotas) {
    await beginQuotas(caller);
  }
  const awaitBeats = (count: number) => sleep(hasBeats ? (count * LEASE_TIMING.beatSeconds + 3) * 1000 : 0);
  await awaitBeats(2);
  const revisionFirst = writes[2]?.revision ?? 0;
  const compacted = await unlessUnsupported(caller.writeOnce(KV.compact, { revision: revisionFirst }));
  for (let count = 0; (await cluster.status()).appliedSlot < SNAPSHOT_SLOTS; count++) {
    await put("counter", String(count));
  }
  await until("a snapshot", async () => ((await cluster.status()).snapshotSlot > 0n ? true : null));
  await round("late");
  if (hasQuotas) {
    await finishQuotas(caller);
  }
  await awaitBeats(1);
  if (hasBeats) {
    const body = JSON.stringify({ ID: leases.at(-1)?.id });
    assert.match(await (await fetch(`http://${caller.endpoint}/v3/lease/keepalive`, { method: "POST", body })).text(), /"TTL"/);
  }
  const address = cluster.addresses[0] ?? "";
  const oldest = compacted ? revisionFirst : (writes[0]?.revision ?? 0);
  return { address, writes, leases, revisionFirst: oldest, session: textOf(session), hasUsers, hasBeats, hasQuotas };
}

/** Lets `end` stop the servers while writes are under way, and returns the keys that were acknowledged. */
export async function endAmidWrites(caller: Caller, end: () => Promise<unknown>): Promise<readonly string[]> {
  const acknowledged: string[] = [];
  let ended: Promise<unknown> | undefined;
  const write = async (writer: number): Promise<void> => {
    for (let count = 0; ended === undefined; count++) {
      const key = `${BURST}${writer}/${count}`;
      await caller.writeOnce(methodOf(putPair), { key, value: key });
      if (acknowledged.push(key) === BURST_KEYS) {
        ended = end();
      }
    }
  };
  await Promise.allSettled(Array.from({ length: BURST_WRITERS }, (_, writer) => write(writer)));
  await (ended ?? assert.fail("the writes failed before the servers were ended"));
  return acknowledged;
}

function unlessUnsupported<T>(call: Promise<T>): Promise<T | undefined> {
  return call.catch((error: unknown) => (hasCode(error, "unsupported") ? undefined : Promise.reject(error)));
}
