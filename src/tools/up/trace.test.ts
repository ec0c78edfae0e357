/** What `synod up --trace` shows of the servers' log lines. test/release/manual/paxos-tutorial.slow.test.ts has the lines of real servers. */
import { deepEqual } from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { planUp } from "./plan.js";
import { Trace } from "./trace.js";

/** A line is the server's number and its text, with `@2` for the address of server 2. They arrive in the order of their servers. */
function traceOf(lines: readonly string[]): Trace {
  const trace = new Trace(planUp("3", { trace: true }, undefined));
  for (const [at, line] of [...lines.entries()].sort(([, a], [, b]) => Number(a[0]) - Number(b[0]))) {
    trace.take(Number(line[0]), { kind: "traced", at, text: line.slice(2).replace(/@(\d)/g, (_, n) => `127.0.0.1:${8999 + Number(n)}`) });
  }
  return trace;
}

function shownOf(lines: readonly string[]): readonly string[] {
  const shown: string[] = [];
  traceOf(lines).follow((text) => shown.push(text));
  return shown;
}

test("the first election is that of the last winner, from its pre-vote on", () => {
  const trace = traceOf([
    "3 sends ping 3 decided=0 hears={1 2} to @1 @2",
    "2 sends prepare 1.2 from=1 to @1 @3",
    "3 sends ping 4 preVote decided=0 hears={1 2} to @1 @2",
    "1 fail_rate ignores prepare 1.2 from=1 from @2",
    "2 The coordinator is this server.",
    "3 receives pong 3 ok for 0.0 promised=0.0 granting=none decided=0 hears={1 3} from @2",
    "3 receives pong 4 ok for 0.0 promised=0.0 granting=none decided=0 hears={1 3} from @2",
    "3 sends prepare 1.3 from=1 to @1 @2",
    "2 fail_rate refuses prepare 1.3 from=1 from @3",
    "3 receives promise 1.3 decided=0 accepted=[] from @1",
    "3 The coordinator is this server.",
    "1 The coordinator is @3.",
  ]);
  deepEqual(trace.election(), [
    "server 3: sends ping 4 preVote to servers 1 2",
    "server 3: receives pong 4 ok for 0.0 from server 2",
    "server 3: sends prepare 1.3 from=1 to servers 1 2",
    "server 2: fail_rate refuses prepare 1.3 from=1 from server 3",
    "server 3: receives promise 1.3 decided=0 accepted=[] from server 1",
    "server 3: The coordinator is this server.",
  ]);
  deepEqual(traceOf(["1 sends prepare 1.1 from=1 to @2 @3"]).election(), []);
});

test("the rounds of sessions are left out, but not an Inform that also covers a write", () => {
  const lines = [
    "2 sends forward registerSession to @1",
    "1 sends propose 1.1 slot=3 registerSession; setQuota to @2 @3",
    "3 fail_rate refuses propose 1.1 slot=3 registerSession; setQuota from @1",
    "1 receives nack 1.1 slot=3 failing from @3",
    "1 receives accepted 1.1 slot=3 from @2",
    "1 sends inform 1.1 decided=3 to @2 @3",
    '2 sends forward registerSession; put "a" to @1',
    '1 sends propose 1.1 slot=4 registerSession; put "a" to @2 @3',
    "1 sends propose 1.1 slot=5 closeSession to @2 @3",
    "1 receives accepted 1.1 slot=4-5 from @2",
    "1 sends inform 1.1 decided=5 to @2 @3",
    "1 receives accepted 1.1 slot=5,3 from @3",
    "3 sends catchUp from=3 to @1",
    "3 receives catchUpReply decided=3 [2: setQuota, 3: registerSession; setQuota] from @1",
    '3 receives catchUpReply decided=5 [4: put "a", 5: closeSession] from @1',
  ];
  deepEqual(shownOf(lines), [
    'server 2: sends forward registerSession; put "a" to server 1',
    'server 1: sends propose 1.1 slot=4 registerSession; put "a" to servers 2 3',
    "server 1: receives accepted 1.1 slot=4-5 from server 2",
    "server 1: sends inform 1.1 decided=5 to servers 2 3",
    'server 3: receives catchUpReply decided=5 [4: put "a", 5: closeSession] from server 1',
  ]);
});

test("a key stays as it is, whatever it looks like", () => {
  for (const key of ["a 127.0.0.1:9001", "closeSession ", "a decided=0 hears={1}"]) {
    const text = `sends propose 1.1 slot=7 put "${key}" to`;
    deepEqual(shownOf([`1 ${text} @2 @3`]), [`server 1: ${text} servers 2 3`]);
  }
});

test("later lines are shown at the end of their turn", async () => {
  const [trace, shown] = [traceOf([]), [] as string[]];
  trace.follow((text) => shown.push(text));
  trace.take(1, { kind: "traced", at: 2, text: "The coordinator is 127.0.0.1:9001." });
  trace.take(2, { kind: "traced", at: 1, text: "The coordinator is this server." });
  await nextTurn();
  deepEqual(shown, ["server 2: The coordinator is this server.", "server 1: The coordinator is server 2."]);
});
