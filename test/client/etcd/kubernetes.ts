/** The calls of Kubernetes' API server in the forms that were captured on the wire: it makes no others. */
import type { MessageInitShape } from "@bufbuild/protobuf";
import {
  Compare_CompareTarget,
  type CompareSchema,
  KV,
  type RangeResponse,
  type RequestOpSchema,
  type TxnResponse,
} from "../../../src/api/gen/etcd/rpc_pb.ts";
import { prefixEnd } from "../../../src/core/kv/model.ts";
import type { ApiClient, WatchStream } from "../../support/api-client.ts";

type Op = MessageInitShape<typeof RequestOpSchema>;

/** Objects are stored as protobuf behind these bytes, so values are binary. */
const OBJECT_START = "k8s\0";
/** The API server that compacts notes it here. */
const COMPACTOR = bytes("compact_rev_key");

export function bytes(text: string): Uint8Array {
  return Buffer.from(text, "latin1");
}

export function object(text: string): Uint8Array {
  return bytes(`${OBJECT_START}\x0a\xff${text}`);
}

export class ApiServer {
  readonly client: ApiClient;

  constructor(client: ApiClient) {
    this.client = client;
  }

  get(name: string): Promise<RangeResponse> {
    return this.client.call(KV.method.range, { key: bytes(name) });
  }

  count(prefix: string): Promise<RangeResponse> {
    return this.client.call(KV.method.range, { ...under(prefix), countOnly: true });
  }

  list(prefix: string, limit: number): Promise<RangeResponse> {
    return this.client.call(KV.method.range, { ...under(prefix), limit: BigInt(limit) });
  }

  /** The page behind `last`, of a list that was read as of `revision`. */
  nextPage(prefix: string, last: Uint8Array, limit: number, revision: bigint): Promise<RangeResponse> {
    const { rangeEnd } = under(prefix);
    return this.client.call(KV.method.range, { key: Buffer.concat([last, bytes("\0")]), rangeEnd, limit: BigInt(limit), revision });
  }

  create(name: string, value: Uint8Array, lease = 0n): Promise<TxnResponse> {
    return this.client.call(KV.method.txn, { compare: [isAt(name, 0n)], success: [put(bytes(name), value, lease)] });
  }

  update(name: string, revision: bigint, value: Uint8Array): Promise<TxnResponse> {
    return this.client.call(KV.method.txn, { compare: [isAt(name, revision)], success: [put(bytes(name), value)], failure: [read(name)] });
  }

  delete(name: string, revision: bigint): Promise<TxnResponse> {
    const success: Op[] = [{ request: { case: "requestDeleteRange", value: { key: bytes(name) } } }];
    return this.client.call(KV.method.txn, { compare: [isAt(name, revision)], success, failure: [read(name)] });
  }

  /** Claims the next compaction, which is due at the answer's revision next time. */
  claimCompaction(version: bigint, revision: bigint): Promise<TxnResponse> {
    const compare: MessageInitShape<typeof CompareSchema> = {
      target: Compare_CompareTarget.VERSION,
      key: COMPACTOR,
      targetUnion: { case: "version", value: version },
    };
    const success = [put(COMPACTOR, bytes(`${revision}`))];
    return this.client.call(KV.method.txn, { compare: [compare], success, failure: [read("compact_rev_key")] });
  }

  /** One watcher on a stream of its own. */
  watch(prefix: string, startRevision: bigint): WatchStream {
    const stream = this.client.watch([["hasleader", "true"]]);
    stream.send({
      requestUnion: { case: "createRequest", value: { ...under(prefix), startRevision, prevKv: true, progressNotify: true } },
    });
    return stream;
  }
}

function under(prefix: string): { key: Uint8Array; rangeEnd: Uint8Array } {
  return { key: bytes(prefix), rangeEnd: prefixEnd(bytes(prefix)) };
}

/** Revision 0: there is no such key. */
function isAt(name: string, revision: bigint): MessageInitShape<typeof CompareSchema> {
  return { target: Compare_CompareTarget.MOD, key: bytes(name), targetUnion: { case: "modRevision", value: revision } };
}

function put(key: Uint8Array, value: Uint8Array, lease = 0n): Op {
  return { request: { case: "requestPut", value: { key, value, lease } } };
}

function read(name: string): Op {
  return { request: { case: "requestRange", value: { key: bytes(name) } } };
}
