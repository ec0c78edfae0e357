/** The first release's exports of `synod/client`, from the built module, against real servers: each method, and each way to fail. */
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { pathToFileURL } from "node:url";
import type * as Entry from "../../src/main/client-entry/index.js";
import { type Cluster, withCluster } from "../support/cluster.js";
import { freePorts, ROOT, SECRET, synod } from "../support/processes.js";

const entry: typeof Entry = await import(pathToFileURL(join(ROOT, "dist/synod/client.js")).href);
const { SynodClient, StoreError } = entry;
const timeoutMs = 60_000;
const QUOTA_BYTES = 64 * 1024;

test("the constants and the helpers for addresses", () => {
  assert.deepEqual([entry.DEFAULT_TIMEOUT_MS, entry.DEFAULT_DIAL_TIMEOUT_MS, entry.END_MS], [5000, 2000, 1000]);
  assert.deepEqual(entry.parseAddress("LocalHost", { defaultPort: 80 }), { host: "localhost", port: 80, canonical: "127.0.0.1:80" });
  assert.ok("problem" in entry.parseAddress("localhost"));
  assert.deepEqual([entry.joinAddress("::1", 80), entry.isLoopback("localhost"), entry.isWildcard("::1")], ["[::1]:80", true, false]);
});

test("failures without a server", async () => {
  const invalid = { name: "StoreError", code: "invalid-argument", outcome: "not-applied", endpoint: "" };
  assert.throws(() => new SynodClient({ endpoints: [] }), invalid);
  assert.throws(() => new SynodClient({ endpoints: ["no port"] }), invalid);
  const [port] = await freePorts(1);
  const client = new SynodClient({ endpoints: [`localhost:${port}`, `http://127.0.0.1:${port}`], timeoutMs });
  assert.deepEqual(client.endpoints, [`127.0.0.1:${port}`]);
  await assert.rejects(client.put("key", undefined as never), invalid);
  await assert.rejects(client.get("\ud800"), invalid);
  await assert.rejects(client.compareAndSet("key", 1 as never, ""), invalid);
  await assert.rejects(client.put("key", ""), { code: "connection", outcome: "not-applied", endpoint: client.endpoint });
  await assert.rejects(client.put("key", "", { signal: AbortSignal.abort() }), { code: "cancelled", outcome: "not-applied" });
  await assert.rejects(client.get("key", { timeoutMs: 0 }), { code: /^(timeout|connection)$/ });
  await client.end();
});

test("against a cluster", async (t) => {
  await withCluster({ size: 3, settings: { quota_bytes: QUOTA_BYTES } }, async (cluster) => {
    const client = new SynodClient({ endpoints: cluster.endpoints, timeoutMs });
    t.after(() => client.close());
    for (const exactlyOnce of [true, false]) {
      await t.test(`reads and writes, exactlyOnce ${exactlyOnce}`, () =>
        readAndWrite(new SynodClient({ endpoints: cluster.endpoints, timeoutMs, exactlyOnce })),
      );
    }
    await t.test("refusals have the old codes", async () => {
      await assert.rejects(client.put("", "value"), { code: "invalid-argument", outcome: "not-applied", endpoint: client.endpoint });
      await assert.rejects(client.put("large", "x".repeat(QUOTA_BYTES)), { code: "resource-exhausted", outcome: "not-applied" });
      const atPeerPort = new SynodClient({ endpoints: [cluster.server(0).paxosAddress], timeoutMs });
      await assert.rejects(atPeerPort.get("key"), { code: "unimplemented" });
      atPeerPort.close();
    });
    await t.test("an abort is a StoreError, not the signal's reason", async () => {
      const controller = new AbortController();
      const put = client.put("aborted", "", { signal: controller.signal }).catch((error: unknown) => error);
      controller.abort();
      const error = await put;
      assert.ok(error instanceof StoreError);
      assert.equal(error.code, "cancelled");
    });
    await t.test("put and del print a table", async () => {
      const { clientAddress } = cluster.server(0);
      for (const words of ["put key value", "del key"]) {
        const { stdout } = await synod([...words.split(" "), "-w", "table", "--endpoints", clientAddress]);
        assert.equal(stdout, `RESULT  ENDPOINT\nOK      ${clientAddress}\n`);
      }
    });
    await t.test("operators' calls find the secret", () => operate(cluster, client));
    await t.test("a write goes on to the next server", async () => {
      const first = client.endpoint;
      await cluster.server(cluster.endpoints.indexOf(first)).stop();
      assert.deepEqual(await client.compareAndSet("after", undefined, "a stop"), { swapped: true, current: undefined });
      assert.notEqual(client.endpoint, first);
    });
  });
});

async function readAndWrite(client: Entry.SynodClient): Promise<void> {
  assert.equal(await client.get("apple"), undefined);
  assert.deepEqual(await client.compareAndSet("apple", "", "red"), { swapped: false, current: undefined });
  assert.deepEqual(await client.compareAndSet("apple", undefined, ""), { swapped: true, current: undefined });
  assert.deepEqual(await client.compareAndSet("apple", undefined, "red"), { swapped: false, current: "" });
  client.close();
  assert.equal(await client.put("apple", "\ufeffgrün 🍏"), undefined);
  assert.equal(await client.get("apple"), "\ufeffgrün 🍏");
  await client.end();
  await client.delete("apple");
  assert.equal(await client.get("apple"), undefined);
  await client[Symbol.asyncDispose]();
}

async function operate(cluster: Cluster, client: Entry.SynodClient): Promise<void> {
  const secretFile = join(cluster.folder, "secret");
  Object.assign(process.env, { SYNOD_SECRET: "", SYNOD_SECRET_FILE: secretFile });
  await assert.rejects(client.handover(undefined), { name: "StoreError", code: "invalid-argument", message: /secret file/ });
  writeFileSync(secretFile, SECRET, { mode: 0o600 });

  const heir = cluster.others(await cluster.awaitCoordinator())[0] ?? assert.fail();
  assert.equal(await client.handover(heir.paxosAddress), heir.paxosAddress);
  const { clientAddress, replicaId } = await client.status({ endpoint: heir.clientAddress });
  assert.equal(clientAddress, heir.clientAddress);

  const { voters, configuration } = await cluster.awaitVoters([0, 1, 2]);
  const replica = Number(voters.find((voter) => voter.replicaId !== configuration?.tieBreak)?.replicaId);
  assert.ok((await client.changeMembers({ kind: "moveTieBreak", replica })) > 0);
  await cluster.awaitEqual();
  assert.equal(await client.changeMembers({ kind: "promote", replica: Number(replicaId) }), 0);
  await assert.rejects(client.changeMembers({ kind: "promote", replica: 99 }), { code: "refused", outcome: "not-applied" });

  const kinds = new Set<string | undefined>();
  for await (const { part } of client.backup()) {
    kinds.add(part.case);
  }
  assert.deepEqual([...kinds], ["head", "chunk", "end"]);
  assert.equal((await client.status()).configuration?.tieBreak, BigInt(replica));
}
