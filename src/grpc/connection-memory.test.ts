/** The rule for the memory of all connections, on figures alone. */
import { deepEqual, equal, fail } from "node:assert/strict";
import { test } from "node:test";
import { ConnectionMemory, FREE_BYTES, STALLED_CHECKS_MAX } from "./connection-memory.ts";
import { DEFAULT_LIMITS } from "./limits.ts";

const MIB = 2 ** 20;
type Figures = { readonly requests?: number; readonly answers?: number; readonly expected?: number; readonly stalledChecks?: number };

/** One check under a limit of 16 MiB. Figures are in MiB, and answers come on top of what is free. */
function checked(connections: readonly Figures[]) {
  const ended: number[] = [];
  const holders = connections.map(({ requests = 0, answers = 0, expected = 0, stalledChecks = 0 }, index) => {
    const unsent = FREE_BYTES + answers * MIB;
    return { held: requests * MIB + unsent, unsent, expected: expected * MIB, stalledChecks, shed: () => {}, end: () => ended.push(index) };
  });
  const memory = new ConnectionMemory({ ...DEFAULT_LIMITS, heldBytesMax: 16 * MIB }, () => holders.filter((_, i) => !ended.includes(i)));
  memory.check();
  return { ended, share: (memory.shareBytes - FREE_BYTES) / MIB, hasSpare: memory.hasSpare(0) };
}

test("memory is tight once answers, made or expected, take a quarter of what requests leave", () => {
  equal(checked([{ answers: 4 }]).share, Number.POSITIVE_INFINITY);
  equal(checked([{ answers: 4 }, { expected: 1 }]).share, 1);
  equal(checked([{ answers: 3, requests: 8 }]).share, 0.5);
  deepEqual(checked([{ answers: 9 }]), { ended: [], share: 0, hasSpare: false });
});

test("a crowd in which each has one piece under way is neither slowed nor ended", () => {
  deepEqual(checked(Array(5000).fill({ stalledChecks: 100 })), { ended: [], share: Number.POSITIVE_INFINITY, hasSpare: true });
});

test("stalled connections are ended only while answers have no room, the heaviest first and no more than needed", () => {
  const [full, hour] = [STALLED_CHECKS_MAX, 3600];
  const endedOf = (...connections: readonly (readonly [answers: number, stalledChecks: number])[]) =>
    checked(connections.map(([answers, stalledChecks]) => ({ answers, stalledChecks }))).ended;
  deepEqual(endedOf([4, hour]), []);
  deepEqual(endedOf([3, hour], [2, hour], [0.1, hour]), []);
  deepEqual(endedOf([4, full - 1], [2, full], [3, full]), [2]);
});

test("a connection is not ended while refusing more of its calls would do", () => {
  const holder = { held: 20 * MIB, unsent: 0, expected: 0, stalledChecks: 0, end: () => fail("it was ended") };
  const shed = (bytes: number) => (holder.held -= Math.ceil(bytes * 0.99));
  new ConnectionMemory({ ...DEFAULT_LIMITS, heldBytesMax: 16 * MIB }, () => [Object.assign(holder, { shed })]).check();
  equal(holder.held, 16 * MIB);
});

test("above the limit the heaviest connections are ended, until the rest fits", () => {
  deepEqual(checked([{ requests: 6 }, { answers: 9 }, { requests: 7 }, { answers: 5 }, { expected: 20 }]).ended, [1, 2]);
});
