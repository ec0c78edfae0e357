/** The gate of a server that is behind its cluster, or flooded. The test ends the read rounds itself. */
import { deepEqual, equal } from "node:assert/strict";
import { test } from "node:test";
import { KV, Lease, Watch } from "../gen/etcd/rpc_pb.js";
import { callerOf } from "../grpc/caller.js";
import type { ServerStream } from "../grpc/service.js";
import { GRPC_STATUS } from "../grpc/status.js";
import { Store } from "../kv/store.js";
import { storeWith } from "../kv/testing/users.js";
import { address } from "../paxos/terms/ids.js";
import type { ReadWaiter } from "../server/requests/reads.js";
import { ANONYMOUS } from "./auth/identity.js";
import { callBytes } from "./etcd/testing/store-backend.js";
import { Gate } from "./gate.js";
import { raw, streaming } from "./rpc.js";
import type { Guard } from "./who.js";

const nothing = (): void => {};

function gated(store: Store, identify: Guard["logins"]["identify"] = () => ANONYMOUS) {
  const rounds: ReadWaiter[] = [];
  const heard: string[] = [];
  const server = {
    store,
    rights: { onRightsChanged: () => nothing },
    read: (one: ReadWaiter) => void rounds.push(one),
    nowMicros: () => 0,
    coordinator: address("a:1"),
  };
  const logins = { identify, lapseOf: () => undefined, hold: () => nothing };
  const guard = { server, logins, audit: { isOn: false, wantsWrites: false, record: nothing } } as Guard;
  const serve = (): void => void heard.push("served");
  const handlers = new Gate(guard, "loopback").handlersOf([
    raw(KV.method.put, { access: "writer" }, serve),
    streaming(Lease.method.leaseKeepAlive, { access: "writer" }, serve),
    streaming(Watch.method.watch, { access: "reader", checksEachRequest: true }, serve),
  ]);
  const open = (name: string): void => {
    const stream = {
      caller: callerOf({ remoteAddress: "127.0.0.1", remotePort: 1 }),
      metadata: [],
      pause: nothing,
      resume: nothing,
      end: (status: number) => heard.push(`ended ${status}`),
    };
    handlers.streaming.get(`/etcdserverpb.${name}`)?.(stream as unknown as ServerStream);
  };
  return { server, rounds, heard, open, put: handlers.unary.get("/etcdserverpb.KV/Put") };
}

test("a new server learns whether users are on before it renews a lease, and asks only once", () => {
  const behind = gated(Store.empty());
  behind.open("Lease/LeaseKeepAlive");
  behind.server.store = storeWith({});
  behind.rounds.pop()?.answer();
  deepEqual(behind.heard, [`ended ${GRPC_STATUS.INVALID_ARGUMENT}`]);

  const open = gated(Store.empty());
  open.open("Lease/LeaseKeepAlive");
  open.rounds.pop()?.answer();
  open.open("Lease/LeaseKeepAlive");
  deepEqual([open.heard, open.rounds.length], [["served", "served"], 0]);
});

test("a watch whose token cannot be checked for now is ended, so that its client tries again", () => {
  const { open, rounds, heard } = gated(storeWith({}), () => ({ status: GRPC_STATUS.UNAVAILABLE, text: "", trailers: [] }));
  open("Watch/Watch");
  rounds.pop()?.answer();
  deepEqual(heard, [`ended ${GRPC_STATUS.UNAVAILABLE}`]);
});

test("a large request without any proof is refused at once, and takes no room from users", async () => {
  const { put, rounds } = gated(storeWith({}));
  const ended = callBytes(put, new Uint8Array(1_500_000));
  equal(rounds.length, 0);
  equal(((await ended) as { text: string }).text, "etcdserver: user name is empty");
});
