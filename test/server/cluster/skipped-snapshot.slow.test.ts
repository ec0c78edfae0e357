/** A member that joined without its first snapshot, as releases up to 0.6.0 could. */
import assert from "node:assert/strict";
import { rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { ONLY_IN_FULL } from "../../../src/base/testing/run-settings.ts";
import { createDirectory } from "../../../src/core/storage/directory/new-directory.ts";
import { readDirectory } from "../../../src/core/storage/directory/read-directory.ts";
import { NodeClock } from "../../../src/main/adapters/node-clock.ts";
import { NodeFileSystem } from "../../../src/main/adapters/node-file-system.ts";
import { type Durable, highestHeld, type WalRecord } from "../../../src/paxos/terms/record.ts";
import { withCluster } from "../../support/cluster.ts";
import { askHttp } from "../../support/http-ask.ts";
import { SECRET } from "../../support/processes.ts";
import { buildOf } from "../../support/release.ts";
import type { ServerProcess } from "../../support/server-process.ts";
import { PATIENCE_MS } from "../../support/wait.ts";

const fileSystem = new NodeFileSystem();
const login = { user: "root", password: "root's password" };
const settings = { quorum: "majority", request_timeout_ms: PATIENCE_MS };
const SKIPPED = /joined without its first snapshot/;
const CALLS = [
  ["/v3/kv/range", { key: btoa("k"), serializable: true }],
  ["/v3/kv/put", { key: btoa("k"), value: btoa("a stranger's") }],
  ["/v3/maintenance/snapshot", {}],
  ["/synod/Admin/Status", {}],
] as const;

async function killAndRead(server: ServerProcess): Promise<Durable> {
  await server.kill();
  const read = await readDirectory(fileSystem, server.dataDir);
  await read.release();
  return read.durable;
}

/** Gives the joiner the founder's whole log in place of its snapshot. It keeps its identity and its promise. */
async function skipSnapshot(joiner: ServerProcess, founder: ServerProcess): Promise<void> {
  const [own, whole] = await Promise.all([killAndRead(joiner), killAndRead(founder)]);
  rmSync(joiner.dataDir, { recursive: true });
  const random = { bytes: () => Buffer.from(own.diskId, "hex") };
  await createDirectory({ fileSystem, clock: new NodeClock(), random, directory: joiner.dataDir }, async () => [
    { ...own, kind: "boot" },
    { ...own, kind: "identity", configuration: own.trimmedConfiguration ?? assert.fail() },
    ...[...whole.accepted].map(([slot, entry]): WalRecord => ({ kind: "accept", slot, ...entry })),
    { kind: "promise", ballot: own.promised },
    { kind: "decided", slot: highestHeld(whole) },
  ]);
}

test("a member that skipped its first snapshot votes, and answers no client until it has the cluster's users", () =>
  withCluster({ size: 2, founders: 1, starts: false, settings, observer: { secret: SECRET } }, async (cluster) => {
    const [founder, joiner] = [cluster.server(0), cluster.server(1)];
    const passwordFile = join(cluster.folder, "password");
    writeFileSync(passwordFile, login.password);
    founder.start({ root_password_file: passwordFile });
    joiner.start();
    await cluster.awaitVoters([0, 1]);
    await cluster.clientOf(0, { login }).put("k", "root's");
    assert.doesNotMatch(joiner.log, SKIPPED);
    await skipSnapshot(joiner, founder);

    joiner.start();
    assert.match((await cluster.statusOf(1)).blocked, SKIPPED);
    const held = Promise.all(CALLS.map(([path, request]) => askHttp(joiner.clientAddress, path, JSON.stringify(request))));
    const probe = (path: string) => askHttp(joiner.clientAddress, path, "", { method: "GET" });
    assert.match((await probe("/readyz/serializable_read")).text, SKIPPED);
    assert.equal((await probe("/livez")).status, 200);

    // The founder is no quorum without the joiner.
    founder.start();
    await cluster.statusOf(0);
    await cluster.clientOf(0, { login }).put("any", "key");
    for (const { text } of await held) {
      assert.match(text, /user name is empty/);
    }
    await cluster.awaitEqual();
    assert.equal(await cluster.clientOf(1, { login }).get("k"), "root's");
  }));

const release = ONLY_IN_FULL ? { program: undefined, lack: ONLY_IN_FULL } : await buildOf("c451f8e7");

test("a cluster of 0.4.0 rises although its quorum needs such a member, which lags", { skip: release.lack ?? false }, () => {
  let program = release.program;
  const commandOf = ([node = "", ours = "", ...args]: readonly string[]) => [node, program ?? ours, ...args];
  // An acceptor refuses the slots that are more than two windows ahead of its own.
  return withCluster({ size: 3, founders: 1, starts: false, settings: { ...settings, window_slots: 2 }, commandOf }, async (cluster) => {
    const [founder, joiner, lost] = [cluster.server(0), cluster.server(1), cluster.server(2)];
    cluster.start(0, 1, 2);
    await cluster.awaitVoters([0, 1, 2]);
    await cluster.clientOf(0).put("k", "early");
    await cluster.awaitEqual();
    await skipSnapshot(joiner, founder);
    founder.start();
    await cluster.awaitCoordinator();
    const old = cluster.clientOf(0);
    for (let i = 0; i < 10; i++) {
      await old.put("k", `late ${i}`);
    }
    await Promise.all([founder.kill(), lost.kill()]);

    program = undefined;
    cluster.start(0, 1);
    await cluster.statusOf(0);
    await cluster.clientOf(0).put("any", "key");
    await cluster.awaitEqual();
    assert.equal(await cluster.clientOf(1).get("k"), "late 9");
  });
});
