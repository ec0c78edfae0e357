/**
 * Tests the simulated disk as a File port: the conformance suite that the real file system also passes, and the effects of a process's
 * death.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { File } from "../../src/core/ports/file.ts";
import { fileSystemConformance } from "../../src/core/storage/testing/file-system-conformance.ts";
import { TestDisk } from "../testing/test-disk.ts";
import { type Life, StorageRun } from "./testing/storage-run.ts";

fileSystemConformance("simulated", async () => ({ fileSystem: new TestDisk().fileSystem(), directory: "/data" }));

async function fileIn(world: StorageRun, life: Life, durable: boolean): Promise<File> {
  const file = await world.during(
    life,
    life.fileSystem.makeDirectory("/d").then(() => life.fileSystem.open("/d/a", { mode: "create", durable })),
  );
  assert.ok(file !== null && "write" in file);
  return file;
}

test("operations of one file end in their order, of several files beside each other", async () => {
  const world = new StorageRun(2);
  const life = world.begin();
  const file = await fileIn(world, life, true);
  const other = await world.during(life, life.fileSystem.open("/d/b", { mode: "create", durable: true }));
  assert.ok(other !== null && "write" in other);
  const begun = world.engine.now;
  const ends: { readonly i: number; readonly at: number }[] = [];
  for (let i = 0; i < 5; i++) {
    file.write(0, Uint8Array.of(i), () => ends.push({ i, at: world.engine.now }));
  }
  let otherAt = 0;
  other.write(0, Uint8Array.of(1), () => {
    otherAt = world.engine.now;
  });
  await world.engine.run(begun + 10_000);
  assert.deepEqual(
    ends.map(({ i }) => i),
    [0, 1, 2, 3, 4],
  );
  assert.ok(ends.every(({ at }, i) => at - (ends[i - 1]?.at ?? begun) >= 50));
  assert.ok(otherAt > 0 && otherAt - begun <= 400);
});

test("a dead process hears nothing, a paused one later, and its locks go with it", async () => {
  const world = new StorageRun(3);
  const life = world.begin();
  const file = await fileIn(world, life, true);
  await world.during(life, life.fileSystem.lock("/d"));
  let heard = 0;
  const write = (): void => file.write(0, Uint8Array.of(1), () => heard++);
  life.host.pause();
  write();
  await world.engine.run(world.engine.now + 10_000);
  assert.equal(heard, 0);
  life.host.resume();
  await world.engine.run(world.engine.now + 10_000);
  assert.equal(heard, 1);
  write();
  write();
  world.end(life.host, false);
  write();
  await world.engine.run(world.engine.now + 10_000);
  assert.equal(heard, 1);
  const next = world.begin();
  const lock = await world.during(next, next.fileSystem.lock("/d"));
  assert.ok(lock !== null && "release" in lock);
});

test("a write cut off by a death is there, not there, or there in part; never more than was asked", async () => {
  const seen = new Set<number>();
  for (let seed = 0; seed < 60; seed++) {
    const world = new StorageRun(seed);
    const life = world.begin();
    const file = await fileIn(world, life, true);
    file.write(0, new Uint8Array(16_384).fill(7), () => assert.fail("nobody is told"));
    world.end(life.host, false);
    const content = world.disk.copy().get("/d")?.get("a") ?? new Uint8Array(0);
    assert.ok(content.every((byte) => byte === 7));
    seen.add(content.length);
  }
  assert.deepEqual(
    [...seen].sort((a, b) => a - b),
    [0, 4096, 8192, 12_288, 16_384],
  );
});

test("names that were not synced are lost from some change on, each of them with its content", async () => {
  const seen = new Set<string>();
  for (let seed = 0; seed < 60; seed++) {
    const world = new StorageRun(seed);
    const life = world.begin();
    const { fileSystem } = life;
    const file = await fileIn(world, life, true);
    await world.during(life, fileSystem.syncDirectory("/d"));
    await world.during(life, new Promise((resolve) => file.write(0, Uint8Array.of(1), resolve)));
    await world.during(life, fileSystem.open("/d/b", { mode: "create", durable: false }));
    await world.during(life, fileSystem.rename("/d/a", "/d/c"));
    await world.during(life, fileSystem.remove("/d/b"));
    world.end(life.host, true);
    const names = world.disk.copy().get("/d") ?? new Map<string, Uint8Array>();
    assert.deepEqual(names.get("a") ?? names.get("c"), Uint8Array.of(1));
    seen.add([...names.keys()].sort().join(" "));
  }
  assert.deepEqual([...seen].sort(), ["a", "a b", "b c", "c"]);
});

test("a sync of names covers what was changed before it began, and no more", async () => {
  let lost = 0;
  for (let seed = 0; seed < 40; seed++) {
    const world = new StorageRun(seed);
    const life = world.begin();
    const { fileSystem } = life;
    await fileIn(world, life, false);
    const both = [fileSystem.syncDirectory("/d"), fileSystem.open("/d/late", { mode: "create", durable: false })];
    await world.during(life, Promise.all(both));
    world.end(life.host, true);
    const names = world.disk.copy().get("/d");
    assert.ok(names?.has("a"));
    lost += names?.has("late") ? 0 : 1;
  }
  assert.ok(lost > 5 && lost < 35, `${lost}`);
});
