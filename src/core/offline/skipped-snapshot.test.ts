/** Forced recovery with the directory of a joiner that skipped its first snapshot, and so applied a write that the founders refused. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { TestClock } from "../../../sim/testing/test-clock.ts";
import { TestDisk } from "../../../sim/testing/test-disk.ts";
import { chainHash, ZERO_HASH } from "../../base/hash64.ts";
import { LEVEL_MAX } from "../../base/levels.ts";
import { needsSnapshot } from "../../paxos/safety/log.ts";
import { commandsBatch } from "../../paxos/terms/batch.ts";
import { atLevel } from "../../paxos/terms/configuration.ts";
import { address, replicaId, slot } from "../../paxos/terms/ids.ts";
import type { WalRecord } from "../../paxos/terms/record.ts";
import { NO_SESSION } from "../kv/model.ts";
import { Store } from "../kv/store.ts";
import { bytes, chunksOf, payloadOf } from "../kv/testing/kit.ts";
import { applyEntries } from "../server/start/replay.ts";
import { readDirectory } from "../storage/directory/read-directory.ts";
import { accept, CONFIGURATION, commit, IDENTITY, openWorld, SMALL_SEGMENT, seededRandom } from "../storage/testing/storage-world.ts";
import { prepareRecovery } from "./forced-recovery.ts";
import { lastStateOf } from "./stopped-state.ts";

const FOUNDED = { ...atLevel(CONFIGURATION, LEVEL_MAX), origin: bytes("the hash of root's password") };
const JOINED = { ...atLevel(CONFIGURATION, LEVEL_MAX), epoch: 2, prevEpoch: 1 };
const PUT = payloadOf([{ session: NO_SESSION, seq: 0, firstUnacked: 0, command: { kind: "put", key: bytes("k"), value: bytes("v") } }]);

/** Both have accepted a put without a login. `mark` is the record that shows the joiner to have applied it. */
async function directories(mark: "decided" | "snapshot" | null): Promise<TestDisk> {
  const disk = new TestDisk();
  const founder = (await openWorld(disk, 1, { directory: "/founder" })).storage;
  await commit(founder, [{ ...IDENTITY, replica: replicaId(1), configuration: FOUNDED } as WalRecord, accept(1, 1, PUT)]);
  await founder.close();
  const joiner = (await openWorld(disk, 2, { directory: "/joiner" })).storage;
  await commit(joiner, [{ ...IDENTITY, configuration: JOINED } as WalRecord, accept(1, 1, PUT)]);
  if (mark === "decided") {
    await commit(joiner, [{ kind: "decided", slot: slot(1) }]);
  } else if (mark === "snapshot") {
    const [store, batch] = [Store.empty(), commandsBatch(PUT)];
    applyEntries(store, [batch], [LEVEL_MAX]);
    const chain = chainHash(ZERO_HASH, batch.digest);
    const writer = await joiner.snapshots.create({ index: slot(1), chain, stateHash: store.stateHash(), configuration: JOINED });
    for (const chunk of chunksOf(store.openReadView())) {
      await writer.push(chunk);
    }
    await commit(joiner, [{ kind: "snapshot", meta: await writer.finish() }]);
  }
  await joiner.close();
  return disk;
}

async function recover(disk: TestDisk, from: readonly string[]) {
  const tools = { fileSystem: disk.fileSystem(), clock: new TestClock(), random: seededRandom(3), segmentBytes: SMALL_SEGMENT };
  const recovery = await prepareRecovery({ ...tools, from, to: "/new", address: address("127.0.0.1:9002") });
  await recovery.carryOut();
  const made = await readDirectory(tools.fileSystem, "/new");
  assert.ok(!needsSnapshot(made), "the new server serves at once");
  const store = await lastStateOf(made);
  return { state: { hasUsers: store.auth.isEnabled, keys: store.stats().keys }, warnings: recovery.warnings.join("\n") };
}

for (const mark of ["decided", "snapshot"] as const) {
  const which = `a state that skipped its first snapshot, ${mark === "snapshot" ? "with" : "without"} one of its own,`;

  test(`${which} gives way to a healthy one`, async () => {
    const { state, warnings } = await recover(await directories(mark), ["/joiner", "/founder"]);
    assert.deepEqual(state, { hasUsers: true, keys: 0 });
    assert.match(warnings, /^\/joiner: .* state is not used\. Writes that only it allowed/);
  });

  test(`${which} is recovered if it is the only one`, async () => {
    const { state, warnings } = await recover(await directories(mark), ["/joiner"]);
    assert.deepEqual(state, { hasUsers: false, keys: 1 });
    assert.match(warnings, /^\/joiner: .* AUTHENTICATION MAY BE DISABLED/);
  });
}

test("a joiner that has only accepted slot 1 has skipped nothing, and holds no state", async () => {
  await assert.rejects(recover(await directories(null), ["/joiner"]), /had just joined and had not caught up\.$/);
});
