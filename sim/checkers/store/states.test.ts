/** The checks that compare a store with the log, and stores with each other, find each difference that is made on purpose. */
import { equal, throws } from "node:assert/strict";
import { test } from "node:test";
import type { Command } from "../../../src/core/kv/operations/command.ts";
import { Store } from "../../../src/core/kv/store.ts";
import type { Engine } from "../../engine/engine.ts";
import { checkEnd } from "./durability.ts";
import { type Execution, Replay } from "./replay.ts";
import { StateChecker } from "./states.ts";
import { cas, payloadOf, put, register, remove } from "./testing/log.ts";

const SILENT = { onReply: (): void => {} };

/** A store and a model that applied the same two slots. */
function pair(): { store: Store; replay: Replay; executions: Execution[] } {
  const store = Store.empty();
  const executions: Execution[] = [];
  const replay = new Replay((execution) => executions.push(execution));
  for (const [at, entries] of [
    [{ session: 0, seq: 0, command: register }],
    [
      { session: 1, seq: 1, command: put("k0", "a") },
      { session: 1, seq: 2, command: put("k1", "b") },
    ],
  ].entries()) {
    store.applyBatch(at + 1, payloadOf(entries), SILENT);
    replay.apply(at + 1, payloadOf(entries), at);
  }
  return { store, replay, executions };
}

test("a store that differs in value, version, keys, revision or sessions is found out", () => {
  const cases: readonly [RegExp, Command, Command][] = [
    [/n2 has k0 as x, version 2.*says k0 as c, version 2/, put("k0", "c"), put("k0", "x")],
    [/n2 has k0 as c, version 2.*says k0 as a, version 1/, put("k1", "c"), put("k0", "c")],
    [/keys 1 after slot 3; the log makes it 2/, put("k0", "c"), remove("k0")],
    [/revision 3 after slot 3; the log makes it 4/, put("k0", "c"), cas("k0", "q", "c")],
    [/sessions 2 after slot 3; the log makes it 1/, remove("k9"), register],
    [/compactedRevision 2 after/, remove("k9"), { kind: "compact", revision: 2 }],
  ];
  for (const [text, due, done] of cases) {
    const { store, replay } = pair();
    replay.apply(3, payloadOf([{ session: 1, seq: 3, command: due }]), 9);
    store.applyBatch(3, payloadOf([{ session: 1, seq: 3, command: done }]), SILENT);
    const final = { reads: [], keys: [], servers: [1] };
    throws(() => checkEnd(replay, final, () => store), text);
  }
});

test("the last reads must be there, and true", () => {
  const { store, replay } = pair();
  const read = (key: string, value: string | null) =>
    ({ client: 1, server: 0, key, input: { op: "get" }, start: 1, end: 2, outcome: "ok", output: { value, revision: 3 } }) as const;
  const final = { keys: ["k0", "k1", "k2"], servers: [0] };
  const all = [read("k0", "a"), read("k1", "b"), read("k2", null)];
  checkEnd(replay, { ...final, reads: all }, () => store);
  throws(() => checkEnd(replay, { ...final, reads: all.slice(1) }, () => store), /nobody could read k0 through n1/);
  throws(
    () => checkEnd(replay, { ...final, reads: [read("k0", null), ...all.slice(1)] }, () => store),
    /reads k0 = absent.*the log says a/,
  );
});

test("servers at one slot have one state", () => {
  const { store, replay } = pair();
  const { store: other } = pair();
  const errors: unknown[] = [];
  const machines = [{ server: { store } }, { server: null }, { server: { store: other } }];
  const engine = { now: 5, after: () => ({ cancel: () => {} }) } as unknown as Engine;
  const observed = { engine, machines, monitor: { fail: (error: unknown) => errors.push(error) } };
  const checker = new StateChecker(replay);
  checker.check(observed);
  equal(checker.comparisons, 1);
  const payload = payloadOf([{ session: 1, seq: 3, command: put("k0", "c") }]);
  store.applyBatch(3, payload, SILENT);
  other.applyBatch(3, payloadOf([{ session: 1, seq: 3, command: put("k0", "d") }]), SILENT);
  replay.apply(3, payload, 3);
  throws(() => checker.check(observed), /21: after slot 3 n3 has state .* and n1 had/);
  const alone = new StateChecker(replay);
  alone.check({ ...observed, machines: [{ server: { store } }] });
  const meta = { index: 3, stateHash: other.stateHash() } as never;
  throws(() => alone.stepped(7, 1, { kind: "snapshotTaken", meta, now: 0 }, []), /after slot 3 n2 has state/);
});
