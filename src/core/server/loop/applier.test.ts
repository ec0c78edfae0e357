/** How much is applied in one turn of the event loop, with a real state machine and turns that the test ends by hand. */
import { deepEqual, equal, match, ok } from "node:assert/strict";
import { test } from "node:test";
import { type Batch, commandsBatch } from "../../../paxos/terms/batch.ts";
import { slot } from "../../../paxos/terms/ids.ts";
import { NO_SESSION } from "../../kv/model.ts";
import { BatchBuilder } from "../../kv/operations/batch.ts";
import { encodeCommand, encodePlainPut } from "../../kv/operations/command.ts";
import { Store } from "../../kv/store.ts";
import { SILENT_LOGGER } from "../terms/logger.ts";
import { Applier, TURN_UNITS } from "./applier.ts";

const LOG = 400;
const VALUE = new Uint8Array(4096);

/** One put, too small for more than a small part of a turn. */
function batchOf(n: number): Batch {
  const builder = new BatchBuilder();
  builder.add(NO_SESSION, 0, 0, encodePlainPut(Uint8Array.of(n % 256), VALUE));
  return commandsBatch(builder.finish());
}

function harness() {
  const watches = { areBehind: false };
  const applied: number[] = [];
  const unreadable: string[] = [];
  const later: (() => void)[] = [];
  const applier = new Applier({
    store: Store.empty(),
    sink: { onReply: () => {} },
    onApplied: (at) => {
      applied.push(at);
      return 0;
    },
    isHeld: () => watches.areBehind,
    onUnreadable: (text) => unreadable.push(text),
    log: SILENT_LOGGER,
    life: { endOfTurn: (work) => later.push(work) },
  });
  let next = 1;
  const add = (count: number): void => {
    for (const end = next + count; next < end; next++) {
      applier.add(slot(next), batchOf(next));
    }
  };
  return { applied, unreadable, later, applier, add, watches };
}

test("a log that is replayed at once takes as many turns as it needs, in order", () => {
  const { applied, later, applier, add } = harness();
  add(LOG);
  const perTurn = applied.length;
  ok(perTurn > 1 && perTurn <= TURN_UNITS / 16, `${perTurn} batches in the first turn`);
  let turns = 1;
  for (let resume = later.shift(); resume !== undefined; resume = later.shift()) {
    equal(later.length, 0, "one callback is under way at a time");
    resume();
    turns++;
    ok(applied.length <= turns * perTurn);
  }
  deepEqual(
    applied,
    Array.from({ length: LOG }, (_, i) => i + 1),
  );
  equal(applier.backlog, 0);
});

test("the budget is the turn's, and whole again in the next", () => {
  const { applied, later, applier, add } = harness();
  add(LOG);
  const perTurn = applied.length;
  const second = harness();
  second.add(perTurn - 1);
  second.applier.endTurn();
  second.add(perTurn);
  equal(second.applied.length, 2 * perTurn - 1);
  equal(second.later.length, 0);
  second.add(1);
  equal(second.applied.length, 2 * perTurn - 1);
  equal(second.later.length, 1);
  equal(later.length, 1);
  equal(applier.backlog, LOG - perTurn);
});

test("while watchers have yet to hear of the last batch the next one waits", () => {
  const { applied, later, add, watches } = harness();
  add(1);
  watches.areBehind = true;
  add(2);
  later.shift()?.();
  deepEqual(applied, [1]);
  watches.areBehind = false;
  later.shift()?.();
  deepEqual(applied, [1, 2, 3]);
});

test("at level 9, as in the release of that level, commands that cannot be read do nothing, and neither do those behind them in their batch", () => {
  const { applied, applier } = harness();
  const builder = new BatchBuilder();
  builder.add(NO_SESSION, 0, 0, encodePlainPut(Uint8Array.of(1), Uint8Array.of(1)));
  builder.add(NO_SESSION, 1, 0, Uint8Array.of(99));
  builder.add(NO_SESSION, 2, 0, encodePlainPut(Uint8Array.of(2), Uint8Array.of(2)));
  applier.add(slot(1), commandsBatch(builder.finish()), 9);
  applier.add(slot(2), commandsBatch(Uint8Array.of(77, 1, 2)), 9);
  applier.add(slot(3), batchOf(3), 9);
  deepEqual(applied, [1, 2, 3]);
  deepEqual(
    [1, 2, 3].map((key) => applier.store.get(Uint8Array.of(key)) !== undefined),
    [true, false, true],
  );
});

test("from level 10 on, a server skips no command that it cannot read: it says so, and applies nothing more", () => {
  const { applied, unreadable, applier } = harness();
  const builder = new BatchBuilder();
  builder.add(NO_SESSION, 0, 0, Uint8Array.of(99));
  applier.add(slot(1), batchOf(1), 10);
  applier.add(slot(2), commandsBatch(builder.finish()), 10);
  applier.add(slot(3), batchOf(3), 10);
  deepEqual([applied, unreadable.length], [[1], 1]);
  match(unreadable.join(), /^Slot 2 holds a command that this server cannot read .* Start it with the version that the other servers run/);
});

test("each slot is applied under the limits of its own level", () => {
  const { applier } = harness();
  const keys = Array.from({ length: 200 }, (_, i) => Uint8Array.of(i));
  const success = keys.map((key) => ({ kind: "put", key, value: key }) as const);
  const builder = new BatchBuilder();
  builder.add(NO_SESSION, 0, 0, encodeCommand({ kind: "txn", compares: [], success, failure: [] }));
  const batch = commandsBatch(builder.finish());
  applier.add(slot(1), batch, 9);
  equal(applier.store.stats().keys, 0);
  applier.add(slot(2), batch, 10);
  equal(applier.store.stats().keys, 200);
});
