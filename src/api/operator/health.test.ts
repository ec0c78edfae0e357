/** Tests the verdict over rows, without servers. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { MessageInitShape } from "@bufbuild/protobuf";
import type { MemberSchema } from "../gen/admin_pb.ts";
import type { ServerRow } from "./gather.ts";
import { judge } from "./health.ts";
import { type Init, paxos, refusing, row, silent } from "./testing/answers.ts";

/** The coordinator's view: replica 3 does not vote, and 2 breaks ties. */
function without3(third: MessageInitShape<typeof MemberSchema>, changes: Omit<Init, "$typeName" | "$unknown"> = {}): ServerRow {
  const voters = [1, 2].map((id) => ({ replicaId: BigInt(id), paxosAddress: paxos(id), live: true }));
  const members = [
    ...voters.map((voter) => ({ ...voter, kind: "voter", electable: true, lag: 0n })),
    { replicaId: 3n, paxosAddress: paxos(3), kind: "observer", ...third },
  ];
  return row(2, {
    voters,
    members,
    configuration: { epoch: 4n, slot: 99n, tieBreak: 2n, settled: true },
    removeAfterMs: 5000n,
    ...changes,
  });
}

const SETTLED = "Voters: 1, 2. Server 2 breaks ties.";

const MEMBERSHIPS: ReadonlyArray<readonly [what: string, coordinator: ServerRow, state: string, members: readonly string[]]> = [
  [
    "it lost its vote",
    without3({ electable: true }),
    "degraded",
    [SETTLED, "observer 3 (10.0.0.3:9000): has no vote; becomes a voter once it is back and has caught up"],
  ],
  [
    "it catches up",
    without3({ electable: true, live: true, lag: 12n }),
    "degraded",
    [SETTLED, "observer 3 (10.0.0.3:9000): becomes a voter once it has caught up (lacks 12 slots)"],
  ],
  [
    "its disk is full",
    without3({ electable: true, live: true, lag: 0n, disk: "full" }),
    "degraded",
    [SETTLED, "observer 3 (10.0.0.3:9000): has no vote, since its disk is full: free space there; then it votes by itself"],
  ],
  [
    "its disk hangs",
    without3({ electable: true, live: true, lag: 0n, disk: "stalled" }),
    "degraded",
    [
      SETTLED,
      "observer 3 (10.0.0.3:9000): has no vote, since its disk is slow or does not answer: check the hardware, and the load of that machine; then it votes by itself",
    ],
  ],
  [
    "it is to observe",
    without3({ live: true, lag: 0n }),
    "healthy",
    [SETTLED, "observer 3 (10.0.0.3:9000): has no vote; synod member promote 3 gives it one"],
  ],
  [
    "the autopilot is off",
    without3({ electable: true, live: true }, { removeAfterMs: 0n }),
    "healthy",
    [SETTLED, "observer 3 (10.0.0.3:9000): has no vote; synod member promote 3 gives it one"],
  ],
  [
    "not settled",
    without3({ live: true }, { configuration: { epoch: 4n, slot: 99n, tieBreak: 2n, settled: false, unsettled: [1n] } }),
    "degraded",
    [
      `${SETTLED} The last change is not settled: 1 (10.0.0.1:9000) must have it on disk first.`,
      "observer 3 (10.0.0.3:9000): has no vote; synod member promote 3 gives it one",
    ],
  ],
];

for (const [what, coordinator, state, members] of MEMBERSHIPS) {
  test(`members: ${what}`, () => {
    const health = judge([row(1), coordinator, row(3)]);
    assert.deepEqual([health.state, health.members], [state, members]);
  });
}

test("members: an observer that has all slots waits for a quorum while the voters are down", () => {
  const voters = [1, 2].map((id) => ({ replicaId: BigInt(id), paxosAddress: paxos(id), live: false }));
  const blocked = { role: "observer", coordinator: "", blocked: "Only 0 of 2 voters answer", voters };
  const { members } = judge([without3({ electable: true, live: true, lag: 0n }, blocked)]);
  assert.equal(members.at(-1), "observer 3 (10.0.0.3:9000): has no vote, and waits for a quorum");
});

test("members: one voter that is left is said loudly, unless the cluster never had another", () => {
  const voters = [{ replicaId: 2n, paxosAddress: paxos(2), live: true }];
  const summary = (epoch: bigint): string => judge([row(2, { voters, configuration: { epoch, tieBreak: 2n, settled: true } })]).summary;
  assert.match(summary(4n), /ONE VOTER IS LEFT: every write is on one disk$/);
  assert.match(summary(1n), /no further server may fail; one disk is a quorum$/);
});

/** All three vote, and the disks of these take no new values. */
function withDisks(id: number, disks: Readonly<Record<number, string>>, changes: Omit<Init, "$typeName" | "$unknown"> = {}): ServerRow {
  const members = [1, 2, 3].map((member) => ({
    replicaId: BigInt(member),
    paxosAddress: paxos(member),
    kind: "voter",
    electable: true,
    live: true,
    disk: disks[member] ?? "",
  }));
  return row(id, { members, configuration: { epoch: 1n, tieBreak: 1n, settled: true }, ...changes });
}

test("a learner whose disk is full makes the cluster degraded", () => {
  assert.equal(judge([row(1), without3({ live: true, disk: "full" }), row(3)]).state, "degraded");
});

test("a voter whose disk takes nothing is not counted on, although it answers", () => {
  const { state, summary, members } = judge([row(1), withDisks(2, { 3: "full" }), row(3)]);
  assert.deepEqual(
    [state, summary, members],
    [
      "degraded",
      "degraded: 3 of 3 servers answer, server 2 coordinates; no further server may fail",
      ["Voters: 1, 2, 3.", "voter 3 (10.0.0.3:9000): its disk is full: free space there"],
    ],
  );
});

test("where too few disks take new values, the verdict names their servers", () => {
  const blocked = "No write can be stored. The disks of ... are full.";
  const { state, summary, notes } = judge([1, 2, 3].map((id) => withDisks(id, { 2: "full", 3: "stalled" }, { blocked })));
  assert.deepEqual(
    [state, summary, notes],
    [
      "blocked",
      "blocked: 3 of 3 servers answer; no write can be stored: see the disks of 10.0.0.2:9000, 10.0.0.3:9000",
      [`10.0.0.1:8000, 10.0.0.2:8000, 10.0.0.3:8000: ${blocked}`],
    ],
  );
});

test("empty disks beside one that has data are a loss, and no founding", () => {
  const empty = { role: "founding", coordinator: "", clusterId: "", decidedSlot: 0n, blocked: "This server's disk is empty" };
  const holder = row(1, { role: "replica", coordinator: "", blocked: "Only 1 of 3 voters answers", dataDir: "/srv/d1" });
  const { summary, notes } = judge([holder, row(2, empty), row(3, empty)]);
  assert.equal(
    summary,
    "blocked: 3 of 3 servers answer; the disks of 10.0.0.2:9000, 10.0.0.3:9000 are empty; the data is on 10.0.0.1:9000",
  );
  assert.match(notes.at(-1) ?? "", /synod recover --from \/srv\/d1 --to \/srv\/d1-recovered --address 10\.0\.0\.1:9000$/);
});

const BLOCKED = "needs 2 of 3 servers; waiting for 10.0.0.2:9000 and 10.0.0.3:9000";
const downVoters = [1, 2, 3].map((id) => ({ replicaId: BigInt(id), paxosAddress: paxos(id), live: id !== 3 }));

const VERDICTS: ReadonlyArray<
  readonly [what: string, rows: readonly ServerRow[], state: string, summary: string, notes: readonly string[]]
> = [
  ["all well", [row(1), row(2), row(3)], "healthy", "healthy: 3 of 3 servers answer, server 2 coordinates; 1 more may fail", []],
  [
    "one down",
    [row(1, { voters: downVoters }), row(2, { voters: downVoters }), silent(3)],
    "degraded",
    "degraded: 2 of 3 servers answer, server 2 coordinates; no further server may fail",
    ["10.0.0.3:8000: no connection"],
  ],
  [
    "no quorum",
    [row(1, { role: "candidate", coordinator: "", blocked: BLOCKED }), silent(2), silent(3)],
    "blocked",
    "blocked: 1 of 3 servers answers; no coordinator".replace("answers", "answer"),
    ["10.0.0.2:8000: no connection", "10.0.0.3:8000: no connection", `10.0.0.1:8000: ${BLOCKED}`],
  ],
  [
    "nobody",
    [silent(1)],
    "blocked",
    "blocked: no server answers",
    ["10.0.0.1:8000: no connection", "start a server, or name a running one with --endpoints HOST:PORT"],
  ],
  [
    "founding",
    [
      row(1, { role: "founding", coordinator: "", blocked: "1 of 3 servers have said hello" }),
      row(2, { role: "founding", coordinator: "", blocked: "1 of 3 servers have said hello" }),
    ],
    "blocked",
    "blocked: 2 of 2 servers answer; the cluster is bootstrapping",
    ["10.0.0.1:8000, 10.0.0.2:8000: 1 of 3 servers have said hello"],
  ],
  [
    "warnings alone are healthy",
    [row(1, { warnings: ["disk is slow"] }), row(2), row(3)],
    "healthy",
    "healthy: 3 of 3 servers answer, server 2 coordinates; 1 more may fail",
    ["10.0.0.1:8000: warning: disk is slow"],
  ],
  [
    "a warning that is what blocks is told once",
    [row(1, { role: "replica", coordinator: "", blocked: BLOCKED, warnings: [BLOCKED, "disk is slow"] }), row(2), row(3)],
    "degraded",
    "degraded: 3 of 3 servers answer, server 2 coordinates; no further server may fail",
    [`10.0.0.1:8000: ${BLOCKED}`, "10.0.0.1:8000: warning: disk is slow"],
  ],
  [
    "a voter that fails its probe is not counted",
    [row(1, { stuck: "It is behind." }), row(2, { stuck: "" }), row(3, { stuck: "" })],
    "degraded",
    "degraded: 3 of 3 servers answer, server 2 coordinates; no further server may fail",
    ["10.0.0.1:8000: It is behind."],
  ],
  [
    "all voters fail their probes",
    [1, 2, 3].map((id) => row(id, { stuck: "No answer." })),
    "blocked",
    "blocked: 3 of 3 servers answer; no voter takes writes",
    ["10.0.0.1:8000, 10.0.0.2:8000, 10.0.0.3:8000: No answer."],
  ],
  [
    "a voter of an earlier release that lags and knows no coordinator is not counted",
    [row(1, { coordinator: "", lag: 742n }), row(2), row(3)],
    "degraded",
    "degraded: 3 of 3 servers answer, server 2 coordinates; no further server may fail",
    ["10.0.0.1:8000: This server knows no coordinator, and is 742 slots behind the others."],
  ],
  [
    "lag under load, and a voter that has just started, are healthy",
    [row(1, { stuck: "", lag: 742n }), row(2), row(3, { coordinator: "" })],
    "healthy",
    "healthy: 3 of 3 servers answer, server 2 coordinates; 1 more may fail",
    [],
  ],
  [
    "different data",
    [row(1, { stateHash: "0bad" }), row(2), row(3)],
    "degraded",
    "degraded: SERVERS HOLD DIFFERENT DATA; 3 of 3 servers answer",
    [
      "DIFFERENT DATA: 10.0.0.1:8000 and 10.0.0.2:8000 applied slot 120 and hold different states; stop writing and keep both data directories",
    ],
  ],
  [
    "two clusters",
    [row(1, { clusterId: "c2" }), row(2), row(3)],
    "degraded",
    "degraded: SERVERS OF 2 DIFFERENT CLUSTERS ANSWER; 3 of 3 servers answer",
    ["the servers belong to 2 different clusters: c2, c1"],
  ],
  [
    "servers that refuse only us, the coordinator among them",
    [row(1), refusing(2), refusing(3)],
    "healthy",
    "healthy: 1 of 3 servers answer, 2 servers refuse us, server 2 coordinates; 1 more may fail",
    ["10.0.0.2:8000: another secret", "10.0.0.3:8000: another secret"],
  ],
  [
    "a coordinator that the others hear, and we do not",
    [row(1), silent(2), row(3)],
    "degraded",
    "degraded: 2 of 3 servers answer, server 2 coordinates; 1 more may fail",
    ["10.0.0.2:8000: no connection"],
  ],
  [
    "a coordinator that is still followed, and heard no more",
    [row(1, { live: [paxos(1), paxos(3)] }), silent(2)],
    "blocked",
    "blocked: 1 of 2 servers answer; no coordinator",
    ["10.0.0.2:8000: no connection"],
  ],
  ["nobody lets us in", [refusing(1)], "unknown", "unknown: 1 server refuses us", ["10.0.0.1:8000: another secret"]],
  [
    "a secret that all know is enough, and a server that tells no key differs from none",
    [row(1, { secretFingerprints: ["a", "b"], tokenKey: "RS256 1" }), row(2, { secretFingerprints: ["b"], tokenKey: "RS256 1" }), row(3)],
    "healthy",
    "healthy: 3 of 3 servers answer, server 2 coordinates; 1 more may fail",
    [],
  ],
];

for (const [what, rows, state, summary, notes] of VERDICTS) {
  test(`verdict: ${what}`, () => {
    const { members: _, ...verdict } = judge(rows);
    assert.deepEqual(verdict, { state, summary, notes });
  });
}
