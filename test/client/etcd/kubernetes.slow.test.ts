// Only in a full run.
/** Kubernetes' API server runs on Synod: what it relies on in the answers to its calls, one by one. The same holds for a real etcd. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Event_EventType } from "../../../src/api/gen/etcd/data_pb.ts";
import { KV, Lease, Maintenance, type RangeResponse, type TxnResponse, type WatchResponse } from "../../../src/api/gen/etcd/rpc_pb.ts";
import { GRPC_STATUS } from "../../../src/grpc/terms/status.ts";
import { ApiClient } from "../../support/api-client.ts";
import { type Cluster, withCluster } from "../../support/cluster.ts";
import { ApiServer, bytes, object } from "./kubernetes.ts";

const PODS = "/registry/pods/";
/** So many clients one API server has, each connected to every server. */
const CONNECTIONS = 75;
const COMPACTED = { code: GRPC_STATUS.OUT_OF_RANGE, message: "etcdserver: mvcc: required revision has been compacted" };

test("Kubernetes' calls", async (t) => {
  await withCluster({ size: 1 }, async (cluster) => {
    const client = clientOf(cluster, 0);
    const api = new ApiServer(client);
    try {
      await t.test("objects are created, updated and deleted by the revision that is known", () => objects(api));
      await t.test("lists come in pages, all as of the first page's revision", () => lists(api));
      await t.test("a list comes as a stream", () => streamedLists(api));
      await t.test("a watch goes on from a list, with the pair before each event", () => watches(api));
      await t.test("a progress request tells that nothing is still to come", () => progress(api));
      await t.test("a lease ends, and all its keys with it", () => leases(api));
      await t.test("compaction: who does it, and what is refused from then on", () => compaction(api));
      await t.test("every type of object has a connection of its own", () => connections(cluster, api));
      await t.test("the server tells its version and size", () => status(api));
    } finally {
      client.close();
    }
  });
});

test("a watch that asks for a leader ends without one, and goes on elsewhere", async () => {
  await withCluster({ size: 3 }, async (cluster) => {
    const client = clientOf(cluster, 0);
    const api = new ApiServer(client);
    try {
      const before = revisionOf(await api.create(`${PODS}a`, object("a")));
      const watch = api.watch(PODS, before);
      await watch.until("the event", ({ events }) => events.length === 1);
      const others = cluster.others(0);
      await Promise.all(others.map((server) => server.kill()));
      for (const stream of [watch, api.watch(PODS, before)]) {
        const { status, statusMessage } = await stream.ended();
        assert.deepEqual({ status, statusMessage }, { status: GRPC_STATUS.UNAVAILABLE, statusMessage: "etcdserver: no leader" });
      }
      cluster.start(...others.map(({ index }) => index));
      await cluster.awaitCoordinator();
      const next = api.watch(PODS, before + 1n);
      await api.create(`${PODS}b`, object("b"));
      const { events } = await next.until("an event after the outage", (response) => response.events.length > 0);
      assert.equal(text(events[0]?.kv?.key), `${PODS}b`);
      next.close();
    } finally {
      client.close();
    }
  });
});

function clientOf(cluster: Cluster, index: number): ApiClient {
  return new ApiClient(cluster.server(index).clientAddress);
}

function revisionOf({ header }: RangeResponse | TxnResponse): bigint {
  return header?.revision ?? 0n;
}

function text(value: Uint8Array | undefined): string {
  return Buffer.from(value ?? []).toString("latin1");
}

/** The pair that the `else` of a transaction found. */
function found({ succeeded, responses }: TxnResponse) {
  assert.equal(succeeded, false);
  const [first] = responses;
  assert.ok(first?.response.case === "responseRange");
  return first.response.value.kvs[0];
}

async function objects(api: ApiServer): Promise<void> {
  const name = `${PODS}default/web`;
  const created = await api.create(name, object("1"));
  assert.equal(created.succeeded, true);
  const again = await api.create(name, object("2"));
  assert.deepEqual([again.succeeded, again.responses, revisionOf(again)], [false, [], revisionOf(created)]);

  const updated = await api.update(name, revisionOf(created), object("3"));
  assert.deepEqual([updated.succeeded, revisionOf(updated)], [true, revisionOf(created) + 1n]);
  const current = found(await api.update(name, revisionOf(created), object("4")));
  assert.deepEqual(
    [current?.modRevision, current?.createRevision, current?.version, Buffer.from(current?.value ?? [])],
    [revisionOf(updated), revisionOf(created), 2n, object("3")],
  );
  assert.deepEqual((await api.get(name)).kvs, [current]);

  assert.deepEqual(found(await api.delete(name, revisionOf(created))), current);
  const deleted = await api.delete(name, revisionOf(updated));
  assert.deepEqual([deleted.succeeded, revisionOf(deleted)], [true, revisionOf(updated) + 1n]);
  assert.equal(found(await api.update(name, revisionOf(updated), object("5"))), undefined);
  const none = await api.get(name);
  assert.deepEqual([none.kvs, none.count, revisionOf(none)], [[], 0n, revisionOf(deleted)]);
}

async function lists(api: ApiServer): Promise<void> {
  const prefix = "/registry/configmaps/";
  const names = ["a", "b", "c", "d", "e"].map((name) => prefix + name);
  for (const name of names) {
    await api.create(name, object(name));
  }
  const counted = await api.count(prefix);
  assert.deepEqual([counted.count, counted.kvs, counted.more], [5n, [], false]);
  const first = await api.list(prefix, 2);
  assert.deepEqual([first.count, first.more, first.kvs.map(({ key }) => text(key))], [5n, true, names.slice(0, 2)]);

  await api.delete(names[2] ?? "", first.kvs[1] === undefined ? 0n : first.kvs[1].modRevision + 1n);
  const last = await api.create(`${prefix}f`, object("f"));
  const second = await api.nextPage(prefix, bytes(names[1] ?? ""), 2, revisionOf(first));
  assert.deepEqual([second.count, second.more, second.kvs.map(({ key }) => text(key))], [3n, true, names.slice(2, 4)]);
  assert.equal(revisionOf(second), revisionOf(last), "the header has the newest revision, whichever is read");
  const third = await api.nextPage(prefix, bytes(names[3] ?? ""), 2, revisionOf(first));
  assert.deepEqual([third.count, third.more, third.kvs.map(({ key }) => text(key))], [1n, false, names.slice(4)]);
}

/** Kubernetes of today asks like this first, and takes Range only where the server does not know it, as etcd before 3.7. */
async function streamedLists(api: ApiServer): Promise<void> {
  const request = { key: bytes("/registry/"), rangeEnd: bytes("/registry0") };
  const whole = await api.client.call(KV.method.range, request);
  const parts = (await api.client.stream(KV.method.rangeStream, request)).map(({ rangeResponse }) => rangeResponse);
  assert.deepEqual(
    parts.flatMap((part) => part?.kvs ?? []),
    whole.kvs,
  );
  assert.deepEqual([parts.at(-1)?.count, parts.at(-1)?.header], [whole.count, whole.header]);
}

/** An event as the API server reads it: revision, key, value, and the value before. */
function told({ events }: WatchResponse): unknown[] {
  return events.map(({ type, kv, prevKv }) => [
    type === Event_EventType.PUT ? "PUT" : "DELETE",
    kv?.modRevision,
    text(kv?.key),
    kv?.createRevision === kv?.modRevision,
    text(kv?.value),
    text(prevKv?.value),
  ]);
}

async function watches(api: ApiServer): Promise<void> {
  const name = `${PODS}default/db`;
  const start = revisionOf(await api.list(PODS, 500)) + 1n;
  const past = await api.create(name, object("1"));
  const watch = api.watch(PODS, start);
  const first = await watch.until("the past", ({ events }) => events.length > 0);
  assert.deepEqual([watch.responses[0]?.created, watch.responses[0]?.events], [true, []]);
  assert.deepEqual(told(first), [["PUT", start, name, true, text(object("1")), ""]]);

  const updated = await api.update(name, revisionOf(past), object("2"));
  await api.create("/registry/secrets/x", object("not watched"));
  const deleted = await api.delete(name, revisionOf(updated));
  const last = await watch.until("the deletion", ({ events }) => events.at(-1)?.type === Event_EventType.DELETE);
  assert.deepEqual(watch.responses.flatMap(told).slice(1), [
    ["PUT", revisionOf(updated), name, false, text(object("2")), text(object("1"))],
    ["DELETE", revisionOf(deleted), name, false, "", text(object("2"))],
  ]);
  assert.equal(last.events.at(-1)?.prevKv?.modRevision, revisionOf(updated));
  watch.close();
}

async function progress(api: ApiServer): Promise<void> {
  const watch = api.watch(PODS, 0n);
  await watch.until("a watcher", ({ created }) => created);
  const created = await api.create(`${PODS}default/late`, object("1"));
  const read = revisionOf(await api.count("/registry/secrets/"));
  watch.send({ requestUnion: { case: "progressRequest", value: {} } });
  const answer = await watch.until("the answer", (response) => !response.created && response.events.length === 0);
  assert.ok((answer.header?.revision ?? 0n) >= read);
  assert.deepEqual(watch.responses.slice(0, watch.responses.indexOf(answer)).flatMap(told), [
    ["PUT", revisionOf(created), `${PODS}default/late`, true, text(object("1")), ""],
  ]);
  watch.close();
}

async function leases(api: ApiServer): Promise<void> {
  const prefix = "/registry/events/";
  const { ID, TTL } = await api.client.call(Lease.method.leaseGrant, { TTL: 1n });
  assert.ok(ID > 0n && TTL >= 1n);
  const start = revisionOf(await api.create(`${prefix}1`, object("1"), ID));
  await api.create(`${prefix}2`, object("2"), ID);
  assert.deepEqual(
    (await api.list(prefix, 500)).kvs.map(({ lease }) => lease),
    [ID, ID],
  );
  const watch = api.watch(prefix, start + 2n);
  const ended = await watch.until("the lease to end", ({ events }) => events.length > 0);
  assert.deepEqual(told(ended), [
    ["DELETE", start + 2n, `${prefix}1`, false, "", text(object("1"))],
    ["DELETE", start + 2n, `${prefix}2`, false, "", text(object("2"))],
  ]);
  watch.close();
  const refusal = { code: GRPC_STATUS.NOT_FOUND, message: "etcdserver: requested lease not found" };
  await assert.rejects(api.create(`${prefix}3`, object("3"), ID), refusal);
}

async function compaction(api: ApiServer): Promise<void> {
  const claimed = await api.claimCompaction(0n, 0n);
  assert.equal(claimed.succeeded, true);
  const revision = revisionOf(claimed);
  const lost = found(await api.claimCompaction(0n, revision));
  assert.deepEqual([lost?.version, text(lost?.value)], [1n, "0"], "another API server was faster, and this one learns how far it is");

  const page = await api.list("/registry/configmaps/", 2);
  await api.create("/registry/secrets/y", object("1"));
  await api.client.call(KV.method.compact, { revision });
  await assert.rejects(api.client.call(KV.method.compact, { revision }), COMPACTED);
  await api.nextPage("/registry/configmaps/", page.kvs[1]?.key ?? bytes(""), 2, revision);
  await assert.rejects(api.nextPage("/registry/configmaps/", page.kvs[1]?.key ?? bytes(""), 2, revision - 1n), COMPACTED);

  const watch = api.watch(PODS, revision - 1n);
  const { watchId, compactRevision, cancelReason, events } = await watch.until("the refusal", ({ canceled }) => canceled);
  assert.deepEqual([compactRevision, cancelReason, events], [revision, "", []]);
  assert.equal(watch.responses[0]?.created, true);
  watch.send({ requestUnion: { case: "cancelRequest", value: { watchId } } });
  watch.close();
}

async function connections(cluster: Cluster, api: ApiServer): Promise<void> {
  const clients = Array.from({ length: CONNECTIONS }, () => clientOf(cluster, 0));
  const watches = clients.map((client) => new ApiServer(client).watch(PODS, 0n));
  await Promise.all(watches.map((watch) => watch.until("a watcher", ({ created }) => created)));
  const revision = revisionOf(await api.create(`${PODS}default/seen-by-all`, object("1")));
  const events = await Promise.all(watches.map((watch) => watch.until("the event", (response) => response.events.length > 0)));
  assert.ok(events.every((response) => response.events[0]?.kv?.modRevision === revision));
  for (const client of clients) {
    client.close();
  }
}

async function status(api: ApiServer): Promise<void> {
  const { version, dbSize, leader, errors } = await api.client.call(Maintenance.method.status, {});
  assert.match(version, /^\d+\.\d+\.\d+$/);
  assert.ok(dbSize > 0n && leader > 0n);
  assert.deepEqual(errors, []);
}
