/** Three servers, which encrypt between them. The CPU time is that of all three. */
import assert from "node:assert/strict";
import { KV, Maintenance } from "../../../src/api/gen/etcd/rpc_pb.ts";
import type { Api } from "../api.ts";
import { type Pair, putAll } from "../pairs.ts";
import { casesOf, MANY, type Operation, type Place, type Scene } from "../row.ts";
import { grantAll, grantAndRevoke, locks, renewAll } from "./leases.ts";
import { gets, PREFIX } from "./ranges.ts";
import { putToWatcher } from "./watches.ts";
import { guardedUpdates, largePuts, smallPuts, txnPuts } from "./writes.ts";

const THREE: Scene<{ readonly pairs: readonly Pair[]; readonly leases: readonly bigint[] }> = {
  servers: 3,
  async fill(place) {
    return { pairs: await putAll(place, place.input.keys(PREFIX, place.input.sized(1000))), leases: await grantAll(place) };
  },
};

/** The same place, with a follower as the server that the row calls. */
function atFollower(place: Place): Place {
  return { ...place, api: place.connect(place.servers.endpoints.find((address) => address !== place.address)) };
}

/** Each server in turn becomes the leader, and takes a put. */
async function moveLeader({ servers, address, connect, prefix }: Place): Promise<Operation> {
  const apis = [address, ...servers.endpoints.filter((other) => other !== address)].map((one) => connect(one));
  return async (turn) => {
    const [from, to] = [apis[turn % apis.length], apis[(turn + 1) % apis.length]] as [Api, Api];
    const targetID = (await to.call(Maintenance.method.status, {})).header?.memberId ?? 0n;
    await from.call(Maintenance.method.moveLeader, { targetID });
    await to.call(KV.method.put, { key: Buffer.from(prefix) });
    assert.equal((await to.call(Maintenance.method.status, {})).leader, targetID, "the leader");
  };
}

export const THREE_SERVERS = casesOf(THREE, [
  { name: "three/put", width: MANY, work: smallPuts },
  { name: "three/put-at-follower", width: MANY, work: (place) => smallPuts(atFollower(place)) },
  { name: "three/put-one-client", work: smallPuts },
  { name: "three/get", width: MANY, work: (place, { pairs }) => gets(place, pairs) },
  { name: "three/get-at-follower", width: MANY, work: (place, { pairs }) => gets(atFollower(place), pairs) },
  { name: "three/watch-at-follower", width: MANY, work: (place) => putToWatcher(atFollower(place)) },
  { name: "three/renew-at-follower", work: (place, { leases }) => renewAll(atFollower(place), leases.slice(0, leases.length / 5)) },
  { name: "three/grant-and-revoke", width: MANY, work: grantAndRevoke },
  { name: "three/lock", work: (place, { leases }) => locks(place, leases) },
  { name: "three/txn-puts", width: MANY, work: txnPuts },
  { name: "three/guarded-update", width: MANY, length: 2, work: guardedUpdates },
  { name: "three/put-100KB", width: 4, length: 4, work: largePuts },
  { name: "three/move-leader", isFixed: true, isApart: true, work: moveLeader },
]);
