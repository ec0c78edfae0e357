/** What operators and monitors ask of a store with many keys. */
import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { Health, HealthCheckResponse_ServingStatus } from "../../../src/api/gen/etcd/health_pb.ts";
import { Cluster, Maintenance } from "../../../src/api/gen/etcd/rpc_pb.ts";
import { freePorts } from "../../../test/support/processes.ts";
import { type Api, GrpcApi, JsonApi } from "../api.ts";
import { checkBytes, type Pair, revisionOf } from "../pairs.ts";
import { BOTH, type Case, casesOf, MANY, type Operation, type Place } from "../row.ts";
import { KEYS, type Keys, range } from "./ranges.ts";

const SHA_256_BYTES = 32;

/** Checks the hash at the end of a snapshot, and its values. */
export function checkSnapshot(file: Buffer, pairs: readonly Pair[]): void {
  const hash = createHash("sha256").update(file.subarray(0, -SHA_256_BYTES)).digest();
  checkBytes(file.subarray(-SHA_256_BYTES), hash, "the snapshot's hash");
  checkValues(file, pairs);
}

/** Checks that the bytes of a store's files hold the first and the last value. */
export function checkValues(bytes: Buffer, pairs: readonly Pair[]): void {
  for (const pair of [pairs[0], pairs.at(-1)]) {
    assert.ok(pair !== undefined && bytes.includes(pair.value), "a value is missing");
  }
}

function snapshot({ api }: Place, { pairs }: Keys): Operation {
  return async () => {
    const parts = await api.open(Maintenance.method.snapshot, {}).answers.rest();
    checkSnapshot(Buffer.concat(parts.map(({ blob }) => blob)), pairs);
  };
}

/** The stores hash in different ways, so a hash is only checked against the first one. */
function hashKv({ api }: Place, { revision }: Keys): Operation {
  let first: number | undefined;
  return api.read(Maintenance.method.hashKV, {}, (answer) => {
    first ??= answer.hash;
    assert.deepEqual([answer.hash, revisionOf(answer)], [first, revision], "the hash and its revision");
  });
}

/** Synod's is that of HashKV. etcd's covers its whole file, which changes by itself. */
async function hash({ api, grpc, system }: Place, { revision }: Keys): Promise<Operation> {
  const wanted = system.kind === "etcd" ? undefined : (await grpc.call(Maintenance.method.hashKV, {})).hash;
  return api.read(Maintenance.method.hash, {}, (answer) => {
    assert.deepEqual([answer.hash, revisionOf(answer)], [wanted ?? answer.hash, revision], "the hash and its revision");
  });
}

function status({ api }: Place, { revision }: Keys): Operation {
  return api.read(Maintenance.method.status, {}, (answer) => {
    assert.equal(answer.leader, answer.header?.memberId, "the leader");
    assert.equal(revisionOf(answer), revision, "the revision");
  });
}

function members({ api, servers }: Place): Operation {
  return api.read(Cluster.method.memberList, {}, (answer) => {
    const addresses = answer.members.map(({ clientURLs }) => new URL(clientURLs[0] ?? "").host);
    assert.deepEqual(addresses.sort(), servers.endpoints.toSorted(), "the members");
  });
}

function page(path: string, wanted: RegExp) {
  return ({ address, atEnd }: Place): Operation => {
    const api = new JsonApi(address);
    atEnd(() => api.close());
    return async () => assert.match(`${await api.ask(`GET ${path}`)}`, wanted);
  };
}

/** Connects, gets one key, and hangs up. */
export function connecting(connect: () => Api, pair: Pair): Operation {
  return async (turn, lane) => {
    const api = connect();
    await range({ api }, { key: pair.key }, [pair])(turn, lane);
    api.close();
  };
}

const alarms = ({ api }: Place): Operation => api.read(Maintenance.method.alarm, {}, (answer) => assert.deepEqual(answer.alarms, []));
const health = ({ api }: Place): Operation =>
  api.read(Health.method.check, {}, (answer) => assert.equal(answer.status, HealthCheckResponse_ServingStatus.SERVING));

/** Adds a learner that never starts, changes its address, and removes it. */
async function learner({ api }: Place): Promise<Operation> {
  const ports = await freePorts(2);
  return async (turn) => {
    // etcd derives the id from the address and the second, and never takes an id twice.
    const [first = [], second = []] = ports.map((port) => [`https://127.0.${Math.floor(turn / 250)}.${1 + (turn % 250)}:${port}`]);
    const { member, members: before } = await api.call(Cluster.method.memberAdd, { peerURLs: first, isLearner: true });
    const ID = member?.ID ?? 0n;
    await api.call(Cluster.method.memberUpdate, { ID, peerURLs: second });
    const { members: after } = await api.call(Cluster.method.memberRemove, { ID });
    assert.deepEqual([before.length, after.length], [2, 1], "the number of members");
  };
}

const OF_MEMBERS = casesOf({ fill: async () => {} }, [{ name: "upkeep/add-and-remove-member", isFixed: true, work: learner }]);

const OF_KEYS = casesOf(KEYS, [
  { name: "upkeep/status", via: BOTH, width: MANY, work: status },
  { name: "upkeep/member-list", via: BOTH, width: MANY, isFixed: true, work: members },
  { name: "upkeep/health", width: MANY, isFixed: true, work: health },
  { name: "upkeep/health", via: ["json"], width: MANY, isFixed: true, work: page("/health", /"health":"true"/) },
  { name: "upkeep/metrics", via: ["json"], work: page("/metrics", /^etcd_server_has_leader 1$/m) },
  {
    name: "upkeep/connect",
    width: 4,
    isFixed: true,
    work: ({ address, input }, { pairs }) => connecting(() => new GrpcApi(address), input.pick(pairs)),
  },
  {
    name: "upkeep/connect",
    via: ["json"],
    width: 4,
    isFixed: true,
    work: ({ address, input }, { pairs }) => connecting(() => new JsonApi(address), input.pick(pairs)),
  },
  { name: "upkeep/hash-kv", work: hashKv },
  { name: "upkeep/hash", work: hash },
  { name: "upkeep/snapshot", work: snapshot },
  { name: "upkeep/alarm-list", width: MANY, isFixed: true, work: alarms },
]);

export const UPKEEP: readonly Case[] = [...OF_KEYS, ...OF_MEMBERS];
