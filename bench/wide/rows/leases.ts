/** Leases, and the locks and elections that rest on them. */
import assert from "node:assert/strict";
import { Election } from "../../../src/api/gen/etcd/election_pb.ts";
import { Lock } from "../../../src/api/gen/etcd/lock_pb.ts";
import { KV, Lease } from "../../../src/api/gen/etcd/rpc_pb.ts";
import { eachOf, pause } from "../../../test/support/wait.ts";
import { checkBytes, countUnder, putAll, rising } from "../pairs.ts";
import { BOTH, casesOf, inTurn, MANY, type Operation, type Place, type Prepared, type Scene, times } from "../row.ts";

const { leaseGrant, leaseRevoke, leaseKeepAlive, leaseTimeToLive, leaseLeases } = Lease.method;
const TTL = 3600n;
/** etcd makes no lease shorter. */
const SHORTEST_TTL = 2n;
/** Above the ids of `grantAll`. */
const OWN_ID = 2 ** 40;

/** Grants 500 leases, and returns their ids. */
export async function grantAll({ grpc, input }: Place): Promise<readonly bigint[]> {
  const ids = times(input.sized(500), (at) => BigInt(at * 2 ** 20 + 1 + input.below(2 ** 20 - 1)));
  await eachOf(ids, 256, async (ID) => void (await grpc.call(leaseGrant, { ID, TTL })));
  return ids;
}

const GRANTED: Scene<readonly bigint[]> = { fill: grantAll };

/** Renews each lease on one stream. */
export async function renewAll({ api, atEnd }: Place, ids: readonly bigint[]): Promise<Operation> {
  const stream = api.open(leaseKeepAlive, { ID: ids[0] ?? 0n });
  atEnd(stream.close);
  await stream.answers.next();
  const requests = ids.map((ID) => api.encode(leaseKeepAlive, { ID }));
  return async () => {
    requests.forEach(stream.send);
    for (const id of ids) {
      const answer = await stream.answers.next();
      assert.ok(answer.ID === id && answer.TTL === TTL, "a lease was not renewed");
    }
  };
}

/** Renews one lease by a call of its own. */
function renewOnce({ api, input }: Place, ids: readonly bigint[]): Operation {
  const chosen = times(256, () => input.pick(ids));
  return inTurn(chosen.map((ID) => api.read(leaseKeepAlive, { ID }, (answer) => assert.deepEqual([answer.ID, answer.TTL], [ID, TTL]))));
}

function timeToLive({ api, input }: Place, ids: readonly bigint[]): Operation {
  const ask = (ID: bigint): Operation =>
    api.read(leaseTimeToLive, { ID }, (answer) => assert.ok(answer.ID === ID && answer.grantedTTL === TTL && answer.TTL > 0n, "the TTL"));
  return inTurn(times(64, () => ask(input.pick(ids))));
}

async function timeToLiveWithKeys(place: Place, ids: readonly bigint[]): Promise<Operation> {
  const { api, input, prefix } = place;
  const [ID, keys] = [input.pick(ids), input.keys(prefix, input.sized(200))];
  await putAll(place, keys, Number(ID));
  return api.read(leaseTimeToLive, { ID, keys: true }, (answer) => {
    checkBytes(Buffer.concat(answer.keys.sort(Buffer.compare)), Buffer.concat(keys), "the list of keys");
  });
}

function list({ api }: Place, ids: readonly bigint[]): Operation {
  return api.read(leaseLeases, {}, ({ leases }) => {
    const listed = new Set(leases.map(({ ID }) => ID));
    assert.ok(leases.length === ids.length && ids.every((id) => listed.has(id)), "the list of leases");
  });
}

export function grantAndRevoke({ api }: Place): Operation {
  return async () => {
    const granted = await api.call(leaseGrant, { TTL });
    assert.equal(granted.TTL, TTL, "the TTL");
    await api.call(leaseRevoke, { ID: granted.ID });
  };
}

function revokeWithKeys(place: Place): Prepared {
  const { api, grpc, input, prefix } = place;
  const keys = input.keys(prefix, input.sized(2000));
  const ID = BigInt(OWN_ID);
  const checkGone = async (): Promise<void> => assert.equal(await countUnder(place), 0, "keys outlived their lease");
  place.atEnd(checkGone);
  return {
    before: async () => {
      await checkGone();
      await grpc.call(leaseGrant, { ID, TTL });
      await putAll(place, keys, OWN_ID);
    },
    run: () => api.call(leaseRevoke, { ID }),
  };
}

/** Each contender takes the lock and gives it back. No two may hold it at once. */
export function locks({ api, input, prefix }: Place, ids: readonly bigint[]): Operation {
  const name = Buffer.from(prefix);
  let holder = 0n;
  const contend = async (lease: bigint): Promise<void> => {
    const { key } = await api.call(Lock.method.lock, { name, lease });
    assert.equal(holder, 0n, "two hold the lock");
    holder = lease;
    await new Promise(setImmediate);
    holder = 0n;
    await api.call(Lock.method.unlock, { key });
  };
  return () => Promise.all(ids.slice(0, 10 * input.scale).map(contend));
}

/** Each candidate wins once, and resigns. They must win in the order in which they stood. */
function elections({ api, input, prefix }: Place, ids: readonly bigint[]): Operation {
  const name = Buffer.from(prefix);
  let last = 0n;
  const stand = async (lease: bigint): Promise<void> => {
    const { leader } = await api.call(Election.method.campaign, { name, lease, value: input.value() });
    assert.ok(leader !== undefined && leader.lease === lease && leader.rev > last, "the order of leaders");
    last = leader.rev;
    await api.call(Election.method.resign, { leader });
  };
  return () => Promise.all(ids.slice(0, 10 * input.scale).map(stand));
}

/** The leader proclaims a value, which ten observers see and `Leader` returns. */
async function proclaim({ api, input, prefix, atEnd }: Place, [lease = 0n]: readonly bigint[]): Promise<Operation> {
  const name = Buffer.from(prefix);
  const { leader } = await api.call(Election.method.campaign, { name, lease, value: input.value() });
  const observers = times(input.sized(10), () => api.open(Election.method.observe, { name }));
  for (const observer of observers) {
    atEnd(observer.close);
    await observer.answers.next();
  }
  const write = rising();
  return async () => {
    const value = input.value();
    await write(api.prepare(Election.method.proclaim, { ...(leader && { leader }), value }));
    const seen = await Promise.all([api.call(Election.method.leader, { name }), ...observers.map(({ answers }) => answers.next())]);
    for (const { kv } of seen) {
      checkBytes(kv?.value, value, "the leader's value");
    }
  };
}

/** Grants 200 leases with a key each, and waits until they have run out. The servers idle for most of that time. */
function expiry(place: Place): Operation {
  const { api, input, prefix } = place;
  const keys = input.keys(prefix, input.sized(200));
  return async () => {
    await eachOf(keys, 256, async (key) => {
      const { ID: lease } = await api.call(leaseGrant, { TTL: SHORTEST_TTL });
      await api.call(KV.method.put, { key, lease });
    });
    await pause(Number(SHORTEST_TTL) * 1000);
    while ((await countUnder(place)) > 0) {
      await pause(100);
    }
  };
}

export const LEASES = casesOf(GRANTED, [
  { name: "lease/renew-all", work: renewAll },
  { name: "lease/renew", via: ["json"], width: MANY, work: renewOnce },
  { name: "lease/time-to-live", via: BOTH, width: MANY, work: timeToLive },
  { name: "lease/time-to-live-keys", width: 4, work: timeToLiveWithKeys },
  { name: "lease/list", via: BOTH, work: list },
  { name: "lease/grant-and-revoke", via: BOTH, width: MANY, work: grantAndRevoke },
  { name: "lease/revoke-2000-keys", work: revokeWithKeys },
  { name: "lock/lock", via: BOTH, work: locks },
  { name: "lock/election", via: BOTH, work: elections },
  { name: "lock/proclaim", work: proclaim },
  { name: "lease/expiry", isOnce: true, work: expiry },
]);
