/** The rows of `npm run bench -- large`. Each gets a new server, and a size of which 1 is the full one. None may take a wrong answer for a success. */
import assert from "node:assert/strict";
import { type ChildProcess, fork } from "node:child_process";
import { once } from "node:events";
import { fileURLToPath } from "node:url";
import { create, toBinary } from "@bufbuild/protobuf";
import { KV, RangeRequestSchema } from "../../src/api/gen/etcd/rpc_pb.js";
import { ApiClient } from "../../test/support/api-client.js";
import { ApiServer } from "../../test/support/api-server.js";
import { freePorts } from "../../test/support/processes.js";
import { eachOf, until } from "../../test/support/wait.js";
import { Keys, keyOf } from "../common/keys.js";
import type { Job, Order, Reply } from "../common/load/job.js";
import { type Noticed, politelyBeside } from "./polite.js";
import type { Read, Reading } from "./readers.js";
import type { Store } from "./store.js";

/** The most that Synod may take: a number, or a multiple of etcd's figure. */
export type Target = { readonly atMost: number } | { readonly timesEtcd: number };
export type Figure = { readonly name: string; readonly value: number; readonly target?: Target };

export type Row = {
  readonly name: string;
  /** What it does at the full size. */
  readonly title: string;
  readonly measure: (store: Store, size: number) => AsyncIterable<Figure>;
  readonly isAlone?: boolean;
  /** A program that must be on the PATH. */
  readonly needs?: string;
};

const MB = 1e6;
const PATIENCE_MS = 600_000;
const LARGE_VALUE_BYTES = 4000;
const PAGE_KEYS = 500;
const WATCHERS = 1000;
/** In flight while a server is warmed up. */
const WARM_UP_PUTS = 1000;
const TRICKLE_BYTES = 5 * MB;
const STEP_PUTS = (100 * MB) / LARGE_VALUE_BYTES;

/** A load lasts five seconds, and less in a trial run. */
const loadMs = (size: number): number => Math.min(5000, 50_000 * size);
/** `count` keys at this size, in whole transactions. */
const scaled = (count: number, size: number): number => Math.ceil(Math.round(count * size) / 100) * 100;

async function secondsOf(work: () => Promise<unknown>): Promise<number> {
  const from = performance.now();
  await work();
  return (performance.now() - from) / 1000;
}

async function fill(store: Store, count: number, valueBytes?: number): Promise<Keys> {
  const keys = new Keys(store.port, count, valueBytes);
  await keys.write(count);
  await store.rest();
  return keys;
}

/** A load has a process of its own, so that its work does not delay the polite client. */
const forked = (script: string): ChildProcess => fork(fileURLToPath(new URL(script, import.meta.url)));

async function reportOf<Report>(child: ChildProcess, order: Order | Reading): Promise<Report> {
  child.send(order);
  const [report] = await once(child, "message", { signal: AbortSignal.timeout(PATIENCE_MS) });
  return report;
}

function readInProcess(reading: Reading): Promise<Read> {
  const child = forked("readers.js");
  return reportOf<Read>(child, reading).finally(() => child.kill());
}

function* politeFigures({ p99Ms, failures }: Noticed): Generator<Figure> {
  yield { name: "polite client: p99, ms", value: p99Ms, target: { timesEtcd: 0.5 } };
  yield { name: "polite client: failures", value: failures, target: { atMost: 0 } };
}

async function* kubernetes(store: Store, size: number): AsyncGenerator<Figure> {
  const [port = 0] = await freePorts(1);
  const api = new ApiServer(store.servers.cluster.folder, port);
  const start = (): Promise<void> => api.start([`--etcd-servers=http://${store.address}`]);
  const data = { text: Buffer.alloc(MB, "v").toString("base64") };
  const names = Array.from({ length: Math.ceil(500 * size) }, (_, at) => `secret-${at}`);
  try {
    await start();
    await eachOf(names, 4, (name) => api.bytesOf("POST", "secrets", { metadata: { name }, data }).then(() => {}));
    await api.kill();
    await store.rest();
    store.takePeakBytes();
    const cpuBefore = store.cpuSeconds;
    yield { name: "restart of the API server, s", value: await secondsOf(start) };
    const list = async (): Promise<void> => assert.ok((await api.bytesOf("GET", "secrets")) > names.length * data.text.length);
    yield { name: "list of all Secrets, s", value: await secondsOf(list) };
    yield { name: "the store's CPU for both, s", value: store.cpuSeconds - cpuBefore };
    yield { name: "the store's peak memory, MB", value: store.takePeakBytes() / MB };
  } finally {
    await api.kill();
  }
}

async function* readers(store: Store, size: number): AsyncGenerator<Figure> {
  const [count, valueBytes] = [scaled(10_000, size), 10_000];
  await fill(store, count, valueBytes);
  const request = Buffer.from(toBinary(RangeRequestSchema, create(RangeRequestSchema, { key: keyOf(0), rangeEnd: keyOf(count) })));
  const { address, residentBytes } = store;
  const call = { address, path: "/etcdserverpb.KV/Range", request: request.toString("base64"), answerBytesMin: count * valueBytes };
  store.takePeakBytes();
  const [noticed, read] = await politelyBeside(address, () => readInProcess({ ...call, readers: 50, ms: loadMs(size) }));
  for (const failure of new Set(read.failures)) {
    console.error(`A reader failed: ${failure}`);
  }
  yield { name: "readers that failed", value: read.failures.length, target: { atMost: 0 } };
  yield { name: "more memory, MB", value: (store.takePeakBytes() - residentBytes) / MB, target: { atMost: 256 } };
  yield { name: "read, MB a second", value: read.bytes / MB / read.seconds };
  yield* politeFigures(noticed);
}

async function* writers(store: Store, size: number, inFlight: number): AsyncGenerator<Figure> {
  const calls = { connections: 1, streams: Math.ceil(inFlight * size), keys: 1000, valueBytes: 256, putShare: 1, mayFail: true };
  const job: Job = { api: "etcd", isEncrypted: false, ports: [store.port], pids: [], warmUpMs: 0, measureMs: loadMs(size), ...calls };
  const generator = forked("../common/load/generator.js"); // the warm-up is for its code too
  const write = (streams: number) => (): Promise<Reply> => reportOf(generator, { id: 1, job: { ...job, streams } });
  const warmUp = write(Math.min(job.streams, WARM_UP_PUTS));
  const [noticed, reply] = await politelyBeside(store.address, write(job.streams), warmUp).finally(() => generator.kill());
  assert.ok("outcome" in reply, JSON.stringify(reply));
  yield { name: "puts a second", value: reply.outcome.calls / reply.outcome.seconds };
  yield { name: "puts that failed", value: reply.outcome.failures, target: { atMost: 0 } };
  yield* politeFigures(noticed);
}

async function* written(store: Store, size: number): AsyncGenerator<Figure> {
  const count = scaled(500_000, size);
  const keys = new Keys(store.port, count, LARGE_VALUE_BYTES);
  const figure = async (name: string, write: () => Promise<void>): Promise<Figure> => {
    const [bytesBefore, putsBefore] = [store.writtenBytes, keys.puts];
    await write();
    await store.rest();
    const value = (store.writtenBytes - bytesBefore) / ((keys.puts - putsBefore) * LARGE_VALUE_BYTES);
    return { name, value, target: { timesEtcd: 1.5 } };
  };
  // Synod's figure would be too good if the writes ended just before a snapshot.
  const overwrite = async (): Promise<void> => {
    const before = store.servers.kind === "Synod" ? await store.snapshotSlot() : null;
    await keys.write(count);
    while (before !== null && (await store.snapshotSlot()) === before) {
      await keys.write(scaled(count, 0.05));
    }
  };
  yield await figure("filling", () => keys.write(count));
  yield await figure("a trickle of 5 MB", () => keys.writeSingly(TRICKLE_BYTES / LARGE_VALUE_BYTES));
  yield await figure("overwriting", overwrite);
}

async function* pages(store: Store, size: number): AsyncGenerator<Figure> {
  const count = scaled(1_000_000, size);
  const revision = await (await fill(store, count)).readLast();
  const client = new ApiClient(store.address);
  const cpuBefore = store.cpuSeconds;
  let key: Uint8Array = keyOf(0);
  for (let left = count; left > 0; left -= PAGE_KEYS) {
    const page = await client.call(KV.method.range, { key, rangeEnd: keyOf(count), limit: BigInt(PAGE_KEYS), revision });
    assert.deepEqual([page.kvs.length, Number(page.count)], [Math.min(left, PAGE_KEYS), left]);
    key = Buffer.concat([page.kvs.at(-1)?.key ?? key, Buffer.of(0)]);
  }
  yield { name: "CPU, s", value: store.cpuSeconds - cpuBefore, target: { timesEtcd: 0.1 } };
}

/** Each watcher has a quiet key, whose only event follows all the others. Go's client opens watchers in turn. */
async function* watchers(store: Store, size: number, opened: "in turn" | "at once"): AsyncGenerator<Figure> {
  const count = scaled(100_000, size);
  await new Keys(store.port, count).write(count);
  const client = new ApiClient(store.address);
  const quiet = Array.from({ length: WATCHERS }, (_, at) => keyOf(count + at));
  await eachOf(quiet, 100, (key) => client.call(KV.method.put, { key }).then(() => {}));
  await store.rest();
  const cpuBefore = store.cpuSeconds;
  const watch = client.watch();
  const from = performance.now();
  for (const [at, key] of quiet.entries()) {
    const id = BigInt(at + 1);
    watch.send({ requestUnion: { case: "createRequest", value: { key, startRevision: 2n, watchId: id } } });
    if (opened === "in turn") {
      await watch.until("a watcher", ({ watchId }) => watchId === id);
    }
  }
  const served = (): number => new Set(watch.responses.filter(({ events }) => events.length === 1).map(({ watchId }) => watchId)).size;
  await until("an event for each watcher", () => served() === WATCHERS || null, PATIENCE_MS);
  yield { name: "CPU, s", value: store.cpuSeconds - cpuBefore, target: { timesEtcd: 0.5 } };
  yield { name: "until all have their event, s", value: (performance.now() - from) / 1000 };
}

async function restart({ servers }: Store, keys: Keys): Promise<void> {
  await servers.kill(0);
  servers.restart(0);
  const read = (): Promise<bigint> => {
    servers.cluster.assertNoCrash();
    return keys.readLast();
  };
  await until("the first read", read, PATIENCE_MS);
}

async function* largest(store: Store, size: number): AsyncGenerator<Figure> {
  const count = scaled(2_000_000, size);
  const keys = new Keys(store.port, count, LARGE_VALUE_BYTES);
  yield { name: "filling, s", value: await secondsOf(() => keys.write(count)) };
  await store.rest();
  yield { name: "memory when full, MB", value: store.residentBytes / MB };
  yield { name: "restart with a long log, s", value: await secondsOf(() => restart(store, keys)) };
  const before = await store.snapshotSlot();
  while ((await store.snapshotSlot()) === before) {
    await keys.write(STEP_PUTS);
    await store.rest();
  }
  const { address } = store;
  const backup = { address, path: "/etcdserverpb.Maintenance/Snapshot", request: "", answerBytesMin: count * LARGE_VALUE_BYTES };
  const [noticed, read] = await politelyBeside(address, () => readInProcess({ ...backup, readers: 1, ms: 0 }));
  assert.deepEqual(read.failures, []);
  yield { name: "streaming a backup, s", value: read.seconds };
  yield { name: "polite client meanwhile: p99, ms", value: noticed.p99Ms };
  yield { name: "polite client: failures", value: noticed.failures, target: { atMost: 0 } };
  yield { name: "restart from the snapshot, s", value: await secondsOf(() => restart(store, keys)) };
  yield { name: "peak memory, MB", value: store.takePeakBytes() / MB };
}

export const ROWS: readonly Row[] = [
  { name: "kubernetes", title: "500 Secrets of 1 MB", measure: kubernetes, needs: "kube-apiserver" },
  { name: "readers", title: "50 at once, of 100 MB each", measure: readers },
  { name: "writers", title: "1,000 puts in flight on one connection", measure: (store, size) => writers(store, size, 1000) },
  { name: "flood", title: "the same with 65,536", measure: (store, size) => writers(store, size, 65_536) },
  { name: "written", title: "bytes for a byte put, at 2 GB", measure: written },
  { name: "pages", title: "1,000,000 keys, 500 at a time", measure: pages },
  { name: "watchers", title: "1,000 behind 100,000 events, opened in turn", measure: (store, size) => watchers(store, size, "in turn") },
  { name: "watch-burst", title: "the same, opened at once", measure: (store, size) => watchers(store, size, "at once") },
  { name: "largest", title: "8 GB, Synod alone", measure: largest, isAlone: true },
];
