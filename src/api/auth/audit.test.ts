/** The audit log on a disk that the test controls. */
import { deepEqual, doesNotMatch, equal, ok } from "node:assert/strict";
import { test } from "node:test";
import { Audit, FIELD_LENGTH_MAX, WAITING_CHARACTERS_MAX } from "./audit.js";

function open(before: () => Promise<void> = async () => {}) {
  const disk = { text: "", logged: [] as string[] };
  const append = async (lines: string): Promise<void> => {
    await before();
    disk.text += lines;
  };
  const audit = new Audit({ append, server: "s", wantsWrites: false, log: { log: (_level, code) => disk.logged.push(code) } });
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
  let resume = (): void => {};
  const hanging = new Promise<void>((resolve) => {
    resume = resolve;
  });
  const { audit, entries } = open(() => hanging);
  const count = WAITING_CHARACTERS_MAX / FIELD_LENGTH_MAX;
  for (let i = 0; i < count; i++) {
    audit.record({ call: "c".repeat(FIELD_LENGTH_MAX), result: "denied" });
  }
  audit.record({ call: "change", result: "ok" });
  resume();
  const written = await entries();
  ok(audit.lost > 0);
  deepEqual(written[1], { lost: audit.lost });
  equal(written.length - 1 + audit.lost, count + 1);
  deepEqual(written.at(-1), { call: "change", result: "ok" });
});
