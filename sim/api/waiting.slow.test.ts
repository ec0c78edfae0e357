/**
 * What becomes of a call that cannot be served now, for each state of the server, kind of call and kind of client. Production servers
 * answer in virtual time, and waiting.txt has their answers. To record them anew, run this file with `--rewrite`, and read the changes.
 */
import { deepEqual, equal } from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { test } from "node:test";
import type { DescMessage, DescMethod, MessageInitShape } from "@bufbuild/protobuf";
import { Election } from "../../src/api/gen/etcd/election_pb.ts";
import { Lock } from "../../src/api/gen/etcd/lock_pb.ts";
import { Auth, AuthenticateResponseSchema, Cluster, KV, Lease, Maintenance, Watch } from "../../src/api/gen/etcd/rpc_pb.ts";
import { KeyValueStore } from "../../src/api/gen/keyvaluestore_pb.ts";
import { decode, encode } from "../../src/api/rpc/messages.ts";
import { present } from "../../src/base/assert.ts";
import { hashBytes } from "../../src/base/hash64.ts";
import { utf8Encode } from "../../src/base/utf8.ts";
import { OPERATOR } from "../../src/core/kv/auth/model.ts";
import { settingUp } from "../../src/core/kv/testing/users.ts";
import { callerOf } from "../../src/grpc/terms/caller.ts";
import { HAS_OTHER_SERVERS, type Metadata, metadataGet } from "../../src/grpc/terms/metadata.ts";
import { pathOf } from "../../src/grpc/terms/path.ts";
import { GRPC_STATUS } from "../../src/grpc/terms/status.ts";
import { metadataOf } from "../../src/main/http/request.ts";
import { slot } from "../../src/paxos/terms/ids.ts";
import { TestCluster } from "../testing/test-cluster.ts";
import type { Ending } from "./call.ts";

const TABLE = new URL("waiting.txt", import.meta.url);
const SETTINGS = { requestTimeoutMs: 5000, quorum: "majority" } as const;
const DEADLINE_MS = 12_000;

type Client = { readonly metadata: Metadata; readonly deadlineMs: number | undefined; readonly logsIn?: true };
const grpc = (headers: Record<string, string>): Client => ({ metadata: Object.entries(headers), deadlineMs: DEADLINE_MS });
const GO = { "user-agent": "grpc-go/1.59.0", "client-api-version": "3.5" };

const CLIENTS: Readonly<Record<string, Client>> = {
  go: grpc(GO),
  "go+hasleader": grpc({ ...GO, hasleader: "true" }),
  "go+password": { ...grpc(GO), logsIn: true },
  python: grpc({ "user-agent": "grpc-python" }),
  "python without deadline": { ...grpc({ "user-agent": "grpc-python" }), deadlineMs: undefined },
  nameless: grpc({}),
  synod: grpc({ "user-agent": "synod" }),
  "synod+others": grpc({ "user-agent": "synod", [HAS_OTHER_SERVERS]: "true" }),
  json: { metadata: metadataOf({}), deadlineMs: undefined },
  "json+hasleader": { metadata: metadataOf({ "grpc-metadata-hasleader": "true" }), deadlineMs: undefined },
};

type Request = { readonly path: string; readonly message: Uint8Array };

function request<In extends DescMessage>(method: DescMethod & { readonly input: In }, fields: MessageInitShape<In>): Request {
  return { path: pathOf(method), message: encode<In>(method.input, fields) };
}

const key = utf8Encode("k");
const CALLS: Readonly<Record<string, Request>> = {
  Put: request(KV.method.put, { key }),
  Range: request(KV.method.range, { key }),
  "serializable Range": request(KV.method.range, { key, serializable: true }),
  RangeStream: request(KV.method.rangeStream, { key }),
  LeaseGrant: request(Lease.method.leaseGrant, { TTL: 60n }),
  LeaseTimeToLive: request(Lease.method.leaseTimeToLive, { ID: 1n }),
  LeaseLeases: request(Lease.method.leaseLeases, {}),
  LeaseKeepAlive: request(Lease.method.leaseKeepAlive, { ID: 1n }),
  Watch: request(Watch.method.watch, { requestUnion: { case: "createRequest", value: { key } } }),
  Lock: request(Lock.method.lock, { name: key }),
  Observe: request(Election.method.observe, { name: key }),
  MemberList: request(Cluster.method.memberList, { linearizable: true }),
  Authenticate: request(Auth.method.authenticate, {}),
  RoleList: request(Auth.method.roleList, {}),
  Snapshot: request(Maintenance.method.snapshot, {}),
  PutPair: request(KeyValueStore.method.putPair, { key: "k" }),
  GetValue: request(KeyValueStore.method.getValue, { key: "k" }),
};

/** Each begins when the other two servers have just died. */
const STATES: Readonly<Record<string, (cluster: TestCluster, at: number) => Promise<void>>> = {
  "still follows its dead coordinator": async () => {},
  "has just lost its coordinator": (cluster, at) => cluster.until(() => cluster.server(at).withoutCoordinatorMs > 0),
  "has had no coordinator for 2 s": (cluster, at) => cluster.until(() => cluster.server(at).withoutCoordinatorMs >= 2000),
  "is cut off": (cluster) => cluster.run(7000),
  "started alone 1 s ago": (cluster, at) => restart(cluster, at, 1000),
  "started alone, and is cut off": (cluster, at) => restart(cluster, at, 7000),
};

async function restart(cluster: TestCluster, at: number, agoMs: number): Promise<void> {
  cluster.kill(at);
  await cluster.start(at);
  await cluster.run(agoMs);
}

const CALLER = callerOf({ remoteAddress: "127.0.0.1", remotePort: 1 });

/** Turns users on, and returns the header with a token of root. */
async function logIn(cluster: TestCluster, at: number): Promise<Metadata> {
  const root = { name: "root", password: "secret" };
  let answer = new Uint8Array();
  for (const { path, message } of [
    request(Auth.method.userAdd, root),
    request(Auth.method.userGrantRole, { user: "root", role: "root" }),
    request(Auth.method.authEnable, {}),
    request(Auth.method.authenticate, root),
  ]) {
    const endings: string[] = [];
    const onMessage = (bytes: Uint8Array): void => {
      answer = bytes.slice();
    };
    const onEnd = (ending: Ending) => endings.push(describe(ending));
    present(cluster.machine(at).port, "the server listens")
      .begin(path, { ...grpc({}), caller: CALLER, windowBytes: 2 ** 20, onMessage, onEnd })
      .request(message);
    await cluster.until(() => endings.length > 0);
    deepEqual(endings, ["OK"], path);
  }
  return [["token", decode(AuthenticateResponseSchema, answer).token]];
}

/** Synod's own texts go on to name servers, which is left out. */
function describe({ status, text, trailers }: Ending): string {
  const name = Object.entries(GRPC_STATUS).find(([, number]) => number === status)?.[0];
  const start = text.startsWith("etcdserver") ? text : text.replace(/[:.;].*/, "...");
  return [name, start && `"${start}"`, metadataGet(trailers, "synod-outcome")].filter(Boolean).join(" ");
}

/** The answer to each call. A client has a cluster of its own, because a server sends one snapshot at a time. */
async function answersTo(client: Client, reach: (typeof STATES)[string]): Promise<ReadonlyMap<string, string>> {
  const cluster = await TestCluster.started(3, SETTINGS);
  const at = (present(cluster.coordinator(), "there is a coordinator") + 1) % 3;
  await cluster.outcomeOf(cluster.put(at, "k", "v"));
  const metadata = [...client.metadata, ...(client.logsIn ? await logIn(cluster, at) : [])];
  await cluster.run(1500);
  cluster.kill((at + 1) % 3);
  cluster.kill((at + 2) % 3);
  await reach(cluster, at);
  const port = present(cluster.machine(at).port, "the server listens");
  const from = cluster.engine.now;
  const answers = new Map<string, string>();
  for (const [name, { path, message }] of Object.entries(CALLS)) {
    const onEnd = (ending: Ending) => answers.set(name, `${Math.round((cluster.engine.now - from) / 1e6)} s ${describe(ending)}`);
    port.begin(path, { ...client, metadata, caller: CALLER, windowBytes: 2 ** 20, onMessage: () => {}, onEnd }).request(message.slice());
  }
  await cluster.run(DEADLINE_MS);
  return answers;
}

/** One entry for each value, with the names that have it. */
function grouped(pairs: ReadonlyArray<readonly [name: string, value: string]>): ReadonlyArray<readonly [names: string, value: string]> {
  return [...new Set(pairs.map(([, value]) => value))].map((value) => {
    const names = pairs.filter((pair) => pair[1] === value).map(([name]) => name);
    return [names.length === pairs.length ? "all" : names.join(", "), value];
  });
}

test("calls at a server without a quorum end as waiting.txt says", async () => {
  let table = `Recorded by waiting.slow.test.ts, which defines the clients. Deadlines are ${DEADLINE_MS / 1000} s. Times are rounded.\n`;
  for (const [state, reach] of Object.entries(STATES)) {
    const answers: Array<readonly [string, ReadonlyMap<string, string>]> = [];
    for (const [name, client] of Object.entries(CLIENTS)) {
      answers.push([name, await answersTo(client, reach)]);
    }
    const rowsOf = (call: string): string =>
      grouped(answers.map(([client, ofCall]) => [client, ofCall.get(call) ?? "still waits"]))
        .map(([clients, answer]) => `  ${answer.padEnd(66)} | ${clients}\n`)
        .join("");
    const blocks = grouped(Object.keys(CALLS).map((call) => [call, rowsOf(call)]));
    table += `\n# The server ${state}\n${blocks.map(([calls, rows]) => `${calls}\n${rows}`).join("")}`;
  }
  if (process.argv.includes("--rewrite")) {
    writeFileSync(TABLE, table);
  }
  equal(table, readFileSync(TABLE, "utf8"));
});

test("root gets a snapshot that it asks for just before the server misses its coordinator, whatever its client", async () => {
  const answers: Record<string, string> = {};
  const patient = Object.entries(CLIENTS).filter(([name, { logsIn }]) => !name.endsWith("hasleader") && !logsIn);
  for (const [name, { metadata }] of patient) {
    const cluster = await TestCluster.started(3, { ...SETTINGS, certUsers: "true" });
    const at = (present(cluster.coordinator(), "there is a coordinator") + 1) % 3;
    const server = cluster.server(at);
    for (const change of settingUp({})) {
      server.submit({ kind: "auth", change }, { deadline: server.nowMicros() + 5e6, done() {}, fail() {} }, undefined, OPERATOR);
      await cluster.run(500);
    }
    equal(server.store.auth.isEnabled, true);
    cluster.lose = () => true; // unlike a kill, this is not noticed at once
    const proof = { kind: "certificate", commonName: "root", authority: "" } as const;
    const caller = { ...CALLER, proof };
    const { path, message } = present(CALLS["Snapshot"], "it is in the table");
    const onEnd = (ending: Ending) => Object.assign(answers, { [name]: describe(ending) });
    const port = present(cluster.machine(at).port, "the server listens");
    port
      .begin(path, { metadata, deadlineMs: undefined, caller, windowBytes: 2 ** 20, onMessage: () => {}, onEnd })
      .request(message.slice());
    await cluster.run(DEADLINE_MS);
  }
  deepEqual(answers, Object.fromEntries(patient.map(([name]) => [name, "OK"])));
});

test("a server in quarantine refuses the login of Go's client so that its watchers go on elsewhere", async () => {
  const cluster = await TestCluster.started(3, SETTINGS);
  await logIn(cluster, 2);
  cluster.unchecked.add(2);
  for (const at of [0, 1, 2]) {
    const checkpoint = { slot: slot(1), chain: hashBytes(Uint8Array.of(0)), stateHash: hashBytes(Uint8Array.of(at === 2 ? 1 : 0)) };
    Object.assign(cluster.server(at).replicaState, { checkpoint });
  }
  await cluster.until(() => !cluster.server(2).serves);
  const endings: string[] = [];
  const onEnd = (ending: Ending) => endings.push(describe(ending));
  const { path, message } = request(Auth.method.authenticate, { name: "root", password: "secret" });
  present(cluster.machine(2).port, "the server listens")
    .begin(path, { ...grpc(GO), caller: CALLER, windowBytes: 2 ** 20, onMessage: () => {}, onEnd })
    .request(message);
  await cluster.run(100);
  deepEqual(endings, ['UNAVAILABLE "there is no connection available" not-applied']);
});
