/** Which server a recording follows while its bucket is down. */
import { rejects } from "node:assert/strict";
import { test } from "node:test";
import type { Source } from "../../follow/cluster.ts";
import { NodeClock } from "../../main/adapters/node-clock.ts";
import { NodeRandom } from "../../main/adapters/node-random.ts";
import { ArchiveClock } from "./clock.ts";
import { readCluster } from "./reading.ts";
import { Recording, type RecordingOptions } from "./recording.ts";
import type { Start } from "./start.ts";

const OWN = "00000000000000c1";
const REVISION = 3;

/** A server that fails the first watch with the error `watched`. */
function serverOf(clusterId: string): Source {
  const position = { clusterId, revision: REVISION };
  const fail = (): never => {
    throw new Error("watched");
  };
  return {
    endpoint: "db:8000",
    receivedBytes: 0,
    read: async () => position,
    users: async () => ({ ...position, version: 2 }),
    changes: fail,
    snapshot: fail,
    close() {},
    avoid() {},
  };
}

test("followAt passes over a server with another cluster's id, so that the next one is tried", async () => {
  const clock = new ArchiveClock(new NodeClock(), new NodeRandom());
  const reading = await readCluster(serverOf(OWN), clock);
  const links: Start["links"] = [
    [REVISION - 1, "a"],
    [REVISION, "b"],
  ];
  const start = {
    timeline: "",
    continued: undefined,
    cause: undefined,
    links,
    reading,
    logBytes: 0,
    usersVersion: 2,
    recordedMs: 0,
    oldest: 0,
  };
  const stop = new AbortController().signal;
  const recording = new Recording(serverOf(OWN), start, { clock, stop, everyMs: 1000 } as RecordingOptions);
  await rejects(recording.followAt(serverOf("00000000000000c2"), stop), { name: "StoreError", message: /answers for another cluster/ });
  await rejects(recording.followAt(serverOf(OWN), stop), { message: "watched" });
});
