/** The explorer's requests, and the checks of their answers. A call without a script gets an empty request. */

import type { DescMessage, DescMethod, MessageInitShape, MessageShape } from "@bufbuild/protobuf";
import { Admin } from "../../src/api/gen/admin_pb.ts";
import { Clients } from "../../src/api/gen/clients_pb.ts";
import { Election, type LeaderResponse } from "../../src/api/gen/etcd/election_pb.ts";
import { ServerReflection } from "../../src/api/gen/etcd/reflection_pb.ts";
import { Auth, KV, Lease, Maintenance, Cluster as Members } from "../../src/api/gen/etcd/rpc_pb.ts";
import { Keyspace } from "../../src/api/gen/keyspace_pb.ts";
import { KeyValueStore } from "../../src/api/gen/keyvaluestore_pb.ts";
import { Recording } from "../../src/api/gen/recording_pb.ts";
import { nextChance, nextInt, nextU32, type Prng } from "../../src/base/prng.ts";
import { utf8Encode } from "../../src/base/utf8.ts";
import { FIRST_KEY, OPEN_END, prefixEnd } from "../../src/core/kv/model.ts";
import { formatClusterId } from "../../src/paxos/terms/ids.ts";
import { type Method, revisionOf } from "../api/client.ts";
import { isEqual, show } from "../checkers/store/answers.ts";
import type { WitnessChecker } from "../checkers/store/witness.ts";
import type { Cluster } from "../cluster/cluster.ts";
import { nameOf } from "../model/versions.ts";
import { Violation } from "../observer.ts";
import { pick } from "../scenario/random.ts";
import { pairOf, rangeRequest, rangeResult } from "./kv-messages.ts";

export type Visit = {
  readonly cluster: Cluster;
  readonly witness: WitnessChecker;
  readonly prng: Prng;
  readonly server: number;
  /** Resolves to the responses that came before the call ended, in whichever way. */
  call<In extends DescMessage, Out extends DescMessage>(
    method: Method<In, Out>,
    request: MessageInitShape<In>,
    server?: number,
  ): Promise<readonly MessageShape<Out>[]>;
};

const ELECTION = utf8Encode("/election");
const CANDIDATES = { key: utf8Encode("/election/"), rangeEnd: prefixEnd(utf8Encode("/election/")) };
const OWN_KEY = "/explorer";
/** Its number in reports. */
const CLIENT = 900;

export const SCRIPTS = new Map<DescMethod, (visit: Visit) => Promise<unknown>>([
  ...KeyValueStore.methods.map((method) => [method, useOwnApi] as const),
  [KeyValueStore.method.registerSession, useSession],
  [KeyValueStore.method.closeSession, useSession],
  [KV.method.rangeStream, streamRange],
  [Maintenance.method.hashKV, compareHashes],
  [Maintenance.method.moveLeader, moveLeader],
  [Election.method.campaign, campaign],
  [Election.method.proclaim, campaign],
  [Election.method.resign, campaign],
  [Election.method.leader, async (visit) => demandLeaders(visit, await visit.call(Election.method.leader, { name: ELECTION }))],
  [Election.method.observe, observe],
  [Keyspace.method.history, readHistory],
  [Keyspace.method.listPrefix, ({ call, prng }) => call(Keyspace.method.listPrefix, page(prng))],
  [Keyspace.method.findKeys, ({ call, prng }) => call(Keyspace.method.findKeys, { text: utf8Encode("k"), ...page(prng) })],
  [Keyspace.method.usage, ({ call }) => call(Keyspace.method.usage, { depth: 2 })],
  [Clients.method.traffic, ({ call }) => call(Clients.method.traffic, { depth: 2 })],
  [Recording.method.trace, trace],
  [Auth.method.userGet, ({ call }) => call(Auth.method.userGet, { name: "ann" })],
  [Auth.method.roleGet, ({ call }) => call(Auth.method.roleGet, { role: "ann" })],
  [Admin.method.backup, (visit) => visit.call(Admin.method.backup, { target: targetOf(visit) })],
  [
    Admin.method.handover,
    (visit) => visit.call(Admin.method.handover, { target: targetOf(visit), successor: pick(visit.prng, visit.cluster.addresses) }),
  ],
  [ServerReflection.method.serverReflectionInfo, reflect],
]);

/** A get shows a value that the key had during the call, and an acknowledged write is in the log. */
async function useOwnApi(visit: Visit): Promise<void> {
  const { call, prng } = visit;
  const { replay } = visit.witness;
  const { getValue, putPair, deletePair, compareAndSet } = KeyValueStore.method;
  const from = replay.revision;
  const demandHeld = (value: string | null): void => {
    const changes = [replay.versionAt(OWN_KEY, from), ...replay.changes.filter(({ key, revision }) => key === OWN_KEY && revision > from)];
    demand(
      visit,
      `whether ${OWN_KEY} has been ${value} since revision ${from}`,
      true,
      changes.some((change) => (change?.value ?? null) === value),
    );
  };
  const [read] = await call(getValue, { key: OWN_KEY });
  read && demandHeld(read.value);
  const pair = { key: OWN_KEY, value: `e${nextU32(prng)}` };
  if (read === undefined) {
    (await call(putPair, pair)).length > 0 && demandHeld(pair.value);
  } else if (nextChance(prng, 0.3)) {
    (await call(deletePair, { key: OWN_KEY })).length > 0 && demandHeld(null);
  } else {
    (await call(compareAndSet, { ...pair, expected: read.value }))[0]?.swapped && demandHeld(pair.value);
  }
}

async function useSession({ call }: Visit): Promise<void> {
  for (const { session } of await call(KeyValueStore.method.registerSession, {})) {
    await call(KeyValueStore.method.closeSession, { session });
  }
}

/** Only the last part has a header, and it has pairs if any part does. */
async function streamRange(visit: Visit): Promise<void> {
  const { call, cluster, witness, prng, server } = visit;
  const { engine } = cluster;
  const operation = { kind: "range", key: FIRST_KEY, rangeEnd: OPEN_END, limit: pick(prng, [0, 0, 3]) } as const;
  const asked = { operation, isStale: nextChance(prng, 0.3), client: CLIENT, server, start: engine.now };
  const parts = (await call(KV.method.rangeStream, rangeRequest(operation, asked.isStale))).flatMap((part) => part.rangeResponse ?? []);
  const last = parts.at(-1);
  if (last?.header !== undefined) {
    demand(visit, "whether the last part of a range has pairs", last.kvs.length > 0, last.count > 0n);
    witness.replied(engine.now, { ...asked, result: rangeResult({ ...last, kvs: parts.flatMap(({ kvs }) => kvs) }) });
  }
}

async function compareHashes(visit: Visit): Promise<void> {
  const { call, cluster, prng } = visit;
  const other = pick(prng, cluster.machines).index;
  for (const { hash, hashRevision: revision } of await call(Maintenance.method.hashKV, {})) {
    for (const second of await call(Maintenance.method.hashKV, { revision }, other)) {
      demand(visit, `the hash of revision ${revision}, which n${other + 1} has too`, hash, second.hash);
    }
  }
}

async function moveLeader({ call, prng }: Visit): Promise<void> {
  const members = (await call(Members.method.memberList, {})).flatMap((list) => list.members);
  if (members.length > 0) {
    await call(Maintenance.method.moveLeader, { targetID: pick(prng, members).ID });
  }
}

/** Some leaders never resign, so that the next candidate waits for the end of their lease. */
async function campaign(visit: Visit): Promise<void> {
  const { call, prng } = visit;
  for (const { ID: lease } of await call(Lease.method.leaseGrant, { TTL: 2n })) {
    const leader = (await call(Election.method.campaign, { name: ELECTION, lease, value: utf8Encode("elected") }))[0]?.leader;
    if (leader !== undefined) {
      for (const response of await call(Election.method.proclaim, { leader, value: utf8Encode("proclaimed") })) {
        demand(visit, "the leader who proclaims", leader.key, leaderAt(visit, revisionOf(response))?.key);
      }
      nextChance(prng, 0.6) && (await call(Election.method.resign, { leader }));
    }
  }
}

async function observe(visit: Visit): Promise<void> {
  const [responses] = await Promise.all([visit.call(Election.method.observe, { name: ELECTION }), campaign(visit)]);
  demandLeaders(visit, responses);
}

function demandLeaders(visit: Visit, responses: readonly LeaderResponse[]): void {
  for (const response of responses) {
    const revision = revisionOf(response);
    demand(visit, `the leader at revision ${revision}`, response.kv && pairOf(response.kv), leaderAt(visit, revision));
  }
}

function leaderAt({ witness }: Visit, revision: number) {
  return witness.replay.model.versions.at(revision, CANDIDATES).sort((a, b) => a.createRevision - b.createRevision)[0];
}

async function readHistory(visit: Visit): Promise<void> {
  const { versions } = visit.witness.replay.model;
  const key = versions.all.at(-1)?.key ?? FIRST_KEY;
  const [history] = await visit.call(Keyspace.method.history, { key, limit: 5 });
  for (const { revision, deleted, value } of history?.versions ?? []) {
    const due = versions.get(nameOf(key), Number(revision))?.value;
    demand(visit, `${show(key)} at revision ${revision}`, deleted ? undefined : value, due);
  }
}

function trace({ call, prng, witness }: Visit): Promise<unknown> {
  const subjects = [
    { case: "slot", value: BigInt(witness.replay.slot) },
    { case: "slowest", value: true },
  ] as const;
  return call(Recording.method.trace, { subject: pick(prng, subjects) });
}

function reflect({ call, prng }: Visit): Promise<unknown> {
  const messageRequest = { case: pick(prng, ["listServices", "fileContainingSymbol"] as const), value: Election.typeName };
  return call(ServerReflection.method.serverReflectionInfo, { messageRequest });
}

function page(prng: Prng): { readonly limit: number; readonly deleted: boolean } {
  return { limit: nextInt(prng, 0, 4), deleted: nextChance(prng, 0.5) };
}

/** What `synod status` would show of the server. */
function targetOf({ cluster, server }: Visit): { readonly clusterId: string; readonly epoch: bigint } {
  const status = cluster.server(server)?.replicaStatus();
  return { clusterId: status === undefined ? "" : formatClusterId(status.clusterId), epoch: BigInt(status?.configuration?.epoch ?? 0) };
}

function demand({ server }: Visit, what: string, told: unknown, due: unknown): void {
  if (!isEqual(told, due)) {
    throw new Violation("calls", `n${server + 1} is wrong about ${what}: it says ${show(told)}, and not ${show(due)}`);
  }
}
