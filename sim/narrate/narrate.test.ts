/** Tests the descriptions of faults, requests and payloads, the folding of repeats, and the trace of a whole run. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { nextInt, seedPrng } from "../../src/base/prng.ts";
import { ONLY_IN_FULL } from "../../src/base/testing/run-settings.ts";
import { utf8Encode } from "../../src/base/utf8.ts";
import { NO_SESSION, sessionId } from "../../src/core/kv/model.ts";
import { BatchBuilder } from "../../src/core/kv/operations/batch.ts";
import { type Command, encodeCommand } from "../../src/core/kv/operations/command.ts";
import type { Operation } from "../../src/linearizability/operation.ts";
import { runScenario } from "../run.ts";
import { drawScenario } from "../scenario/draw.ts";
import { drain } from "../testing/drain.ts";
import { Lines } from "./lines.ts";
import { Narrator } from "./narrator.ts";
import { describePayload } from "./payload.ts";
import { describeAnswer, describeFault, describeInput, describeScheduled, describeTime } from "./words.ts";

test("a fault is described by its kind and its fields, with the names of servers", () => {
  const when = { at: 3100, forMs: 2000 };
  const links = { from: [0], to: [1, 2] };
  const plan = { boundary: null, count: 13, after: false };
  assert.equal(describeFault({ ...when, kind: "split", groups: [[0, 1], [2]] }), "split groups=[[n1 n2] [n3]]");
  assert.equal(describeFault({ ...when, kind: "remove", server: "coordinator", via: 3 }), "remove server=coordinator via=n4");
  assert.equal(
    describeScheduled({ ...when, kind: "drop", links, chance: 0.5 }),
    "at 3.100 s for 2 s: drop from=[n1] to=[n2 n3] chance=0.5",
  );
  assert.equal(describeScheduled({ ...when, forMs: 1e9, kind: "cut", links }), "at 3.100 s for good: cut from=[n1] to=[n2 n3]");
  assert.equal(
    describeScheduled({ ...when, forMs: 0, kind: "crashAt", server: 0, plan, power: true, downMs: 1 }),
    "at 3.100 s: crashAt server=n1 boundary=any count=13 after=false power=true downMs=1",
  );
});

test("requests and answers", () => {
  const shared = { client: 3, server: 0, key: "k", start: 0, end: 1 };
  const ok = (input: Operation["input"], output: Operation["output"]): string =>
    describeAnswer({ ...shared, input, outcome: "ok", output });
  assert.equal(ok({ op: "get" }, { value: "a", revision: 4 }), 'reads k = "a" (revision 4)');
  assert.equal(ok({ op: "get" }, { value: null, revision: null }), "reads k = absent");
  assert.equal(ok({ op: "put", value: "a" }, { revision: 4 }), 'is told that put k = "a" is done (revision 4)');
  assert.equal(ok({ op: "delete" }, { deleted: false, revision: 4 }), "is told that delete k is done, there was none (revision 4)");
  const cas = { op: "cas", expected: null, value: "b" } as const;
  assert.equal(ok(cas, { swapped: false, revision: 4 }), 'is told that set k = "b" if it is absent found another value (revision 4)');
  assert.equal(describeInput("k", { op: "cas", expected: "a", value: "b" }), 'set k = "b" if it is "a"');
  const put = { op: "put", value: "a" } as const;
  assert.equal(
    describeAnswer({ ...shared, input: put, outcome: "fail", output: null }),
    'is told that put k = "a" has not happened and will not',
  );
  assert.equal(
    describeAnswer({ ...shared, input: put, outcome: "unknown", output: null, end: null }),
    'will not learn whether put k = "a" happened',
  );
  assert.equal(describeAnswer({ ...shared, input: { op: "get" }, outcome: "unknown", output: null }), "gets no answer to get k");
  assert.equal(describeTime(61_002_999), "61.002");
});

test("payloads are spelled out, and malformed bytes are not", () => {
  const bytes = utf8Encode;
  const payload = (...commands: readonly Command[]): Uint8Array => {
    const builder = new BatchBuilder();
    for (const [i, command] of commands.entries()) {
      builder.add(i === 0 ? sessionId(7) : NO_SESSION, i + 1, 1, encodeCommand(command));
    }
    return builder.finish();
  };
  const put: Command = { kind: "put", key: bytes("k"), value: bytes("a") };
  assert.equal(describePayload(payload(put)), 'put k = "a" (session 7, request 1)');
  const cas: Command = {
    kind: "txn",
    compares: [{ result: "equal", target: "create", key: bytes("k"), operand: 0n }],
    success: [{ kind: "put", key: bytes("k"), value: bytes("b") }],
    failure: [{ kind: "range", key: bytes("a"), rangeEnd: bytes("z") }],
  };
  assert.equal(
    describePayload(payload(put, cas)),
    'put k = "a" (session 7, request 1); if create of k = 0 then put k = "b", else get a to z',
  );
  assert.match(describePayload(payload(put, put, put, put, put, put)) ?? "", /; and 2 more$/);
  assert.equal(describePayload(payload({ kind: "deleteRange", key: Uint8Array.of(0xff) })), "delete #ff (session 7, request 1)");
  const long: Command = { kind: "put", key: bytes("k"), value: bytes("v".repeat(100)) };
  assert.equal(describePayload(payload(long)), `put k = "${"v".repeat(24)}...(100)" (session 7, request 1)`);
  const prng = seedPrng(1);
  for (let i = 0; i < 300; i++) {
    const noise = Uint8Array.from({ length: nextInt(prng, 0, 20) }, (_, at) => (at === 0 ? 1 : nextInt(prng, 0, 256)));
    describePayload(noise);
  }
  assert.equal(describePayload(bytes("x=1")), null);
});

test("the last lines are kept, every line goes to the sink, and what comes again is counted", () => {
  const sunk: string[] = [];
  const lines = new Lines({ keep: 3, sink: (line) => sunk.push(line) });
  for (let i = 0; i < 10; i++) {
    lines.fold(i * 150_000, "n1 sends prepare");
  }
  lines.add(2_000_000, "a");
  lines.add(2_000_000, "b");
  assert.deepEqual(sunk, [
    "    0.000  n1 sends prepare",
    "    1.050  n1 sends prepare (and 6 times since 0.000)",
    "    2.000  a",
    "    2.000  b",
  ]);
  assert.deepEqual(lines.last(), sunk.slice(1));
  assert.equal(lines.total, 4);
  const times: string[] = [];
  const seldom = new Lines({ sink: (line) => times.push(line.trim().split(" ", 1)[0] ?? "") });
  for (let second = 0; second < 60; second += 2) {
    seldom.fold(second * 1_000_000, "c1 asks n1: get k");
  }
  seldom.fold(300_000_000, "c1 asks n1: get k");
  seldom.fold(302_000_000, "c1 asks n1: get k");
  assert.deepEqual(times, ["0.000", "2.000", "4.000", "8.000", "16.000", "32.000", "300.000", "302.000"]);
});

test("a run is told the same way twice, without its pulse", { skip: ONLY_IN_FULL }, async () => {
  const scenario = drawScenario(3, { minutes: 0.1, servers: 3 });
  const tell = async (everything: boolean): Promise<readonly string[]> => {
    const lines: string[] = [];
    const narrator = new Narrator({ sink: (line) => lines.push(line), everything });
    const { violation } = await runScenario(scenario, { drain, observers: [narrator] });
    assert.equal(violation, null);
    assert.equal(narrator.total, lines.length);
    assert.ok(narrator.last().length <= 300);
    return lines;
  };
  const lines = await tell(false);
  assert.deepEqual(await tell(false), lines);
  const text = lines.join("\n");
  for (const words of [
    "is started, incarnation 1",
    " coordinates ",
    "has on disk accept ",
    "decides slot ",
    " asks n",
    "the faults are over",
  ]) {
    assert.ok(text.includes(words), words);
  }
  assert.doesNotMatch(text, /sends (ping|pong|hello)|127\.0\.0\.1|undefined/);
  assert.match((await tell(true)).join("\n"), /sends ping /);
});
