/** Writes and reads numbered keys at one server through etcd's API. It must never take a wrong answer for a success. */
import { equal } from "node:assert/strict";
import { create, toBinary } from "@bufbuild/protobuf";
import * as wire from "../../src/api/gen/etcd/rpc_pb.ts";
import { connect } from "../../src/grpc/client.ts";
import { ApiClient } from "../../test/support/api-client.ts";

/** Keys are written in transactions of this many puts. */
const PUTS_PER_CALL = 100;
const CALLS_IN_FLIGHT = 8;
const TIMEOUT_MS = 120_000;
/** A prime: its multiples visit every key once, in scattered order. */
const STRIDE = 982_451_653;

/** Sixteen bytes. */
const nameOf = (number: number): string => `key/${String(number).padStart(12, "0")}`;
export const keyOf = (number: number): Buffer => Buffer.from(nameOf(number));

/** The keys 0 to `count` - 1 of the server at `port`. */
export class Keys {
  private readonly port: number;
  private readonly count: number;
  private readonly client: ApiClient;
  private readonly value: Buffer;
  /** A transaction whose keys are overwritten for each call, because encoding it would cost more than the server's work. */
  private readonly txn: Buffer;
  private next = 0;

  constructor(port: number, count: number, valueBytes = 256) {
    this.port = port;
    this.count = count;
    this.client = new ApiClient(`127.0.0.1:${port}`);
    this.value = Buffer.alloc(valueBytes, "v");
    const put = { request: { case: "requestPut", value: { key: keyOf(0), value: this.value } } } as const;
    this.txn = Buffer.from(toBinary(wire.TxnRequestSchema, create(wire.TxnRequestSchema, { success: Array(PUTS_PER_CALL).fill(put) })));
  }

  /** Puts the next `puts` keys as fast as the server takes them. After the last key it begins again. */
  async write(puts: number): Promise<void> {
    const ignore = (): void => {}; // a lost connection fails its calls
    const channel = connect({ host: "127.0.0.1", port: this.port }, { onConnected: ignore, onRefused: ignore, onClosed: ignore });
    let calls = puts / PUTS_PER_CALL;
    const work = async (): Promise<void> => {
      while (calls-- > 0) {
        const { status, statusMessage } = await channel.unary("/etcdserverpb.KV/Txn", this.nextTxn(), { timeoutMs: TIMEOUT_MS });
        equal(status, 0, statusMessage);
      }
    };
    await Promise.all(Array.from({ length: CALLS_IN_FLIGHT }, work)).finally(() => channel.close());
  }

  /** A linearizable read of the last key; returns the store's revision. */
  async readLast(): Promise<bigint> {
    const { kvs, header } = await this.client.call(wire.KV.method.range, { key: keyOf(this.count - 1) }, TIMEOUT_MS);
    equal(this.value.compare(kvs[0]?.value ?? new Uint8Array()), 0, "the last key has its value");
    return header?.revision ?? 0n;
  }

  private nextTxn(): Buffer {
    const txn = Buffer.from(this.txn);
    for (let at = txn.indexOf(keyOf(0)); at < txn.length; at += txn.length / PUTS_PER_CALL) {
      txn.write(nameOf(this.takeNext()), at, "latin1");
    }
    return txn;
  }

  private takeNext(): number {
    const { next } = this;
    this.next = (next + STRIDE) % this.count;
    return next;
  }
}
