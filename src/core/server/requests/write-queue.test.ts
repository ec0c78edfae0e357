/**
 * The life of a write from any source: numbers, asking again, deadlines, bounds, sessions that end.
 * Network, log and state machine are played by the test; that all parts together execute once is shown in exactly-once.test.ts.
 */

import { deepEqual, equal, match, ok } from "node:assert/strict";
import { test } from "node:test";
import { TestClock } from "../../../../sim/testing/test-clock.ts";
import { SLOW } from "../../../base/testing/run-settings.ts";
import { utf8Encode } from "../../../base/utf8.ts";
import { address } from "../../../paxos/terms/ids.ts";
import type { Caller } from "../../kv/auth/model.ts";
import { type KvErrorKind, kvError } from "../../kv/error.ts";
import { SESSION_OUTSTANDING_MAX } from "../../kv/limits.ts";
import { NO_SESSION, revision, type SessionId, sessionId } from "../../kv/model.ts";
import { BatchBuilder, BatchCursor } from "../../kv/operations/batch.ts";
import { encodeCommand, encodePlainPut } from "../../kv/operations/command.ts";
import type { Reply } from "../../kv/operations/reply.ts";
import { RequestMeter } from "../meters/request-meter.ts";
import { BUFFERS, buffersWithin } from "../terms/memory.ts";
import { SCAN_WAITING_MIN } from "../terms/waiters.ts";
import { isKept } from "../testing/is-kept.ts";
import { Arena } from "./arena.ts";
import { readForward } from "./forwards.ts";
import { WRITES_UNDER_WAY_BYTES_MAX, WRITES_UNDER_WAY_MAX } from "./held-writes.ts";
import { type BatchCaps, WRITES_WAITING_MAX, WriteQueue } from "./write-queue.ts";

const CAPS = { bytes: 1 << 20, commands: 1000 };
const MANY = { bytes: 1 << 30, commands: 1 << 20 };
const NONCE = 5n;
/** The session of this server; the others are of clients and of another server. */
const OURS = sessionId(7);
const ONE = sessionId(1);
const TWO = sessionId(2);
const COMMAND = encodePlainPut(utf8Encode("k"), utf8Encode("v"));

const put = (at: number): Reply => ({ kind: "put", revision: revision(at) });
const refusal = (kind: KvErrorKind): Reply => ({ kind: "error", revision: revision(1), error: kvError(kind) });

type Call = {
  /** Left out where the client has no session. */
  readonly seq?: number;
  readonly session?: SessionId;
  readonly firstUnacked?: number;
  readonly deadline?: number;
  readonly command?: Uint8Array;
  readonly connection?: string;
  readonly user?: Caller;
};

const WRITES_WAITING_BYTES_MAX = BUFFERS.client_writes.mostMib * 2 ** 20;

class World {
  readonly gone = new Set<string>();
  /** The answers to calls, in order: the name of the call and the answer. */
  readonly told: string[] = [];
  readonly writes = new WriteQueue({
    buffers: buffersWithin(2 ** 40),
    nonce: NONCE,
    driver: { wantTurn: () => {} },
    meter: new RequestMeter(new TestClock()),
    replies: { add: ({ id }, { session, seq }) => this.told.push(`forward ${id}: ${session}.${seq}`) },
  });

  constructor(isRegistered = true) {
    if (isRegistered) {
      this.register(OURS);
    }
  }

  register(session: SessionId): void {
    this.writes.onReply(NO_SESSION, 0, { kind: "registered", revision: revision(1), session, nonce: NONCE });
  }

  ask(name: string, { session = ONE, seq, firstUnacked = 1, deadline = 1000, command = COMMAND, connection, user }: Call = {}): void {
    const waiter = {
      deadline,
      connection,
      isGone: () => this.gone.has(name),
      done: (reply: Reply, isDoubtful?: boolean) => {
        const what = reply.kind === "error" ? reply.error.kind : `${reply.kind} ${reply.revision}`;
        this.told.push(`${name}: ${what}${isDoubtful === true ? ", doubtful" : ""}`);
      },
      fail: ({ code, outcome, message }: { code: string; outcome: string; message: string }) =>
        this.told.push(`${name}: ${code}, ${outcome}: ${message}`),
    };
    this.writes.submit(command, waiter, seq === undefined ? undefined : { session, seq, firstUnacked }, user);
  }

  askMany(name: string, count: number, call: Call = {}): void {
    for (let i = 0; i < count; i++) {
      this.ask(name, call);
    }
  }

  /** Sends what is under way under our session, and answers it. The answers are not kept in `told`. */
  answerOurs(): void {
    const { length } = this.told;
    for (const sent of this.sent(MANY)) {
      this.writes.onReply(OURS, Number(/\.(\d+)/.exec(sent)?.[1]), put(2));
    }
    this.told.length = length;
  }

  /** Another server asks for these numbers; false where it is refused. */
  forward(id: number, seqs: readonly number[], session = TWO): boolean {
    return this.writes.submitForwarded(readForward(payloadOf(session, seqs)), {
      from: address("127.0.0.1:9001"),
      id,
      at: 0,
      askedAt: 0,
      replies: null,
    });
  }

  /** The next batch, as session.seq/firstUnacked of each command. */
  sent(caps: BatchCaps = CAPS): readonly string[] {
    const builder = new BatchBuilder();
    this.writes.fill(builder, caps, null);
    const cursor = new BatchCursor(builder.finish());
    const sent: string[] = [];
    while (cursor.nextGroup()) {
      while (cursor.nextCommand()) {
        sent.push(`${cursor.session}.${cursor.seq}/${cursor.firstUnacked}`);
      }
    }
    return sent;
  }

  askAgain(): void {
    this.writes.requeue(() => true);
  }
}

function commandOf(bytes: number): Uint8Array {
  const command = new Uint8Array(bytes);
  command.set(COMMAND);
  return command;
}

function payloadOf(session: SessionId, seqs: readonly number[]): Uint8Array {
  const builder = new BatchBuilder();
  for (const seq of seqs) {
    builder.add(session, seq, 1, COMMAND);
  }
  return builder.finish();
}

const numbers = (from: number, count: number): readonly number[] => Array.from({ length: count }, (_, i) => from + i);

test("writes without a session leave in order under rising numbers, and are answered once by what is applied", () => {
  const world = new World();
  world.ask("a");
  world.ask("b");
  deepEqual(world.sent(), ["7.1/1", "7.2/1"]);
  deepEqual(world.sent(), []);
  world.writes.onReply(OURS, 2, put(2));
  world.writes.onReply(OURS, 2, put(2));
  world.ask("c");
  deepEqual(world.sent(), ["7.3/1"]);
  world.writes.onReply(OURS, 1, put(3));
  world.writes.onReply(OURS, 3, put(4));
  world.ask("d");
  deepEqual(world.sent(), ["7.4/4"]);
  deepEqual(world.told, ["b: put 2", "a: put 3", "c: put 4"]);
  equal(world.writes.waiting, 1);
});

test("all sources share a batch in the order of asking, each write under its own number", () => {
  const world = new World();
  world.ask("a", { seq: 7, firstUnacked: 5 });
  world.forward(10, [3, 4]);
  world.ask("b", { seq: 8, firstUnacked: 7 });
  world.ask("c", { session: sessionId(3), seq: 1 });
  deepEqual(world.sent({ ...CAPS, commands: 3 }), ["1.7/5", "2.3/1", "2.4/1"]);
  deepEqual(world.sent(), ["1.8/7", "3.1/1"]);
  deepEqual(world.sent(), []);
});

test("a repeated write keeps its number and goes first; one that was answered meanwhile is not sent again", () => {
  const world = new World();
  world.ask("a");
  world.ask("b");
  world.ask("c", { seq: 9 });
  world.sent();
  world.ask("d");
  world.askAgain();
  world.askAgain();
  world.writes.onForwardedReply({ session: OURS, seq: 1, reply: put(2) })?.();
  deepEqual(world.sent(), ["7.2/2", "1.9/1", "7.3/2"]);
  deepEqual(world.told, ["a: put 2"]);
});

test("a batch is full at its number of commands and at its bytes, but takes one command of any size", () => {
  const world = new World();
  for (let i = 0; i < 5; i++) {
    world.ask("k");
  }
  equal(world.sent({ ...CAPS, commands: 2 }).length, 2);
  equal(world.sent({ ...CAPS, bytes: 50 }).length, 2);
  equal(world.sent({ ...CAPS, bytes: 1 }).length, 1);
});

test("without a session of this server only its registration leaves, and what has a number of its own", () => {
  const world = new World(false);
  world.ask("a");
  world.ask("b", { seq: 4 });
  deepEqual(world.sent(), ["0.0/0", "1.4/1"]);
  equal(world.writes.hasWork, false);
  world.writes.onReply(NO_SESSION, 0, { kind: "registered", revision: revision(1), session: TWO, nonce: NONCE + 1n });
  equal(world.writes.hasWork, false);
  world.register(sessionId(9));
  deepEqual(world.sent(), ["9.1/1"]);
});

test("a deadline ends a write that was never sent as not applied, one that was sent as unknown", () => {
  const world = new World();
  world.ask("sent", { deadline: 10 });
  world.sent();
  world.ask("queued", { deadline: 10 });
  world.ask("queued, numbered", { deadline: 10, seq: 1 });
  world.ask("patient", { deadline: 20 });
  world.writes.expire(9, () => "Nobody answers.");
  deepEqual(world.told, []);
  world.writes.expire(10, () => "Nobody answers.");
  deepEqual(world.told.sort(), [
    "queued, numbered: unavailable, not-applied: Nobody answers. Nothing was written.",
    "queued: unavailable, not-applied: Nobody answers. Nothing was written.",
    "sent: unavailable, unknown: Nobody answers. The write may still be applied.",
  ]);
  deepEqual(world.sent(), ["7.2/2"]);
});

test("a write that goes on for another call is not said to be refused", () => {
  const world = new World();
  world.ask("k", { deadline: 10, seq: 1 });
  world.ask("k", { deadline: 20, seq: 1 });
  world.writes.expire(10, () => "Nobody answers.");
  deepEqual(world.told, ["k: unavailable, unknown: Nobody answers. The write may still be applied."]);
});

test("a server that stops tells everybody", () => {
  const world = new World();
  world.ask("sent", { seq: 2 });
  world.sent();
  world.ask("waits");
  world.writes.failAll("This server is stopping.");
  deepEqual(world.told, [
    "sent: unavailable, unknown: This server is stopping. The write may still be applied.",
    "waits: unavailable, not-applied: This server is stopping. Nothing was written.",
  ]);
  equal(world.writes.waiting, 0);
  equal(world.writes.hasWork, false);
});

test("no more writes have numbers of this server's session than it may have outstanding; the rest waits, and keeps nobody else out", () => {
  const world = new World();
  for (let i = 0; i < SESSION_OUTSTANDING_MAX + 10; i++) {
    world.ask("k");
  }
  equal(world.sent(MANY).length, SESSION_OUTSTANDING_MAX);
  equal(world.writes.hasWork, false);
  world.writes.onReply(OURS, 2, put(2));
  equal(world.sent(MANY).length, 0);
  world.forward(10, [1]);
  deepEqual(world.sent(MANY), ["2.1/1"]);
  world.writes.onReply(OURS, 1, put(3));
  deepEqual(world.sent(MANY), ["7.4097/3", "7.4098/3"]);
});

test("waiting writes are bounded in number and in bytes, those of clients and those of other servers apart", () => {
  const world = new World();
  world.askMany("many", WRITES_UNDER_WAY_MAX + WRITES_WAITING_MAX);
  deepEqual(world.told, []);
  world.ask("one more", { seq: 1 });
  match(world.told.join(), /^one more: overloaded, not-applied: At most 65536 writes or \d+ bytes of them may wait/);
  ok(world.writes.waiting < WRITES_UNDER_WAY_MAX + WRITES_WAITING_MAX);
  equal(world.forward(10, [1]), true);
  const large = new World();
  const command = commandOf(WRITES_UNDER_WAY_BYTES_MAX);
  const fitting = WRITES_WAITING_BYTES_MAX / command.length;
  large.askMany("fits", fitting, { command });
  large.ask("more", { command });
  match(large.told.join(), /^more: overloaded/);
  equal(large.sent(MANY).length, 1);
  large.writes.onReply(OURS, 1, put(2));
  equal(large.sent(MANY).length, 1);
  large.told.length = 0;
  large.ask("later", { command });
  deepEqual(large.told, []);
});

test("a write of any size is taken, and waits until there is room", () => {
  const world = new World();
  world.askMany("huge", 2, { command: commandOf(WRITES_WAITING_BYTES_MAX) });
  deepEqual([world.told, world.sent(MANY)], [[], ["7.1/1"]]);
  equal(world.writes.hasWork, false);
  world.writes.onReply(OURS, 1, put(2));
  equal(world.writes.hasWork, true);
  deepEqual(world.sent(MANY), ["7.2/2"]);
});

test("calls that repeat one write are bounded too", () => {
  const world = new World();
  world.askMany("many", WRITES_WAITING_MAX);
  for (let i = 0; i <= WRITES_WAITING_MAX; i++) {
    world.ask("repeat", { seq: 1 + (i % 1024) });
  }
  equal(world.told.length, 1);
  match(world.told.join(), /^repeat: overloaded, not-applied/);
});

test("a caller with few writes passes one with many, and its session keeps its order", () => {
  for (const polite of [{ connection: "polite" }, { connection: "greedy", user: 5 as Caller }]) {
    const world = new World();
    world.askMany("greedy", 3 * WRITES_UNDER_WAY_MAX, { connection: "greedy" });
    for (const seq of [1, 2, 3, 4, 5]) {
      world.ask("polite", { ...polite, seq });
    }
    world.answerOurs();
    const next = world.sent(MANY);
    equal(next.length, WRITES_UNDER_WAY_MAX);
    deepEqual(next.slice(0, 5), ["1.1/1", "1.2/1", "1.3/1", "1.4/1", "1.5/1"]);
  }
});

test("a full queue refuses the newest writes of the greediest callers, however many connections they have", () => {
  const world = new World();
  world.askMany("first", WRITES_UNDER_WAY_MAX);
  world.ask("polite", { connection: "polite" });
  for (let i = 0; i < 100; i++) {
    world.askMany("greedy", 700, { connection: `greedy ${i}` });
    world.ask("polite", { connection: "polite" });
  }
  deepEqual(new Set(world.told.map((text) => text.split(":", 2).join(":"))), new Set(["greedy: overloaded, not-applied"]));
  equal(world.writes.waiting + world.told.length, WRITES_UNDER_WAY_MAX + 70_101);
  ok(world.writes.waiting <= WRITES_UNDER_WAY_MAX + WRITES_WAITING_MAX);
});

test("a write that waits for its turn is never sent once it is cancelled, late or answered", () => {
  const world = new World();
  world.askMany("first", WRITES_UNDER_WAY_MAX);
  world.ask("cancelled");
  world.ask("late", { deadline: 10 });
  world.ask("late with a number", { seq: 1, deadline: 10 });
  world.ask("applied through another server", { seq: 2 });
  world.ask("stays", { seq: 3 });
  world.ask("stays and asks again", { seq: 3, connection: "new" });
  world.writes.expire(10, () => "Late.");
  world.gone.add("cancelled");
  world.writes.onReply(ONE, 2, put(5));
  world.answerOurs();
  deepEqual(world.sent(), ["1.3/1"]);
  deepEqual(world.told, [
    "late with a number: unavailable, not-applied: Late. Nothing was written.",
    "late: unavailable, not-applied: Late. Nothing was written.",
    "applied through another server: put 5",
  ]);
  equal(world.writes.waiting, 2);
});

test("at a stop, each write that waits for its turn is told once that nothing was written", () => {
  const world = new World();
  world.askMany("sent", WRITES_UNDER_WAY_MAX);
  world.sent(MANY);
  world.ask("held");
  world.ask("held", { seq: 1 });
  world.writes.failAll("Stop.");
  deepEqual(
    world.told.filter((text) => text.startsWith("held")),
    Array(2).fill("held: unavailable, not-applied: Stop. Nothing was written."),
  );
  deepEqual([world.writes.waiting, world.writes.hasWork], [0, false]);
});

test("a full queue does not refuse a write that is answered, or that another server asks for too", () => {
  const world = new World();
  world.askMany("many", WRITES_UNDER_WAY_MAX + WRITES_WAITING_MAX - 2);
  world.ask("answered", { seq: 1 });
  world.ask("forwarded", { seq: 2 });
  world.writes.onReply(ONE, 1, put(5));
  world.forward(10, [2], ONE);
  world.ask("polite", { connection: "polite" });
  deepEqual(
    world.told.filter((text) => !text.startsWith("many")),
    ["answered: put 5"],
  );
  equal(world.sent(MANY)[0], "1.2/1");
});

test("a call that asks for what is under way waits for the same answer, and is told once", () => {
  const world = new World();
  world.ask("first", { seq: 1 });
  deepEqual(world.sent(), ["1.1/1"]);
  world.ask("second", { seq: 1, deadline: 2000 });
  deepEqual(world.sent(), [], "it is not sent twice");
  equal(world.writes.waiting, 2);
  world.writes.expire(1000, () => "No quorum.");
  deepEqual(world.told, ["first: unavailable, unknown: No quorum. The write may still be applied."]);
  world.writes.onReply(ONE, 1, put(4));
  world.writes.onReply(ONE, 1, put(4));
  deepEqual(world.told.slice(1), ["second: put 4"]);
  equal(world.writes.waiting, 0);
});

test("a write that its client takes back before it is sent stays unwritten", () => {
  const world = new World();
  for (const name of ["kept", "back"]) {
    world.ask(name);
    world.ask(`${name} with a session`, { seq: name === "kept" ? 1 : 2 });
  }
  world.gone.add("back").add("back with a session");
  deepEqual(world.sent(), ["1.1/1", "7.1/1"]);
  equal(world.writes.waiting, 2);
  deepEqual(world.told, []);
});

test("where many wait, writes that were never sent and nobody waits for lose their places; sent ones keep theirs", () => {
  const world = new World();
  world.ask("sent", { deadline: 1e12 });
  world.sent();
  for (let i = 1; i < SCAN_WAITING_MIN; i++) {
    world.ask(`w${i}`, { deadline: 1e12 });
    world.gone.add(`w${i}`);
  }
  world.gone.add("sent").delete("w5");
  world.writes.expire(1, () => "No quorum.");
  equal(world.writes.waiting, 2);
  match(world.told[0] ?? "", /^w1: unavailable, not-applied/);
  equal(world.sent().length, 1);
});

test("an expired session of this server is replaced: what was not answered goes again under the new one, under new numbers", () => {
  const world = new World();
  world.ask("a");
  world.ask("b");
  world.sent();
  world.ask("c");
  world.writes.onReply(OURS, 1, refusal("session-expired"));
  world.writes.onReply(OURS, 2, refusal("session-expired"));
  deepEqual(world.sent(), ["0.0/0"]);
  world.register(sessionId(8));
  deepEqual(world.sent(), ["8.1/1", "8.2/1", "8.3/1"]);
  deepEqual(world.told, []);
});

test("after slots were skipped by a snapshot an expired session of this server leaves the outcome unknown", () => {
  const world = new World();
  world.ask("a");
  world.sent();
  world.writes.onGap();
  deepEqual(world.sent(), ["7.1/1"]);
  world.writes.onReply(OURS, 1, refusal("session-expired"));
  match(world.told[0] ?? "", /^a: unavailable, unknown/);
  equal(world.writes.waiting, 0);
});

test("an expired session of a client proves that nothing was applied, unless slots were skipped since the write was sent", () => {
  const world = new World();
  world.ask("seen", { seq: 1 });
  world.sent();
  world.writes.onReply(ONE, 1, refusal("session-expired"));
  world.ask("skipped", { seq: 2 });
  world.sent();
  world.ask("unsent", { seq: 3 });
  world.writes.onGap();
  deepEqual(world.sent(), ["1.2/1", "1.3/1"]);
  world.writes.onReply(ONE, 2, refusal("session-expired"));
  world.writes.onReply(ONE, 3, refusal("session-expired"));
  deepEqual(world.told, ["seen: session-expired", "skipped: session-expired, doubtful", "unsent: session-expired"]);
});

test("the coordinator's word settles a write where it is definite", () => {
  const world = new World();
  world.ask("a", { seq: 1 });
  world.ask("b", { seq: 2 });
  world.sent();
  const tell = (seq: number, reply: Reply, session = ONE): void => world.writes.onForwardedReply({ session, seq, reply })?.();
  tell(1, refusal("session-expired"));
  tell(1, refusal("stale-sequence"));
  deepEqual(world.told, []);
  tell(1, refusal("quota-exceeded"));
  tell(2, put(3));
  tell(2, put(3), TWO);
  deepEqual(world.told, ["a: quota-exceeded", "b: put 3"]);
});

test("a write that is forwarded twice is proposed once, and the last Forward gets the reply", () => {
  const world = new World();
  world.forward(10, [1, 2, 3]);
  deepEqual(world.sent({ ...CAPS, commands: 1 }), ["2.1/1"]);
  world.forward(11, [2, 3, 4]);
  world.forward(12, [1, 2]);
  deepEqual(world.sent(), ["2.2/1", "2.3/1", "2.4/1"]);
  for (const seq of [1, 2, 3, 4]) {
    world.writes.onReply(TWO, seq, put(2));
  }
  deepEqual(world.told, ["forward 12: 2.1", "forward 12: 2.2", "forward 11: 2.3", "forward 11: 2.4"]);
  world.forward(13, [1]);
  deepEqual(world.sent(), ["2.1/1"], "what was answered is proposed when it is asked again: the reply may be lost");
});

test("a client that asks here for what another server asks for shares the write, and keeps it when this server coordinates no more", () => {
  const world = new World();
  world.forward(10, [1, 2]);
  world.ask("a", { session: TWO, seq: 1 });
  deepEqual(world.sent(), ["2.1/1", "2.2/1"]);
  deepEqual([...world.writes.dropForwarded()], []);
  world.askAgain();
  deepEqual(world.sent(), ["2.1/1"]);
  world.writes.onReply(TWO, 1, put(3));
  deepEqual(world.told, ["a: put 3"]);
});

test("a full queue refuses what is new, and takes note of what it holds, however often it is asked", SLOW, () => {
  const world = new World();
  const all = numbers(1, WRITES_WAITING_MAX);
  for (const id of [10, 11, 12]) {
    equal(world.forward(id, all), true);
  }
  equal(world.forward(13, [WRITES_WAITING_MAX, WRITES_WAITING_MAX + 1]), false);
  equal(world.sent(MANY).length, WRITES_WAITING_MAX);
  deepEqual([...world.writes.dropForwarded()], []);
  equal(world.forward(14, all), true);
  deepEqual(
    [...world.writes.dropForwarded()].map(({ id }) => id),
    [14],
  );
});

test("under a load that never leaves the queue empty, what was answered is not kept", async () => {
  const world = new World();
  const keptAfter = (count: number): Promise<boolean> =>
    isKept(() => {
      const command = encodePlainPut(utf8Encode("large"), new Uint8Array(1000));
      world.ask("large", { command });
      for (let i = 0; i < count; i++) {
        world.ask("k");
        const [number = ""] = world.sent({ ...CAPS, commands: 1 });
        world.writes.onReply(OURS, Number(number.slice(2, number.indexOf("/"))), put(2));
      }
      return new WeakRef(command);
    });
  equal(await keptAfter(0), true);
  equal(await keptAfter(10), false);
});

test("a write that waits for its turn does not keep the buffer that it shared with others", async () => {
  const world = new World();
  world.askMany("greedy", WRITES_UNDER_WAY_MAX);
  const kept = await isKept(() => {
    const command = new Arena().copy(COMMAND);
    world.ask("held", { command, seq: 1 });
    return new WeakRef(command.buffer);
  });
  equal(kept, false);
  world.answerOurs();
  deepEqual(world.sent(), ["1.1/1"]);
});

test("of a Forward that was asked for in part, only that part is kept", async () => {
  const world = new World();
  const kept = await isKept(() => {
    const payload = payloadOf(TWO, [1, 2]);
    const call = { from: address("127.0.0.1:9001"), id: 11, at: 0, askedAt: 0, replies: null };
    world.forward(10, [1]);
    world.writes.submitForwarded(readForward(payload), call);
    return new WeakRef(payload.buffer);
  });
  equal(kept, false);
  deepEqual(world.sent(), ["2.1/1", "2.2/1"]);
});

test("a number that a client uses for a second write, of another sort, is refused: its reply is that of the first", () => {
  const world = new World();
  const command = encodeCommand({ kind: "deleteRange", key: utf8Encode("k") });
  const refused = "number-taken, not-applied: Another write of this session has this seq. Nothing was written. Use a new seq.";
  world.ask("put", { seq: 1 });
  world.ask("delete", { seq: 1, command });
  world.writes.onReply(ONE, 1, put(1));
  world.ask("delete later", { seq: 1, command });
  world.writes.onReply(ONE, 1, put(1));
  deepEqual(world.told, [`delete: ${refused}`, "put: put 1", `delete later: ${refused}`]);
  equal(world.writes.waiting, 0);
});
