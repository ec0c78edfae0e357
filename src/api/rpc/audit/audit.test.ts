/** The audit log on a disk that the test controls. */

import { deepEqual, doesNotMatch, equal, ok } from "node:assert/strict";
import { test } from "node:test";
import { NodeClock } from "../../../main/adapters/node-clock.ts";
import { Allowance, BURST_BYTES, HOSTS_MAX } from "./allowance.ts";
import { Audit, FIELD_LENGTH_MAX, OMITTED_TOLD_MS, WAITING_CHARACTERS_MAX } from "./audit.ts";

function open(before: () => Promise<void> = async () => {}) {
  const disk = { text: "", logged: [] as string[] };
  const append = async (lines: string): Promise<void> => {
    await before();
    disk.text += lines;
  };
  const audit = new Audit({
    append,
    server: "s",
    wantsWrites: false,
    clock: new NodeClock(),
    log: { log: (_level, code) => disk.logged.push(code) },
  });
  const entries = async (): Promise<readonly Record<string, unknown>[]> => {
    await audit.flushed();
    const lines = disk.text.split("\n").slice(0, -1);
    return lines.map((line) => JSON.parse(line, (name, value) => (name === "time" || name === "server" ? undefined : value)));
  };
  return { audit, disk, entries };
}

test("names and keys stay text, and cannot forge a line or steer a terminal", async () => {
  const { audit, disk, entries } = open();
  const name = 'zoë"}\n{"user":"root\u001b[2J\u009b\u2028\u202e\u{e0001}';
  audit.record({ who: { name }, call: "c", key: Buffer.from("ключ"), rangeEnd: Uint8Array.of(0xff), result: "ok" });
  deepEqual(await entries(), [{ user: name, call: "c", key: "ключ", range_end_base64: "/w==", result: "ok" }]);
  doesNotMatch(disk.text.trimEnd(), /[\p{C}\u2028]/u);
  ok(disk.text.includes("ключ"));
});

test("a long name or key is cut, and the line says so", async () => {
  const { audit, entries } = open();
  audit.record({ call: "c", key: Buffer.alloc(1_000_000, "k"), result: "ok" });
  deepEqual(await entries(), [{ call: "c", key: "k".repeat(FIELD_LENGTH_MAX), key_cut: true, result: "ok" }]);
});

test("lines that the disk refuses are counted, logged once, and told by the next line", async () => {
  let isFull = true;
  const { audit, disk, entries } = open(() => (isFull ? Promise.reject(new Error("ENOSPC")) : Promise.resolve()));
  for (const call of ["a", "b", "c"]) {
    audit.record({ call, result: "ok" });
  }
  await audit.flushed();
  isFull = false;
  audit.record({ call: "d", result: "ok" });
  audit.record({ call: "e", result: "ok" });
  deepEqual(await entries(), [{ lost: 3 }, { call: "d", result: "ok" }, { call: "e", result: "ok" }]);
  deepEqual([audit.lost, disk.logged], [3, ["audit-lost"]]);
});

test("a disk that hangs costs lines, not memory, and first those of refusals", async () => {
  const { promise: hanging, resolve: resume } = Promise.withResolvers<void>();
  const { audit, entries } = open(() => hanging);
  const count = WAITING_CHARACTERS_MAX / FIELD_LENGTH_MAX;
  for (let i = 0; i < count; i++) {
    audit.record({ who: { name: "ada", proof: "token" }, call: "c".repeat(FIELD_LENGTH_MAX), result: "denied" });
  }
  audit.record({ call: "change", result: "ok" });
  resume();
  const written = await entries();
  ok(audit.lost > 0);
  deepEqual(written[1], { lost: audit.lost });
  equal(written.length - 1 + audit.lost, count + 1);
  deepEqual(written.at(-1), { call: "change", result: "ok" });
});

test("callers without a login get a bounded share, the rest is counted, and other lines go on", async (t) => {
  let nowMs = 0;
  t.mock.method(performance, "now", () => nowMs);
  t.mock.timers.enable({ apis: ["setTimeout"] });
  const { audit, disk, entries } = open();
  const refuse = (i: number): void => {
    const by = i % 2 === 0 ? {} : { who: { name: "deleted", proof: "certificate" }, isStranger: true };
    audit.record({ ...by, caller: { address: `10.0.0.${i % 20}:${i}` }, call: "c", key: new Uint8Array(1024).fill(1), result: "denied" });
  };
  for (let i = 0; i < 1500; i++) {
    refuse(i);
  }
  audit.record({ who: { name: "ada", proof: "token" }, call: "user", result: "denied" });
  audit.record({ who: { name: "root", proof: "password" }, call: "guess", result: "failed" });
  audit.record({ call: "write", result: "ok" });
  t.mock.timers.tick(OMITTED_TOLD_MS);
  await new Promise(setImmediate);
  ok(disk.text.includes('"omitted"'), "the count comes by itself");
  const written = await entries();
  const calls = written.flatMap(({ call }) => call ?? []);
  const counts = written.flatMap(({ omitted }) => (typeof omitted === "number" ? [omitted] : []));
  ok(disk.text.length < BURST_BYTES + 2000);
  deepEqual(calls.slice(-3), ["user", "guess", "write"]);
  deepEqual([counts.length, counts.reduce((a, b) => a + b)], [HOSTS_MAX + 1, 1503 - calls.length]);
  nowMs += OMITTED_TOLD_MS;
  refuse(0);
  equal((await entries()).length, written.length + 1);
});

test("a line that is too long for the share uses it up, so the next is not even worded", (t) => {
  const allowance = new Allowance();
  const lineOf = t.mock.fn(() => "x".repeat(BURST_BYTES + 1));
  deepEqual([allowance.admit("a:1", lineOf, 0), allowance.admit("a:1", lineOf, 0), lineOf.mock.callCount()], [undefined, undefined, 1]);
});
