/** Beats and the ages of leases in the state machine: what changes them, and that hashes and snapshots hold them. */
import { deepEqual, equal, throws } from "node:assert/strict";
import { test } from "node:test";
import { present } from "../../../base/assert.ts";
import { MalformedBytes } from "../../../base/bytes.ts";
import type { KvStore } from "../kv-store.ts";
import { leaseId } from "../model.ts";
import type { Command } from "../operations/command.ts";
import { Store } from "../store.ts";
import { chunksOf, restoreFrom, run } from "../testing/kit.ts";

const LEVEL = 11;
const grant = (id: bigint): Command => ({ kind: "grantLease", lease: leaseId(id), ttlSeconds: 300 });
const renew = (id: bigint): Command => ({ kind: "renewLease", lease: leaseId(id) });
const beat = (number: number): Command => ({ kind: "beat", number });
const agesOf = ({ leases }: KvStore): number[] => [1n, 2n].map((id) => leases.ageOf(present(leases.get(leaseId(id)), "it lives")));

function after(commands: readonly Command[], store: KvStore = Store.empty()): KvStore {
  for (const command of commands) {
    equal(run(store, command, LEVEL).revision, 1, "no revision is made");
  }
  return store;
}

test("a beat counts once and in its turn; a grant and a renewal set the age to 0", () => {
  const store = after([grant(1n), beat(1), beat(1), beat(3), grant(2n), beat(2), beat(1)]);
  deepEqual(agesOf(store), [2, 1]);
  deepEqual(agesOf(after([renew(1n), renew(1n), renew(9n)], store)), [0, 1]);
  deepEqual(agesOf(after([{ kind: "setAlarm", member: 1n, isRaised: true }, beat(3), renew(2n)], store)), [1, 0], "also under NOSPACE");
});

test("level 10 knows neither command", () => {
  for (const command of [beat(1), renew(1n)]) {
    throws(() => run(Store.empty(), command, 10), MalformedBytes);
  }
});

test("the hash tells the count of beats, and which lease was renewed", () => {
  const hashes = [[], [beat(1)], [beat(1), renew(1n)], [beat(1), renew(2n)], [beat(1), beat(2)]].map((more) =>
    after([grant(1n), grant(2n), ...more]).stateHash(),
  );
  equal(new Set(hashes).size, hashes.length);
});

test("a snapshot has the ages of its moment, whatever happens while it is written", () => {
  const store = after([grant(1n), beat(1), grant(2n), beat(2), beat(3)]);
  const view = store.openReadView();
  after([renew(1n), beat(4), renew(1n), { kind: "revokeLease", lease: leaseId(2n) }], store);
  const copy = restoreFrom(chunksOf(view));
  deepEqual([agesOf(copy), copy.leases.beats, copy.stateHash()], [[3, 2], 3, view.stateHash]);
  equal(restoreFrom(chunksOf(store.openReadView())).stateHash(), store.stateHash());
});
