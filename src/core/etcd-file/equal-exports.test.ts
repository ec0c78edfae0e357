/**
 * Servers that have applied the same commands export the same bytes, in etcd's format and in Synod's. Over seeded random commands, one
 * store never frees a version, one frees and reuses them at once, and one is loaded from its own snapshot now and then.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { nextChance, nextInt, type Prng, seedPrng } from "../../base/prng.ts";
import { SEED, sized } from "../../base/testing/run-settings.ts";
import { OPERATOR } from "../kv/auth/model.ts";
import type { KvStore } from "../kv/kv-store.ts";
import { leaseId } from "../kv/model.ts";
import type { Command } from "../kv/operations/command.ts";
import { Store } from "../kv/store.ts";
import { randomCommand } from "../kv/testing/generate.ts";
import { bytes, chunksOf, restoreFrom, run } from "../kv/testing/kit.ts";
import { randomChange, runAs } from "../kv/testing/users.ts";
import { fileOf } from "./testing/files.ts";

const SEEDS = sized({ short: 4, full: 100 });
const COMMANDS = 300;

const restarted = (store: KvStore): KvStore => restoreFrom(chunksOf(store.openReadView()));

function assertEqualExports(one: KvStore, other: KvStore, where: string): void {
  const snapshotOf = (store: KvStore): Buffer => Buffer.concat(chunksOf(store.openReadView()));
  assert.ok(Buffer.compare(fileOf(one), fileOf(other)) === 0, `etcd's files differ ${where}`);
  assert.ok(snapshotOf(one).equals(snapshotOf(other)), `Synod's snapshots differ ${where}`);
}

test("the compacted writes of one transaction are exported alike before and after a restart", () => {
  const store = Store.empty();
  const success = ["c", "a", "b"].map((key) => ({ kind: "put", key: bytes(key), value: bytes("v") }) as const);
  run(store, { kind: "txn", compares: [], success, failure: [] });
  run(store, { kind: "put", key: bytes("later"), value: bytes("v") });
  run(store, { kind: "compact", revision: store.revision });
  assertEqualExports(store, restarted(store), "after a restart");
});

/** `randomCommand`, and what that leaves out. */
function anyCommand(prng: Prng, store: KvStore): Command {
  const dice = nextInt(prng, 0, 100);
  if (dice < 15) {
    return { kind: "auth", change: randomChange(prng, [...store.auth.users.values()]) };
  }
  if (dice < 18) {
    return { kind: "beat", number: nextInt(prng, 1, 6) };
  }
  if (dice < 21) {
    return { kind: "grantLease", lease: leaseId(BigInt(nextInt(prng, -5, 0))), ttlSeconds: 600 };
  }
  if (dice < 24) {
    return { kind: "setAlarm", member: BigInt(nextInt(prng, 1, 4)), isRaised: nextChance(prng, 0.2) };
  }
  return randomCommand(prng, store.revision, store.appliedSlot);
}

test("stores with equal states export equal bytes, whatever their past", () => {
  for (let seed = SEED; seed < SEED + SEEDS; seed++) {
    const prng = seedPrng(seed);
    const [keeping, freeing] = [Store.empty(), Store.empty()];
    let loaded: KvStore = Store.empty();
    for (let count = 1; count <= COMMANDS; count++) {
      const command = anyCommand(prng, keeping);
      for (const store of [keeping, freeing, loaded]) {
        runAs(store, OPERATOR, command);
      }
      freeing.maintain(1e9);
      loaded.maintain(nextInt(prng, 0, 3));
      loaded = nextChance(prng, 0.05) ? restarted(loaded) : loaded;
      if (count % 20 === 0) {
        assertEqualExports(keeping, freeing, `with reused rows: seed ${seed}, command ${count}`);
        assertEqualExports(keeping, loaded, `after a restart: seed ${seed}, command ${count}`);
      }
    }
  }
});
