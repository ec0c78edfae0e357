/** Tests the costs of faults with a scripted client. Times are milliseconds. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { COSTS_MAX, Costs, type Impact } from "./costs.ts";
import { Latencies, PIECE_MS, PIECES_MAX } from "./latencies.ts";

/** Costs with a client that had its last answer at 1000. */
function writing(): Costs {
  const costs = new Costs();
  costs.writes(900, true);
  costs.coordinates("server 1", 950);
  costs.answered(1000, 1.2);
  return costs;
}

const tell = (costs: Costs, now: number): readonly string[] => costs.list(now).map(({ cause, result }) => `${cause}: ${result}`);

test("a takeover is told with the while in which nothing was answered, counted from the fault", () => {
  const costs = writing();
  costs.note(1002, "Killed server 1", "", "ousts");
  assert.deepEqual(tell(costs, 1003), ["Killed server 1: "]);
  assert.deepEqual(tell(costs, 1030), ["Killed server 1: No write for 28 ms so far."]);
  costs.coordinates("server 3", 1035);
  costs.answered(1040, 38);
  costs.answered(1043, 1);
  assert.deepEqual(tell(costs, 1050), ["Killed server 1: Server 3 took over. No write for 38 ms."]);
  assert.partialDeepStrictEqual(costs.list(1050)[0], { gapFromMs: 1002n, gapMs: 38 });
  assert.equal(costs.list(1073)[0]?.isOpen, false, "a shorter while that goes on is not the cost");
});

test("a longer gap that begins later does not hide that of the fault", () => {
  const costs = writing();
  costs.note(1002, "Killed server 1", "", "ousts");
  costs.answered(1003, 2); // it was on its way
  costs.coordinates("server 3", 1100);
  for (let atMs = 1151; atMs <= 4501; atMs += 10) {
    costs.answered(atMs, 2);
  }
  const told = "Killed server 1: Server 3 took over. No write for 148 ms. A gap of 355 ms began 3.5 s later, and may have another cause.";
  assert.deepEqual(tell(costs, 4856), [told], "while it lasts");
  costs.answered(4856, 236);
  assert.deepEqual(tell(costs, 4857), [told]);
  assert.partialDeepStrictEqual(costs.list(4857)[0], { gapFromMs: 1003n, gapMs: 148 });
});

test("a fault that stops nothing is told by the slowest write, and what comes after the next fault is not its cost", () => {
  const costs = writing();
  costs.note(1001, "Paused server 4", "");
  costs.answered(1005, 4.1);
  costs.note(1010, "Killed server 2", "");
  costs.answered(1012, 1.5);
  costs.answered(1212, 200);
  assert.deepEqual(tell(costs, 1213), ["Killed server 2: No write for 200 ms.", "Paused server 4: No write took longer than 4.1 ms."]);
});

test("an outage is the cost of the fault with which it began, whatever is done meanwhile", () => {
  const costs = writing();
  costs.note(1000, "Killed three", "");
  costs.note(3000, "Slowed a disk", "");
  costs.note(5000, "Undid everything", "", "mends");
  const meanwhile = ["Undid everything: Writes had stopped before.", "Slowed a disk: Writes had stopped before."];
  assert.deepEqual(tell(costs, 5100), [...meanwhile, "Killed three: No write for 4.1 s so far."]);
  costs.answered(5200, 4000);
  costs.answered(5202, 2);
  assert.deepEqual(tell(costs, 5203), [
    "Undid everything: Writes had stopped before, and resumed 200 ms later.",
    "Slowed a disk: Writes had stopped before, and resumed 2.2 s later.",
    "Killed three: No write for 4.2 s.",
  ]);
});

test("an undo is not charged with an outage that has only just begun", () => {
  const costs = writing();
  costs.note(1000, "Killed three", "");
  costs.note(1100, "Undid everything", "", "mends");
  costs.answered(3000, 2000);
  assert.equal(tell(costs, 3001)[1], "Killed three: No write for 2.0 s.");
});

test("nor is a fault that comes before another server has taken over", () => {
  const costs = writing();
  costs.note(1000, "Killed the coordinator", "", "ousts");
  costs.note(1100, "Killed another", "");
  costs.answered(3000, 2000);
  assert.equal(tell(costs, 3001)[1], "Killed the coordinator: No write for 2.0 s.");
});

test("without a client nothing is said of its writes, and old faults go", () => {
  const costs = new Costs();
  for (let i = 0; i <= COSTS_MAX; i++) {
    costs.note(i, `${i}`, "");
  }
  assert.equal(costs.list(9000).length, COSTS_MAX);
  costs.writes(100, true);
  costs.answered(105, 5);
  assert.match(costs.list(9000)[0]?.result ?? "", /^Not measured: .*open\.$/, "a client that comes later has missed the fault");
});

test("a gap that outlasts the client is told as far as it was seen", () => {
  const costs = writing();
  costs.note(1001, "Killed three", "");
  costs.answered(1002, 2); // it was on its way
  costs.writes(9002, false);
  costs.writes(9500, true);
  costs.answered(9502, 2);
  assert.deepEqual(tell(costs, 9503), ["Killed three: No write for 8.0 s, and then the test client stopped."]);
});

test("a takeover is credited only to a fault that ousted the coordinator, or mended a cluster without one", () => {
  /** `names`: who coordinates at each look, before the fault's `|` and after it. */
  const successorOf = (impact: Impact, names: string): string => {
    const costs = writing();
    for (const name of names) {
      if (name === "|") {
        costs.note(1001, "Fault", "", impact);
      } else {
        costs.coordinates(name === "-" ? "" : `server ${name}`, 1001);
      }
    }
    return costs.list(1001)[0]?.result ?? "";
  };
  assert.equal(successorOf("ousts", "|1-23"), "Server 2 took over.");
  assert.equal(successorOf("ousts", "|-12"), "", "it came back, and handed over later");
  assert.equal(successorOf("mends", "-|-2"), "Server 2 took over.");
  assert.equal(successorOf("mends", "|12"), "");
  assert.equal(successorOf("other", "|2"), "");
});

test("latencies: the slowest of each piece, asked for from where the caller left off", () => {
  const latencies = new Latencies();
  const at = (piece: number): number => piece * PIECE_MS;
  latencies.answered(at(100), 1);
  latencies.answered(at(100) + 1, 3);
  latencies.answered(at(102), 2);
  assert.deepEqual(latencies.since(99, at(102)), { first: 100, slowestUs: [3000, 0] }, "the last piece is not over");
  assert.deepEqual(latencies.since(101, at(104)), { first: 102, slowestUs: [2000, 0] });
  const all = latencies.since(0, at(100_000));
  assert.equal(all.first + all.slowestUs.length, 100_000);
  assert.ok(all.slowestUs.length < PIECES_MAX);
});
