/**
 * Data of earlier builds opens whole. Starts today's server on each directory of each sample, and on what `restore` and `recover` make of
 * its files. Reads every revision, lease and session back, then writes, restarts, and reads again.
 */
import assert from "node:assert/strict";
import { existsSync, mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { Admin } from "../../src/api/gen/admin_pb.ts";
import { LEVEL_MAX, LEVEL_SERVING, levelOfFormat } from "../../src/base/levels.ts";
import { temporaryFolder } from "../../src/base/testing/temporary-folder.ts";
import { Caller } from "../../src/client/calls/caller.ts";
import { KV } from "../../src/client/wire/etcd.ts";
import { methodOf } from "../../src/connect/admin-client.ts";
import { startServer } from "../../src/main/embedded/index.ts";
import type { ServerOptions } from "../../src/main/embedded/types.ts";
import { freePorts, synod } from "../support/processes.ts";
import { RELEASES } from "../support/release.ts";
import {
  bytesOf,
  checkUsers,
  type ReadPair as Pair,
  pairsAt,
  SMALL,
  sampledCommits,
  TORN_SAMPLE,
  unpack,
  unpackFile,
  type Written,
} from "./sample.ts";
import { checkContents, checkSession, expectedAt } from "./written.ts";

const [port] = await freePorts(1);

async function withServer<T>(options: ServerOptions, body: (caller: Caller) => Promise<T>): Promise<T> {
  const server = await startServer({ ...SMALL, ...options });
  const caller = new Caller(server.endpoint, { timeoutMs: 60_000 });
  try {
    return await body(caller);
  } finally {
    await caller.close();
    await server.stop();
  }
}

/** The directory knows its server by the address of that day, which is now only advertised. `format` asks for the session too. */
async function checkDirectory(dataDir: string, written: Written, level = LEVEL_MAX, format?: number): Promise<void> {
  const options = { dataDir, myPaxos: written.address, paxosListen: [`127.0.0.1:${port}`] };
  const guard = existsSync(join(dataDir, "member/synod-format")) ? "member/snap" : "member";
  const before = await withServer(options, async (caller) => {
    await checkContents(caller, written);
    if (format !== undefined) {
      await checkSession(caller, written, format);
    }
    if (written.hasUsers === true) {
      await checkUsers(caller.endpoint);
    }
    await caller.write(KV.put, { key: bytesOf("~new"), value: bytesOf("today") });
    assert.equal((await caller.read(methodOf(Admin.method.status), {})).level, level);
    return await pairsAt(caller);
  });
  assert.equal(before.at(-1)?.value, "today");
  assert.deepEqual(await withServer({ ...options, dataLayout: "member" }, pairsAt), before);
  assert.ok(statSync(join(dataDir, guard)).isFile(), "the data stays where it is, and etcd is kept out");
}

/** A restore and a recovery compact the history on purpose (docs/reference/restore.md). */
function withoutHistory(written: Written): Written {
  return { ...written, revisionFirst: Number.POSITIVE_INFINITY };
}

async function command(...words: readonly string[]): Promise<void> {
  const { status, stderr } = await synod(words);
  assert.equal(status, 0, stderr);
}

/** From 0.9.0 on, an export leaves out the keys that have a lease. */
const WITHOUT_LEASED: readonly string[] = [...RELEASES.slice(RELEASES.indexOf("bc4b4688")), "cde3d824", "10c0b340"];

function checkExport(file: string, written: Written, commit: string): Promise<void> {
  const exported = expectedAt(written).filter(({ lease }) => lease === "0" || !WITHOUT_LEASED.includes(commit));
  const texts = (pairs: readonly Pair[]): unknown => pairs.map(({ key, value }) => [key, value]);
  return withServer({ inMemory: true }, async (caller) => {
    await command("import", "", file, "--endpoints", caller.endpoint);
    assert.deepEqual(texts(await pairsAt(caller)), texts(exported));
  });
}

const formats = new Set<number>();
for (const commit of sampledCommits()) {
  test(`the data of ${commit} opens whole`, async (t) => {
    const folder = mkdtempSync(join(tmpdir(), "synod-test-"));
    t.after(() => rmSync(folder, { recursive: true, force: true }));
    const at = (name: string): string => join(folder, name);
    const held = (...names: readonly string[]): readonly string[] => names.filter((name) => existsSync(at(name)));
    const { format, alone, cluster } = unpack(commit, folder);
    const beforeBurst = { ...alone, burst: [] };
    const level = Math.max(LEVEL_SERVING, levelOfFormat(format)); // only a restore founds a new cluster
    formats.add(format);
    await t.test("a directory that was stopped", () => checkDirectory(at("stopped"), beforeBurst, level, format));
    await t.test("a directory that was killed amid writes", () => checkDirectory(at("killed"), alone, level, format));
    for (const name of ["backup", ...held("snapshot")]) {
      await t.test(`restored from the ${name}`, async () => {
        await command("restore", at(name), "--to", at(`from-${name}`), "--address", alone.address);
        await checkDirectory(at(`from-${name}`), withoutHistory(beforeBurst));
      });
    }
    for (const name of held("export.json", "export.yaml")) {
      await t.test(`imported from ${name}`, () => checkExport(at(name), alone, commit));
    }
    if (cluster !== undefined) {
      await t.test("recovered from two of three servers that were killed amid writes", async () => {
        await command(
          "recover",
          "--from",
          at("cluster-0"),
          at("cluster-1"),
          "--to",
          at("recovered"),
          "--address",
          cluster.address,
          "--yes",
        );
        await checkDirectory(at("recovered"), withoutHistory(cluster), level);
      });
    }
  });
}

test("what 0.2.0 wrote with a wrong state hash is rescued", async (t) => {
  const folder = temporaryFolder();
  const at = (name: string): string => join(folder, name);
  const written = withoutHistory(unpackFile<Written>(TORN_SAMPLE, folder));
  const { address } = written;
  await t.test("a start names the way, and a recovery has every write once", async () => {
    const start = await synod([
      "server",
      `my_addr:'127.0.0.1:${port}' my_paxos:'${address}' replica:'${address}' data_dir:'${at("stopped")}'`,
    ]);
    assert.equal(start.status, 74, start.stderr);
    assert.match(start.stderr, /No key is lost.*synod recover/s);
    const { status, stdout, stderr } = await synod(["recover", "--from", at("stopped"), "--to", at("new"), "--address", address, "--yes"]);
    assert.equal(status, 0, stderr);
    assert.match(stdout, /state hash cannot be checked/);
    await checkDirectory(at("new"), written, LEVEL_SERVING);
  });
  await t.test("the backup is not called whole, and both restores take it", async () => {
    const { status, stdout, stderr } = await synod(["backup", "--verify", at("backup")]);
    assert.equal(status, 0, stderr);
    assert.doesNotMatch(stdout, /whole/);
    assert.match(stderr, /^Warning: The state hash cannot be checked/m);
    const revision = Number(/revision (\d+),/.exec(stdout)?.[1]);
    const then = { ...written, writes: written.writes.filter((write) => write.revision <= revision) };
    await command("restore", at("backup"), "--to", at("restored"), "--address", address);
    await checkDirectory(at("restored"), then);
    await command("snapshot", "restore", at("backup"), "--data-dir", at("founder"), "--initial-advertise-peer-urls", `http://${address}`);
    await checkDirectory(at("founder"), then);
  });
  await t.test("a damaged copy of it is refused", async () => {
    const bytes = readFileSync(at("backup"));
    bytes.write("y", bytes.lastIndexOf("xxxx"));
    writeFileSync(at("damaged"), bytes);
    assert.equal((await synod(["restore", at("damaged"), "--to", at("never"), "--address", address])).status, 74);
  });
});

test("each release has a sample, and each format up to the newest of them", () => {
  assert.deepEqual(
    RELEASES.filter((release) => !sampledCommits().includes(release)),
    [],
  );
  assert.equal(formats.size, Math.max(...formats));
});
