/** Stops reading a range or a snapshot at one server, while it overwrites a key with more than a tiny memory holds. Then it reads on. */

import { KV, Maintenance, type RangeResponse } from "../../src/api/gen/etcd/rpc_pb.ts";
import { nextChance, nextInt, type Prng } from "../../src/base/prng.ts";
import { utf8Encode } from "../../src/base/utf8.ts";
import { FIRST_KEY, OPEN_END } from "../../src/core/kv/model.ts";
import { ApiClient, type Failure, type Stream } from "../api/client.ts";
import type { WitnessChecker } from "../checkers/store/witness.ts";
import type { Cluster } from "../cluster/cluster.ts";
import { pick } from "../scenario/random.ts";
import { rangeRequest, rangeResult } from "./kv-messages.ts";

const KEY = utf8Encode("/ballast");
const VALUE = utf8Encode("b".repeat(4000));
/** The most is twice the bound of the smallest memory. */
const PUTS = [20, 60, 150];
const PUT_PAUSE_MS = 10;
const DEADLINE_MS = 5000;
const ROUNDS = 3;
/** Its number in reports. */
const CLIENT = 901;

export type SlowReaderOptions = { readonly cluster: Cluster; readonly witness: WitnessChecker; readonly durationMs: number };

export class SlowReader {
  private readonly options: SlowReaderOptions;
  private readonly prng: Prng;
  private readonly api: ApiClient;
  private stream: Stream<never> | undefined;
  private isStopped = false;

  constructor(options: SlowReaderOptions, prng: Prng) {
    this.options = options;
    this.prng = prng;
    this.api = new ApiClient(options.cluster).fromPort(30_001);
  }

  start(): void {
    this.api.spawn(async () => {
      for (let round = 0; round < ROUNDS && !this.isStopped; round++) {
        await this.api.sleep(nextInt(this.prng, 0, this.options.durationMs / ROUNDS));
        await this.readSlowly();
      }
    });
  }

  stop(): void {
    this.isStopped = true;
    this.stream?.resume();
  }

  private async readSlowly(): Promise<void> {
    const { api, prng } = this;
    const { machines } = this.options.cluster;
    if (this.isStopped) {
      return;
    }
    const reader = pick(prng, machines).index;
    const writer = nextChance(prng, 0.3) ? reader : pick(prng, machines).index;
    const stream = nextChance(prng, 0.5) ? this.openRange(reader) : this.openSnapshot(reader);
    this.stream = stream;
    stream.pause();
    for (let left = pick(prng, PUTS); left > 0 && !this.isStopped; left--) {
      await api.call(writer, KV.method.put, { key: KEY, value: VALUE }, { deadlineMs: DEADLINE_MS });
      await api.sleep(PUT_PAUSE_MS);
    }
    await api.sleep(nextInt(prng, 0, DEADLINE_MS));
    stream.resume();
    if (!this.isStopped) {
      await api.call(writer, KV.method.deleteRange, { key: KEY }, { deadlineMs: DEADLINE_MS });
    }
  }

  /** A range that arrives whole is judged by the model, however much was compacted meanwhile. */
  private openRange(server: number): Stream<never> {
    const { cluster, witness } = this.options;
    const operation = { kind: "range", key: FIRST_KEY, rangeEnd: OPEN_END } as const;
    const asked = { operation, isStale: true, client: CLIENT, server, start: cluster.engine.now };
    const parts: RangeResponse[] = [];
    const stream = this.api.open(server, KV.method.rangeStream, {
      onMessage: ({ rangeResponse }) => rangeResponse && parts.push(rangeResponse),
      onEnd: (failure) => {
        const last = parts.at(-1);
        if (last?.header !== undefined) {
          witness.replied(cluster.engine.now, { ...asked, result: rangeResult({ ...last, kvs: parts.flatMap(({ kvs }) => kvs) }) });
        }
        this.count("range", failure);
      },
    });
    stream.send(rangeRequest(operation, true));
    stream.end();
    return stream;
  }

  private openSnapshot(server: number): Stream<never> {
    const onEnd = (failure: Failure | null): void => this.count("snapshot", failure);
    const stream = this.api.open(server, Maintenance.method.snapshot, { windowBytes: 1, onMessage: () => {}, onEnd });
    stream.send({});
    stream.end();
    return stream;
  }

  private count(kind: string, failure: Failure | null): void {
    if (failure === null || failure.text.includes("short of memory")) {
      this.options.cluster.tally.add(`slow ${kind} ${failure === null ? "read whole" : "ended for memory"}`);
    }
  }
}
