/** The page layer: what is written is read back, in trees that bbolt can go on with, and each kind of damage has its error. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { type Entry, metaChecksum } from "./bolt-format.ts";
import { PAGE_BYTES } from "./bolt-writer.ts";
import { boltOf, openBolt } from "./testing/files.ts";

function entries(count: number, keyBytes: number, valueBytes: number): Entry[] {
  return Array.from({ length: count }, (_, i) => {
    const key = new Uint8Array(keyBytes);
    new DataView(key.buffer).setUint32(0, i);
    return { key, value: new Uint8Array(valueBytes).fill(i) };
  });
}

async function read(file: Uint8Array, name = "b"): Promise<Entry[]> {
  const all: Entry[] = [];
  for await (const leaf of (await openBolt(file)).leavesOf(name)) {
    all.push(...leaf.map(({ key, value }) => ({ key, value })));
  }
  return all;
}

const viewOf = (file: Uint8Array, page = 0) => new DataView(file.buffer, file.byteOffset + page * PAGE_BYTES);

function branchesOf(file: Uint8Array): number[] {
  const branches: number[] = [];
  for (let page = 2; page < file.length / PAGE_BYTES; page += 1 + viewOf(file, page).getUint32(12, true)) {
    if (viewOf(file, page).getUint16(8, true) === 1) {
      branches.push(page);
    }
  }
  return branches;
}

test("trees of any height are read back, and no branch has a single child", async () => {
  for (const keyBytes of [1300, 5000]) {
    for (let count = 0; count < 45; count++) {
      const written = entries(count, keyBytes, 2500);
      const file = boltOf({ a: [], b: written });
      assert.deepEqual(await read(file), written);
      assert.ok(branchesOf(file).every((page) => viewOf(file, page).getUint16(10, true) >= 2));
    }
  }
});

test("at most an eighth of the leaves is empty, whatever the size of the values", () => {
  for (const valueBytes of [10, 1400, 2100, 4100, 9000]) {
    const count = Math.ceil(400_000 / (valueBytes + 33));
    const used = (count * (valueBytes + 33)) / (boltOf({ b: entries(count, 17, valueBytes) }).length - 5 * PAGE_BYTES);
    assert.ok(used > 0.86, `${used} with values of ${valueBytes} bytes`);
  }
});

test("the newer meta page counts, or the other one if it is torn", async () => {
  const written = entries(3, 4, 4);
  for (const page of [0, 1]) {
    const file = boltOf({ b: written });
    viewOf(file, page).setUint8(32, 200);
    assert.deepEqual(await read(file), written);
    viewOf(file, page).setBigUint64(64, 9n, true);
    viewOf(file, page).setBigUint64(72, metaChecksum(file.subarray(page * PAGE_BYTES + 16, page * PAGE_BYTES + 72)), true);
    await assert.rejects(read(file), /it names page 200, and has 4/);
  }
});

test("damage is named", async () => {
  const whole = boltOf({ b: entries(12, 4, 1000) });
  const [branch = 0] = branchesOf(whole);
  const cases: [RegExp, (file: Uint8Array) => unknown][] = [
    [/neither of its two first pages/, (file) => file.fill(1, 40, PAGE_BYTES + 50)],
    [/page \d+ is used twice/, (file) => viewOf(file, branch).setUint32(24, branch, true)],
    [/it names page 1,/, (file) => viewOf(file, branch).setUint32(24, 1, true)],
    [/page 2 has a wrong header/, (file) => viewOf(file, 2).setUint32(12, 2 ** 31, true)],
    [/page 3 has a wrong header/, (file) => file.fill(0, 3 * PAGE_BYTES, 4 * PAGE_BYTES)],
    [/page 2 is neither a leaf nor a branch/, (file) => viewOf(file, 2).setUint16(10, 60_000, true)],
    [/entry 0 of page \d+ is out of place/, (file) => viewOf(file, branch).setUint16(10, 2, true)],
    [/entry 0 of page 2 is out of place/, (file) => viewOf(file, 2).setUint32(28, 2 ** 32 - 1, true)],
    [/out of order/, (file) => viewOf(file, 2).setUint8(16 + 16 * viewOf(file, 2).getUint16(10, true), 1)],
  ];
  for (const [message, damage] of cases) {
    const file = whole.slice();
    damage(file);
    await assert.rejects(read(file), { name: "MalformedBytes", message });
  }
  await assert.rejects(read(whole.subarray(0, -512)), /it is cut short/);
});
