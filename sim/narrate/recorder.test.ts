/** The recorder, fed by hand and by a real run: which step belongs to which, and what a long run leaves out. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { present } from "../../src/base/assert.ts";
import { SLOW } from "../../src/base/testing/run-settings.ts";
import type { Header, Message } from "../../src/paxos/terms/message.ts";
import { runScenario } from "../run.ts";
import { serverAddresses } from "../scenario/addresses.ts";
import { drawScenario } from "../scenario/draw.ts";
import { drain } from "../testing/drain.ts";
import { Recorder } from "./recorder.ts";
import type { Heading } from "./recording.ts";

const HEADING: Heading = { title: "", paragraphs: [], command: "", revision: "", isStory: false };
const [N1, N2] = [0, 1].map((server) => present(serverAddresses(2)[server], "there are two"));
const ACK: Message = { kind: "pinAck", level: 11 };

function send(recorder: Recorder, at: number): void {
  recorder.sent(at, 0, [present(N2, "n2")], {} as Header, ACK);
}

test("an arrival names the copy that was sent, also after losses and duplicates", () => {
  const recorder = new Recorder();
  const deliver = (at: number): void => recorder.delivered(at, 1, present(N1, "n1"), ACK);
  send(recorder, 0); // step 0
  send(recorder, 1); // 1
  deliver(10);
  deliver(11);
  deliver(12); // a duplicate
  send(recorder, 100); // 5
  recorder.lost(100, 0, 1, ACK);
  send(recorder, 200); // 7, which vanishes
  send(recorder, 300); // 8
  deliver(310);
  const ends = recorder.finish(HEADING, null).steps.filter(({ kind }) => kind !== "send");
  assert.deepEqual(
    ends.map(({ kind, since }) => `${kind} ${since}`),
    ["receive 0", "receive 1", "receive 1", "loss 5", "receive 8"],
  );
});

test("a long run keeps one stretch whole, and the landmarks of the rest", () => {
  const record = (from: number | undefined) => {
    const recorder = new Recorder({ stepsMax: 3, from });
    recorder.started(0, 0, 1);
    for (let at = 1; at <= 20; at++) {
      send(recorder, at);
    }
    const { steps, total, whole } = recorder.finish(HEADING, { invariant: "14", message: "invariant 14: too soon", at: 20 });
    assert.equal(steps.at(-1)?.text, "Violation of invariant 14: too soon");
    return { ids: steps.map(({ id }) => id), total, whole };
  };
  assert.deepEqual(record(undefined), { ids: [0, 19, 20, 21], total: 22, whole: { from: 19, last: 20 } });
  assert.deepEqual(record(5), { ids: [0, 5, 6, 7, 21], total: 22, whole: { from: 5, last: 7 } });
  assert.deepEqual(record(99), { ids: [0, 21], total: 22, whole: null });
});

test("recording changes no run, and each message that arrives was sent to that server", SLOW, async () => {
  const scenario = drawScenario(3, { minutes: 0.02, servers: 3, faults: [] });
  const recorder = new Recorder();
  const { traceHash } = await runScenario(scenario, { drain, observers: [recorder] });
  assert.equal(traceHash, (await runScenario(scenario, { drain })).traceHash);
  const { steps } = recorder.finish(HEADING, null);
  const byId = new Map(steps.map((step) => [step.id, step]));
  const arrivals = steps.filter(({ kind, text }) => kind === "receive" && / receives (prepare|promise|propose|accepted) /.test(text));
  assert.ok(arrivals.length > 0);
  for (const { text, server = -1, since = -1 } of arrivals.slice(-100)) {
    const sent = byId.get(since);
    assert.ok(sent?.to?.includes(server) && text.includes(` receives ${sent.label} `), text);
  }
});
