/** A lone server whose log has lost its end, and directories that only look like that: after a rollback, and a copy of a running one. */
import { doesNotMatch, equal, match, ok } from "node:assert/strict";
import { readdirSync, readFileSync, rmSync, truncateSync, writeFileSync } from "node:fs";
import { test } from "node:test";
import { decodeEndNote } from "../../../src/core/storage/wal/end-note.ts";
import { buildOf, LAST_RELEASE } from "../../support/release.ts";
import { until } from "../../support/wait.ts";
import { Desk } from "../advice/desk.ts";

const server = (dataDir: string, program = "synod"): string =>
  `${program} server --data-dir ${dataDir} --my-addr $C1 --my-paxos $P1 --replica $P1`;
const recover = (from: string): string => `synod recover --from ${from} --to saved --address $P1 --yes`;
const LOST = /the log ends at byte \d+, but log-end shows that more was synced.*synod recover --salvage/s;

async function put(desk: Desk, first: number, last: number): Promise<void> {
  for (let at = first; at <= last; at++) {
    const body = JSON.stringify({ key: btoa(`key-${at}`), value: btoa(`VALUE-${at}.`) });
    await until("a put", async () => (await fetch(`http://${desk.at("C1")}/v3/kv/put`, { method: "POST", body })).ok || null);
  }
}

async function countAfterStart(desk: Desk, line: string): Promise<number> {
  await desk.serve(line);
  const keys = await desk.repeat("etcdctl get --prefix key- --keys-only");
  await desk.stop();
  return keys.match(/key-/g)?.length ?? 0;
}

/** The segment of `dataDir` and the block that hold the value of a put. */
function placeOf(desk: Desk, dataDir: string, at: number): { readonly path: string; readonly position: number } {
  const paths = readdirSync(desk.path(dataDir)).flatMap((name) => (name.startsWith("wal-") ? desk.path(`${dataDir}/${name}`) : []));
  const found = paths.map((path) => ({ path, position: readFileSync(path).indexOf(`VALUE-${at}.`) })).find(({ position }) => position > 0);
  ok(found !== undefined);
  return { path: found.path, position: found.position - (found.position % 4096) };
}

function zeroFrom(desk: Desk, dataDir: string, at: number): void {
  const { path, position } = placeOf(desk, dataDir, at);
  writeFileSync(path, readFileSync(path).fill(0, position));
}

test("a log that is zeroed, cut or without its last segment is refused, and a salvage has the keys before the loss", async () => {
  await using desk = await Desk.create();
  await desk.serve(server("data"));
  await put(desk, 1, 20);
  await desk.stop();
  await desk.run("for copy in last half cut gone; do cp -a data $copy; done");
  zeroFrom(desk, "last", 20);
  zeroFrom(desk, "half", 11);
  const cut = placeOf(desk, "cut", 11);
  truncateSync(cut.path, cut.position);
  rmSync(placeOf(desk, "gone", 20).path);

  match(await desk.fails(recover("half")), LOST);
  match(await desk.refused(server("last")), LOST);
  match(await desk.refused(server("half")), LOST);
  match(await desk.refused(`${server("half")} --force-new-cluster`), LOST);
  match(await desk.refused(server("cut")), /cut off at byte.*--salvage/s);
  match(await desk.refused(server("gone")), /\[corrupt\].*--salvage/s);
  match(await desk.run(`${recover("half")} --salvage`), /DAMAGED: .*its end is lost.*MAY BE LOST/s);
  equal(await countAfterStart(desk, server("saved")), 10);
});

test("the end of a killed server's log is missed too, but a copy whose log is older than its note only warns", async () => {
  await using desk = await Desk.create();
  await desk.serve(server("data"));
  await put(desk, 1, 5);
  await desk.run("mkdir copy; cp data/wal-* data/synod-format copy");
  await put(desk, 6, 10);
  const { path, position } = placeOf(desk, "data", 10);
  const lsn = readFileSync(path).readUInt32LE(position + 24);
  await until("the note", () => (decodeEndNote(readFileSync(desk.path("data/log-end")))?.lsn ?? 0) >= lsn || null);
  await desk.run("cp data/log-end copy");
  await desk.stop("SIGKILL");

  zeroFrom(desk, "data", 10);
  match(await desk.refused(server("data")), LOST);
  const report = await desk.run(recover("copy"));
  match(report, /copied from a server that had not stopped, and lacks its last writes.*MAY BE LOST.*has 5 keys/s);
  doesNotMatch(report, /nothing that was acknowledged is lost/);
  equal(await countAfterStart(desk, server("copy")), 5);
  match(desk.logs, /lacks its last writes/);
});

test("the note is no damage after the last release has written on, or has forced a new cluster", async (t) => {
  const { program, lack } = await buildOf(LAST_RELEASE);
  if (program === undefined) {
    return t.skip(lack);
  }
  await using desk = await Desk.create();
  // A cluster that this build founds has a level that the release refuses.
  await desk.serve(server("data", `node ${program}`));
  await put(desk, 1, 1);
  await desk.stop();
  await desk.serve(server("data"));
  await put(desk, 2, 20);
  await desk.stop();
  await desk.serve(server("data", `node ${program}`));
  await put(desk, 21, 22);
  await desk.stop();
  equal(await countAfterStart(desk, server("data")), 22);
  equal(await countAfterStart(desk, `${server("data", `node ${program}`)} --force-new-cluster`), 22);
  equal(await countAfterStart(desk, server("data")), 22);
  doesNotMatch(desk.logs, /log-end/);
});
