// Only in a full run.
/** The archiver where there is little room: on links of 1 Mbit/s to the cluster or to a real S3 server, and in a bucket with a quota. */
import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { KV } from "../../../src/api/gen/etcd/rpc_pb.ts";
import { ApiClient } from "../../support/api-client.ts";
import { ArchiverProcess } from "../../support/archiver.ts";
import { fill } from "../../support/fill.ts";
import { Garage, LACKS_GARAGE } from "../../support/garage.ts";
import { IS_IN_OWN_NETWORK, networkTest, shapedLoopback } from "../../support/own-network.ts";
import { synod } from "../../support/processes.ts";
import { KINDS, lacks, type Servers, withServers } from "../../support/stores.ts";
import { until } from "../../support/wait.ts";
import { ALL_KEYS, contentOf, linesOf } from "./extracted.ts";

const WAIT_MS = 400_000;
const TEST_MS = 600_000;

type Variables = Readonly<Record<string, string>>;

/** Values that cannot be compressed. */
async function putRandom(servers: Servers, prefix: string, megabytes: number): Promise<void> {
  const client = new ApiClient(servers.endpoint(0));
  for (let at = 0; at < 10 * megabytes; at++) {
    await client.call(KV.method.put, { key: Buffer.from(`${prefix}${at}`), value: randomBytes(100_000) });
  }
  client.close();
}

async function assertArchived(servers: Servers, url: string, env: Variables = {}): Promise<void> {
  const file = join(servers.cluster.folder, "state.db");
  const { status, stderr } = await synod(["archive", "extract", url, file], { env });
  assert.equal(status, 0, stderr);
  const client = new ApiClient(servers.endpoint(0));
  const { kvs } = await client.call(KV.method.range, ALL_KEYS).finally(() => client.close());
  assert.ok((await contentOf(readFileSync(file))).lines.join() === linesOf(kvs).join(), "the extract equals the store");
}

async function withArchiver(servers: Servers, url: string, env: Variables, body: (archiver: ArchiverProcess) => Promise<void>) {
  const archiver = await ArchiverProcess.create([url, `--endpoints=${servers.endpoint(0)}`, "--every=500ms"], env);
  await body(archiver.start()).finally(() => archiver.end("SIGKILL"));
  await assertArchived(servers, url, env);
}

await networkTest(import.meta.url, "a base arrives in a bucket at 1 Mbit/s", { timeout: TEST_MS, skip: LACKS_GARAGE }, async () => {
  const limit = shapedLoopback();
  const garage = await Garage.start();
  limit("to", Number(new URL(garage.env.AWS_ENDPOINT_URL).port), "1mbit");
  await withServers("Synod", {}, async (servers) => {
    // More than the two pieces and the windows that are on their way at once.
    await putRandom(servers, "random/", 28);
    // A new timeline begins some revisions early.
    await fill(servers.endpoint(0), { keyBytes: 11, valueBytes: 1, putsAtOnce: 1 }, { most: 20 });
    await withArchiver(servers, garage.url, garage.env, async (archiver) => {
      await archiver.caughtUp(WAIT_MS);
      assert.doesNotMatch(archiver.log, /Warning/);
    });
  }).finally(() => garage.stop());
});

await networkTest(
  import.meta.url,
  "a stop does not wait for a base that a slow bucket takes",
  { timeout: TEST_MS, skip: LACKS_GARAGE },
  async () => {
    const limit = shapedLoopback();
    const garage = await Garage.start();
    await withServers("Synod", {}, async (servers) => {
      await putRandom(servers, "random/", 10);
      await withArchiver(servers, garage.url, garage.env, async (archiver) => {
        await archiver.caughtUp();
        await archiver.end("SIGKILL");
        limit("to", Number(new URL(garage.env.AWS_ENDPOINT_URL).port), "1mbit");
        await archiver.start("--base-every=1s").caughtUp();
        await putRandom(servers, "last/", 0.1);
        await archiver.caughtUp();
        assert.equal(await archiver.end("SIGTERM"), 0, archiver.log);
      });
    }).finally(() => garage.stop());
  },
);

await networkTest(import.meta.url, "a base arrives from a Synod at 1 Mbit/s", TEST_MS, async () => {
  const limit = shapedLoopback();
  await withServers("Synod", {}, async (servers) => {
    await putRandom(servers, "random/", 13);
    await fill(servers.endpoint(0), { keyBytes: 11, valueBytes: 1, putsAtOnce: 1 }, { most: 20 });
    const port = Number(servers.endpoint(0).split(":")[1]);
    limit("from", port, "1mbit");
    await withArchiver(servers, join(servers.cluster.folder, "archive"), {}, async (archiver) => {
      await archiver.caughtUp(WAIT_MS);
      assert.doesNotMatch(archiver.log, /Warning/);
      limit("from", port, "10gbit");
    });
  });
});

for (const kind of KINDS) {
  const title = `a revision that takes 45 s at 1 Mbit/s arrives from ${kind}`;
  await networkTest(import.meta.url, title, { timeout: TEST_MS, skip: lacks(kind) }, async () => {
    const limit = shapedLoopback();
    await withServers(kind, {}, async (servers) => {
      await fill(servers.endpoint(0), { keyBytes: 200, valueBytes: 1, putsAtOnce: 125 }, { most: 25_000 });
      await withArchiver(servers, join(servers.cluster.folder, "archive"), {}, async (archiver) => {
        await archiver.caughtUp(WAIT_MS);
        limit("from", Number(servers.endpoint(0).split(":")[1]), "1mbit");
        await servers.ask(0, "kv/deleterange", { key: btoa("k"), range_end: btoa("l") });
        await archiver.caughtUp(WAIT_MS / 3);
        assert.doesNotMatch(archiver.log, /Warning/);
      });
    });
  });
}

if (!IS_IN_OWN_NETWORK) {
  test("keys that are revoked end the archiver, so that its service can start it with new ones", { skip: LACKS_GARAGE }, async (t) => {
    const garage = await Garage.start();
    t.after(() => garage.stop());
    await withServers("Synod", {}, async (servers) => {
      const archiver = await ArchiverProcess.create([garage.url, `--endpoints=${servers.endpoint(0)}`, "--every=100ms"], garage.env);
      t.after(() => archiver.end("SIGKILL"));
      await archiver.start().caughtUp();
      await garage.command("key", "delete", "--yes", garage.env.AWS_ACCESS_KEY_ID);
      await until("its end", () => /^Error: cannot read/m.test(archiver.log) || assert.fail(archiver.log));
    });
  });

  test("recording goes on by itself after the bucket was full, also through a restart", { skip: LACKS_GARAGE }, async (t) => {
    const garage = await Garage.start();
    t.after(() => garage.stop());
    await withServers("Synod", {}, (servers) =>
      withArchiver(servers, garage.url, garage.env, async (archiver) => {
        const failsOften = () => until("many refusals", async () => (await archiver.metric("failures_total")) > 5 || null);
        await archiver.caughtUp();
        await garage.command("bucket", "set-quotas", "archive", "--max-size", "1MiB");
        await putRandom(servers, "random/", 2);
        await failsOften();
        assert.match(archiver.log, /Warning: cannot write .*AccessDenied.*quota/);
        await archiver.end("SIGKILL");
        archiver.start();
        await failsOften();
        await garage.command("bucket", "set-quotas", "archive", "--max-size", "none");
        await archiver.caughtUp();
      }),
    );
  });
}
