/** Sharing, order and deadlines of linearizable reads, with a replica played by the test. */

import { deepEqual, equal, match } from "node:assert/strict";
import { test } from "node:test";
import { slot } from "../../../paxos/terms/ids.ts";
import type { TimelessEvent } from "../loop/replica-driver.ts";
import { buffersWithin } from "../terms/memory.ts";
import { SCAN_INTERVAL_MS, SCAN_WAITING_MIN } from "../terms/waiters.ts";
import { ANSWER_BYTES_A_TURN, Reads } from "./reads.ts";

const late = (): string => "The request was not answered in time: no server coordinates.";

function harness() {
  const seen: string[] = [];
  let applied = slot(0);
  const driver = {
    deliver: (event: TimelessEvent) => {
      if (event.kind === "read" || event.kind === "readCancel") {
        seen.push(`${event.kind === "read" ? "begin" : "cancel"} ${event.id}`);
      }
    },
    wantTurn: () => seen.push("turn"),
  };
  const applier = {
    get applied() {
      return applied;
    },
  };
  const reads = new Reads(driver, applier, { answerReads: () => {} }, buffersWithin(512 * 2 ** 20));
  const gone = new Set<string>();
  const read = (name: string, deadline = 100, bytes = 1): void =>
    reads.read({
      deadline,
      isGone: () => gone.has(name),
      answer: () => {
        seen.push(`answer ${name}`);
        return bytes;
      },
      fail: (error) => seen.push(`fail ${name}: ${error.code} ${error.message}`),
    });
  const apply = (to: number): void => {
    applied = slot(to);
    reads.onApplied(applied);
  };
  return { gone, seen, reads, read, apply };
}

test("reads of one turn share one id; those of the next turn get another", () => {
  const { seen, reads, read } = harness();
  read("a");
  read("b");
  reads.flush();
  read("c");
  reads.flush();
  reads.flush();
  reads.onReady([1], slot(0));
  reads.onReady([2], slot(0));
  deepEqual(seen, ["turn", "begin 1", "turn", "begin 2", "answer a", "answer b", "answer c"]);
  equal(reads.count, 0);
});

test("large answers are spread over turns, so that the network can take them", () => {
  const { seen, reads, read, apply } = harness();
  for (const name of ["a", "b", "c", "d"]) {
    read(name, 100, ANSWER_BYTES_A_TURN / 2);
  }
  reads.flush();
  read("next");
  reads.flush();
  seen.length = 0;
  reads.onReady([1], slot(0));
  reads.onReady([2], slot(1));
  apply(1);
  deepEqual([...new Set(seen)], ["answer a", "answer b", "turn"]);
  equal(reads.count, 3);
  reads.flush();
  deepEqual(seen.slice(-3), ["answer c", "answer d", "turn"]);
  reads.flush();
  deepEqual([seen.at(-1), reads.count], ["answer next", 0]);
});

test("a read waits until its index is applied", () => {
  const { seen, reads, read, apply } = harness();
  read("a");
  reads.flush();
  reads.onReady([1], slot(5));
  apply(4);
  deepEqual(seen, ["turn", "begin 1"]);
  apply(5);
  deepEqual(seen.slice(2), ["answer a"]);
});

test("a read past its deadline fails with the reason, wherever it waits, and the replica is told when nobody is left", () => {
  const { seen, reads, read, apply } = harness();
  read("asked", 10);
  reads.flush();
  read("ready", 10);
  read("patient", 50);
  reads.flush();
  reads.onReady([2], slot(9));
  read("open", 10);
  reads.expire(9, late);
  equal(reads.count, 4);
  reads.expire(10, late);
  const failed = seen.filter((line) => line.startsWith("fail"));
  deepEqual(failed.map((line) => line.split(":")[0]).sort(), ["fail asked", "fail open", "fail ready"]);
  match(failed[0] ?? "", /unavailable The request was not answered in time: no server coordinates\./);
  deepEqual(
    seen.filter((line) => line.startsWith("cancel")),
    ["cancel 1"],
  );
  apply(9);
  equal(seen.at(-1), "answer patient");
  reads.onReady([1], slot(0));
  equal(reads.count, 0);
});

test("where many wait, reads that nobody waits for lose their places long before their deadlines", () => {
  const { gone, reads, read } = harness();
  for (let i = 1; i < SCAN_WAITING_MIN; i++) {
    read(`r${i}`, 1e12);
    gone.add(`r${i}`);
  }
  reads.flush();
  reads.expire(1, late);
  equal(reads.count, SCAN_WAITING_MIN - 1); // few: not worth a look
  read("kept", 1e12);
  reads.expire(2, late);
  equal(reads.count, 1);
  gone.add("kept");
  for (let i = 1; i < SCAN_WAITING_MIN; i++) {
    read(`r${i}`, 1e12);
  }
  reads.expire(3, late);
  equal(reads.count, SCAN_WAITING_MIN); // looked at a moment ago
  reads.expire(2 + SCAN_INTERVAL_MS * 1000, late);
  equal(reads.count, 0);
});

test("a read that begins while another one fails is answered", () => {
  const { seen, reads, read } = harness();
  reads.read({ deadline: 10, answer: () => {}, fail: () => read("again") });
  reads.expire(10, late);
  reads.flush();
  reads.onReady([1], slot(0));
  deepEqual([seen.at(-1), reads.count], ["answer again", 0]);
});
