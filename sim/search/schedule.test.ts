/** Transcripts that need the search's own commands. The others are in src/paxos/testdata. */
import { equal, ok } from "node:assert/strict";
import { test } from "node:test";
import { present } from "../../src/base/assert.ts";
import { votes } from "../../src/paxos/replica.ts";
import { Schedule } from "./schedule.ts";

test("recover: founders that never got Genesis join the new lineage, and do not decide its first slot again", () => {
  const schedule = new Schedule();
  schedule.run("new-servers n1 n2 n3", "lose genesis", "start n1", "start n2", "start n3", "crash n1", "recover n1", "pass", "start n1");
  schedule.run("connect n1 n2", "lose catchUp", "elect n2", 'propose n2 "x"');
  equal(schedule.stateOf("n2")?.coordinator, null);
  schedule.run("serve");
  ok(schedule.hasServed);
});

const STOPPING = "cluster n1 n2 n3 remove-after=600000 level=14";

test("depart: a server that is named again restarts, and catches up as an observer", () => {
  const schedule = new Schedule();
  schedule.run(STOPPING, "coordinator n1", "serve", "depart n1 n2 n1 pause=1000");
  const restarted = present(schedule.stateOf("n1"), "n1 runs");
  equal(restarted.decided, schedule.stateOf("n3")?.decided);
  equal(votes(restarted), false);
});

test("depart: the last voter stops a second after a restart, and the restarted server takes writes", () => {
  const schedule = new Schedule();
  schedule.run(STOPPING, "coordinator n1", "serve", "depart n1 n2 n1 n3 pause=1000");
  equal(schedule.stateOf("n3"), null);
  ok(schedule.stateOf("n1")?.coordinator);
});
