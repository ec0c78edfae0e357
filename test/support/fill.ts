/** Fills a store with keys of one shape, in scattered order. All begin with "k". */
import { setTimeout as sleep } from "node:timers/promises";
import { create, toBinary } from "@bufbuild/protobuf";
import { TxnRequestSchema } from "../../src/api/gen/etcd/rpc_pb.ts";
import { type CallResult, RawChannel } from "./grpc-call.ts";
import { pauseUntil } from "./wait.ts";

const WRITERS = 8;
const TIMEOUT_MS = 600_000;
const AGAIN_MS = 100;
const DIGITS = 10;
const TXN = "/etcdserverpb.KV/Txn";

export type Shape = { readonly keyBytes: number; readonly valueBytes: number; readonly putsAtOnce: number };

export const TINY: Shape = { keyBytes: 11, valueBytes: 4, putsAtOnce: 125 };
export const LARGE: Shape = { keyBytes: 11, valueBytes: 100_000, putsAtOnce: 2 };

/** The key at which `share` of the scattered keys lie below. */
export function keyAtShare(share: number): string {
  return `k${String(Math.floor(share * 2 ** 32)).padStart(DIGITS, "0")}`;
}

/** Gives a function that makes a transaction of puts, and asks `nextNumber` for the number of each key. */
function transactionsOf(shape: Shape, lease: number, nextNumber: () => number): () => Buffer {
  const key = Buffer.from(`k${"#".repeat(DIGITS)}`.padEnd(shape.keyBytes, "k"));
  const put = {
    request: { case: "requestPut", value: { key, value: Buffer.alloc(shape.valueBytes, "v"), lease: BigInt(lease) } },
  } as const;
  // One message serves all calls, because encoding it would cost more than the servers' work.
  const txn = Buffer.from(toBinary(TxnRequestSchema, create(TxnRequestSchema, { success: Array(shape.putsAtOnce).fill(put) })));
  const firstKeyAt = txn.indexOf(key);
  return () => {
    for (let at = firstKeyAt; at < txn.length; at += txn.length / shape.putsAtOnce) {
      txn.write(String(Math.imul(nextNumber(), 0x9e3779b1) >>> 0).padStart(DIGITS, "0"), at + 1);
    }
    return Buffer.from(txn);
  };
}

type FillOptions = { readonly lease?: number; readonly most?: number };

/** Writes until there are `most` keys or the store is full, and returns about how many. A second call writes the same keys again. */
export async function fill(address: string, shape: Shape, { lease = 0, most = Number.POSITIVE_INFINITY }: FillOptions): Promise<number> {
  const channel = new RawChannel(address);
  let count = 0;
  const nextTransaction = transactionsOf(shape, lease, () => count++);
  const send = async (message: Buffer): Promise<CallResult> => {
    for (const end = Date.now() + TIMEOUT_MS; ; await sleep(AGAIN_MS)) {
      const result = await channel.call(TXN, message, TIMEOUT_MS);
      if (!result.details.includes("too many requests") || Date.now() > end) {
        return result;
      }
    }
  };
  const write = async (): Promise<void> => {
    while (count < most) {
      const { code, details } = await send(nextTransaction());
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

export type OverwriteOptions = {
  /** The writes go round this many keys: the first ones that `fill` writes. */
  readonly keys: number;
  readonly puts: number;
  readonly lease?: number;
  /** The writers give up once every write has failed for this long. */
  readonly patienceMs: number;
  /** The writers go at full speed by default. */
  readonly putsPerSecond?: number;
  /** Ends the writes early. */
  readonly isOver?: () => boolean;
};

/** `failure` is the last error of any write, or "" if there was none. */
export type Overwritten = { readonly puts: number; readonly failure: string; readonly hasGivenUp: boolean };

/** Writes the same keys again and again, which makes history. A write that fails is made up for by a later one. */
export async function overwrite(address: string, shape: Shape, options: OverwriteOptions): Promise<Overwritten> {
  const { keys, puts, lease = 0, patienceMs, putsPerSecond = Number.POSITIVE_INFINITY, isOver = () => false } = options;
  const channel = new RawChannel(address);
  const begunAt = performance.now();
  const result = { puts: 0, failure: "", hasGivenUp: false };
  let count = 0;
  let putsLeft = puts;
  let failingSince: number | undefined;
  const nextTransaction = transactionsOf(shape, lease, () => count++ % keys);
  const write = async (): Promise<void> => {
    while (putsLeft > 0 && !result.hasGivenUp && !isOver()) {
      putsLeft -= shape.putsAtOnce;
      await pauseUntil(begunAt + (1000 * (puts - putsLeft)) / putsPerSecond);
      const { code, details } = await channel.call(TXN, nextTransaction(), TIMEOUT_MS);
      if (code === "OK") {
        result.puts += shape.putsAtOnce;
        failingSince = undefined;
        continue;
      }
      putsLeft += shape.putsAtOnce;
      failingSince ??= performance.now();
      result.failure = details;
      result.hasGivenUp ||= performance.now() - failingSince > patienceMs;
      if (details.includes("database space exceeded")) {
        count = 0; // a full store refuses only the keys that it lacks, and it has the first ones
      } else {
        await sleep(AGAIN_MS);
      }
    }
  };
  await Promise.all(Array.from({ length: WRITERS }, write)).finally(() => channel.close());
  return result;
}
