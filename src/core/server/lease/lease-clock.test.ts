/** The lease clock by hand: when leases become overdue, what renewals, stalls and take-overs change, and how little work a tick does. */
import { deepEqual, equal, ok } from "node:assert/strict";
import { test } from "node:test";
import type { KvStore } from "../../kv/kv-store.ts";
import type { Lease } from "../../kv/leases/lease-table.ts";
import { leaseId } from "../../kv/model.ts";
import { Store } from "../../kv/store.ts";
import { DEAF, payloadOf, run } from "../../kv/testing/kit.ts";
import { END_AGAIN_MS, END_LATE_MS, ENDS_OPEN_MAX, LeaseClock } from "./lease-clock.ts";

const PING_MS = 100;
const TICK_MS = 25;
/** An End may be proposed this much later than the earliest moment: the width of a bucket and a tick. */
const BUCKET_MS = 250 + TICK_MS;

class World {
  readonly store: KvStore = Store.empty();
  now = 0;
  ends = this.start();

  start(): LeaseClock {
    return new LeaseClock(this.store.leases, { nowMicros: () => this.now * 1000 }, PING_MS);
  }

  grant(id: number, ttlSeconds: number): Lease {
    run(this.store, { kind: "grantLease", lease: leaseId(BigInt(id)), ttlSeconds });
    return this.lease(id);
  }

  lease(id: number): Lease {
    const lease = this.store.leases.get(leaseId(BigInt(id)));
    ok(lease !== undefined);
    return lease;
  }

  /** Ticks for `millis`; returns the ids of the leases whose End is due meanwhile, each with its time. They end, unless `loses`. */
  run(millis: number, loses = false): (readonly [id: number, at: number])[] {
    const due: (readonly [number, number])[] = [];
    for (const end = this.now + millis; this.now < end;) {
      this.now += TICK_MS;
      this.ends.tick();
      for (const { id } of this.ends.takeOverdue()) {
        due.push([Number(id), this.now]);
        if (!loses) {
          run(this.store, { kind: "revokeLease", lease: id });
        }
      }
    }
    return due;
  }
}

/** Checks that each lease was due no earlier than `from` says, and not much later. */
function isOnTime(due: readonly (readonly [id: number, at: number])[], from: Readonly<Record<number, number>>): void {
  deepEqual(due.map(([id]) => id).sort(), Object.keys(from).map(Number).sort());
  for (const [id, at] of due) {
    const earliest = from[id] ?? 0;
    ok(at >= earliest && at <= earliest + BUCKET_MS, `lease ${id} at ${at}, not ${earliest}`);
  }
}

test("a lease is due half a second and 2.5 % after its time, counted from the last renewal", () => {
  const world = new World();
  const renewed = world.grant(1, 10);
  world.grant(2, 10);
  world.grant(3, 200);
  isOnTime(world.run(7000), {});
  equal(world.ends.secondsLeft(renewed), 3);
  ok(world.ends.renew(renewed));
  isOnTime(world.run(300_000), { 1: 17_000 + 250 + END_LATE_MS, 2: 10_000 + 250 + END_LATE_MS, 3: 200_000 + 5000 + END_LATE_MS });
});

test("an overdue lease is renewed until its End is proposed, and not after", () => {
  const world = new World();
  const lease = world.grant(1, 2);
  for (; world.now < 3000; world.now += TICK_MS) {
    world.ends.tick(); // overdue, and nobody asks for it
  }
  ok(world.ends.renew(lease));
  deepEqual(world.ends.takeOverdue(), []);
  equal(world.run(3000, true).length, 1);
  equal(world.ends.renew(lease), false);
  equal(world.ends.secondsLeft(lease), undefined);
  deepEqual(world.run(END_AGAIN_MS - 1000, true), []);
  equal(world.run(1000, true).length, 1, "an End that may be lost is proposed again");
  world.ends.voidEnds();
  ok(world.ends.renew(lease), "a new take-over has made the Ends void");
});

test("a stall counts as two pingMs, however long it was", () => {
  const world = new World();
  const lease = world.grant(1, 2);
  world.run(1000);
  for (let stall = 0; stall < 5; stall++) {
    world.now += 60_000;
    equal(world.ends.secondsLeft(lease), 0);
    world.ends.tick();
    deepEqual(world.ends.takeOverdue(), []);
  }
  const resumed = world.now;
  isOnTime(world.run(5000), { 1: resumed + 2000 + 50 + END_LATE_MS - 1000 - 5 * 2 * PING_MS });
});

test("each coordinator begins anew, with leases of before and those granted while it takes them up", () => {
  const world = new World();
  world.grant(1, 10);
  world.run(9000);
  world.ends.stop();
  world.ends = world.start();
  world.grant(2, 10);
  isOnTime(world.run(20_000), { 1: 19_000 + 250 + END_LATE_MS, 2: 19_000 + 250 + END_LATE_MS });
});

test("a lease that was revoked leaves nothing behind, and a new one of its id has its own time", () => {
  const world = new World();
  world.grant(1, 2);
  run(world.store, { kind: "revokeLease", lease: leaseId(1n) });
  world.run(1000);
  world.grant(1, 5);
  isOnTime(world.run(10_000), { 1: 6000 + 125 + END_LATE_MS });
});

test("twenty thousand leases at once end in small batches", () => {
  const world = new World();
  const count = 20_000;
  const grants = Array.from({ length: count }, (_, at) => {
    const command = { kind: "grantLease", lease: leaseId(BigInt(at + 1)), ttlSeconds: 2 } as const;
    return { session: 0, seq: at, firstUnacked: 0, command };
  });
  world.store.applyBatch(1, payloadOf(grants), DEAF);
  world.ends.stop();
  world.ends = world.start();
  let ended = 0;
  while (ended < count) {
    const due = world.run(TICK_MS);
    ok(due.length <= ENDS_OPEN_MAX);
    ended += due.length;
    ok(world.now < 10_000);
  }
  equal(world.store.leases.size, 0);
});
