/** A read whose first slice has to wait for other long work, while the store is written and compacted. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Store } from "../../core/kv/store.ts";
import { bytes, put, run } from "../../core/kv/testing/kit.ts";
import { LocalClient, type LocalOptions } from "../rpc/local-client.ts";
import { turnsOf } from "../rpc/turns.ts";
import { LockQueue } from "./lock/lock-queue.ts";

/** `read` begins behind other work. Then the holder of the election `e` proclaims, and its earlier version is compacted and freed. */
function overtaken<T>(read: (client: LocalClient) => Promise<T>): Promise<T> {
  const store = Store.empty();
  put(store, "e/a", "first");
  put(store, "e/b", "second");
  const turns: Array<() => void> = [];
  const clock = { nowMicros: () => 0, endOfTurn: (turn: () => void) => turns.push(turn) };
  const server = { store, clock, nowMicros: () => 0, read: ({ answer }: { answer: () => void }) => answer() };
  const options = { server } as unknown as LocalOptions;
  let slices = 0;
  turnsOf(options.server).start(() => ++slices > 1);
  const result = read(new LocalClient(options, { caller: {}, check: () => undefined } as never));
  put(store, "e/a", "proclaimed");
  put(store, "other", "");
  run(store, { kind: "compact", revision: store.revision });
  while (!store.maintain(100)) {
    // frees the compacted versions
  }
  for (const turn of turns) {
    turn();
  }
  return result;
}

test("an election keeps its holder when a compaction overtakes the read of its queue", async () => {
  const { pair } = await overtaken((client) => new LockQueue(client, bytes("e")).holder());
  assert.deepEqual([pair?.key, pair?.value], [bytes("e/a"), bytes("proclaimed")]);
});

test("a read that hands out pairs fails when a compaction overtakes it, and does not leave a key out", async () => {
  const reading = overtaken((client) => client.range({ key: bytes("e/"), rangeEnd: bytes("e0") }, () => {}));
  await assert.rejects(reading, /compacted/);
});
