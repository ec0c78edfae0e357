/** The table of the scenarios, from their printed outputs. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { tableOfOutputs } from "./records.js";

const outputOf = (store: string, cpu: number): string =>
  `Patroni 3 on ${store}; 2 cores\n\nduration         140 s\nCPU time         ${cpu} s, all\nresident memory  97 MiB\ndisk             64 MiB\n`;

test("Synod's CPU time is set over that of etcd in the same scenario only", () => {
  const outputs = new Map([
    ["patroni-etcd.txt", outputOf("etcd 3.5.30", 5)],
    ["patroni-synod-node20.txt", outputOf("Synod abc, Node 20", 12.5)],
    ["patroni-users-synod-node20.txt", outputOf("Synod abc, Node 20", 15)],
  ]);
  assert.deepEqual(tableOfOutputs(outputs).split("\n").slice(2), [
    "| patroni | [etcd 3.5.30](../bench/results/patroni-etcd.txt) | 5 |  | 140 | 97 | 64 |",
    "| patroni | [Synod abc, Node 20](../bench/results/patroni-synod-node20.txt) | 12.5 | **2.50x** | 140 | 97 | 64 |",
    "| patroni-users | [Synod abc, Node 20](../bench/results/patroni-users-synod-node20.txt) | 15 |  | 140 | 97 | 64 |",
  ]);
});
