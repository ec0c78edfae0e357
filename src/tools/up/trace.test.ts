/** What `synod up --trace` shows of the lines of real message logs. test/release/manual/paxos-tutorial.slow.test.ts has real servers. */
import { deepEqual } from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { utf8Encode } from "../../base/utf8.ts";
import { NO_SESSION } from "../../core/kv/model.ts";
import { BatchBuilder } from "../../core/kv/operations/batch.ts";
import { type Command, encodeCommand } from "../../core/kv/operations/command.ts";
import type { Verdict } from "../../core/server/loop/fail-rate.ts";
import { MessageLog } from "../../core/server/loop/message-log.ts";
import { SILENT_LOGGER } from "../../core/server/terms/logger.ts";
import type { Traced } from "../../main/supervisor.ts";
import { address } from "../../paxos/terms/ids.ts";
import type { Message } from "../../paxos/terms/message.ts";
import { planUp } from "./plan.ts";
import { Trace } from "./trace.ts";

const addressOf = (number: number) => address(`127.0.0.1:${8999 + number}`);
const ballot = (round: number, replica: number) => ({ round, replica });
const [ZERO, FIRST] = [ballot(0, 0), ballot(1, 1)];
const REFUSAL = { kind: "nack" } as Verdict;
const QUOTA: Command = { kind: "setQuota", bytes: 1 };
const SESSIONS: Command = { kind: "expireSessions", usedBelowSlot: 1 };
const put = (key: string): Command => ({ kind: "put", key: utf8Encode(key), value: utf8Encode("v") });

function batchOf(...commands: readonly Command[]) {
  const builder = new BatchBuilder();
  for (const [at, command] of commands.entries()) {
    builder.add(NO_SESSION, at + 1, 0, encodeCommand(command));
  }
  return { kind: "commands", payload: builder.finish() };
}

function propose(slot: number, ...commands: readonly Command[]) {
  return { kind: "propose", ballot: FIRST, slot, batch: batchOf(...commands), inform: { ballot: FIRST, decided: 0 } };
}

/** Three servers. A message needs only the fields that a log shows. */
class Servers {
  private readonly lines: Array<readonly [number, Traced]> = [];
  private readonly logs = [1, 2, 3].map(
    (number) =>
      new MessageLog({
        log: SILENT_LOGGER,
        clock: { nowMicros: () => 0 },
        replica: { options: { address: addressOf(number) }, reads: { rounds: [] } } as never,
        onMessageLine: (line) => this.tell(number, line),
      }),
  );

  tell(number: number, line: Traced["line"]): void {
    this.lines.push([number, { kind: "traced", at: this.lines.length, line }]);
  }

  send(number: number, message: object, ...to: readonly number[]): void {
    this.logs[number - 1]?.over({ send() {} }).send(to.map(addressOf), {} as never, message as Message);
  }

  receive(number: number, message: object, from: number, verdict: Verdict = "deliver"): void {
    this.logs[number - 1]?.received(addressOf(from), message as Message, verdict);
  }

  /** The lines arrive in the order of their servers. */
  get trace(): Trace {
    const trace = new Trace(planUp("3", { trace: true }, undefined));
    for (const [number, traced] of this.lines.toSorted(([a], [b]) => a - b)) {
      trace.take(number, traced);
    }
    return trace;
  }

  get shown(): readonly string[] {
    const shown: string[] = [];
    this.trace.follow((text) => shown.push(text));
    return shown;
  }
}

const ELECTED = { kind: "elected", text: "The coordinator is this server.", peers: [] } as const;
const follows = (number: number) =>
  ({ kind: "event", text: `The coordinator is ${addressOf(number)}.`, peers: [addressOf(number)] }) as const;

test("the first election is that of the last winner, from its pre-vote on", () => {
  const servers = new Servers();
  const ping = { kind: "ping", decided: 0, hears: [1, 2], coordinator: null };
  const pong = { kind: "pong", okFor: true, ballot: ZERO, promised: ZERO, granting: null, decided: 0, hears: [1, 3], disk: "ok" };
  const prepare = (replica: number) => ({ kind: "prepare", ballot: ballot(1, replica), from: 1, handoverOf: null });
  servers.send(3, { ...ping, seq: 3, preVote: false }, 1, 2);
  servers.send(2, prepare(2), 1, 3);
  deepEqual(servers.trace.election(), []);
  servers.send(3, { ...ping, seq: 4, preVote: true }, 1, 2);
  servers.receive(1, prepare(2), 2, "ignore");
  servers.tell(2, ELECTED);
  servers.receive(3, { ...pong, seq: 3 }, 2);
  servers.receive(3, { ...pong, seq: 4 }, 2);
  servers.send(3, prepare(3), 1, 2);
  servers.receive(2, prepare(3), 3, REFUSAL);
  servers.receive(3, { kind: "promise", ballot: ballot(1, 3), decided: 0, entries: [], part: 0, parts: 1 }, 1);
  servers.tell(3, ELECTED);
  servers.tell(1, follows(3));
  deepEqual(servers.trace.election(), [
    "server 3: sends ping 4 preVote to servers 1 2",
    "server 3: receives pong 4 ok for 0.0 from server 2",
    "server 3: sends prepare 1.3 from=1 to servers 1 2",
    "server 2: fail_rate refuses prepare 1.3 from=1 from server 3",
    "server 3: receives promise 1.3 decided=0 accepted=[] from server 1",
    "server 3: The coordinator is this server.",
  ]);
});

test("the rounds of upkeep are left out, but not an Inform that also covers a write", () => {
  const servers = new Servers();
  const accepted = (...slots: readonly number[]) => ({ kind: "accepted", ballot: FIRST, slots });
  const inform = (decided: number) => ({ kind: "inform", inform: { ballot: FIRST, decided } });
  servers.send(2, { ...batchOf(SESSIONS), kind: "forward" }, 1);
  servers.send(1, propose(3, SESSIONS, QUOTA), 2, 3);
  servers.receive(3, propose(3, SESSIONS, QUOTA), 1, REFUSAL);
  servers.receive(1, { kind: "nack", ballot: FIRST, slot: 3, reason: "failing" }, 3);
  servers.receive(1, accepted(3), 2);
  servers.send(1, inform(3), 2, 3);
  servers.send(2, { ...batchOf(SESSIONS, put("a")), kind: "forward" }, 1);
  servers.send(1, { ...propose(4, SESSIONS, put("a")), inform: inform(3).inform }, 2, 3);
  servers.send(1, { ...propose(5, SESSIONS), inform: inform(3).inform }, 2, 3);
  servers.receive(1, accepted(4, 5), 2);
  servers.send(1, inform(5), 2, 3);
  servers.receive(1, accepted(5, 3), 3);
  servers.send(3, { kind: "catchUp", from: 3 }, 1);
  servers.receive(3, { kind: "catchUpReply", decided: 3, from: 2, entries: [batchOf(QUOTA), batchOf(SESSIONS, QUOTA)] }, 1);
  servers.receive(3, { kind: "catchUpReply", decided: 5, from: 4, entries: [batchOf(put("a")), batchOf(SESSIONS)] }, 1);
  deepEqual(servers.shown, [
    'server 2: sends forward expireSessions; put "a" to server 1',
    'server 1: sends propose 1.1 slot=4 expireSessions; put "a" to servers 2 3',
    "server 1: receives accepted 1.1 slot=4-5 from server 2",
    "server 1: sends inform 1.1 decided=5 to servers 2 3",
    'server 3: receives catchUpReply decided=5 [4: put "a", 5: expireSessions] from server 1',
  ]);
});

test("a key stays as it is, whatever it looks like", () => {
  for (const key of ["a 127.0.0.1:9001", "closeSession ", "a decided=0 hears={1}"]) {
    const servers = new Servers();
    servers.send(1, propose(7, put(key)), 2);
    deepEqual(servers.shown, [`server 1: sends propose 1.1 slot=7 put "${key}" to server 2`]);
  }
});

test("later lines are shown at the end of their turn", async () => {
  const [{ trace }, shown] = [new Servers(), [] as string[]];
  trace.follow((text) => shown.push(text));
  trace.take(1, { kind: "traced", at: 2, line: follows(2) });
  trace.take(2, { kind: "traced", at: 1, line: ELECTED });
  await nextTurn();
  deepEqual(shown, ["server 2: The coordinator is this server.", "server 1: The coordinator is server 2."]);
});
