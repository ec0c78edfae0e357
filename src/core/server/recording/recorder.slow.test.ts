/** Whole servers in virtual time: what each of them recorded of a write, and of an election. */
import { deepEqual, equal, match, ok } from "node:assert/strict";
import { test } from "node:test";
import { TestCluster } from "../../../../sim/testing/test-cluster.ts";
import { present } from "../../../base/assert.ts";
import { SLOT_ZERO, slot } from "../../../paxos/terms/ids.ts";
import type { SlotTrace } from "./moment.ts";
import type { Subject } from "./recorder.ts";

const NEWEST: Subject = { kind: "slot", slot: SLOT_ZERO };
const LAST_ELECTION: Subject = { kind: "election", ballot: "" };
/** Late messages are in, and elections are told. */
const SETTLED_MS = 400;

const coordinatorOf = (cluster: TestCluster): number => present(cluster.coordinator(), "a server coordinates");

/** `sent propose 0`: without the times, which only have to rise. */
function steps(trace: SlotTrace | null): readonly string[] {
  const moments = trace?.moments ?? [];
  ok(moments.every(({ at }, i) => i === 0 || at >= (moments[i - 1]?.at ?? 0)));
  return moments.map(({ step, message, peer }) => [step, message, peer].filter((part) => part !== "" && part !== 0).join(" "));
}

/** Three servers that record, and the steps of the newest write: at its coordinator, which is server 1, and at server 2. */
async function recorded() {
  const cluster = await TestCluster.started(3);
  equal(coordinatorOf(cluster), 0);
  for (const i of [0, 1, 2]) {
    cluster.server(i).recorder.watch();
  }
  equal(await cluster.outcomeOf(cluster.put(0, "apple", "green")), "ok");
  await cluster.run(SETTLED_MS);
  return { cluster, trace: present(cluster.server(0).recorder.trace(NEWEST), "a write is recorded") };
}

test("a write goes the way of PROTOCOL 1.5, at the coordinator and at another voter", async () => {
  const { cluster, trace } = await recorded();
  deepEqual(steps(trace), [
    "request",
    "sent propose",
    "stored",
    "received accepted 2",
    "decided",
    "answered",
    "received accepted 3",
    "sent inform",
  ]);
  deepEqual(steps(cluster.server(1).recorder.trace({ kind: "slot", slot: trace.slot })), [
    "received propose 1",
    "stored",
    "sent accepted 1",
    "received inform 1",
    "decided",
  ]);
});

test("the slowest write is found after a faster one", async () => {
  const { cluster } = await recorded();
  const mend = cluster.breakDisks("stall", 0, 1, 2);
  cluster.put(0, "slow", "v");
  await cluster.run(50);
  mend();
  await cluster.run(SETTLED_MS);
  const trace = present(cluster.server(0).recorder.trace(NEWEST), "a write is recorded");
  await cluster.outcomeOf(cluster.put(0, "fast", "v"));
  const slowest = present(cluster.server(0).recorder.trace({ kind: "slowest" }), "a write is the slowest");
  deepEqual({ ...slowest, wallMs: trace.wallMs }, trace);
  equal(Math.abs(slowest.wallMs - trace.wallMs) <= 1, true, "the wall times differ only by rounding");
});

test("nothing is recorded while nobody looks, and what was asked for is told again", async () => {
  const { cluster, trace } = await recorded();
  await cluster.run(11_000);
  equal(await cluster.outcomeOf(cluster.put(0, "apple", "red")), "ok");
  await cluster.run(SETTLED_MS);
  const { recorder } = cluster.server(0);
  equal(recorder.trace({ kind: "slot", slot: slot(trace.slot + 1) }), null);
  deepEqual(recorder.trace({ kind: "slot", slot: trace.slot }), trace);
  equal(recorder.trace(NEWEST), null);
});

test("a server that takes over has the election, the first write after it, and the length of the gap", async () => {
  const { cluster } = await recorded();
  const write = cluster.put(0, "apple", "red");
  await cluster.outcomeOf(write);
  await cluster.run(5);
  cluster.kill(0);
  await cluster.until(() => cluster.coordinator() !== undefined);
  const successor = coordinatorOf(cluster);
  const other = 3 - successor;
  await cluster.outcomeOf(cluster.put(successor, "apple", "blue"));
  await cluster.run(SETTLED_MS);
  const { recorder, happenings } = cluster.server(successor);
  const trace = present(recorder.trace(LAST_ELECTION), "an election is recorded");
  deepEqual(steps(trace), [
    "missed 1",
    "stored",
    "sent prepare",
    `received promise ${other + 1}`,
    "coordinates",
    "request",
    "sent propose",
    "stored",
    "resumed",
    `received accepted ${other + 1}`,
    "decided",
    "answered",
    "sent inform",
  ]);
  ok("ballot" in trace && trace.gap > 0);
  deepEqual(steps(cluster.server(other).recorder.trace({ kind: "election", ballot: trace.ballot })), [
    `received prepare ${successor + 1}`,
    "stored",
    `sent promise ${successor + 1}`,
    `received propose ${successor + 1}`,
    "stored",
    `sent accepted ${successor + 1}`,
    `received inform ${successor + 1}`,
    "decided",
  ]);
  const told = happenings.after(0).at(-1)?.text ?? "";
  match(told, new RegExp(`^Server ${successor + 1} took over from server 1, whose process had ended\\. No write for [\\d.]+ ms\\.$`));
});

test("the end of the gap is recorded also if the first slot after the election holds no write", async () => {
  const cluster = await TestCluster.started(5, { quorum: "shrinking", removeAfterMs: 1000 });
  await cluster.outcomeOf(cluster.put(0, "apple", "red"));
  await cluster.run(5);
  cluster.kill(0);
  await cluster.run(3000); // server 1 loses its vote
  await cluster.outcomeOf(cluster.put(coordinatorOf(cluster), "apple", "blue"));
  await cluster.run(SETTLED_MS);
  const trace = present(cluster.server(coordinatorOf(cluster)).recorder.trace(LAST_ELECTION), "an election is recorded");
  const atOf = (wanted: string): number => trace.moments.find(({ step }) => step === wanted)?.at ?? Number.NaN;
  ok("ballot" in trace && trace.gap > 3_000_000);
  ok(atOf("decided") - atOf("missed") < 2_000_000);
  const leadMicros = atOf("missed") - (atOf("resumed") - trace.gap);
  ok(leadMicros > 0 && leadMicros < 100_000, `the last write came ${leadMicros} µs before the coordinator was missed`);
});

test("an election without writes has no gap, and elections are kept although nobody looks", async () => {
  const cluster = await TestCluster.started(3);
  await cluster.run(11_000);
  cluster.kill(coordinatorOf(cluster));
  await cluster.until(() => cluster.coordinator() !== undefined);
  await cluster.run(SETTLED_MS);
  const successor = cluster.server(coordinatorOf(cluster));
  const trace = present(successor.recorder.trace(LAST_ELECTION), "an election is recorded");
  equal("ballot" in trace && trace.gap, 0);
  match(successor.happenings.after(0).at(-1)?.text ?? "", /^Server \d took over from server 1, whose process had ended\.$/);
});

test("an election and a write keep the voters of their time, also after the dead coordinator has lost its vote", async () => {
  const cluster = await TestCluster.started(5, { quorum: "shrinking", removeAfterMs: 5000 });
  const electorateOf = (subject: Subject): string => {
    const trace = cluster.server(coordinatorOf(cluster)).recorder.trace(subject);
    return `${trace?.voters.join()}; tie-break ${trace?.tieBreak}`;
  };
  const write = async (): Promise<SlotTrace> => {
    const { recorder } = cluster.server(coordinatorOf(cluster));
    recorder.watch();
    await cluster.outcomeOf(cluster.put(coordinatorOf(cluster), "apple", "red"));
    await cluster.run(SETTLED_MS);
    return present(recorder.trace(NEWEST), "a write is recorded");
  };
  cluster.kill(0);
  await cluster.until(() => cluster.coordinator() !== undefined);
  const before = await write();
  await cluster.run(8000);
  const after = await write();
  match(electorateOf({ kind: "slot", slot: after.slot }), /^2,3,4,5; tie-break [2-5]$/);
  equal(electorateOf({ kind: "slot", slot: before.slot }), "1,2,3,4,5; tie-break 0");
  equal(electorateOf(LAST_ELECTION), "1,2,3,4,5; tie-break 0");
});

test("to be recorded changes nothing of what servers do", async () => {
  const run = async (isRecorded: boolean): Promise<readonly unknown[]> => {
    const cluster = await TestCluster.started(3);
    for (let n = 0; n < 20; n++) {
      for (const i of isRecorded ? [0, 1, 2] : []) {
        cluster.server(i).recorder.trace(NEWEST);
      }
      await cluster.outcomeOf(cluster.put(n % 3, "apple", `${n}`));
    }
    return [cluster.engine.now, ...[0, 1, 2].map((i) => cluster.server(i).replicaStatus())];
  };
  deepEqual(await run(true), await run(false));
});
