/** Ways to ask a server for a given number of bytes at once, one for each kind of answer. */
import type { JsonObject } from "@bufbuild/protobuf";
import { Election } from "../../../src/api/gen/etcd/election_pb.ts";
import { KV, Watch } from "../../../src/api/gen/etcd/rpc_pb.ts";
import { KeyValueStore } from "../../../src/api/gen/keyvaluestore_pb.ts";
import type { Servers, Status } from "../../support/stores.ts";
import type { Call } from "./readers.ts";

/** More calls than this are not made at once, so a row of tiny unary answers stays below its total. */
const CALLS_MAX = 5000;
const WATCHERS_MAX = 1000;
const LIST_BYTES = 1_000_000;
const KEYS_A_TXN = 100;

/** `size` is that of a value. There are at most `callsMax` calls. */
export type Scene = { readonly servers: Servers; readonly size: number; readonly totalBytes: number; readonly callsMax: number };

/** `count` times `call`, each of which is to bring `bytes` of values. `cause` makes the events of watchers that have been created. */
export type Demand = { readonly call: Call; readonly count: number; readonly bytes: number; readonly cause?: () => Promise<unknown> };

const KEY = btoa("k/0");
const PREFIX = { key: btoa("k/"), range_end: btoa("k0") };

const unary = (method: Call["method"], route: string, one: JsonObject): Call => ({ method, route, requests: [one] });
export const watch = (fields: JsonObject, watchers = 1): Call => ({
  method: Watch.method.watch,
  route: "/v3/watch",
  requests: Array(watchers).fill({ create_request: { ...PREFIX, ...fields } }),
});

/** Writes keys in as few transactions as fit into a request. */
async function fill({ servers, size }: Scene, keys: number): Promise<void> {
  const step = Math.min(KEYS_A_TXN, Math.ceil(LIST_BYTES / size / 2));
  for (let from = 0; from < keys; from += step) {
    const put = (_: unknown, i: number): object => ({ request_put: { key: btoa(`k/${from + i}`), value: btoa("v".repeat(size)) } });
    await servers.ask(0, "kv/txn", { success: Array.from({ length: Math.min(step, keys - from) }, put) });
  }
}

async function ofKeys(scene: Scene, keys: number, call: Call): Promise<Demand> {
  await fill(scene, keys);
  const bytes = keys * scene.size;
  return { call, bytes, count: Math.min(Math.ceil(scene.totalBytes / bytes), CALLS_MAX) };
}

function crowdOf({ size, totalBytes, callsMax }: Scene): { readonly watchers: number; readonly keys: number } {
  const watchers = Math.min(WATCHERS_MAX, callsMax, Math.ceil(totalBytes / size));
  return { watchers, keys: Math.ceil(totalBytes / size / watchers) };
}

/** These have no route in JSON. */
export const GRPC_ONLY: readonly string[] = ["range stream", "GetValue", "failed CompareAndSet"];

const listed = ({ size }: Scene): number => Math.ceil(LIST_BYTES / size);
const get = { request_range: { key: KEY } };

export const DEMANDS = {
  get: (scene) => ofKeys(scene, 1, unary(KV.method.range, "/v3/kv/range", { key: KEY })),
  list: (scene) => ofKeys(scene, listed(scene), unary(KV.method.range, "/v3/kv/range", PREFIX)),
  "range stream": (scene) => ofKeys(scene, listed(scene), unary(KV.method.rangeStream, "", PREFIX)),
  "reading txn": (scene) => ofKeys(scene, 1, unary(KV.method.txn, "/v3/kv/txn", { success: [get] })),
  "failed swap": (scene) => {
    const swap = { compare: [{ key: KEY, target: "VERSION", version: 0 }], success: [{ request_put: { key: KEY } }], failure: [get] };
    return ofKeys(scene, 1, unary(KV.method.txn, "/v3/kv/txn", swap));
  },
  leader: (scene) => ofKeys(scene, 1, unary(Election.method.leader, "/v3/election/leader", { name: btoa("k") })),
  GetValue: (scene) => ofKeys(scene, 1, unary(KeyValueStore.method.getValue, "", { key: "k/0" })),
  "failed CompareAndSet": (scene) => ofKeys(scene, 1, unary(KeyValueStore.method.compareAndSet, "", { key: "k/0", value: "new" })),
  watch: async (scene) => {
    const { watchers, keys } = crowdOf(scene);
    return { call: watch({}), count: watchers, bytes: keys * scene.size, cause: () => fill(scene, keys) };
  },
  "watchers of one stream": async (scene) => {
    const { watchers, keys } = crowdOf({ ...scene, callsMax: WATCHERS_MAX });
    return { call: watch({}, watchers), count: 1, bytes: watchers * keys * scene.size, cause: () => fill(scene, keys) };
  },
  "resumed watch": async (scene) => {
    const { watchers, keys } = crowdOf(scene);
    const { header } = await scene.servers.ask<Status>(0, "maintenance/status");
    await fill(scene, keys);
    return { call: watch({ start_revision: Number(header.revision) + 1 }), count: watchers, bytes: keys * scene.size };
  },
  observe: async (scene) => {
    await fill(scene, 1);
    const call = unary(Election.method.observe, "/v3/election/observe", { name: btoa("k") });
    return { call, count: crowdOf(scene).watchers, bytes: scene.size };
  },
} satisfies Record<string, (scene: Scene) => Promise<Demand>>;

export async function clear(servers: Servers): Promise<void> {
  const { header } = await servers.ask<Status>(0, "kv/deleterange", PREFIX);
  await servers.ask(0, "kv/compaction", { revision: header.revision }).catch(() => {}); // a row that wrote nothing has no new revision
}
