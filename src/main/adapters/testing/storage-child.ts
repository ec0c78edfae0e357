/**
 * A process that holds a data directory, for tests that need a second one: it opens the storage, says so on standard output,
 * and commits accepts as fast as it can, telling each acknowledged slot, until it is killed. Arguments: directory, "hold" or "write".
 */

import { openStorage, type Storage } from "../../../core/storage/storage.ts";
import { ballot } from "../../../paxos/terms/ballot.ts";
import { commandsBatch } from "../../../paxos/terms/batch.ts";
import { slot } from "../../../paxos/terms/ids.ts";
import { NodeClock } from "../node-clock.ts";
import { NodeFileSystem } from "../node-file-system.ts";
import { NodeRandom } from "../node-random.ts";

const [directory = "", mode = "hold"] = process.argv.slice(2);

/** The value for slot `at`, the same in every process. */
function valueAt(at: number): Uint8Array {
  return new Uint8Array(300 + (at % 900)).fill(at % 251);
}

function writeFrom(storage: Storage, at: number): void {
  storage.wal.commit([{ kind: "accept", ballot: ballot(1, 1), slot: slot(at), batch: commandsBatch(valueAt(at)) }], () => {
    process.stdout.write(`${at}\n`);
    writeFrom(storage, at + 1);
  });
}

try {
  const storage = await openStorage({
    fileSystem: new NodeFileSystem(),
    clock: new NodeClock(),
    random: new NodeRandom(),
    directory,
    segmentBytes: 256 * 1024,
    onFailure: (failure) => {
      throw failure;
    },
  });
  process.stdout.write(`open ${storage.durable.boot}\n`);
  if (mode === "write") {
    writeFrom(storage, storage.durable.accepted.size + 1);
  } else {
    process.stdin.on("end", () => process.exit(0)).resume();
  }
} catch (error) {
  process.stdout.write(`refused ${error instanceof Error ? error.message : String(error)}\n`);
}
