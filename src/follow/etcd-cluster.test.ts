/** `changes` after a response that is too large. A store sends that error only at 2 GiB, so a stand-in for its connection does it here. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { Caller } from "../client/calls/caller.ts";
import { Event } from "../client/wire/etcd.ts";
import { decode, encode, type Method, message } from "../client/wire/protobuf.ts";
import type { ClientStreamEvents } from "../grpc/channel.ts";
import { GRPC_STATUS } from "../grpc/terms/status.ts";
import { etcdCluster } from "./etcd-cluster.ts";

const Request = message({ create: [1, message({ startRevision: [3, "number"], fragment: [8, "bool"] })] });
const Response = message({ fragment: [7, "bool"], events: [11, Event, "repeated"] });
const TOO_LARGE = { status: GRPC_STATUS.RESOURCE_EXHAUSTED, statusMessage: "trying to send message larger than max (3 vs. 2)" };

function responseOf(revisions: readonly number[], fragment = false): Uint8Array {
  const bytes = encode(Response, { fragment, events: revisions.map((modRevision) => ({ kv: { modRevision } })) });
  return Uint8Array.of(0, 0, 0, 0, bytes.length, ...bytes);
}

test("a watch asks for fragments only after a response was too large, and joins their revisions", async () => {
  const requests: object[] = [];
  const open = async (_: string, { onBytes, onEnd }: ClientStreamEvents) => {
    const send = (request: Uint8Array): void => {
      const { create } = decode(Request, request);
      requests.push(create);
      for (const response of create.fragment ? [responseOf([4, 5], true), responseOf([5])] : [responseOf([2, 3, 3])]) {
        onBytes?.(response);
      }
      onEnd({ ending: "answered", trailers: [], ...(create.fragment ? { status: GRPC_STATUS.OK, statusMessage: "" } : TOO_LARGE) });
    };
    return { stream: { send, halfClose() {}, cancel() {} } };
  };
  const connection = { open, checkSize() {}, decode: (method: Method<never, unknown>, bytes: Uint8Array) => method.decode(bytes) };
  const caller = { read: async () => {}, servers: { connectionTo: () => connection } } as unknown as Caller;
  const slices = [];
  for await (const { revision, events, isLast } of (await etcdCluster(caller).find(new AbortController().signal)).changes(2)) {
    slices.push(`${revision}: ${events.length}${isLast ? "" : " and more"}`);
  }
  assert.deepEqual(slices, ["2: 1", "3: 2", "4: 1", "5: 1 and more", "5: 1"]);
  assert.deepEqual(requests, [
    { startRevision: 2, fragment: false },
    { startRevision: 4, fragment: true },
  ]);
});
