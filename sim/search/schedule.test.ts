/** Transcripts that need the search's own commands. The others are in src/paxos/testdata. */
import { equal, ok } from "node:assert/strict";
import { test } from "node:test";
import { Schedule } from "./schedule.js";

test("recover: founders that never got Genesis join the new lineage, and do not decide its first slot again", () => {
  const schedule = new Schedule();
  schedule.run("new-servers n1 n2 n3", "lose genesis", "start n1", "start n2", "start n3", "crash n1", "recover n1", "pass", "start n1");
  schedule.run("connect n1 n2", "lose catchUp", "elect n2", 'propose n2 "x"');
  equal(schedule.stateOf("n2")?.coordinator, null);
  schedule.run("serve");
  ok(schedule.hasServed);
});
