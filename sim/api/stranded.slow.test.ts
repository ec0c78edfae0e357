/** A server that no returning member can give a quorum ends its streams and refuses clients, but only for as long as that holds. */
import { deepEqual, equal, match } from "node:assert/strict";
import { test } from "node:test";
import type { DescMessage, DescMethod, MessageInitShape } from "@bufbuild/protobuf";
import { Election } from "../../src/api/gen/etcd/election_pb.ts";
import { Lock } from "../../src/api/gen/etcd/lock_pb.ts";
import { Auth, KV, Lease, Watch } from "../../src/api/gen/etcd/rpc_pb.ts";
import { encode } from "../../src/api/rpc/messages.ts";
import { present } from "../../src/base/assert.ts";
import { seedPrng } from "../../src/base/prng.ts";
import { utf8Encode } from "../../src/base/utf8.ts";
import { callerOf } from "../../src/grpc/terms/caller.ts";
import { type Metadata, metadataGet } from "../../src/grpc/terms/metadata.ts";
import { pathOf } from "../../src/grpc/terms/path.ts";
import { GRPC_STATUS } from "../../src/grpc/terms/status.ts";
import { ballot } from "../../src/paxos/terms/ballot.ts";
import { DIRECTORY } from "../cluster/machine.ts";
import { Tally } from "../engine/tally.ts";
import { recoverOnBench } from "../recovery/workbench.ts";
import { TestCluster } from "../testing/test-cluster.ts";
import type { Ending } from "./call.ts";

const SETTINGS = { requestTimeoutMs: 2000, quorum: "majority" } as const;
/** Long enough to be cut off, and for the next check of the streams. */
const LONG_MS = 6000;
/** The server that the clients call. */
const AT = 2;
const name = utf8Encode("job");
const WATCH = { requestUnion: { case: "createRequest", value: { key: name } } } as const;
const STALE_READ = { key: name, serializable: true };
const { OK, UNAVAILABLE, DEADLINE_EXCEEDED } = GRPC_STATUS;

type Heard = { messages: number; ending?: Ending };

function begin<In extends DescMessage>(
  cluster: TestCluster,
  method: DescMethod & { readonly input: In },
  fields: MessageInitShape<In>,
  metadata: Metadata = [],
): Heard {
  const heard: Heard = { messages: 0 };
  const call = present(cluster.machine(AT).port, "the server listens").begin(pathOf(method), {
    caller: callerOf({ remoteAddress: "127.0.0.1", remotePort: 1 }),
    metadata,
    deadlineMs: undefined,
    windowBytes: 2 ** 20,
    onMessage: () => heard.messages++,
    onEnd: (ending) => Object.assign(heard, { ending }),
  });
  call.request(encode<In>(method.input, fields));
  return heard;
}

/** Undefined for a call that goes on. */
async function statusesOf(cluster: TestCluster, calls: readonly Heard[], afterMs = 100): Promise<ReadonlyArray<number | undefined>> {
  await cluster.run(afterMs);
  return calls.map(({ ending }) => ending?.status);
}

/** One of each kind of call that lasts, by a client that would not repeat it. */
async function openStreams(cluster: TestCluster): Promise<readonly Heard[]> {
  const grants = [1n, 2n, 3n].map((ID) => begin(cluster, Lease.method.leaseGrant, { ID, TTL: 600n }));
  deepEqual(await statusesOf(cluster, grants), [OK, OK, OK]);
  deepEqual(await statusesOf(cluster, [begin(cluster, Lock.method.lock, { name, lease: 1n })]), [OK]);
  const streams = [
    begin(cluster, Watch.method.watch, WATCH),
    begin(cluster, Lease.method.leaseKeepAlive, { ID: 1n }),
    begin(cluster, Election.method.observe, { name }),
    begin(cluster, Lock.method.lock, { name, lease: 2n }),
    begin(cluster, Election.method.campaign, { name, lease: 3n }),
  ];
  deepEqual(await statusesOf(cluster, streams, 1500), OPEN);
  return streams;
}

const OPEN = Array(5).fill(undefined);
const ENDED = Array(5).fill(UNAVAILABLE);

/** Server 0 comes back as the only member of a new lineage. */
async function forceNewCluster(cluster: TestCluster): Promise<void> {
  cluster.kill(0);
  const from = new Map([["/old", present(cluster.disk(0).copy().get(DIRECTORY), "it has a directory")]]);
  const task = { from, address: present(cluster.addresses[0], "it has one"), segmentBytes: 2 ** 20, isAlone: true };
  const made = await recoverOnBench({ engine: cluster.engine, tally: new Tally(), prng: seedPrng(1) }, task);
  cluster.disk(0).place(DIRECTORY, present(made.kind === "made" ? made.files : null, "the directory is whole"));
  cluster.unchecked.add(0);
  await cluster.start(0);
}

async function assertRefuses(cluster: TestCluster, reason: RegExp): Promise<void> {
  const calls = [begin(cluster, Watch.method.watch, WATCH), begin(cluster, KV.method.range, STALE_READ)];
  deepEqual(await statusesOf(cluster, calls), [UNAVAILABLE, UNAVAILABLE]);
  for (const { messages, ending } of calls) {
    equal(messages, 0);
    match(String(metadataGet(ending?.trailers ?? [], "synod-detail")), reason);
  }
}

async function assertServes(cluster: TestCluster): Promise<void> {
  const watch = begin(cluster, Watch.method.watch, WATCH);
  const calls = [watch, begin(cluster, KV.method.put, { key: name }), begin(cluster, KV.method.range, STALE_READ)];
  deepEqual([await statusesOf(cluster, calls, 500), watch.messages], [[undefined, OK, OK], 2]);
}

test("a server without a quorum that hears a newer lineage ends every stream, and serves again once it has a quorum", async () => {
  const cluster = await TestCluster.started(3, SETTINGS);
  const streams = await openStreams(cluster);
  cluster.kill(0);
  cluster.kill(1);
  deepEqual(await statusesOf(cluster, streams, LONG_MS), OPEN);
  await forceNewCluster(cluster);
  deepEqual(await statusesOf(cluster, streams, LONG_MS), ENDED);
  await assertRefuses(cluster, /from before a forced recovery/);
  // Go's client repeats a login or a write only after these errors, and then at its next server.
  const go: Metadata = [["client-api-version", "3.7"]];
  const ofGo = [begin(cluster, Auth.method.authenticate, {}, go), begin(cluster, KV.method.put, { key: name }, go)];
  deepEqual(await statusesOf(cluster, ofGo), [UNAVAILABLE, DEADLINE_EXCEEDED]);
  equal(ofGo[0]?.ending?.text, "there is no connection available");

  await cluster.start(1);
  await cluster.until(() => cluster.server(AT).coordinator !== null);
  await assertServes(cluster);
});

test("a server that starts left behind answers no read, until the newer lineage falls silent", async () => {
  const cluster = await TestCluster.started(3, SETTINGS);
  await openStreams(cluster);
  cluster.kill(1);
  cluster.kill(AT);
  await forceNewCluster(cluster);
  await cluster.start(AT);
  await cluster.run(1000);
  deepEqual(await statusesOf(cluster, [begin(cluster, KV.method.range, STALE_READ)], LONG_MS), [UNAVAILABLE]);
  await assertRefuses(cluster, /from before a forced recovery/);
  cluster.kill(0);
  await cluster.run(LONG_MS);
  deepEqual(await statusesOf(cluster, [begin(cluster, KV.method.range, STALE_READ)]), [OK]);
});

test("a cluster with its own quorum keeps its streams beside a newer lineage, also through a restart and without a coordinator", async () => {
  const cluster = await TestCluster.started(3, SETTINGS);
  const streams = await openStreams(cluster);
  await forceNewCluster(cluster);
  deepEqual(await statusesOf(cluster, streams, LONG_MS), OPEN);
  match(cluster.server(AT).status().warnings.join(), /from before a forced recovery/);
  cluster.kill(1);
  await cluster.run(1000);
  await cluster.start(1);
  deepEqual(await statusesOf(cluster, streams, LONG_MS), OPEN);
  await assertServes(cluster);

  cluster.lose = (_from, _to, { kind }) => kind === "prepare";
  cluster.kill(1);
  await cluster.run(1000);
  await cluster.start(1);
  deepEqual([await statusesOf(cluster, streams, LONG_MS), cluster.server(AT).knowledge.isCutOff], [OPEN, true]);
});

test("a server whose disk has promised the last round ends every stream", async () => {
  const cluster = await TestCluster.started(3, SETTINGS);
  const streams = await openStreams(cluster);
  cluster.unchecked.add(AT);
  cluster.lose = (from) => from === cluster.addresses[AT]; // the others would refuse its round, which the simulator takes for a bug
  const state = cluster.server(AT).replicaState;
  state.durable.promised = ballot(Number.MAX_SAFE_INTEGER, state.durable.replica);
  Object.assign(state, { highestRound: Number.MAX_SAFE_INTEGER });
  deepEqual(await statusesOf(cluster, streams, LONG_MS), ENDED);
  await assertRefuses(cluster, /which elections never reach/);
});

test("founders at addresses that another cluster claims end every stream, and serve again once that is stopped", async () => {
  const cluster = await TestCluster.started(3, SETTINGS);
  cluster.lose = (from, to) => [from, to].some((address) => address === cluster.addresses[0]);
  for (const founder of [1, AT]) {
    cluster.unchecked.add(founder);
    cluster.machine(founder).empty();
    cluster.reconfigure(founder, { replicas: cluster.addresses.slice(1) });
    await cluster.start(founder);
  }
  await cluster.until(() => cluster.server(AT).knowledge.has("caught-up"));
  const streams = await openStreams(cluster);
  cluster.lose = () => false;
  deepEqual(await statusesOf(cluster, streams, LONG_MS), ENDED);
  await assertRefuses(cluster, /belongs to another cluster/);
  cluster.kill(0);
  await cluster.until(() => cluster.server(AT).coordinator !== null);
  await assertServes(cluster);
});
