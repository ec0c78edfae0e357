/** Which lines of the log are kept for people, and how they name their server. */
import { deepEqual, equal } from "node:assert/strict";
import { test } from "node:test";
import { replicaId, UNASSIGNED } from "../../../paxos/terms/ids.ts";
import { HAPPENINGS_MAX, Happenings } from "./happenings.ts";

function harness() {
  const state = { now: 5000, self: replicaId(3) };
  const lines: string[] = [];
  const log = { log: (_level: string, code: string) => lines.push(code) };
  return { state, lines, happenings: new Happenings({ wallMillis: () => state.now }, log, () => state.self) };
}

test("all lines reach the log, those about the cluster are kept, and name their server", () => {
  const { state, lines, happenings } = harness();
  happenings.log("info", "listening", "Clients connect to a:1.");
  happenings.log("info", "disk", "This server accepts no new values. Free space on this server's disk.");
  state.self = UNASSIGNED;
  happenings.log("error", "close-failed", "This server is new.");
  equal(happenings.after(0)[1]?.text, "This server is new.");
  state.self = replicaId(3);
  deepEqual(lines, ["listening", "disk", "close-failed"]);
  deepEqual(
    happenings.after(0).map(({ text }) => text),
    ["Server 3 accepts no new values. Free space on server 3's disk.", "Server 3 is new."],
  );
});

test("numbers rise although the clock stands still, and the oldest happening goes first", () => {
  const { happenings } = harness();
  for (let i = 0; i <= HAPPENINGS_MAX; i++) {
    happenings.add(`${i}`);
  }
  const [first] = happenings.after(0);
  equal(first?.text, "1");
  equal(happenings.after(5000 + HAPPENINGS_MAX - 1).length, 1);
});

test("a missing quorum is told as the view of the server that misses it", () => {
  const { happenings } = harness();
  happenings.log("info", "caught-up", "This server has caught up.");
  happenings.log("warn", "blocked", "Only 1 of 5 voters answers.");
  happenings.log("info", "unblocked", "A quorum answers again.");
  deepEqual(
    happenings.after(0).map(({ text }) => text),
    ["Server 3 reports: Only 1 of 5 voters answers.", "Server 3 reports: A quorum answers again."],
  );
});

test("a finished start is one happening, whatever it waited for", () => {
  const { happenings, lines } = harness();
  happenings.add("This server started.");
  happenings.log("info", "blocked", "This server is connecting to its peers.");
  happenings.log("warn", "blocked", "Only 1 of 5 voters answers.");
  happenings.log("info", "unblocked", "A quorum answers again.");
  happenings.log("info", "caught-up", "This server has caught up.");
  deepEqual([happenings.after(0).map(({ text }) => text), lines.length], [["Server 3 started."], 4]);
});
