/** etcd's calls about members at whole servers in virtual time: the cases with dead servers. test/client/etcd runs the runbooks with etcdctl. */

import { deepEqual, equal, notEqual, ok } from "node:assert/strict";
import { test } from "node:test";
import type { DescMessage, DescMethodUnary, MessageInitShape } from "@bufbuild/protobuf";
import { TestCluster } from "../../../../sim/testing/test-cluster.ts";
import { present } from "../../../base/assert.ts";
import { pathOf } from "../../../grpc/terms/path.ts";
import { clusterId, replicaId } from "../../../paxos/terms/ids.ts";
import { Cluster, Maintenance } from "../../gen/etcd/rpc_pb.ts";
import { handlersOf } from "../../testing/handlers.ts";
import { memberIdOf } from "../header.ts";
import { callUnary } from "../testing/store-backend.ts";
import { clusterService } from "./cluster-service.ts";

const { memberList, memberAdd, memberRemove, memberUpdate } = Cluster.method;
const { moveLeader } = Maintenance.method;

/** The calls of server `i`. With `hasTls`, servers and clients have certificates. */
function at(cluster: TestCluster, i: number, hasTls = false) {
  const server = cluster.server(i);
  const peerCertificate = hasTls ? { cert: "", key: "", ca: "" } : null;
  const config = {
    maxRequestBytes: 1024,
    requestTimeoutMs: 3000,
    peerCertificate,
    removeAfterMs: server.status().removeAfterMs,
    quorum: "shrinking" as const,
  };
  const { unary } = handlersOf(clusterService({ server, config }));
  const call = async <I extends DescMessage, O extends DescMessage>(method: DescMethodUnary<I, O>, request: MessageInitShape<I>) => {
    let isOver = false;
    const ended = callUnary(unary.get(pathOf(method)), [method.input, method.output], request, [], { isEncrypted: hasTls }).finally(() => {
      isOver = true;
    });
    await cluster.until(() => isOver);
    return await ended;
  };
  return {
    async members() {
      const ended = await call(memberList, {});
      ok("response" in ended);
      return ended.response.members.map(({ name, peerURLs, clientURLs, isLearner }) => [name, peerURLs, clientURLs, isLearner].join());
    },
    async outcome<I extends DescMessage>(method: DescMethodUnary<I>, request: MessageInitShape<I>) {
      const ended = await call(method, request);
      return "response" in ended ? "ok" : `${ended.status} ${ended.text}`;
    },
    idOf: (index: number) => memberIdOf(server.replicaStatus().clusterId, replicaId(index + 1)),
  };
}

async function threeServers(removeAfterMs: number, settings = {}) {
  const cluster = await TestCluster.started(3, { removeAfterMs, stableMs: 60_000, ...settings });
  await cluster.run(500);
  const leader = present(cluster.coordinator(), "a server coordinates");
  return { cluster, leader, follower: (leader + 1) % 3, other: (leader + 2) % 3 };
}

const founders = (scheme: string) => [0, 1, 2].map((i) => `n${i + 1},${scheme}://127.0.0.1:900${i},${scheme}://127.0.0.1:800${i},false`);

test("member ids keep their formula, and differ between clusters", () => {
  equal(memberIdOf(clusterId(1n), replicaId(2)), 0x3c6ef372fe94f82bn);
  notEqual(memberIdOf(clusterId(3n), replicaId(2)), 0x3c6ef372fe94f82bn);
});

test("a dead member without a vote looks as before, also to a server that has not heard it; once back, it can lead", async () => {
  const { cluster, leader, follower, other } = await threeServers(1000);
  cluster.kill(other);
  await cluster.run(4000);
  cluster.kill(follower);
  await cluster.start(follower);
  equal(cluster.server(follower).replicaStatus().members[other]?.kind, "observer");
  deepEqual(await at(cluster, follower).members(), founders("http"));
  deepEqual(await at(cluster, follower, true).members(), founders("https"));

  const { outcome, idOf } = at(cluster, leader);
  equal(await outcome(moveLeader, { targetID: idOf(other) }), "9 etcdserver: bad leader transferee");
  await cluster.start(other);
  await cluster.run(3000);
  equal(await at(cluster, follower).outcome(moveLeader, { targetID: idOf(other) }), "9 etcdserver: not leader");
  equal(await outcome(moveLeader, { targetID: idOf(other) }), "ok");
  equal(cluster.coordinator(), other);
});

test("leader and follower can each be removed through either, which then lists the rest", async () => {
  for (const through of ["leader", "follower"] as const) {
    for (const removed of ["leader", "follower"] as const) {
      const servers = await threeServers(0);
      const { outcome, idOf, members } = at(servers.cluster, servers[through]);
      equal(await outcome(memberRemove, { ID: idOf(servers[removed]) }), "ok", `${removed} through ${through}`);
      deepEqual(await members(), founders("http").toSpliced(servers[removed], 1));
    }
  }
});

test("under shrinking, a coordinator that removes itself leaves the tie-break to the voter that runs, whatever its id", async () => {
  for (const choose of [Math.min, Math.max]) {
    const { cluster, leader, follower, other } = await threeServers(0);
    const alive = choose(follower, other);
    const { outcome, idOf } = at(cluster, alive);
    cluster.kill(follower + other - alive);
    await cluster.run(2000);
    equal(await outcome(memberRemove, { ID: idOf(leader) }), "ok");
    await cluster.run(2000);
    equal(await outcome(memberList, { linearizable: true }), "ok");
  }
});

test("without a quorum before or after it, a change is refused", async () => {
  const { cluster, leader, follower: dead, other: alive } = await threeServers(0, { quorum: "majority" });
  const { outcome, idOf, members } = at(cluster, alive);
  cluster.kill(dead);
  await cluster.run(2000);
  equal(await outcome(memberRemove, { ID: idOf(leader) }), "14 etcdserver: unhealthy cluster");
  cluster.kill(leader);
  equal(await outcome(memberAdd, { peerURLs: ["http://a:1"] }), "14 etcdserver: request timed out");
  equal(await outcome(memberList, { linearizable: true }), "14 etcdserver: request timed out");
  deepEqual(await members(), founders("http"));
});

test("peer URLs are checked, and a member cannot move; without the autopilot a new member is a learner", async () => {
  const { cluster, follower, other } = await threeServers(0);
  const { outcome, idOf, members } = at(cluster, follower);
  for (const peerURLs of [[], ["a:1"], ["http://a"], ["unix://a:1"], ["http://a:1", "http://a:1/b"], [`http://${"a.".repeat(200)}a:1`]]) {
    equal(await outcome(memberAdd, { peerURLs }), "3 etcdserver: given member URLs are invalid", peerURLs.join());
  }
  equal(await outcome(memberAdd, { peerURLs: ["https://localhost:9001"] }), "9 etcdserver: Peer URLs already exists");
  equal(await outcome(memberUpdate, { ID: idOf(1), peerURLs: ["https://localhost:9001"] }), "ok");
  equal(await outcome(memberUpdate, { ID: idOf(0), peerURLs: ["https://localhost:9001"] }), "9 etcdserver: Peer URLs already exists");
  cluster.kill(other);
  equal(await outcome(memberRemove, { ID: idOf(other) }), "ok");
  const url = `http://${cluster.addresses[other]}`;
  equal(await outcome(memberAdd, { peerURLs: ["http://b:1", url] }), "ok");
  const asGiven = founders("http").map((line) => line.replace("http://127.0.0.1:9001", "https://localhost:9001"));
  deepEqual(await members(), [...asGiven.toSpliced(other, 1), `,http://b:1,${url},,true`]);
});
