/** Recorded snapshots of one store, in the versions that are only read. Each holds what its version brought. */
import { deepEqual } from "node:assert/strict";
import { test } from "node:test";
import { chunksOf, restoreFrom } from "../testing/kit.ts";

const SNAPSHOTS = [
  {
    version: 4,
    expected: { hash: "d833df9d01f8e07f", users: 0, alarms: 0, beats: 0 },
    base64: "AAEIc3lub2Qta3YEAwIAgICAgAgCAQFiARBkODMzZGY5ZDAxZjhlMDdmAQAAAAAAAAAAAAEAAgEAAQAABwcAAAAAAAAA2AQCAwFhAAICAQFiBQEAAAAABg==",
  },
  {
    version: 5,
    expected: { hash: "703e3d62f5836fbb", users: 1, alarms: 0, beats: 0 },
    base64:
      "AAEIc3lub2Qta3YFBAIAgICAgAgCAQFiARA3MDNlM2Q2MmY1ODM2ZmJiAQAAAAAAAAAAAAEAAAIFCAEEAAAAA2FubgtoYXNoIG9mIGFubgACAAIBAAAAAAABAAAHBwAAAAAAAADYBAIDAWEAAgIBAWIFAQAAAAAG",
  },
  {
    version: 6,
    expected: { hash: "1f162d90bb4eb191", users: 1, alarms: 1, beats: 0 },
    base64:
      "AAEIc3lub2Qta3YGBQIAgICAgAgCAQFiARAxZjE2MmQ5MGJiNGViMTkxAQAAAAAAAAAAAAEAAAIFAQEAAAAAAAAACAEEAAAAA2FubgtoYXNoIG9mIGFubgACAAIBAAAAAAABAAAHBwAAAAAAAADYBAIDAWEAAgIBAWIFAQAAAAAG",
  },
  {
    version: 7,
    expected: { hash: "2346d3afc051df83", users: 1, alarms: 1, beats: 1 },
    base64:
      "AAEIc3lub2Qta3YHBgIAgICAgAgCAQFiARAyMzQ2ZDNhZmMwNTFkZjgzAQAAAAAAAAAAAAEAAAIFAQEAAAAAAAAAAQgBBAAAAANhbm4LaGFzaCBvZiBhbm4AAgACAQAAAAAAAQAABwcAAAAAAAAA2AQCAQMBYQACAgEBYgUBAAAAAAY=",
  },
];

for (const { version, expected, base64 } of SNAPSHOTS) {
  test(`a snapshot of version ${version} is read, and keeps its state hash when it is written again`, () => {
    const read = restoreFrom([new Uint8Array(Buffer.from(base64, "base64"))]);
    for (const store of [read, restoreFrom(chunksOf(read.openReadView()))]) {
      const found = {
        hash: store.stateHash(),
        users: store.auth.users.size,
        alarms: store.stats().alarms.length,
        beats: store.leases.beats,
      };
      deepEqual(found, expected);
    }
  });
}
