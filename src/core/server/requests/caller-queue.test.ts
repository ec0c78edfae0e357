/** Turns and shedding, by example. An item's name begins with the letter of its caller. */
import { deepEqual, equal } from "node:assert/strict";
import { test } from "node:test";
import { CallerQueue, ITEM_COST, TURN_COST } from "./caller-queue.ts";

/** An item of this size takes a whole turn. */
const TURN = TURN_COST - ITEM_COST;

function push(queue: CallerQueue<string>, names: string, bytes: number): void {
  for (const name of names.split(" ")) {
    queue.push(name.charAt(0), name, bytes);
  }
}

function drain(queue: CallerQueue<string>): string {
  const names = Array.from({ length: queue.size }, () => queue.shift());
  deepEqual([queue.shift(), queue.size, queue.bytes], [undefined, 0, 0]);
  return names.join(" ");
}

test("callers take turns, and each keeps its order", () => {
  const queue = new CallerQueue<string>();
  push(queue, "a1 a2 a3 a4 b1 b2 c1", TURN);
  equal(drain(queue), "a1 b1 c1 a2 b2 a3 a4");
});

test("a turn is worth bytes: small items pass a large one, which still leaves", () => {
  const queue = new CallerQueue<string>();
  push(queue, "a1 a2", 2 * TURN_COST + TURN);
  push(queue, "b1 b2 b3 b4 b5 b6", TURN);
  equal(drain(queue), "b1 b2 a1 b3 b4 b5 a2 b6");
});

test("callers that keep coming do not starve one that waits", () => {
  const queue = new CallerQueue<string>();
  push(queue, "a1 a2 a3", TURN);
  const left = [..."bcdefgh"].map((name) => {
    push(queue, name, TURN);
    return queue.shift();
  });
  equal(left.join(" "), "a1 b c a2 d e f");
});

test("the caller that holds the most sheds its newest items, whether it has many or large ones", () => {
  const queue = new CallerQueue<string>();
  push(queue, "a1 a2 a3 a4", 0);
  push(queue, "b1", 0);
  deepEqual(queue.shed(), ["a4", "a3"]);
  push(queue, "c1 c2 c3 c4", 1_000_000);
  deepEqual(queue.shed(), ["c4"]);
  deepEqual(queue.keep((name) => name !== "a1" && name !== "b1").join(" "), "a2 c1 c2 c3");
  equal(drain(queue), "a2 c1 c2 c3");
  deepEqual(queue.shed(), []);
});
