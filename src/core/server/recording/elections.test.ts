/** Who says that it took over. */
import { deepEqual } from "node:assert/strict";
import { test } from "node:test";
import type { Effect, Event } from "../../../paxos/terms/effect.ts";
import { SLOT_ZERO } from "../../../paxos/terms/ids.ts";
import { Elections, type ElectionsOptions } from "./elections.ts";
import { UNKNOWN_ELECTORATE } from "./electorate.ts";

/** What server 1 tells after it has won against server 3, and has then followed these coordinators; null for none. */
function toldAfter(...coordinators: ReadonlyArray<number | null>): readonly string[] {
  const told: string[] = [];
  const elections = new Elections({
    replica: { durable: { replica: 1 }, peers: new Map(), decided: 0, configurations: [] } as unknown as ElectionsOptions["replica"],
    onElection: () => {},
    traceOf: () => ({ slot: SLOT_ZERO, moments: [], writes: 0, wallMs: 0, ...UNKNOWN_ELECTORATE }),
    tell: (text) => told.push(text),
  });
  const step = (now: number, ...effects: readonly unknown[]) => elections.step({ kind: "tick", now } as Event, effects as Effect[]);
  const follows = (replica: number | null, round: number) => ({
    kind: "coordination",
    coordinator: replica && `server-${replica}`,
    ballot: { round, replica },
    active: replica === 1,
  });
  const prepare = { kind: "prepare", ballot: { round: 2, replica: 1 } };
  step(0, follows(3, 1), follows(null, 1), { kind: "persist", lsn: 1, records: [{}], thenSend: [{ message: prepare }] }, follows(1, 2));
  for (const [index, replica] of coordinators.entries()) {
    step(1000 + index * 1_000_000, follows(replica, 3));
  }
  step(10_000_000);
  return told;
}

test("a winner says that it took over only if it is still in office, under this ballot or its next", () => {
  const tookOver = ["This server took over from server 3, which did not answer."];
  deepEqual(toldAfter(), tookOver);
  deepEqual(toldAfter(null, 1), tookOver);
  deepEqual(toldAfter(null), []);
  deepEqual(toldAfter(null, 2), []);
});
