/** The happenings of several servers become one list. */
import { deepEqual } from "node:assert/strict";
import { test } from "node:test";
import { create } from "@bufbuild/protobuf";
import { HappeningSchema } from "../../../src/api/gen/recording_pb.ts";
import { Happenings } from "../../../src/core/server/recording/happenings.ts";
import { SILENT_LOGGER } from "../../../src/core/server/terms/logger.ts";
import { type ReplicaId, replicaId } from "../../../src/paxos/terms/ids.ts";
import { newestOf } from "./happenings.ts";

const at = (atMs: number, text: string) => create(HappeningSchema, { atMs: BigInt(atMs), text });

test("an event that several servers report is listed once, and again an hour later", () => {
  const gone = "Server 3 lost its vote.";
  const lists = [
    [at(1000, gone), at(9_000_000, gone)],
    [at(1400, gone), at(2000, "Server 1 took over from server 3.")],
  ];
  deepEqual(
    newestOf(lists, 8).map(({ atMs, text }) => [atMs, text]),
    [
      [9_000_000, gone],
      [2000, "Server 1 took over from server 3."],
      [1400, gone],
    ],
  );
  deepEqual(newestOf(lists, 1).length, 1);
});

/** What a real server tells of a block. */
function reportOf(self: ReplicaId, text: string) {
  const happenings = new Happenings({ wallMillis: () => 0 }, SILENT_LOGGER, () => self);
  happenings.log("info", "caught-up", "");
  happenings.log("warn", "blocked", text);
  return at(0, happenings.after(0)[0]?.text ?? "");
}

test("the views of real servers are told together", () => {
  const lists = [1, 2].map((id) => [reportOf(replicaId(id), "No quorum.")]);
  deepEqual(newestOf(lists, 8), [{ atMs: 0, text: "Servers 1, 2 report: No quorum." }]);
});
