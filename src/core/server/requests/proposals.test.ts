/** When batches are cut, where commands go, and what happens when the coordinator changes, with replica and network played by the test. */

import { deepEqual, equal, throws } from "node:assert/strict";
import { test } from "node:test";
import { TestClock } from "../../../../sim/testing/test-clock.ts";
import { assert, present } from "../../../base/assert.ts";
import { ByteWriter } from "../../../base/bytes.ts";
import { type Address, address } from "../../../paxos/terms/ids.ts";
import type { Forward, ForwardReply } from "../../../paxos/terms/message.ts";
import { NO_LEASE, NO_SESSION, revision, sessionId } from "../../kv/model.ts";
import { BatchBuilder, BatchCursor } from "../../kv/operations/batch.ts";
import { encodePlainPut } from "../../kv/operations/command.ts";
import { encodeReply, type Reply } from "../../kv/operations/reply.ts";
import { RequestMeter } from "../meters/request-meter.ts";
import { buffersWithin } from "../terms/memory.ts";
import { randomOf } from "../testing/random-of.ts";
import { REPLY_BYTES_MAX } from "./forwards.ts";
import { FORWARD_RETRY_MS, Proposals } from "./proposals.ts";
import type { ReadWaiter } from "./reads.ts";

const a = address("127.0.0.1:9000");
const b = address("127.0.0.1:9001");
const ok: Reply = { kind: "put", revision: revision(2) };
const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);

/** The commands of a payload as "session/seq". */
function commandsOf(payload: Uint8Array): readonly string[] {
  const found: string[] = [];
  const cursor = new BatchCursor(payload);
  while (cursor.nextGroup()) {
    while (cursor.nextCommand()) {
      found.push(`${cursor.session}/${cursor.seq}`);
    }
  }
  return found;
}

function harness(nonce = 5n) {
  const seen: string[] = [];
  const sent: { readonly to: Address; readonly message: Forward | ForwardReply }[] = [];
  const informed: string[] = [];
  const rounds: ReadWaiter[] = [];
  const state = { now: 0, room: 1000, turnsWanted: 0, pays: false, batchBytes: Number.POSITIVE_INFINITY };
  const proposals = new Proposals({
    buffers: buffersWithin(2 ** 40),
    caps: { bytes: 1 << 20, commands: 4 },
    delay: () => 0,
    batchBytes: () => state.batchBytes,
    clock: { nowMicros: () => state.now },
    random: randomOf(() => nonce),
    notices: { unreadable: () => seen.push("unreadable") },
    meter: new RequestMeter(new TestClock()),
    read: (waiter) => void rounds.push(waiter),
    recorder: { proposing: () => {} },
    driver: {
      get canPropose() {
        return state.room > 0;
      },
      paysToSyncFirst: () => state.pays,
      deliver: (event) => {
        if (event.kind === "informOne") {
          informed.push(`${event.address} before message ${sent.length}`);
          return;
        }
        assert(event.kind === "propose", "nothing else is asked of the replica");
        state.room--;
        seen.push(`propose ${commandsOf(event.batch.payload).join(" ")}${event.syncsFirst ? " synced" : ""}`);
      },
      send: (to, message) => {
        assert(message.kind === "forward" || message.kind === "forwardReply", "nothing else is sent");
        sent.push({ to, message });
        seen.push(
          message.kind === "forward"
            ? `forward ${to} ${commandsOf(message.payload).join(" ")}`
            : `${message.refused ? "refuse" : "answer"} ${to} ${message.id}`,
        );
      },
      wantTurn: () => state.turnsWanted++,
    },
  });
  const put = (name: string): void =>
    proposals.writes.submit(encodePlainPut(bytes(name), bytes("v")), {
      deadline: Number.POSITIVE_INFINITY,
      done: () => seen.push(`done ${name}`),
      fail: (error) => seen.push(`fail ${name} ${error.message}`),
    });
  const register = (): void =>
    proposals.writes.onReply(NO_SESSION, 0, { kind: "registered", revision: revision(1), session: sessionId(3), nonce: 5n });
  const endRounds = () => rounds.splice(0).map((round) => round.answer());
  return { seen, sent, informed, endRounds, state, proposals, put, register };
}

test("the coordinator cuts when the disk is idle, in batches within the caps, while the window has room", () => {
  const { seen, state, proposals, put, register } = harness();
  proposals.onCoordination(a, true);
  proposals.cut(true);
  register();
  deepEqual(seen, ["propose 0/0"]);
  for (let i = 0; i < 9; i++) {
    put(`k${i}`);
  }
  proposals.cut(false);
  equal(seen.length, 1);
  state.room = 2;
  proposals.cut(true);
  deepEqual(seen.slice(1), ["propose 3/1 3/2 3/3 3/4", "propose 3/5 3/6 3/7 3/8"]);
  state.room = 1;
  proposals.cut(true);
  deepEqual(seen.slice(3), ["propose 3/9"]);
});

test("another server forwards a turn's commands as one, at once, and answers its clients from what is applied", () => {
  const { seen, proposals, put, register } = harness();
  proposals.onCoordination(b, false);
  proposals.cut(false);
  register();
  put("x");
  put("y");
  proposals.cut(false);
  deepEqual(seen, [`forward ${b} 0/0`, `forward ${b} 3/1 3/2`]);
  proposals.writes.onReply(sessionId(3), 1, ok);
  proposals.writes.onReply(sessionId(3), 2, ok);
  deepEqual(seen.slice(2), ["done x", "done y"]);
});

test("the coordinator's reply follows an Inform, ends the resending, and answers only after a read round", () => {
  const origin = harness();
  origin.proposals.onCoordination(b, false);
  origin.register();
  origin.put("x");
  origin.proposals.cut(true);
  const forward = origin.sent[0]?.message as Forward;
  const coordinator = harness();
  coordinator.proposals.onCoordination(b, true);
  coordinator.proposals.cut(true);
  coordinator.proposals.onForward(a, forward);
  coordinator.proposals.cut(true);
  equal(coordinator.seen.at(-1), "propose 3/1");
  const { turnsWanted } = coordinator.state;
  coordinator.proposals.writes.onReply(sessionId(3), 1, ok);
  equal(coordinator.state.turnsWanted, turnsWanted + 1, "the reply leaves with this turn");
  coordinator.proposals.cut(false);
  equal(coordinator.seen.at(-1), `answer ${a} ${forward.id}`);
  origin.proposals.onForwardReply(b, coordinator.sent.at(-1)?.message as ForwardReply);
  deepEqual(coordinator.informed, [`${a} before message 0`]);
  origin.proposals.tick(2 * FORWARD_RETRY_MS * 1000);
  origin.proposals.cut(true);
  deepEqual(origin.seen.slice(1), []);
  origin.endRounds();
  deepEqual(origin.seen.slice(1), ["done x"]);
  origin.proposals.writes.onReply(sessionId(3), 1, ok);
  deepEqual(origin.seen.slice(1), ["done x"]);
});

test("a forwarded write that is proposed after the sync gets no reply, unless its sender asks again", () => {
  for (const asksAgain of [false, true]) {
    const origin = harness();
    origin.proposals.onCoordination(b, false);
    origin.register();
    origin.put("x");
    origin.proposals.cut(true);
    const forward = origin.sent[0]?.message as Forward;
    const { proposals, seen, state } = harness();
    state.pays = true;
    proposals.onCoordination(b, true);
    proposals.cut(true);
    proposals.onForward(a, forward);
    proposals.cut(true);
    if (asksAgain) {
      proposals.onForward(a, forward);
    }
    proposals.writes.onReply(sessionId(3), 1, ok);
    proposals.cut(true);
    deepEqual(seen.slice(1), ["propose 3/1 synced", ...(asksAgain ? [`answer ${a} ${forward.id}`] : [])]);
  }
});

test("a reply that names another session settles nothing, whatever the numbers", () => {
  const { seen, endRounds, proposals, put, register } = harness();
  proposals.onCoordination(b, false);
  register();
  put("x");
  proposals.cut(true);
  const replyTo = (session: number): ForwardReply => ({
    kind: "forwardReply",
    id: 77, // of a former life
    refused: false,
    payload: new ByteWriter().varint(session).varint(1).bytes(encodeReply(ok)).finish(),
  });
  proposals.onForwardReply(b, replyTo(2));
  endRounds();
  equal(proposals.writes.waiting, 1);
  proposals.onForwardReply(b, replyTo(3)); // late, but to this very write
  endRounds();
  deepEqual(seen.slice(1), ["done x"]);
});

test("a refusal of a Forward that is not ours, or answered already, changes nothing", () => {
  const { seen, sent, proposals, put, register } = harness();
  proposals.onCoordination(b, false);
  register();
  put("x");
  proposals.cut(true);
  const { id } = present(sent[0], "a Forward was sent").message;
  proposals.onForwardReply(b, { kind: "forwardReply", id: id + 1, refused: true, payload: new Uint8Array(0) });
  put("y");
  proposals.cut(true);
  deepEqual(seen, [`forward ${b} 3/1`, `forward ${b} 3/2`]); // no pause, and nothing twice
});

test("the ids of Forwards begin where a former life's are not", () => {
  const [first, second] = [0x1234_5678_9abc_def0n, 0x0fed_cba9_8765_4321n].map((nonce) => {
    const { sent, proposals } = harness(nonce);
    proposals.onCoordination(b, false);
    proposals.cut(true);
    return present(sent[0], "the registration was sent").message.id;
  });
  deepEqual([first, second], [0x5678_9abc_def0, 0xcba9_8765_4321]);
});

test("a command that is asked again in another Forward does not hold back the other replies of the first", () => {
  const origin = harness();
  origin.proposals.onCoordination(b, false);
  origin.register();
  origin.put("x");
  origin.put("y");
  origin.proposals.cut(true);
  const both = origin.sent[0]?.message as Forward;
  const builder = new BatchBuilder();
  builder.add(sessionId(3), 2, 1, encodePlainPut(bytes("y"), bytes("v")));
  const coordinator = harness();
  coordinator.proposals.onCoordination(b, true);
  coordinator.proposals.onForward(a, both);
  coordinator.proposals.onForward(a, { kind: "forward", id: both.id + 1, payload: builder.finish() });
  coordinator.proposals.writes.onReply(sessionId(3), 1, ok);
  coordinator.proposals.cut(false);
  coordinator.proposals.writes.onReply(sessionId(3), 2, ok);
  coordinator.proposals.cut(false);
  deepEqual(coordinator.seen, [`answer ${a} ${both.id}`, `answer ${a} ${both.id + 1}`]);
  for (const { message } of coordinator.sent) {
    origin.proposals.onForwardReply(b, message as ForwardReply);
  }
  origin.endRounds();
  deepEqual(origin.seen.slice(1), ["done x", "done y"]);
});

test("a reply too large for a message is left to the other server's own application", () => {
  const origin = harness();
  origin.proposals.onCoordination(b, false);
  origin.register();
  origin.put("x");
  origin.put("y");
  origin.proposals.cut(true);
  const coordinator = harness();
  coordinator.proposals.onCoordination(b, true);
  coordinator.proposals.onForward(a, origin.sent[0]?.message as Forward);
  const previous = {
    key: bytes("x"),
    value: new Uint8Array(REPLY_BYTES_MAX),
    createRevision: revision(2),
    modRevision: revision(2),
    version: 1,
    lease: NO_LEASE,
  };
  coordinator.proposals.writes.onReply(sessionId(3), 1, { kind: "put", revision: revision(3), previous });
  coordinator.proposals.writes.onReply(sessionId(3), 2, ok);
  coordinator.proposals.cut(false);
  origin.proposals.onForwardReply(b, coordinator.sent.at(-1)?.message as ForwardReply);
  origin.endRounds();
  deepEqual(origin.seen.slice(1), ["done y"]);
  origin.proposals.writes.onReply(sessionId(3), 1, ok);
  deepEqual(origin.seen.slice(2), ["done x"]);
});

test("a Forward with a command that cannot be read is turned down whole: decided, it would stop every server", () => {
  const { seen, proposals } = harness();
  proposals.onCoordination(a, true);
  proposals.cut(true);
  seen.length = 0;
  const builder = new BatchBuilder();
  builder.add(sessionId(7), 1, 1, encodePlainPut(bytes("x"), bytes("v")));
  builder.add(sessionId(7), 2, 1, Uint8Array.of(250, 1, 2));
  proposals.onForward(b, { kind: "forward", id: 1, payload: builder.finish() });
  proposals.cut(true);
  deepEqual(seen, ["unreadable"]);
});

test("when the coordinator changes, everything unanswered is asked of the next one under the same numbers", () => {
  const { seen, proposals, put, register } = harness();
  proposals.onCoordination(a, true);
  proposals.cut(true);
  register();
  put("x");
  proposals.cut(true);
  put("y");
  proposals.onCoordination(null, false);
  proposals.cut(true);
  proposals.onCoordination(b, false);
  proposals.cut(true);
  deepEqual(seen, ["propose 0/0", "propose 3/1", `forward ${b} 3/1 3/2`]);
});

test("a Forward that is refused, lost with its stream or never answered goes again", () => {
  const { seen, sent, state, proposals, put, register } = harness();
  proposals.onCoordination(b, false);
  register();
  put("x");
  proposals.cut(true);
  const { id } = present(sent[0], "a Forward was sent").message;
  proposals.onForwardReply(b, { kind: "forwardReply", id, refused: true, payload: new Uint8Array(0) });
  proposals.cut(true);
  equal(seen.length, 1);
  state.now += 20_000;
  proposals.cut(true);
  equal(seen.length, 2);
  proposals.onConnected(b);
  proposals.cut(true);
  equal(seen.length, 3);
  state.now += FORWARD_RETRY_MS * 1000;
  proposals.tick(state.now);
  proposals.cut(true);
  deepEqual(
    seen,
    Array.from({ length: 4 }, () => `forward ${b} 3/1`),
  );
});

test("a server that does not coordinate refuses; one that steps down refuses what it has not proposed", () => {
  const { seen, proposals } = harness();
  const origin = harness();
  origin.proposals.onCoordination(b, false);
  origin.register();
  origin.put("x");
  origin.proposals.cut(true);
  const forward = origin.sent[0]?.message as Forward;
  proposals.onForward(a, forward);
  deepEqual(seen, [`refuse ${a} ${forward.id}`]);
  proposals.onCoordination(b, true);
  proposals.onForward(a, forward);
  proposals.onCoordination(null, false);
  deepEqual(seen.slice(1), [`refuse ${a} ${forward.id}`]);
  proposals.onCoordination(b, true);
  proposals.onForward(a, { ...forward, payload: Uint8Array.of(99) });
  equal(seen.at(-1), "unreadable");
});

test("a forwarded write is proposed late only if its server still asks for it", () => {
  const { sent, proposals, put, register } = harness();
  proposals.onCoordination(b, false);
  register();
  put("x");
  proposals.cut(false);
  const { message } = present(sent.at(-1), "the Forward of x");
  assert(message.kind === "forward", "x is forwarded");
  const busy = harness();
  busy.state.room = 0;
  busy.proposals.onCoordination(a, true);
  const ask = (id: number): void => busy.proposals.onForward(b, { ...message, id });
  const pass = (): void => {
    busy.state.now += 2 * FORWARD_RETRY_MS * 1000;
    busy.proposals.tick(busy.state.now);
  };
  const isProposed = (): boolean => {
    busy.state.room = 1;
    busy.proposals.cut(true);
    busy.state.room = 0;
    return busy.seen.at(-1)?.includes("3/1") === true;
  };
  ask(1);
  pass();
  pass();
  equal(isProposed(), false);
  ask(2);
  pass();
  ask(3);
  pass();
  equal(isProposed(), true);
});

test("a batch that the replica refused is proposed again", () => {
  const { seen, proposals, put, register } = harness();
  proposals.onCoordination(a, true);
  proposals.cut(true);
  register();
  put("x");
  proposals.cut(true);
  proposals.askAgain();
  proposals.cut(true);
  deepEqual(seen.slice(1), ["propose 3/1", "propose 3/1"]);
});

test("replies that cannot be read are reported; what fails while a reply is handled is a bug, and is not hidden", () => {
  const { seen, endRounds, proposals, register } = harness();
  const answer = (reply: Uint8Array): void => {
    const payload = new ByteWriter(64).varint(3).varint(1).bytes(reply).finish();
    proposals.onForwardReply(b, { kind: "forwardReply", id: 1, refused: false, payload });
    endRounds();
  };
  proposals.onCoordination(b, false);
  register();
  const fail = (): void => {
    throw new Error("a bug");
  };
  proposals.writes.submit(encodePlainPut(bytes("k"), bytes("v")), { deadline: 1000, done: fail, fail });
  proposals.cut(true);
  seen.length = 0;
  const nested = new Uint8Array(1_000_000); // transactions in transactions
  for (let i = 0; i < nested.length; i += 4) {
    nested.set([3, 1, 1, 1], i);
  }
  answer(nested);
  answer(Uint8Array.of(99));
  deepEqual(seen, ["unreadable", "unreadable"]);
  throws(() => answer(encodeReply({ kind: "put", revision: revision(1) })), /a bug/);
});

test("batches are cut to the link, and wait while it has no room", () => {
  const { seen, state, proposals, put, register } = harness();
  proposals.onCoordination(a, true);
  register();
  put("x");
  put("y");
  state.batchBytes = 0;
  proposals.cut(true);
  deepEqual(seen, []);
  state.batchBytes = 1;
  proposals.cut(true);
  deepEqual(seen, ["propose 3/1", "propose 3/2"]);
});
