/** Questions of probes, tools and clients about the cluster, answered by whole servers in virtual time; and the streams of health and reflection. */

import { deepEqual, equal, match, ok } from "node:assert/strict";
import { EventEmitter, on } from "node:events";
import { type TestContext, test } from "node:test";
import { setImmediate } from "node:timers/promises";
import { create, createFileRegistry, fromBinary, type MessageInitShape, toBinary } from "@bufbuild/protobuf";
import { FileDescriptorProtoSchema, FileDescriptorSetSchema } from "@bufbuild/protobuf/wkt";
import { TestCluster } from "../../../sim/testing/test-cluster.ts";
import { present } from "../../base/assert.ts";
import { Store } from "../../core/kv/store.ts";
import { addUser, manage } from "../../core/kv/testing/users.ts";
import type { ServerConfig } from "../../core/server/terms/config.ts";
import { buffersWithin } from "../../core/server/terms/memory.ts";
import { randomOf } from "../../core/server/testing/random-of.ts";
import { connect } from "../../grpc/client.ts";
import { GrpcServer } from "../../grpc/server.ts";
import { callerOf } from "../../grpc/terms/caller.ts";
import type { Handlers, ServerStream } from "../../grpc/terms/service.ts";
import { GRPC_STATUS } from "../../grpc/terms/status.ts";
import { NodeClock } from "../../main/adapters/node-clock.ts";
import { type Address, address } from "../../paxos/terms/ids.ts";
import { HealthCheckResponse_ServingStatus as Health, HealthCheckRequestSchema, HealthCheckResponseSchema } from "../gen/etcd/health_pb.ts";
import { ServerReflectionRequestSchema, ServerReflectionResponseSchema } from "../gen/etcd/reflection_pb.ts";
import * as wire from "../gen/etcd/rpc_pb.ts";
import { Gate } from "../rpc/gate.ts";
import { BackupStreams } from "../rpc/long/backup-streams.ts";
import { handlersOf } from "../testing/handlers.ts";
import { usersOf } from "../testing/users-of.ts";
import { healthService } from "./health-service.ts";
import { maintenanceService } from "./maintenance/maintenance-service.ts";
import { snapshotService } from "./maintenance/snapshot-service.ts";
import { reflectionService } from "./reflection-service.ts";
import { etcdServices } from "./services.ts";
import { callUnary } from "./testing/store-backend.ts";

/** Any number, with its highest bit set. */
const MEMBER = 2n ** 63n + 7n;
const config = { maxRequestBytes: 1024, requestTimeoutMs: 1000, adminFrom: "loopback" } as const;

async function statusOf(cluster: TestCluster, i: number): Promise<wire.StatusResponse> {
  const { unary } = handlersOf(maintenanceService({ server: cluster.server(i), config }));
  const ended = await callUnary(unary.get("/etcdserverpb.Maintenance/Status"), [wire.StatusRequestSchema, wire.StatusResponseSchema], {});
  ok("response" in ended);
  return ended.response;
}

async function alarmsOf(
  cluster: TestCluster,
  action: wire.AlarmRequest_AlarmAction = wire.AlarmRequest_AlarmAction.GET,
  alarm: wire.AlarmType = wire.AlarmType.NOSPACE,
): Promise<readonly wire.AlarmMember[] | number> {
  const { unary } = handlersOf(maintenanceService({ server: cluster.server(0), config }));
  const handler = unary.get("/etcdserverpb.Maintenance/Alarm");
  const call = callUnary(handler, [wire.AlarmRequestSchema, wire.AlarmResponseSchema], { action, alarm, memberID: MEMBER });
  while ((await Promise.race([call, setImmediate()])) === undefined) {
    await cluster.run(1);
  }
  const ended = await call;
  return "response" in ended ? ended.response.alarms : ended.status;
}

test("a request above max_request_bytes is refused in etcd's words", async () => {
  const server = (await TestCluster.started(1)).server(0);
  const rpcs = etcdServices({
    server,
    users: usersOf(server),
    backups: new BackupStreams(server),
    config: config as ServerConfig,
    random: randomOf(() => 1n),
  });
  const put = handlersOf(rpcs).unary.get("/etcdserverpb.KV/Put");
  const ended = await callUnary(put, [wire.PutRequestSchema, wire.PutResponseSchema], { key: new Uint8Array(config.maxRequestBytes) });
  deepEqual("status" in ended && [ended.status, ended.text], [GRPC_STATUS.INVALID_ARGUMENT, "etcdserver: request is too large"]);
});

test("a call that wants a leader is refused once the server has known none for a second", async () => {
  const cluster = await TestCluster.started(3);
  const server = cluster.server(0);
  await cluster.until(() => server.knowledge.has("caught-up"));
  const { unary } = present(cluster.machine(0).port, "the server listens").services;
  const list = (hasLeader: string) => {
    const messages = [wire.MemberListRequestSchema, wire.MemberListResponseSchema] as const;
    return callUnary(unary.get("/etcdserverpb.Cluster/MemberList"), messages, {}, [["hasleader", hasLeader]]);
  };
  ok("response" in (await list("true")));
  cluster.kill(1);
  cluster.kill(2);
  await cluster.until(() => server.coordinator === null);
  ok("response" in (await list("true")), "an election may be under way");
  await cluster.run(1000);
  deepEqual(await list("true"), { status: GRPC_STATUS.UNAVAILABLE, text: "etcdserver: no leader", trailers: [] });
  ok("response" in (await list("false")));
});

test("the status names the coordinator, and says so where there is none", async () => {
  const cluster = await TestCluster.started(3);
  await cluster.outcomeOf(cluster.put(0, "k", "v"));
  const coordinator = cluster.coordinator() ?? 0;
  const status = await statusOf(cluster, coordinator);
  equal(
    status.version.split(".").every((part) => /^\d+$/.test(part)),
    true,
    "clients take the version apart",
  );
  deepEqual([status.leader, status.header?.revision, status.errors], [status.header?.memberId, 2n, []]);
  ok(status.leader > 0n && status.dbSize > 0n && status.raftIndex >= status.raftAppliedIndex);
  const others = [0, 1, 2].filter((i) => i !== coordinator);
  equal((await statusOf(cluster, others[0] as number)).leader, status.leader);
  for (const i of [coordinator, others[0] as number]) {
    cluster.kill(i);
  }
  await cluster.run(5000);
  const alone = await statusOf(cluster, others[1] as number);
  deepEqual([alone.leader, alone.errors], [0n, ["etcdserver: no leader"]]);
});

test("an alarm while the store is full; it ends by itself, and never by hand", async () => {
  const cluster = await TestCluster.started(1, { quotaBytes: 65_536 });
  await cluster.until(() => cluster.server(0).status().store.quotaBytes === 65_536);
  deepEqual(await alarmsOf(cluster), []);
  await cluster.outcomeOf(cluster.put(0, "k", "v".repeat(65_536 - 200)));
  deepEqual(await alarmsOf(cluster), [], "nothing was refused yet");
  equal(await cluster.outcomeOf(cluster.put(0, "more", "v".repeat(200))), "quota-exceeded");
  const [alarm] = (await alarmsOf(cluster)) as readonly wire.AlarmMember[];
  equal(alarm?.alarm, wire.AlarmType.NOSPACE);
  deepEqual((await statusOf(cluster, 0)).errors, [`memberID:${alarm?.memberID} alarm:NOSPACE `]);
  deepEqual(await alarmsOf(cluster, wire.AlarmRequest_AlarmAction.DEACTIVATE), []);
  equal(await alarmsOf(cluster, wire.AlarmRequest_AlarmAction.ACTIVATE, wire.AlarmType.CORRUPT), GRPC_STATUS.UNIMPLEMENTED);
});

test("an alarm that an operator raises stops the puts on every server until it is disarmed", async () => {
  const cluster = await TestCluster.started(3);
  const { ACTIVATE, DEACTIVATE, GET } = wire.AlarmRequest_AlarmAction;
  const membersAfter = async (action: wire.AlarmRequest_AlarmAction) =>
    ((await alarmsOf(cluster, action)) as readonly wire.AlarmMember[]).map(({ memberID }) => memberID);
  deepEqual([await membersAfter(ACTIVATE), await membersAfter(ACTIVATE), await membersAfter(GET)], [[MEMBER], [MEMBER], [MEMBER]]);
  equal(await cluster.outcomeOf(cluster.put(1, "k", "v")), "quota-exceeded");
  deepEqual((await statusOf(cluster, 1)).errors, [`memberID:${MEMBER} alarm:NOSPACE `]);
  deepEqual([await membersAfter(DEACTIVATE), await membersAfter(DEACTIVATE), await membersAfter(GET)], [[MEMBER], [], []]);
  equal(await cluster.outcomeOf(cluster.put(1, "k", "v")), "ok");
});

test("a server without a quorum does not answer that it has disarmed an alarm", async () => {
  const cluster = await TestCluster.started(3);
  cluster.kill(1);
  cluster.kill(2);
  await cluster.run(5000);
  equal(await alarmsOf(cluster, wire.AlarmRequest_AlarmAction.DEACTIVATE), GRPC_STATUS.UNAVAILABLE);
});

/** Makes a streaming call over a socket: the messages of its answer as they come. */
async function open(t: TestContext, services: Handlers, path: string) {
  const server = new GrpcServer(services);
  t.after(() => server.close());
  const { port } = await server.listen("127.0.0.1", 0);
  const nothing = (): void => {};
  const channel = connect({ host: "127.0.0.1", port }, { onConnected: nothing, onRefused: nothing, onClosed: nothing });
  t.after(() => channel.close());
  const events = new EventEmitter();
  const messages = on(events, "message");
  const call = channel.open(path, {
    onMessage: (message) => events.emit("message", message),
    onEnd: ({ status }) => events.emit("message", status),
  });
  const next = async (): Promise<Uint8Array | number> => (await messages.next()).value?.[0];
  return { call, next };
}

test("a member that has none of the data yet gives no snapshot", async (t) => {
  const cluster = new TestCluster(3);
  await Promise.all([0, 1, 2].map((i) => cluster.start(i)));
  const server = cluster.server(0);
  await cluster.until(() => server.identity !== null);
  cluster.kill(1);
  cluster.kill(2);
  const gate = new Gate(
    { server, ...usersOf(server) },
    { ...config, openBudget: (used) => buffersWithin(2 ** 40).open("client_calls", used) },
  );
  const services = gate.handlersOf(snapshotService({ server, config, backups: new BackupStreams(server) }));
  const { call, next } = await open(t, services, "/etcdserverpb.Maintenance/Snapshot");
  call.send(new Uint8Array(0));
  const answer = next();
  while ((await Promise.race([answer, setImmediate()])) === undefined) {
    await cluster.run(100);
  }
  equal(await answer, GRPC_STATUS.UNAVAILABLE);
});

/** How the call of another host for a snapshot ends, under etcd's flags. */
async function endOfRemoteSnapshot(store: Store): Promise<string> {
  const cluster = new TestCluster(1);
  await cluster.start(0);
  const server = cluster.server(0);
  await cluster.until(() => server.coordinator !== null);
  const status = server.replicaStatus();
  const withStore = {
    identity: server.identity,
    term: server.term,
    knowledge: server.knowledge,
    store,
    replicaStatus: () => status,
    nowMicros: () => server.nowMicros(),
  };
  const options = { server: withStore, config: { ...config, adminFrom: "certificate" as const }, backups: new BackupStreams(server) };
  let ending = "";
  const stream = {
    caller: callerOf({ remoteAddress: "10.0.0.7", remotePort: 1 }),
    metadata: [],
    deadlineMs: () => Number.POSITIVE_INFINITY,
    onMessage: (take: (message: Uint8Array) => void) => take(new Uint8Array(0)),
    onHalfClose: () => {},
    onCancel: () => {},
    onDrain: () => {},
    end: (code: number, text: string) => {
      ending = `${code} ${text}`;
    },
  };
  handlersOf(snapshotService(options)).streaming.get("/etcdserverpb.Maintenance/Snapshot")?.(stream as unknown as ServerStream);
  await cluster.until(() => ending !== "");
  return ending;
}

test("a snapshot with password hashes is closed to other hosts, also while users are off", async () => {
  const store = Store.empty();
  manage(store, addUser("ann"));
  match(await endOfRemoteSnapshot(store), /^7 .*password hashes/);
});

test("health: of the process without a service, of what it can do with one", async (t) => {
  const knowledge = { has: () => true, awaitsVote: false };
  const server = {
    serves: true,
    isAlive: true,
    knowledge,
    coordinator: null as Address | null,
    clock: new NodeClock(),
    nowMicros: () => 0,
  };
  const services = handlersOf(healthService({ server, config }));
  const check = async (service: string): Promise<number> => {
    const ended = await callUnary(
      services.unary.get("/grpc.health.v1.Health/Check"),
      [HealthCheckRequestSchema, HealthCheckResponseSchema],
      { service },
    );
    return "response" in ended ? ended.response.status : -ended.status;
  };
  deepEqual(
    [await check(""), await check("etcdserverpb.KV"), await check("x")],
    [Health.SERVING, Health.NOT_SERVING, -GRPC_STATUS.NOT_FOUND],
  );
  const { call, next } = await open(t, services, "/grpc.health.v1.Health/Watch");
  call.send(toBinary(HealthCheckRequestSchema, create(HealthCheckRequestSchema, { service: "etcdserverpb.KV" })));
  const status = async (): Promise<number> => fromBinary(HealthCheckResponseSchema, (await next()) as Uint8Array).status;
  equal(await status(), Health.NOT_SERVING);
  server.coordinator = address("127.0.0.1:9000");
  equal(await status(), Health.SERVING);
  for (const lack of [{ has: () => false }, { awaitsVote: true }]) {
    server.knowledge = { ...knowledge, ...lack };
    deepEqual([await check(""), await check("etcdserverpb.KV")], [Health.SERVING, Health.NOT_SERVING]);
    server.knowledge = knowledge;
  }
  Object.assign(server, { serves: false, isAlive: false });
  equal(await status(), Health.NOT_SERVING);
  equal(await next(), GRPC_STATUS.UNAVAILABLE, "a server that stops does not wait for who watches it");
});

test("reflection: the services, and files from which a tool can make their messages", async (t) => {
  const { call, next } = await open(t, handlersOf(reflectionService()), "/grpc.reflection.v1alpha.ServerReflection/ServerReflectionInfo");
  const ask = async (messageRequest: NonNullable<MessageInitShape<typeof ServerReflectionRequestSchema>["messageRequest"]>) => {
    call.send(toBinary(ServerReflectionRequestSchema, create(ServerReflectionRequestSchema, { messageRequest })));
    return fromBinary(ServerReflectionResponseSchema, (await next()) as Uint8Array).messageResponse;
  };
  const listed = await ask({ case: "listServices", value: "" });
  ok(listed.case === "listServicesResponse");
  ok(
    ["etcdserverpb.KV", "synod.Admin", "keyvaluestore.KeyValueStore"].every((name) =>
      listed.value.service.some((one) => one.name === name),
    ),
  );
  for (const { name } of listed.value.service) {
    const found = await ask({ case: "fileContainingSymbol", value: name });
    ok(found.case === "fileDescriptorResponse");
    const file = found.value.fileDescriptorProto.map((bytes) => fromBinary(FileDescriptorProtoSchema, bytes));
    ok(createFileRegistry(create(FileDescriptorSetSchema, { file: file.reverse() })).getService(name) !== undefined);
  }
  equal((await ask({ case: "fileByFilename", value: "etcd/data.proto" })).case, "fileDescriptorResponse");
  equal((await ask({ case: "fileContainingSymbol", value: "no.Such" })).case, "errorResponse");
});
