/**
 * Puts whose keys are watched, each by one watcher or by one on each connection. Every watcher must get its event; the latency is the time
 * from sending the put to the arrival of the event. Both know the put's revision, which tells what belongs together.
 */
import { create, fromBinary, toBinary } from "@bufbuild/protobuf";
import type { Event } from "../../../src/api/gen/etcd/data_pb.js";
import { WatchRequestSchema, type WatchResponse, WatchResponseSchema } from "../../../src/api/gen/etcd/rpc_pb.js";
import type { Channel } from "../../../src/grpc/channel.js";
import { CallLoad } from "./call-load.js";
import type { Job } from "./job.js";
import type { Load } from "./load.js";
import { FIRST_KEY, firstValue, Template } from "./messages.js";
import { openChannels } from "./streams.js";
import type { Tally } from "./tally.js";

const WATCH = "/etcdserverpb.Watch/Watch";

/** A put that was acknowledged, or an event: whichever comes first waits for the other. */
type Half = { readonly kind: "put" | "event"; readonly key: number; readonly at: number };

export class WatchLoad implements Load {
  readonly ready: Promise<unknown>;
  private readonly tally: Tally;
  private readonly puts: CallLoad;
  private readonly channels: readonly Channel[];
  private readonly key = new Template(Buffer.from(FIRST_KEY));
  private readonly value: Template;
  /** The watchers of each key. */
  private readonly copies: number;
  private readonly isByPrefix: boolean;
  /** By revision and copy. */
  private readonly waiting = new Map<number, Half>();
  /** The revision of each watcher's last event. */
  private readonly seen: number[];
  private uncreated: number;
  private onReady: () => void = () => {};
  private onDone: () => void = () => {};

  constructor(job: Job, tally: Tally) {
    const { keys } = job;
    this.tally = tally;
    this.value = new Template(firstValue(job.valueBytes));
    this.isByPrefix = job.work === "prefix-watches";
    this.copies = this.isByPrefix ? job.connections : 1;
    this.uncreated = keys * this.copies;
    this.seen = Array<number>(this.uncreated).fill(0);
    this.puts = new CallLoad(job, tally, {
      onGood: ({ method, key, revision, sentAt }) => {
        for (let copy = 0; method.isPut && copy < this.copies; copy++) {
          this.pair(revision, copy, { kind: "put", key, at: sentAt });
        }
      },
    });
    this.channels = openChannels(job, Math.min(job.connections, this.uncreated), tally);
    const created = new Promise<void>((resolve) => {
      this.onReady = resolve;
    });
    this.ready = Promise.all([this.puts.ready, created]);
    for (const [first, channel] of this.channels.entries()) {
      this.watch(channel, first);
    }
  }

  get open(): number {
    return this.puts.open + this.waiting.size + this.uncreated;
  }

  start(): void {
    this.puts.start();
  }

  async finish(): Promise<void> {
    await this.puts.finish();
    if (this.waiting.size > 0) {
      await new Promise<void>((resolve) => {
        this.onDone = resolve;
      });
    }
  }

  close(): void {
    this.puts.close();
    for (const channel of this.channels) {
      channel.close();
    }
  }

  /** Opens one of n streams, with the watcher `first` and every n-th after it. */
  private watch(channel: Channel, first: number): void {
    const stream = channel.open(WATCH, {
      onMessage: (message) => this.receive(fromBinary(WatchResponseSchema, message)),
      onEnd: ({ status, statusMessage }) => this.tally.fail(`a watch ended with status ${status} ${statusMessage}`),
    });
    for (let watcher = first; watcher < this.seen.length; watcher += this.channels.length) {
      const key = Buffer.from(this.key.of(Math.floor(watcher / this.copies)));
      const rangeEnd = this.isByPrefix ? key.map((byte, at) => (at === key.length - 1 ? byte + 1 : byte)) : new Uint8Array();
      const value = { key, rangeEnd, watchId: BigInt(watchIdOf(watcher)) };
      stream.send(toBinary(WatchRequestSchema, create(WatchRequestSchema, { requestUnion: { case: "createRequest", value } })));
    }
  }

  private receive({ watchId, created, canceled, cancelReason, events }: WatchResponse): void {
    const now = performance.now();
    if (canceled) {
      this.tally.fail(`a watch was canceled: ${cancelReason}`);
    } else if (created && --this.uncreated === 0) {
      this.onReady();
    }
    for (const event of events) {
      this.take(Number(watchId) - watchIdOf(0), event, now);
    }
  }

  private take(watcher: number, { kv }: Event, now: number): void {
    const key = Math.floor(watcher / this.copies);
    const revision = Number(kv?.modRevision ?? 0);
    if (kv === undefined || !this.key.of(key).equals(kv.key) || !this.value.of(key).equals(kv.value)) {
      this.tally.fail(`the watcher of key ${key} got the event of another put`);
    } else if (revision <= (this.seen[watcher] ?? 0)) {
      this.tally.fail(`the watcher of key ${key} got revision ${revision} after ${this.seen[watcher]}`);
    } else {
      this.seen[watcher] = revision;
      this.pair(revision, watcher % this.copies, { kind: "event", key, at: now });
    }
  }

  private pair(revision: number, copy: number, half: Half): void {
    const place = revision * this.copies + copy;
    const other = this.waiting.get(place);
    if (other === undefined) {
      this.waiting.set(place, half);
      return;
    }
    this.waiting.delete(place);
    if (other.kind === half.kind || other.key !== half.key) {
      this.tally.fail(`revision ${revision} belongs to keys ${other.key} and ${half.key}`);
    }
    const [put, event] = half.kind === "event" ? [other, half] : [half, other];
    this.tally.good(put.at, event.at);
    if (this.waiting.size === 0) {
      this.onDone();
    }
  }
}

/** Never 0, which would let the server choose the id. */
const watchIdOf = (watcher: number): number => watcher + 1;
