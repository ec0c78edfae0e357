/** The rows of `npm run bench -- large`. Each gets a new server, and a size of which 1 is the full one. None may take a wrong answer for a success. */

import { type ChildProcess, fork } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { create, toBinary } from "@bufbuild/protobuf";
import { RangeRequestSchema } from "../../src/api/gen/etcd/rpc_pb.ts";
import { Keys, keyOf } from "../common/keys.ts";
import { type Job, type Order, outcomeOf, type Reply } from "../common/load/job.ts";
import { type Noticed, politelyBeside } from "./polite.ts";
import type { Read, Reading } from "./readers.ts";
import type { Store } from "./store.ts";

/** The most that Synod may take: a number, or a multiple of etcd's figure. */
export type Target = { readonly atMost: number } | { readonly timesEtcd: number };
export type Figure = { readonly name: string; readonly value: number; readonly target?: Target };

export type Row = {
  readonly name: string;
  /** What it does at the full size. */
  readonly title: string;
  readonly measure: (store: Store, size: number) => AsyncIterable<Figure>;
};

const MB = 1e6;
const PATIENCE_MS = 600_000;
/** In flight while a server is warmed up. */
const WARM_UP_PUTS = 1000;

/** A load lasts five seconds, and less in a trial run. */
const loadMs = (size: number): number => Math.min(5000, 50_000 * size);
/** `count` keys at this size, in whole transactions. */
const scaled = (count: number, size: number): number => Math.ceil(Math.round(count * size) / 100) * 100;

/** A load has a process of its own, so that its work does not delay the polite client. */
const forked = (script: string): ChildProcess => fork(join(import.meta.dirname, script));

async function reportOf<Report>(child: ChildProcess, order: Order | Reading): Promise<Report> {
  child.send(order);
  const [report] = await once(child, "message", { signal: AbortSignal.timeout(PATIENCE_MS) });
  return report;
}

function readInProcess(reading: Reading): Promise<Read> {
  const child = forked("readers.ts");
  return reportOf<Read>(child, reading).finally(() => child.kill());
}

function* politeFigures({ p99Ms, failures }: Noticed): Generator<Figure> {
  yield { name: "polite client: p99, ms", value: p99Ms, target: { timesEtcd: 0.5 } };
  yield { name: "polite client: failures", value: failures, target: { atMost: 0 } };
}

async function* readers(store: Store, size: number): AsyncGenerator<Figure> {
  const [count, valueBytes] = [scaled(10_000, size), 10_000];
  await new Keys(store.port, count, valueBytes).write(count);
  await store.rest();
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
  const generator = forked("../common/load/generator.ts"); // the warm-up is for its code too
  const write = (streams: number) => (): Promise<Reply> => reportOf(generator, { id: 1, jobs: [{ ...job, streams }] });
  const warmUp = write(Math.min(job.streams, WARM_UP_PUTS));
  const [noticed, reply] = await politelyBeside(store.address, write(job.streams), warmUp).finally(() => generator.kill());
  const outcome = outcomeOf(reply);
  yield { name: "puts a second", value: outcome.calls / outcome.seconds };
  yield { name: "puts that failed", value: outcome.failures, target: { atMost: 0 } };
  yield* politeFigures(noticed);
}

export const ROWS: readonly Row[] = [
  { name: "readers", title: "50 at once, of 100 MB each", measure: readers },
  { name: "writers", title: "1,000 puts in flight on one connection", measure: (store, size) => writers(store, size, 1000) },
  { name: "flood", title: "the same with 65,536", measure: (store, size) => writers(store, size, 65_536) },
];
