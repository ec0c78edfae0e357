// Only in a full run.
/**
 * People break a cluster of `synod up`: each fault does what it says to real processes and is undone, what it cost is told, the client's own
 * history bears out its counts, and a write that really is lost is told as lost. `synod up` ends with all of its servers, also those that stand still.
 */
import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { Admin, type StatusResponse } from "../../../src/api/gen/admin_pb.ts";
import { KV } from "../../../src/api/gen/etcd/rpc_pb.ts";
import { type ProgressResponse, Trial } from "../../../src/api/gen/trial_pb.ts";
import { MICROS_A_MILLI } from "../../../src/base/time.ts";
import { utf8Encode } from "../../../src/base/utf8.ts";
import { processToken } from "../../../src/terminal/process-record.ts";
import { SLOW_DISK_MS } from "../../../src/tools/up/faults.ts";
import { KEY_PREFIX } from "../../../src/tools/up/trial/writer.ts";
import { synod } from "../../support/processes.ts";
import { Up } from "../../support/up.ts";
import { until } from "../../support/wait.ts";

/** Asks until `isSo`; the client writes meanwhile, since somebody asks. */
async function progress(up: Up, what: string, isSo: (now: ProgressResponse) => boolean): Promise<ProgressResponse> {
  let last: ProgressResponse | undefined;
  return until(what, async () => {
    last = await up.call(Trial.method.progress, {});
    return isSo(last) ? last : null;
  }).catch((error: unknown) => {
    const shown = JSON.stringify(last, (name, value) =>
      name === "slowestUs" ? undefined : typeof value === "bigint" ? Number(value) : value,
    );
    throw new Error(`${error instanceof Error ? error.message : String(error)}; last ${shown}`);
  });
}

/** Some more writes than `before` were answered. */
const writesOn = (before: ProgressResponse) => (now: ProgressResponse) =>
  (now.writes?.answered ?? 0n) > (before.writes?.answered ?? 0n) + 20n;

const fault = (up: Up, kind: string, servers: readonly number[] = []) =>
  up.call(
    Trial.method.fault,
    { kind, servers: [...servers], askedMs: BigInt(Date.now()) },
    servers.length < up.endpoints.length ? servers : [],
  );

function isStopped(pid: number | undefined): boolean {
  const stat = readFileSync(`/proc/${pid}/stat`, "utf8");
  return stat.slice(stat.lastIndexOf(")") + 2).startsWith("T");
}

/** All that is kept of the client's history, in a file. */
async function saveHistory(up: Up, path: string): Promise<string> {
  let text = "";
  let from = 0n;
  do {
    const { lines, next } = await up.call(Trial.method.history, { from });
    text += lines;
    from = next;
  } while (from !== 0n);
  writeFileSync(path, text);
  return text;
}

test("the coordinator is killed, paused, cut off and slowed, and all is undone", async () => {
  const up = await Up.start(3);
  try {
    const first = await progress(up, "the first writes", ({ writes }) => (writes?.answered ?? 0n) > 20n);
    const status = await up.call(Admin.method.status, {});
    const leader = status.members.find(({ paxosAddress }) => paxosAddress === status.coordinator);
    const coordinator = first.servers.find(({ replicaId }) => replicaId === Number(leader?.replicaId))?.number ?? 0;
    await fault(up, "kill", [coordinator]);
    assert.ok(!up.pids.has(coordinator), "its process has ended");
    const killed = await progress(up, "the takeover", ({ costs }) =>
      /^Server \d took over\. No write for [\d.]+ m?s\.$/.test(costs[0]?.result ?? ""),
    );
    assert.equal(killed.costs[0]?.cause, `Killed server ${coordinator}, the coordinator`);
    assert.equal(killed.servers[coordinator - 1]?.process, "ended");
    await assert.rejects(fault(up, "kill", [coordinator]), /kill changes nothing at server/);

    const [other = 0, last = 0] = [1, 2, 3].filter((number) => number !== coordinator);
    await fault(up, "pause", [other]);
    await until("its process to stand still", () => (isStopped(up.pids.get(other)) ? true : null));
    await assert.rejects(
      up.call(Trial.method.fault, { kind: "kill", servers: [last], askedMs: BigInt(Date.now()) }, [other]),
      /Bring another one back first/,
      "the page could undo nothing any more",
    );
    await fault(up, "undo");
    await until("it to go on", () => (isStopped(up.pids.get(other)) ? null : true));
    assert.equal(up.pids.size, 3);

    await until("all servers to vote again", async () => {
      const { voters } = await up.call(Admin.method.status, {});
      return voters.filter(({ live }) => live).length === 3 ? true : null;
    });
    const whole = await progress(up, "all servers to run", ({ servers }) => servers.every(({ process }) => process === "running"));
    await progress(up, "writes after that", writesOn(whole));
    await fault(up, "cut-off", [other]);
    const client = up.admin();
    const alone = await until("the one that is cut off to miss the others", async () => {
      const status: StatusResponse = await client.status({ endpoint: up.endpoints[other - 1] ?? "" });
      return status.live.length <= 1 && status.blocked !== "" ? status : null;
    });
    assert.equal(alone.role === "coordinator" && alone.blocked === "", false);
    await progress(up, "writes by the other two", writesOn(await up.call(Trial.method.progress, {})));
    await fault(up, "reconnect", [other]);
    await until("it to follow again", async () =>
      (await client.status({ endpoint: up.endpoints[other - 1] ?? "" })).blocked === "" ? true : null,
    );
    client.close();

    await fault(up, "slow-disk", [1, 2, 3]);
    const slow = await up.call(Trial.method.progress, {});
    const after = slow.firstPiece + BigInt(slow.slowestUs.length);
    await until("writes at the pace of slow disks", async () => {
      const { slowestUs } = await up.call(Trial.method.progress, { after });
      return slowestUs.some((us) => us >= SLOW_DISK_MS * MICROS_A_MILLI) ? true : null;
    });
    await fault(up, "undo");

    const file = join(up.folder, "history.jsonl");
    const { writes } = await progress(up, "some more writes", writesOn(slow));
    const history = await saveHistory(up, file);
    const puts = history.split("\n").filter((line) => line.includes('"op":"put"') && line.includes('"outcome":"ok"')).length;
    const later = (await up.call(Trial.method.progress, {})).writes;
    assert.ok(puts >= Number(writes?.answered) && puts <= Number(later?.answered), `${puts} in the history`);
    assert.equal(later?.lost, 0n, later?.evidence);
    const checked = await synod(["check-history", file]);
    assert.equal(checked.status, 0, checked.stdout);

    process.kill(up.pids.get(last) ?? 0, "SIGKILL");
    await progress(up, "a server that was killed by hand to be told", ({ costs }) =>
      /^Server \d.* was ended by SIGKILL$/.test(costs[0]?.cause ?? ""),
    );
    await fault(up, "pause", [other]);
  } catch (error) {
    console.error(up.output);
    throw error;
  } finally {
    const pids = [...up.pids.values()];
    await up.stop();
    assert.deepEqual(
      pids.filter((pid) => processToken(pid) !== undefined),
      [],
      "no server stays behind",
    );
  }
});

test("a write that was answered and is gone counts as lost", async () => {
  const up = await Up.start(1);
  try {
    await progress(up, "the first writes", ({ writes }) => (writes?.answered ?? 0n) > 5n);
    await up.call(KV.method.deleteRange, { key: utf8Encode(KEY_PREFIX), rangeEnd: utf8Encode(`${KEY_PREFIX}~`) });
    const { writes } = await progress(up, "the loss to be told", (now) => (now.writes?.lost ?? 0n) > 0n);
    assert.match(writes?.evidence ?? "", /read synod-break-it\/.*although/);
    const file = join(up.folder, "history.jsonl");
    await saveHistory(up, file);
    assert.equal((await synod(["check-history", file], { cwd: up.folder })).status, 1);
    await until("the client to end, since nobody looks, and to remove its keys", async () => {
      const range = { key: utf8Encode(KEY_PREFIX), rangeEnd: utf8Encode(`${KEY_PREFIX}~`), countOnly: true };
      return (await up.call(KV.method.range, range)).count === 0n ? true : null;
    });
  } finally {
    await up.stop();
  }
});
