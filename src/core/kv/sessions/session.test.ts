/** Sessions: what is executed once, what is answered from the cache, what is refused, and which session expires. Limits are made small. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { EMPTY_BYTES } from "../../../base/bytes.ts";
import { fc } from "../../../base/testing/fast-check.ts";
import { stampOf } from "../auth/rights.ts";
import type { KvStore } from "../kv-store.ts";
import { SESSION_OUTSTANDING_MAX, SESSIONS_MAX } from "../limits.ts";
import { sessionId } from "../model.ts";
import type { Command } from "../operations/command.ts";
import type { Reply } from "../operations/reply.ts";
import { Store } from "../store.ts";
import { bytes, chunksOf, DEAF, payloadOf, Recorder, type Request, restoreFrom, run, runIn } from "../testing/kit.ts";
import { idOf, manage, settingUp, signedPayload } from "../testing/users.ts";
import { SESSION_LIMITS, type SessionLimits } from "./session-table.ts";

const command = (key: string): Command => ({ kind: "put", key: bytes(key), value: bytes("v") });

function register(store: KvStore): number {
  const reply = run(store, { kind: "registerSession", nonce: 2n ** 64n - 1n, secret: EMPTY_BYTES });
  assert.ok(reply.kind === "registered" && reply.nonce === 2n ** 64n - 1n);
  return reply.session;
}

function ask(store: KvStore, session: number, seq: number, rest: { firstUnacked?: number; command?: Command } = {}): Reply {
  return runIn(store, { session, seq, firstUnacked: rest.firstUnacked ?? 0, command: rest.command ?? command("k") });
}

const kindOf = (reply: Reply): string => (reply.kind === "error" ? reply.error.kind : reply.kind);

test("a repeated request gets its first reply and is not executed again", () => {
  const store = Store.empty();
  const session = register(store);
  const commands: readonly Command[] = [
    command("a"),
    { kind: "put", key: bytes("a"), value: bytes("w"), prevKv: true },
    { kind: "deleteRange", key: bytes("a"), prevKv: true },
    { kind: "deleteRange", key: bytes("a") },
    { kind: "put", key: bytes(""), value: bytes("") },
    { kind: "put", key: bytes("x"), value: bytes(""), ignoreValue: true },
    { kind: "txn", compares: [{ result: "equal", key: bytes("q"), target: "mod", operand: 7n }], success: [], failure: [] },
    { kind: "registerSession", nonce: 5n, secret: EMPTY_BYTES },
    { kind: "compact", revision: 2 },
    { kind: "setQuota", bytes: 1 },
    { kind: "put", key: bytes("big"), value: bytes("over the quota") },
    { kind: "expireSessions", usedBelowSlot: 0 },
  ];
  const first = commands.map((one, seq) => ask(store, session, seq, { command: one }));
  const revision = store.revision;
  const again = commands.map((one, seq) => ask(store, session, seq, { command: one }));
  assert.deepEqual(again, first);
  assert.equal(store.revision, revision);
  assert.deepEqual(first.map(kindOf).slice(-3), ["quotaSet", "quota-exceeded", "sessionsExpired"]);
});

test("a session keeps its secret, in snapshots too; a session that is gone has none, nor has one that is not here yet", () => {
  const store = Store.empty();
  const secret = Uint8Array.of(1, 2, 3, 4, 5, 6, 7, 8);
  run(store, { kind: "registerSession", nonce: 0n, secret });
  register(store);
  register(store);
  run(store, { kind: "closeSession", session: sessionId(3) });
  for (const each of [store, restoreFrom(chunksOf(store.openReadView()))]) {
    assert.deepEqual(
      [1, 2, 3, 4].map((id) => each.sessionSecret(sessionId(id))),
      [secret, EMPTY_BYTES, "gone", "unseen"],
    );
  }
});

test("both copies of a request in one batch apply once, and in another order of sequence too", () => {
  const store = Store.empty();
  const session = register(store);
  const request = (seq: number): Request => ({ session, seq, firstUnacked: 0, command: command(`k${seq}`) });
  const heard: [number, number][] = [];
  store.applyBatch(store.appliedSlot + 1, payloadOf([request(3), request(1), request(3), request(2), request(1)]), {
    onReply: (_, seq, reply) => heard.push([seq, reply.revision]),
  });
  assert.deepEqual(heard, [
    [3, 2],
    [1, 3],
    [3, 2],
    [2, 4],
    [1, 3],
  ]);
});

test("in any order of requests and acknowledgements, each is executed once, and a snapshot has the same replies", async () => {
  const step = fc.record({ ahead: fc.nat(12), acknowledged: fc.constantFrom(0, 0, 0, 1, 3, 20) });
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 60, size: "max" }), (steps) => {
      const store = Store.empty();
      const session = register(store);
      const revisions = new Map<number, number>();
      let firstUnacked = 0;
      for (const { ahead, acknowledged } of steps) {
        firstUnacked += acknowledged;
        const seq = firstUnacked + ahead;
        revisions.set(seq, revisions.get(seq) ?? store.revision + 1);
        assert.equal(ask(store, session, seq, { firstUnacked }).revision, revisions.get(seq));
      }
      const restored = restoreFrom(chunksOf(store.openReadView()));
      assert.equal(restored.stateHash(), store.stateHash());
      for (const [seq, revision] of revisions) {
        const reply = ask(restored, session, seq);
        assert.equal(seq < firstUnacked ? kindOf(reply) : reply.revision, seq < firstUnacked ? "stale-sequence" : revision);
      }
    }),
  );
});

test("a client that keeps within its open numbers is not refused, however many of its requests share a batch", () => {
  const store = Store.empty();
  const session = register(store);
  const request = (_: unknown, seq: number): Request => ({ session, seq, firstUnacked: seq, command: command("k") });
  const kinds = new Set<string>();
  store.applyBatch(store.appliedSlot + 1, payloadOf(Array.from({ length: SESSION_OUTSTANDING_MAX + 1 }, request)), {
    onReply: (_session, _seq, reply) => kinds.add(kindOf(reply)),
  });
  assert.deepEqual([...kinds], ["put"]);
});

test("an acknowledged number is stale, one too far ahead is refused, and neither leaves a trace", () => {
  const store = Store.empty();
  const session = register(store);
  assert.equal(kindOf(ask(store, session, 10, { firstUnacked: 10 })), "put");
  assert.equal(kindOf(ask(store, session, 9, { firstUnacked: 5 })), "stale-sequence");
  assert.equal(kindOf(ask(store, session, 10 + SESSION_OUTSTANDING_MAX)), "too-many-outstanding");
  assert.equal(kindOf(ask(store, session, 9 + SESSION_OUTSTANDING_MAX)), "put");
  assert.equal(kindOf(ask(store, session, 10 + SESSION_OUTSTANDING_MAX, { firstUnacked: 11 })), "put");
  assert.equal(store.revision, 4);
  assert.equal(kindOf(ask(store, 77, 1)), "session-expired");
});

test("4096 requests outstanding are all kept, through a snapshot too", () => {
  const store = Store.empty();
  const session = register(store);
  const requests: Request[] = [];
  for (let seq = 5; seq < 5 + SESSION_OUTSTANDING_MAX; seq++) {
    requests.push({ session, seq, firstUnacked: 5, command: command(`k${seq % 10}`) });
  }
  store.applyBatch(store.appliedSlot + 1, payloadOf(requests), DEAF);
  const revision = store.revision;
  const restored = restoreFrom(chunksOf(store.openReadView()));
  for (const one of [store, restored]) {
    one.applyBatch(one.appliedSlot + 1, payloadOf(requests), {
      onReply: (_, seq, reply) => assert.equal(reply.revision, seq - 3),
    });
    assert.equal(one.revision, revision);
  }
  assert.equal(store.stateHash(), restored.stateHash());
});

test("one session too many: the one used least recently goes, not the one registered first", () => {
  const store = Store.empty({ ...SESSION_LIMITS, sessions: 3 });
  const [a, b, c] = [register(store), register(store), register(store)] as const;
  ask(store, a, 1);
  const d = register(store);
  assert.deepEqual(
    [a, b, c, d].map((id) => kindOf(ask(store, id, 2))),
    ["put", "session-expired", "put", "put"],
  );
  assert.equal(store.stats().sessions, 3);
});

test("expiry by slot takes those not used since, and the session that asks if it must", () => {
  const store = Store.empty();
  const [a, b] = [register(store), register(store)] as const;
  const slot = store.appliedSlot;
  ask(store, a, 1);
  assert.deepEqual(run(store, { kind: "expireSessions", usedBelowSlot: slot + 1 }), { kind: "sessionsExpired", revision: 2, count: 1 });
  assert.deepEqual(
    [a, b].map((id) => kindOf(ask(store, id, 2))),
    ["put", "session-expired"],
  );
  const gone = ask(store, a, 3, { command: { kind: "expireSessions", usedBelowSlot: store.appliedSlot + 100 } });
  assert.equal(kindOf(gone), "sessionsExpired");
  assert.equal(kindOf(ask(store, a, 3)), "session-expired");
  assert.equal(restoreFrom(chunksOf(store.openReadView())).stateHash(), store.stateHash());
});

test("a session that was closed is gone at once, its waiting requests included, and its id is not given again", () => {
  const store = Store.empty();
  const [a, b] = [register(store), register(store)] as const;
  const close = (session: number): Command => ({ kind: "closeSession", session: sessionId(session) });
  ask(store, a, 1);
  assert.deepEqual(ask(store, b, 1, { command: close(a) }), { kind: "sessionsExpired", revision: 2, count: 1 });
  assert.deepEqual(ask(store, b, 2, { command: close(a) }), { kind: "sessionsExpired", revision: 2, count: 0 });
  assert.equal(kindOf(ask(store, a, 1)), "session-expired");
  assert.equal(kindOf(ask(store, a, 2)), "session-expired");
  const heard: string[] = [];
  const group = [close(b), command("k"), command("l")].map((one, at) => ({ session: b, seq: 3 + at, firstUnacked: 3, command: one }));
  store.applyBatch(store.appliedSlot + 1, payloadOf(group), { onReply: (_, __, reply) => heard.push(kindOf(reply)) });
  assert.deepEqual(heard, ["sessionsExpired", "session-expired", "session-expired"]);
  assert.equal(store.stats().sessions, 0);
  assert.equal(restoreFrom(chunksOf(store.openReadView())).stateHash(), store.stateHash());
  assert.equal(register(store), b + 1);
});

test("too many kept replies: sessions used least recently go, never the one at work", () => {
  const store = Store.empty({ ...SESSION_LIMITS, replies: 10 });
  const [a, b] = [register(store), register(store)] as const;
  for (let seq = 0; seq < 8; seq++) {
    ask(store, a, seq);
  }
  for (let seq = 0; seq < 12; seq++) {
    ask(store, b, seq);
  }
  assert.equal(kindOf(ask(store, a, 0)), "session-expired");
  assert.equal(kindOf(ask(store, b, 0)), "put");
});

/** A store with the users bob and eve, who have no rights, and their requests at `level`. */
function sharedBy(limits: SessionLimits, level: number) {
  let store: KvStore = Store.empty(limits);
  for (const change of settingUp({ bob: [], eve: [] })) {
    manage(store, change);
  }
  const apply = (name: string, request: Request): Reply | undefined => {
    const [caller, recorder] = [idOf(store, name), new Recorder()];
    store.applyBatch(
      store.appliedSlot + 1,
      signedPayload({ caller, passwordStamp: stampOf(store.auth, caller) }, request),
      recorder,
      level,
    );
    return recorder.heard[0]?.reply;
  };
  return {
    register(name: string): number {
      const reply = apply(name, {
        session: 0,
        seq: 1,
        firstUnacked: 0,
        command: { kind: "registerSession", nonce: 1n, secret: bytes("a secret") },
      });
      assert.ok(reply?.kind === "registered");
      return reply.session;
    },
    /** Also a refusal is kept as a reply. */
    isAlive(name: string, session: number, seq = 0): boolean {
      const reply = apply(name, { session, seq, firstUnacked: 0, command: command("k") });
      return reply !== undefined && kindOf(reply) !== "session-expired";
    },
    restart(): void {
      store = restoreFrom(chunksOf(store.openReadView()), 1e9, limits);
    },
  };
}

for (const [level, isSpared] of [
  [10, false],
  [11, true],
] as const) {
  const whose = isSpared ? "its own" : "those of others";

  test(`at level ${level}, a user who fills the table with sessions evicts ${whose}`, () => {
    const table = sharedBy({ ...SESSION_LIMITS, sessions: 6 }, level);
    const bobs = [table.register("bob"), table.register("bob")];
    const eves = Array.from({ length: 4 }, () => table.register("eve"));
    table.restart();
    table.isAlive("eve", eves[0] ?? 0);
    eves.push(table.register("eve"), table.register("eve"));
    assert.deepEqual(
      [...bobs.map((id) => table.isAlive("bob", id)), ...eves.map((id) => table.isAlive("eve", id))],
      [isSpared, isSpared, true, !isSpared, !isSpared, true, true, true],
    );
  });

  test(`at level ${level}, a user who fills the table with replies evicts ${whose}`, () => {
    const table = sharedBy({ ...SESSION_LIMITS, replies: 10 }, level);
    const bobs = table.register("bob");
    table.isAlive("bob", bobs);
    for (let count = 0; count < 5; count++) {
      const eves = table.register("eve");
      assert.ok([0, 1, 2, 3].every((seq) => table.isAlive("eve", eves, seq)));
      table.restart();
    }
    assert.equal(table.isAlive("bob", bobs), isSpared);
  });
}

test("at level 11, a user gets its half of a table that another has filled", () => {
  const table = sharedBy({ ...SESSION_LIMITS, sessions: 6 }, 11);
  const eves = Array.from({ length: 6 }, () => table.register("eve"));
  const bobs = Array.from({ length: 5 }, () => table.register("bob"));
  assert.deepEqual(
    [eves.filter((id) => table.isAlive("eve", id)), bobs.filter((id) => table.isAlive("bob", id))],
    [eves.slice(3), bobs.slice(2)],
  );
});

test("a reply too large to keep: a repeat is told so, and is not executed", () => {
  const store = Store.empty({ ...SESSION_LIMITS, replyBytes: 100 });
  const session = register(store);
  const large: Command = { kind: "put", key: bytes("a"), value: new Uint8Array(200), prevKv: true };
  assert.equal(kindOf(ask(store, session, 1, { command: large })), "put");
  assert.equal(kindOf(ask(store, session, 2, { command: large })), "put");
  const revision = store.revision;
  assert.equal(kindOf(ask(store, session, 1, { command: large })), "put");
  assert.equal(kindOf(ask(store, session, 2, { command: large })), "reply-dropped");
  assert.equal(store.revision, revision);
});

test("the limit of sessions holds at its real size", () => {
  const store = Store.empty();
  const requests = Array.from({ length: SESSIONS_MAX + 5 }, (_, seq) => ({
    session: 0,
    seq,
    firstUnacked: 0,
    command: { kind: "registerSession", nonce: BigInt(seq), secret: EMPTY_BYTES } as const,
  }));
  store.applyBatch(1, payloadOf(requests), DEAF);
  assert.equal(store.stats().sessions, SESSIONS_MAX);
  assert.equal(kindOf(ask(store, 5, 1)), "session-expired");
  assert.equal(kindOf(ask(store, 6, 1)), "put");
});

test("a session can be used at any height of numbers", () => {
  const store = Store.empty();
  const session = register(store);
  const top = Number.MAX_SAFE_INTEGER - 10;
  assert.equal(kindOf(ask(store, session, top, { firstUnacked: top })), "put");
  assert.equal(kindOf(ask(store, session, top, { firstUnacked: top })), "put");
  assert.equal(store.revision, 2);
});
