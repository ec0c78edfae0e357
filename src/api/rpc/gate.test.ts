/** The gate of a server that starts, is behind its cluster, or is flooded. The test ends the waits and read rounds itself. */

import { deepEqual, equal } from "node:assert/strict";
import { test } from "node:test";
import { Store } from "../../core/kv/store.ts";
import { storeWith } from "../../core/kv/testing/users.ts";
import type { ReadWaiter } from "../../core/server/requests/reads.ts";
import { buffersWithin } from "../../core/server/terms/memory.ts";
import { StoreError } from "../../core/server/terms/store-error.ts";
import { callerOf } from "../../grpc/terms/caller.ts";
import type { ServerStream } from "../../grpc/terms/service.ts";
import { GRPC_STATUS } from "../../grpc/terms/status.ts";
import { NodeClock } from "../../main/adapters/node-clock.ts";
import { address } from "../../paxos/terms/ids.ts";
import { aboutTxn } from "../etcd/kv/kv-service.ts";
import { callBytes } from "../etcd/testing/store-backend.ts";
import { Admin } from "../gen/admin_pb.ts";
import { KV, Lease, Maintenance, Watch } from "../gen/etcd/rpc_pb.ts";
import type { AuditEntry } from "./audit/audit.ts";
import { Gate } from "./gate.ts";
import { raw, streaming } from "./rpc.ts";
import { ANONYMOUS, SECRET_HOLDER } from "./terms/identity.ts";
import type { AuthContext } from "./who.ts";

const nothing = (): void => {};
const NO_QUORUM = new StoreError("unavailable", "not-applied", "No quorum.");
const UNAVAILABLE = `ended ${GRPC_STATUS.UNAVAILABLE}`;

function gated(store: Store, identify: AuthContext["logins"]["identify"] = () => ANONYMOUS) {
  const rounds: ReadWaiter[] = [];
  const waits: ReadWaiter[] = [];
  const heard: string[] = [];
  const knowledge = {
    has: () => true,
    await: (_need: unknown, one: ReadWaiter) => void waits.push(one),
    isCutOff: false,
    outage: undefined,
  };
  const server = {
    store,
    knowledge,
    rights: { onRightsChanged: () => nothing },
    read: (one: ReadWaiter) => void rounds.push(one),
    clock: new NodeClock(),
    nowMicros: () => 0,
    coordinator: address("a:1"),
  };
  const logins = { identify, lapseOf: () => undefined, hold: () => nothing };
  const lines: AuditEntry[] = [];
  const audit = { isOn: true, wantsWrites: false, record: (line: AuditEntry) => void lines.push(line) };
  const guard = { server, logins, audit } as AuthContext;
  const serve = (): void => void heard.push("served");
  const handlers = new Gate(guard, {
    adminFrom: "loopback",
    requestTimeoutMs: 5000,
    openBudget: (used) => buffersWithin(2 ** 40).open("client_calls", used),
  }).handlersOf([
    raw(KV.method.put, { access: "writer", needs: "caught-up" }, serve),
    raw(KV.method.txn, { access: "writer", needs: "caught-up", about: aboutTxn }, serve),
    streaming(Lease.method.leaseKeepAlive, { access: "writer", needs: "caught-up" }, serve),
    streaming(Watch.method.watch, { access: "reader", needs: "data", checksEachRequest: true }, serve),
    streaming(Maintenance.method.snapshot, { access: "admin", needs: "data" }, serve),
    streaming(Admin.method.backup, { access: "operator", needs: "caught-up" }, serve),
    streaming(Admin.method.status, { access: "reader", needs: "own-log" }, serve),
  ]);
  const open = (name: string, proof: object | null = null): void => {
    const stream = {
      caller: { ...callerOf({ remoteAddress: "127.0.0.1", remotePort: 1 }), proof },
      metadata: [],
      pause: nothing,
      resume: nothing,
      deadlineMs: () => undefined,
      end: (status: number) => heard.push(`ended ${status}`),
    };
    [...handlers.streaming].find(([path]) => path.endsWith(name))?.[1](stream as unknown as ServerStream);
  };
  const [put, txn] = ["Put", "Txn"].map((name) => handlers.unary.get(`/etcdserverpb.KV/${name}`));
  return { server, knowledge, rounds, waits, heard, lines, open, put, txn };
}

test("a call waits for what it needs, and is then judged by the users of that moment", () => {
  const { server, knowledge, waits, rounds, heard, open } = gated(Store.empty());
  knowledge.has = () => false;
  open("LeaseKeepAlive");
  open("LeaseKeepAlive");
  waits.pop()?.fail(NO_QUORUM);
  server.store = storeWith({});
  knowledge.has = () => true;
  waits.pop()?.answer();
  rounds.pop()?.answer();
  deepEqual(heard, [UNAVAILABLE, `ended ${GRPC_STATUS.INVALID_ARGUMENT}`]);
});

test("the secret reaches the status of a server that replays its log, and nothing else", () => {
  const { knowledge, waits, heard, open } = gated(Store.empty());
  knowledge.has = () => false;
  open("Status");
  open("Snapshot", { kind: "secret" });
  deepEqual([heard, waits.length], [[], 2]);
  open("Status", { kind: "secret" });
  deepEqual(heard, ["served"]);
});

test("a root whom no quorum confirms is refused, except for a call that only needs the data of a server that is cut off", () => {
  const { knowledge, rounds, heard, open } = gated(storeWith({}), () => ({ ...SECRET_HOLDER, proof: "token" }));
  for (const isCutOff of [false, true]) {
    knowledge.isCutOff = isCutOff;
    for (const name of ["Backup", "Snapshot"]) {
      open(name);
      rounds.pop()?.fail(NO_QUORUM);
    }
  }
  open("Backup");
  rounds.pop()?.answer();
  deepEqual(heard, [UNAVAILABLE, UNAVAILABLE, UNAVAILABLE, "served", "served"]);
});

test("a watch whose token cannot be checked for now is ended, so that its client tries again", () => {
  const { open, rounds, heard } = gated(storeWith({}), () => ({ status: GRPC_STATUS.UNAVAILABLE, text: "", trailers: [] }));
  open("Watch/Watch");
  rounds.pop()?.answer();
  deepEqual(heard, [UNAVAILABLE]);
});

test("a large request without any proof is refused at once, and takes no room from users", async () => {
  const { put, rounds } = gated(storeWith({}));
  const ended = callBytes(put, new Uint8Array(1_500_000));
  equal(rounds.length, 0);
  equal(((await ended) as { text: string }).text, "etcdserver: user name is empty");
});

test("for the audit log, only a small request of a caller without a login is read", async () => {
  const { txn, rounds, lines } = gated(storeWith({}));
  for (const compares of [3, 750_000]) {
    const ended = callBytes(txn, Buffer.alloc(2 * compares, "0a00", "hex"));
    rounds.pop()?.answer();
    await ended;
  }
  deepEqual(
    lines.map(({ ranges }) => ranges?.length),
    [3, undefined],
  );
});

test("while users are off, the gate itself refuses an operator's call without the secret", () => {
  const { open, heard, lines } = gated(Store.empty()); // a connection that passed the bar while they were on is not barred again
  open("Backup");
  open("Backup", { kind: "secret" });
  deepEqual([heard, lines.length], [[`ended ${GRPC_STATUS.UNAUTHENTICATED}`, "served"], 1]);
});

test("a refusal stands if no quorum confirms it", () => {
  const { open, rounds, heard } = gated(storeWith({}));
  open("LeaseKeepAlive");
  rounds.pop()?.fail(NO_QUORUM);
  deepEqual(heard, [`ended ${GRPC_STATUS.INVALID_ARGUMENT}`]);
});

test("the requests that wait at the gate are bounded", async () => {
  const { put, knowledge, waits } = gated(Store.empty());
  knowledge.has = () => false;
  void callBytes(
    put,
    new Uint8Array(
      buffersWithin(2 ** 40)
        .open("client_calls", () => 0)
        .limitBytes(),
    ),
  );
  const ended = callBytes(put, new Uint8Array(1));
  equal(waits.length, 1);
  equal(((await ended) as { text: string }).text, "etcdserver: too many requests");
});
