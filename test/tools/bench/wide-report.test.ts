/** The tables and the verdict of the wide benchmark, from made-up turns; and the inputs that a seed gives. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Input } from "../../../bench/wide/input.ts";
import { meansTable, type Result, rankingTable, type Sides, verdict } from "../../../bench/wide/report.ts";

/** Synod's cost for an operation in each round, against a cost of 10. */
const sides = (...costs: readonly number[]): Sides => [
  costs.map((cost) => ({ micros: 4 * cost, operations: 4 })),
  costs.map(() => ({ micros: 20, operations: 2 })),
];

const RESULTS: readonly Result[] = [
  { name: "grpc/range/cheap", usual: sides(1, 0.5, 9) },
  { name: "json/range/grows", usual: sides(1), large: sides(16) },
  { name: "grpc/tls/handshake-rsa", usual: sides(13) },
  { name: "command/bulk/get", usual: sides(30), large: sides(9) },
];

test("rows are ranked by their worst median, and keep the range of their rounds", () => {
  assert.deepEqual(rankingTable(RESULTS).split("\n").slice(2), [
    "| command/bulk/get | 30 / 10 | **3.00** | 9 / 10 | **0.90** | 0.3 / 1.0 |",
    "| json/range/grows | 1 / 10 | **0.10** | 16 / 10 | **1.60** | 16.0 / 1.0 |",
    "| grpc/tls/handshake-rsa | 13 / 10 | **1.30** |  |  |  |",
    "| grpc/range/cheap | 1 / 10 | **0.10** (0.05 to 0.90) |  |  |  |",
  ]);
});

test("each row weighs the same in a mean, and commands are not part of the server's", () => {
  assert.match(meansTable(RESULTS), /\| range \| 2 \| \*\*0.20\*\* \| 1.60: json\/range\/grows \|/);
  assert.match(meansTable(RESULTS), /the server.* \| 3 \| \*\*0.37\*\*/);
});

test("the verdict holds each row to its own target", () => {
  assert.deepEqual(verdict(RESULTS).split("\n"), [
    "The server's geometric mean is 0.37, and misses its target of 0.33.",
    "Above their target: json/range/grows 1.60.",
    "Growth above 13: json/range/grows 16.0 / 1.0.",
  ]);
});

test("a seed gives both stores the same input, ten times as much at the large size, and another seed another", () => {
  const drawn = (seed: number): string => {
    const input = new Input(seed, "usual");
    return `${input.sized(10_000)} ${input.keys("/", 2)} ${input.value()}`;
  };
  assert.equal(drawn(1), drawn(1));
  assert.notEqual(drawn(1), drawn(2));
  assert.equal(new Input(1, "large").sized(500), 10 * new Input(1, "usual").sized(500));
});
