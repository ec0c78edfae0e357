/** The table of the scenarios, from their printed outputs. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { type Played, scenarioTable } from "../../../bench/throughput/scenarios.ts";

const outputOf = (cpu: number, memory: number): string =>
  `Patroni 3\n\nduration         140 s\nCPU time         ${cpu} s, all\nresident memory  ${memory} MiB\ndisk             64 MiB\n`;
const played: Played = { name: "Patroni", synod: outputOf(12.5, 97), etcd: outputOf(5, 60) };

test("Synod's CPU time is set over that of etcd", () => {
  assert.match(scenarioTable([played]), /\| Patroni \| 12\.5 \/ 5 \| \*\*2\.5x\*\* \| 140 \/ 140 \| 97 \/ 60 \| 64 \/ 64 \|/);
});

test("an output without its figures is no result", () => {
  assert.throws(() => scenarioTable([{ ...played, etcd: "Failed." }]), /no line "CPU time"/);
});
