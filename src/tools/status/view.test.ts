/** Tests how the rows of `synod status` look in each format. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { judge } from "../../api/operator/health.ts";
import { paxos, row, silent } from "../../api/operator/testing/answers.ts";
import { renderStatus, type StatusView } from "./view.ts";

const PLAIN: StatusView = { format: "table", columns: undefined, paint: (text) => text };

test("a lost disk that still votes is not shown as the server that took its address", () => {
  const voters = [1, 2, 3].map((id) => ({ replicaId: BigInt(id), paxosAddress: paxos(id), live: id !== 3 }));
  const members = [
    ...voters.map((voter) => ({ ...voter, kind: "voter" })),
    { replicaId: 4n, paxosAddress: paxos(3), kind: "observer", live: true },
  ];
  const rows = [row(2, { voters, members })];
  const [line = ""] = renderStatus(rows, judge(rows), { ...PLAIN, format: "simple" }).split("\n");
  assert.match(line, /, 1 2 4, 1 2 3, /, "who answers, then who votes");
});

test("the table", () => {
  const rows = [row(1, { lag: 4n, appliedSlot: 116n, stateHash: "" }), row(2), silent(3)];
  assert.equal(
    renderStatus(rows, judge(rows), PLAIN),
    [
      "ID  ENDPOINT       PAXOS          ROLE         BALLOT  COORDINATOR    DECIDED  APPLIED  LAG  LIVE   VOTERS   DISK  MEMORY     UPTIME  VERSION",
      " 1  10.0.0.1:8000  10.0.0.1:9000  replica      3.2     10.0.0.2:9000      120      116    4  1 2 3  1 2 3   3 MiB  64 MiB  1 min 1 s  1.0.0",
      " 2  10.0.0.2:8000  10.0.0.2:9000  coordinator  3.2     10.0.0.2:9000      120      120    0  1 2 3  1 2 3   3 MiB  64 MiB  1 min 1 s  1.0.0",
      " 3  10.0.0.3:8000  10.0.0.3:9000  no answer    -       -                    -        -    -  -      -           -       -          -  -",
      "",
      "degraded: 2 of 3 servers answer, server 2 coordinates; 1 more may fail",
      "  Server 3 does not answer here, but the others hear it.",
      "  Not urgent. Check whether this machine can reach server 3 (10.0.0.3:8000).",
      "  10.0.0.3:8000: no connection",
      "",
    ].join("\n"),
  );
});

test("two tables where the terminal is narrower than one", () => {
  const rows = [row(1), silent(3)];
  const text = renderStatus(rows, judge(rows), { ...PLAIN, columns: 80 });
  assert.ok(
    text.startsWith(
      [
        "ID  ENDPOINT       PAXOS          ROLE       BALLOT  COORDINATOR",
        " 1  10.0.0.1:8000  10.0.0.1:9000  replica    3.2     10.0.0.2:9000",
        " 3  10.0.0.3:8000  10.0.0.3:9000  no answer  -       -",
        "",
        "ID  DECIDED  APPLIED  LAG  LIVE   VOTERS   DISK  MEMORY     UPTIME  VERSION",
        " 1      120      120    0  1 2 3  1 2 3   3 MiB  64 MiB  1 min 1 s  1.0.0",
        " 3        -        -    -  -      -           -       -          -  -",
        "",
        "degraded: 1 of 2 servers answer",
      ].join("\n"),
    ),
    text,
  );
});

test("blocks where even half a table is too wide", () => {
  const text = renderStatus([row(1)], judge([row(1)]), { ...PLAIN, columns: 50 });
  assert.match(text, /^id {11}1\nendpoint {5}10\.0\.0\.1:8000\n/);
  const [blocks = ""] = text.split("\n\n");
  assert.ok(blocks.split("\n").every((line) => line.length <= 50));
});

test("simple: one line a server, commas between", () => {
  const rows = [row(2), silent(3)];
  assert.equal(
    renderStatus(rows, judge(rows), { ...PLAIN, format: "simple" }),
    "2, 10.0.0.2:8000, 10.0.0.2:9000, coordinator, 3.2, 10.0.0.2:9000, 120, 120, 0, 1 2 3, 1 2 3, 3 MiB, 64 MiB, 1 min 1 s\n" +
      "3, 10.0.0.3:8000, 10.0.0.3:9000, no answer, -, -, -, -, -, -, -, -, -, -\n",
  );
});

test("json: numbers are numbers, silent servers have their error", () => {
  const rows = [row(2), silent(3)];
  const parsed = JSON.parse(renderStatus(rows, judge(rows), { ...PLAIN, format: "json" }));
  assert.equal(parsed.state, "degraded");
  assert.deepEqual(
    [parsed.servers[0].decidedSlot, parsed.servers[0].voters[2]],
    [120, { replicaId: 3, paxosAddress: paxos(3), live: true }],
  );
  assert.deepEqual(parsed.servers[1], { endpoint: "10.0.0.3:8000", paxosAddress: paxos(3), answers: false, error: "no connection" });
});

test("notes about members stand below the table", () => {
  const rows = [row(2, { configuration: { epoch: 4n, slot: 99n, tieBreak: 2n, settled: true } })];
  const health = judge(rows);
  assert.equal(health.members.length, 1);
  assert.ok(renderStatus(rows, health, PLAIN).includes(`  ${health.members[0]}\n`));
});

test("during an upgrade, a line names the level and the next step", () => {
  const during = (...known: number[]) => {
    const members = known.map((levelMax, i) => ({ replicaId: BigInt(i + 1), kind: "voter", live: true, levelMax }));
    return judge([row(2, { configuration: { epoch: 1n }, members, level: 9, levelMax: 10 })]).members.at(-1);
  };
  const head = "level 9, and the upgrade can be rolled back; to reach level 10,";
  assert.equal(during(9, 10, 9), `${head} start servers 1, 3 with 1.0.0, then run synod upgrade finish`);
  assert.equal(during(10, 10, 10), `${head} run synod upgrade finish`);
});

test("among three releases, the upgrade leads to the newest", () => {
  const members = [9, 10, 11].map((levelMax, i) => ({ replicaId: BigInt(i + 1), kind: "voter", live: true, levelMax }));
  const rows = [10, 11].map((levelMax) => row(levelMax - 8, { configuration: { epoch: 1n }, members, level: 9, levelMax }));
  assert.match(judge(rows).members.at(-1) ?? "", /to reach level 11, start servers 1, 2 with/);
});

test("the sentence about a removed endpoint is printed once", () => {
  const rows = [row(1), row(2), row(3), silent(4)];
  assert.equal(renderStatus(rows, judge(rows), PLAIN).match(/take it out of the endpoints/g)?.length, 1);
});

test("a server's text brings no colours of its own into the table", () => {
  const rows = [row(1, { version: "\x1b[8mhidden", blocked: "\x1b[8mhidden" })];
  const text = renderStatus(rows, judge(rows), PLAIN);
  assert.ok(text.includes("hidden"));
  assert.ok(!text.includes("\x1b"));
});
