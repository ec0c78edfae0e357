/** Checks that a store holds what an earlier build has acknowledged. */
import assert from "node:assert/strict";
import { KeyValueStore } from "../../src/api/gen/keyvaluestore_pb.ts";
import type { Caller } from "../../src/client/calls/caller.ts";
import { Lease } from "../../src/client/wire/etcd.ts";
import { methodOf } from "../../src/connect/admin-client.ts";
import { LEASE_TIMING } from "../../src/core/kv/leases/beats.ts";
import { BURST, bytesOf, checkQuotas, type ReadPair as Pair, pairsAt, SESSION_WRITE, textOf, type Written } from "./sample.ts";

/** Older sessions have no secret, so their tokens are refused after the upgrade. */
const FORMAT_OF_LASTING_SESSIONS = 5;

/** The store as of `revision`, by the rules of etcd. */
export function expectedAt({ writes }: Written, revision = Number.POSITIVE_INFINITY): readonly Pair[] {
  const pairs = new Map<string, Pair>();
  for (const { key, value, lease = "0", revision: modRevision } of writes.filter((write) => write.revision <= revision)) {
    const { createRevision = modRevision, version = 0 } = pairs.get(key) ?? {};
    value === undefined ? pairs.delete(key) : pairs.set(key, { key, value, lease, createRevision, modRevision, version: version + 1 });
  }
  return [...pairs.values()].sort((a, b) => (a.key < b.key ? -1 : 1));
}

export async function checkContents(caller: Caller, written: Written): Promise<void> {
  const pairs = await pairsAt(caller);
  const burst = pairs.filter(({ key }) => key.startsWith(BURST));
  assert.deepEqual(
    pairs.filter((pair) => !burst.includes(pair)),
    expectedAt(written),
  );
  assert.ok(burst.every(({ key, value }) => key === value));
  assert.deepEqual(
    written.burst.filter((key) => !burst.some((pair) => pair.key === key)),
    [],
  );
  for (const { revision } of written.writes.filter((write) => write.revision >= written.revisionFirst)) {
    assert.deepEqual(await pairsAt(caller, revision), expectedAt(written, revision), `revision ${revision}`);
  }
  if (written.hasQuotas === true) {
    await checkQuotas(caller, pairs);
  }
  assert.equal((await caller.read(Lease.leases, {})).leases.length, written.leases.length);
  for (const { id, ttl } of written.leases) {
    const { grantedTtl, ttl: left, keys } = await caller.read(Lease.timeToLive, { id: BigInt(id), keys: true });
    const expected = expectedAt(written).flatMap(({ key, lease }) => (lease === id ? key : []));
    assert.deepEqual({ grantedTtl, keys: keys.map(textOf).sort() }, { grantedTtl: ttl, keys: expected });
    if (written.hasBeats === true && id === written.leases[0]?.id) {
      assert.ok(left <= ttl - 2 * LEASE_TIMING.beatSeconds, `the lease has lost its age: ${left} of ${ttl} s`);
    }
  }
}

/** Repeats the write of the session, which a build of `format` has opened. */
export async function checkSession(caller: Caller, written: Written, format: number): Promise<void> {
  const again = caller.writeOnce(methodOf(KeyValueStore.method.compareAndSet), { ...SESSION_WRITE, session: bytesOf(written.session) });
  format >= FORMAT_OF_LASTING_SESSIONS ? assert.ok((await again).swapped) : await assert.rejects(again, { code: "invalid-argument" });
}
