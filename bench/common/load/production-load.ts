/**
 * What Kubernetes asks of its store: guarded updates and linearizable gets of random keys, while each server has a watcher of all keys that
 * wants previous values. Every guard must hold, no get may be stale, and every watcher must get every update in order. Only updates are
 * timed.
 */
import { create, toBinary } from "@bufbuild/protobuf";
import { WatchRequestSchema } from "../../../src/api/gen/etcd/rpc_pb.ts";
import type { Channel } from "../../../src/grpc/channel.ts";
import type { Call } from "./call.ts";
import { CallLoad } from "./call-load.ts";
import { ALL_KEYS } from "./etcd-messages.ts";
import type { Job } from "./job.ts";
import type { Load } from "./load.ts";
import { firstValue, KEY_BYTES, KEY_PREFIX, Template } from "./messages.ts";
import { Cursor, WIRE_BYTES, WIRE_VARINT } from "./protobuf.ts";
import { openChannels } from "./streams.ts";
import type { Tally } from "./tally.ts";

const WATCH = "/etcdserverpb.Watch/Watch";
/** WatchResponse: 3 created, 4 canceled, 11 events. Event: 2 kv, 3 prev_kv. KeyValue: 1 key, 3 mod_revision, 5 value. */
const CREATED = [3];
const CANCELED = [4];
const EVENT = [11];
const KEY = [2, 1];
const REVISION = [2, 3];
const VALUES = [
  [2, 5],
  [3, 5],
];

/**
 * The revision of each key, by a cluster's ports; 0 where it is unknown. It outlives a job, as the cache of an API server does, because
 * listing the keys would leave garbage for the server to collect in the measured time. The job that writes each key once fills it.
 */
const revisionsByCluster = new Map<string, Float64Array>();

export class ProductionLoad implements Load {
  readonly ready: Promise<unknown>;
  private readonly tally: Tally;
  private readonly calls: CallLoad;
  private readonly channels: readonly Channel[];
  private readonly revisions: Float64Array;
  /** Keys with an update in flight. A second one would fail its guard. */
  private readonly updating = new Set<number>();
  private readonly value: Template;
  private readonly cursor = new Cursor();
  /** The revision of each watcher's last event. */
  private readonly seen: number[];
  private acknowledged: number;
  private onEvents: () => void = () => {};

  constructor(job: Job, tally: Tally) {
    const cluster = job.ports.toSorted().join();
    const isFilling = job.measureMs === 0;
    this.revisions = (isFilling ? undefined : revisionsByCluster.get(cluster)) ?? new Float64Array(job.keys);
    revisionsByCluster.set(cluster, this.revisions);
    this.tally = tally;
    this.value = new Template(firstValue(job.valueBytes));
    this.acknowledged = this.revisions.reduce((a, b) => Math.max(a, b));
    this.calls = new CallLoad(job, tally, { onGood: (call) => this.done(call), onChosen: (call) => this.guard(call) });
    this.channels = openChannels(job, isFilling ? 0 : job.ports.length, tally);
    this.seen = this.channels.map(() => this.acknowledged);
    this.ready = Promise.all([this.calls.ready, ...this.channels.map((channel, watcher) => this.watch(channel, watcher))]);
  }

  get open(): number {
    return this.calls.open + this.eventsDue;
  }

  start(): void {
    this.calls.start();
  }

  async finish(): Promise<void> {
    await this.calls.finish();
    while (this.eventsDue > 0) {
      await new Promise<void>((resolve) => {
        this.onEvents = resolve;
      });
    }
  }

  close(): void {
    this.calls.close();
    for (const channel of this.channels) {
      channel.close();
    }
    for (const key of this.updating) {
      this.revisions[key] = 0;
    }
  }

  private get eventsDue(): number {
    return this.seen.reduce((sum, revision) => sum + Math.max(0, this.acknowledged - revision), 0);
  }

  private guard(call: Call): void {
    if (call.method.isPut) {
      while (this.updating.has(call.key)) {
        call.key = (call.key + 1) % this.revisions.length;
      }
      this.updating.add(call.key);
    }
    call.revision = this.revisions[call.key] ?? 0;
  }

  private done({ method, key, revision, sentAt, missed }: Call): void {
    if (!method.isPut) {
      this.tally.goodUntimed();
      return;
    }
    this.updating.delete(key);
    this.revisions[key] = revision;
    this.acknowledged = Math.max(this.acknowledged, revision);
    if (!missed) {
      this.tally.good(sentAt);
    }
  }

  /** Resolves when the watcher is created. */
  private watch(channel: Channel, watcher: number): Promise<void> {
    return new Promise((resolve) => {
      const stream = channel.open(WATCH, {
        onMessage: (message) => (this.has(message, CREATED) ? resolve() : this.receive(watcher, message)),
        onEnd: ({ status, statusMessage }) => this.tally.fail(`a watch ended with status ${status} ${statusMessage}`),
      });
      const value = { ...ALL_KEYS, prevKv: true, startRevision: BigInt(this.acknowledged + 1) };
      stream.send(toBinary(WatchRequestSchema, create(WatchRequestSchema, { requestUnion: { case: "createRequest", value } })));
    });
  }

  private has(message: Uint8Array, flag: readonly number[]): boolean {
    return this.cursor.set(message, 0, message.length).find(flag, WIRE_VARINT) && this.cursor.number() !== 0;
  }

  private receive(watcher: number, message: Uint8Array): void {
    const { cursor } = this;
    const bytes = Buffer.from(message.buffer, message.byteOffset, message.length);
    if (this.has(bytes, CANCELED)) {
      this.tally.fail("a watch was canceled");
    }
    for (let from = 0; cursor.set(bytes, from, bytes.length).find(EVENT, WIRE_BYTES);) {
      from = cursor.end;
      this.check(watcher, bytes, cursor.from, cursor.end);
    }
    this.onEvents();
  }

  private check(watcher: number, bytes: Buffer, from: number, end: number): void {
    const { cursor } = this;
    const expected = (this.seen[watcher] ?? 0) + 1;
    const revision = cursor.set(bytes, from, end).find(REVISION, WIRE_VARINT) ? cursor.number() : 0;
    cursor.set(bytes, from, end).find(KEY, WIRE_BYTES);
    const value = this.value.of(Number(bytes.toString("latin1", cursor.from + KEY_PREFIX.length, cursor.from + KEY_BYTES)));
    if (revision !== expected) {
      this.tally.fail(`a watcher got revision ${revision} in place of ${expected}`);
    }
    for (const path of VALUES) {
      if (!cursor.set(bytes, from, end).find(path, WIRE_BYTES) || value.compare(bytes, cursor.from, cursor.end) !== 0) {
        this.tally.fail(`the event of revision ${revision} lacks the value or the previous value of its key`);
      }
    }
    this.seen[watcher] = revision;
  }
}
