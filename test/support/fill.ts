/** Fills a store with keys of one shape, in scattered order. All begin with "k". */
import { setTimeout as sleep } from "node:timers/promises";
import { create, toBinary } from "@bufbuild/protobuf";
import { TxnRequestSchema } from "../../src/api/gen/etcd/rpc_pb.js";
import { type CallResult, RawChannel } from "./grpc-call.js";

const WRITERS = 8;
const TIMEOUT_MS = 600_000;
const AGAIN_MS = 100;
const DIGITS = 10;

export type Shape = { readonly keyBytes: number; readonly valueBytes: number; readonly putsAtOnce: number };

export const TINY: Shape = { keyBytes: 11, valueBytes: 4, putsAtOnce: 125 };

type FillOptions = { readonly lease?: number; readonly most?: number };

/** Writes until there are `most` keys or the store is full, and returns about how many. A second call writes the same keys again. */
export async function fill(address: string, shape: Shape, { lease = 0, most = Number.POSITIVE_INFINITY }: FillOptions): Promise<number> {
  const key = Buffer.from(`k${"#".repeat(DIGITS)}`.padEnd(shape.keyBytes, "k"));
  const put = {
    request: { case: "requestPut", value: { key, value: Buffer.alloc(shape.valueBytes, "v"), lease: BigInt(lease) } },
  } as const;
  // One message serves all calls, because encoding it would cost more than the servers' work.
  const txn = Buffer.from(toBinary(TxnRequestSchema, create(TxnRequestSchema, { success: Array(shape.putsAtOnce).fill(put) })));
  const firstKeyAt = txn.indexOf(key);
  const channel = new RawChannel(address);
  let count = 0;
  const send = async (message: Buffer): Promise<CallResult> => {
    for (const end = Date.now() + TIMEOUT_MS; ; await sleep(AGAIN_MS)) {
      const result = await channel.call("/etcdserverpb.KV/Txn", message, TIMEOUT_MS);
      if (!result.details.includes("too many requests") || Date.now() > end) {
        return result;
      }
    }
  };
  const write = async (): Promise<void> => {
    while (count < most) {
      for (let at = firstKeyAt; at < txn.length; at += txn.length / shape.putsAtOnce) {
        txn.write(String(Math.imul(count++, 0x9e3779b1) >>> 0).padStart(DIGITS, "0"), at + 1);
      }
      const { code, details } = await send(Buffer.from(txn));
      if (details.includes("database space exceeded")) {
        return;
      }
      if (code !== "OK") {
        throw new Error(details);
      }
    }
  };
  await Promise.all(Array.from({ length: WRITERS }, write)).finally(() => channel.close());
  return count;
}
