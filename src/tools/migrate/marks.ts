/**
 * How members learn that all have passed their checks, with the same secret, before one of them raises the fence. Each grants an empty
 * lease with an id that the others can work out. Unlike a key, that makes no revision and wakes no watcher.
 */
import { createHash } from "node:crypto";
import type { Caller } from "../../client/calls/caller.ts";
import { hasCode } from "../../client/checks.ts";
import { Lease } from "../../client/wire/etcd.ts";
import { warn } from "../../terminal/output/print.ts";
import type { Peer, Roster } from "./task.ts";

/** How long a check counts. */
const MARK_SECONDS = 3600;
/** The low bits of an id tell what the members must share. The other 47 tell the member. */
const SHARED_BITS = 16n;

type Cluster = { readonly clusterId: bigint | string; readonly peers: ReadonlyArray<Pick<Peer, "address">> };

function markOf(clusterId: Cluster["clusterId"], address: string, shared = ""): bigint {
  const hash = (text: string): bigint => createHash("sha256").update(text).digest().readBigUInt64BE();
  return (
    BigInt.asUintN(63, hash(`synod migrate ${clusterId} ${address}`) << SHARED_BITS) | BigInt.asUintN(Number(SHARED_BITS), hash(shared))
  );
}

/** The marks that these members have set. */
export async function marksOf(caller: Caller, { clusterId, peers }: Cluster): Promise<readonly bigint[]> {
  const members = peers.map(({ address }) => markOf(clusterId, address) >> SHARED_BITS);
  return (await caller.read(Lease.leases, {})).leases.map(({ id }) => id).filter((id) => members.includes(id >> SHARED_BITS));
}

export async function clearMarks(caller: Caller, cluster: Cluster): Promise<void> {
  for (const id of await marksOf(caller, cluster)) {
    await caller.writeIdempotent(Lease.revoke, { id }).catch((error: unknown) => hasCode(error, "lost") || Promise.reject(error));
  }
}

export async function setMark(caller: Caller, { clusterId, own }: Roster, shared: string): Promise<void> {
  await caller.writeOnce(Lease.grant, { id: markOf(clusterId, own.address, shared), ttl: MARK_SECONDS });
}

/** The names of the members without a mark for `shared`. */
export async function unchecked(caller: Caller, roster: Roster, shared: string): Promise<readonly string[]> {
  const marks = await marksOf(caller, roster);
  return roster.peers.flatMap(({ name, address }) => {
    const expected = markOf(roster.clusterId, address, shared);
    const found = marks.find((id) => id >> SHARED_BITS === expected >> SHARED_BITS);
    if (found !== undefined && found !== expected) {
      warn(`${name} was checked with another secret, other TLS between members, or other users. All members need the same.`);
    }
    return found === expected ? [] : name;
  });
}
