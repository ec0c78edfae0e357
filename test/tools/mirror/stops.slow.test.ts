// Only in a full run.
/** Each reason for which an exact mirror must stop before the fence, on real servers. Where it may go on afterwards, it does. */
import { equal } from "node:assert/strict";
import { rmSync, writeFileSync } from "node:fs";
import { describe, test } from "node:test";
import { fileOf } from "../../../src/core/etcd-file/testing/files.ts";
import { leaseId } from "../../../src/core/kv/model.ts";
import { Store as StateMachine } from "../../../src/core/kv/store.ts";
import { REMEDIES } from "../../../src/mirror/stops.ts";
import { etcdWithAllChecks, isRecent, LACKS_ETCD } from "../../support/etcd.ts";
import { runProgram, SYNOD } from "../../support/processes.ts";
import { runTool } from "../../support/snapshots.ts";
import type { Kind } from "../../support/stores.ts";
import { until } from "../../support/wait.ts";
import { Run } from "./run.ts";
import { ALL, assertIdentical, DIRECTIONS, prefixOf, putOf, RECENT_ETCD, Store, withStores } from "./stores.ts";

const [TO_SYNOD, TO_ETCD] = DIRECTIONS;

async function following(source: Store, target: Store): Promise<Run> {
  const run = new Run(source, target, { matchLeasesMs: 100 });
  await run.reaches(source);
  return run;
}

function limit({ servers }: Store, bytes: string): Promise<string> {
  return runTool([SYNOD, "quota", "set", "a/", bytes, "--endpoints", servers.endpoint(0)]);
}

describe("the exact mirror stops", { skip: LACKS_ETCD, concurrency: 3 }, () => {
  test("at other quotas, and at a change of one, and goes on once both stores have the same", () =>
    withStores(["Synod", "Synod"], {}, async (source, target) => {
      await limit(source, "100");
      await limit(target, "200");
      await new Run(source, target).ends("users-changed", /other users, roles or quotas/);
      await Promise.all([limit(source, "150"), limit(target, "150")]);
      await source.put("a/1");
      await using run = await following(source, target);
      await limit(source, "999");
      await run.ends("users-changed", /quotas of the source have changed/);
      await source.put("a/2");
      await limit(target, "999");
      await (await following(source, target)).stop();
      await assertIdentical(source, target);
    }));

  for (const kinds of DIRECTIONS) {
    const way = kinds.join(" to ");

    test(`at a target that is the source, fenced, newer, different or too old: ${way}`, () =>
      withStores(kinds, {}, async (source, target) => {
        await new Run(source, (await source.servers.relay()).endpoint).ends("same-store");
        for (const old of [source.servers.endpoint(0), (await source.servers.relay()).endpoint]) {
          await new Run(source, `${target.servers.endpoint(0)},${old}`).ends("same-store");
        }
        await target.fence();
        await new Run(source, target).ends("target-fenced");
        await target.fence("DEACTIVATE");
        await using run = await following(source, target);
        await target.put("city", "Rome");
        await run.ends("target-written");
        await new Run(source, target).ends("not-a-copy", /at revision 2, and the source only at 1/);
        await source.put("city", "Oslo");
        await new Run(source, target).ends("not-a-copy", /key city: the values differ/);
        await source.put("more");
        await source.ask("kv/compaction", { revision: 3 });
        await new Run(source, target).ends("compacted");
        equal(await target.revision(), 2);
      }));

    test(`at a stray write that takes the revision of a lost one: ${way}`, () =>
      withStores(kinds, {}, async (source, target) => {
        const relay = await target.servers.relay();
        await using run = new Run(source, relay.endpoint);
        await source.put("city", "Paris");
        await run.reaches(source);
        relay.lose("everything");
        await source.put("city", "Oslo");
        await run.until("the write", () => run.status.sourceRevision === 3);
        await target.put("city", "Rome");
        relay.reset();
        await run.ends("target-written", /revision 3 is not the source's/);
      }));

    test(`at a lease with another time, a lifted fence and a new user: ${way}`, (t) =>
      withStores(kinds, {}, async (source, target) => {
        await source.ask("lease/grant", { ID: 1, TTL: 100 });
        await (await following(source, target)).stop();
        await source.ask("lease/revoke", { ID: 1 });
        await source.ask("lease/grant", { ID: 1, TTL: 200 });
        await source.put("lock", "v", 1);
        await new Run(source, target).ends("lease-differs", /200 s in the source, and has 100 s/);
        await source.ask("lease/revoke", { ID: 1 });

        await source.fence();
        await using fenced = new Run(source, target);
        await fenced.says(/^Identical at 3/m);
        await assertIdentical(source, target);
        await source.fence("DEACTIVATE");
        await fenced.ends("fence-lifted");

        await using run = await following(source, target);
        if (RECENT_ETCD === undefined && /^Warning: etcd 3.4/m.test(run.output)) {
          return t.skip("etcd 3.4 does not tell of new users; set SYNOD_ETCD to a newer one");
        }
        await source.servers.addUser("ann", "secret");
        await run.ends("users-changed", /of the source/);
        await new Run(source, target).ends("users-changed");
        await target.servers.addUser("eve", "secret");
        await new Run(source, target).ends("users-changed");
        await target.servers.enableUsers();
        await new Run(source, target).ends("denied", /the target refuses/);
      }));

    test(`at the target's limit for requests, where no merged range helps: ${way}`, () =>
      withStores(kinds, { target: { etcdFlags: ["--max-txn-ops=4", "--max-request-bytes=100000"] } }, async (source, target) => {
        await using run = new Run(source, target);
        await Promise.all([..."abcdef"].map((name) => source.put(`k/${name}`)));
        await source.ask("kv/deleterange", prefixOf("k/"));
        await run.reaches(source);
        await source.put("large", "x".repeat(200_000));
        await run.ends("too-large", /revision 9/);
      }));

    test(`at the target's quota: ${way}`, () =>
      withStores(kinds, { target: { etcdFlags: ["--quota-backend-bytes=1100000"] } }, async (source, target) => {
        await using run = await following(source, target);
        for (const key of "abcd") {
          await source.put(key, "x".repeat(1_200_000));
        }
        await run.ends("target-full");
      }));
  }

  test("at a key that one revision writes twice", () =>
    withStores(TO_SYNOD, {}, async (source, target) => {
      await source.ask("kv/txn", { success: [{ request_put: putOf("a") }, { request_delete_range: ALL }] });
      await new Run(source, target).ends("key-twice", /revision 2 writes the key a twice/);
    }));

  test("at a lease that is shorter than the target allows", () =>
    withStores(TO_ETCD, { target: { etcdFlags: ["--election-timeout=4000"] } }, async (source, target) => {
      await source.ask("lease/grant", { ID: 1, TTL: 5 });
      await source.fence();
      await new Run(source, target).ends("lease-too-short", /none below 6 s/);
    }));

  test("at an etcd that does not renew a restored lease in full", { skip: RECENT_ETCD === undefined && "needs etcd 3.5" }, async () => {
    const load = StateMachine.load();
    load.addLease(leaseId(1n), 3600, 3000);
    const snapshot = fileOf(load.finish({ revision: 1, compactedRevision: 0 }).store);
    const restored = async (kind: Kind, etcdFlags: readonly string[] = []): Promise<Store> => {
      const store = await Store.create(kind, { etcdFlags });
      const { dataDir, paxosAddress } = store.servers.cluster.server(0);
      const [file, url] = [`${store.servers.cluster.folder}/snapshot`, `http://${paxosAddress}`];
      writeFileSync(file, snapshot);
      const member = [`--data-dir=${dataDir}`, `--initial-cluster=default=${url}`, `--initial-advertise-peer-urls=${url}`];
      const { status, stderr } = await runProgram(`${RECENT_ETCD}utl`, ["snapshot", "restore", file, "--skip-hash-check", ...member]);
      equal(status, 0, stderr);
      await store.start();
      return store;
    };
    await using synod = await restored("Synod", ["--keep-revisions=true"]);
    await using plain = await restored("etcd");
    await using advised = await restored(
      "etcd",
      REMEDIES["lease-cut"].match(isRecent(etcdWithAllChecks()?.version ?? "") ? /--feature\S+\w/g : /--experimental[\w-]+/g) ?? [],
    );
    await new Run(synod, plain).ends("lease-cut", /not to 3600 s/);
    await (await following(synod, advised)).stop();
    await (await following(plain, synod)).stop();
  });

  for (const when of ["in its regular comparison", "at the fence"]) {
    test(`at a target that has other keys at the right revision, ${when}`, () =>
      withStores(TO_SYNOD, {}, async (source, target) => {
        await using other = await Store.create("Synod");
        await other.start();
        await other.ask("kv/txn", { success: [{ request_put: putOf("city") }, { request_put: putOf("more") }] });
        const relay = await target.servers.relay();
        await using run = new Run(source, relay.endpoint, when === "at the fence" ? {} : { compareMs: 200 });
        await source.put("city");
        await run.reaches(source);
        relay.address = other.servers.endpoint(0);
        relay.reset();
        await (when === "at the fence" && source.fence());
        await run.ends("not-a-copy", when === "at the fence" ? /has 1 keys, and the target 2/ : /key more: only in the target/);
      }));
  }

  test("after a pause that was longer than a lease", () =>
    withStores(TO_ETCD, {}, async (source, target) => {
      await using run = await following(source, target);
      await source.ask("lease/grant", { ID: 1, TTL: 2 });
      await source.put("lock", "v", 1);
      await run.reaches(source);
      await run.stop();
      await source.put("later");
      await until("the expiry", async () => (await target.revision()) === 3 || null);
      await new Run(source, target).ends("not-a-copy");
    }));

  for (const name of ["compacted", "source-changed"] as const) {
    test(`at a source that comes back from a cut as ${name}`, () =>
      withStores(TO_SYNOD, {}, async (source, target) => {
        const relay = await source.servers.relay();
        await using run = new Run(relay.endpoint, target);
        await source.put("city", "Rome");
        await run.reaches(source);
        relay.lose("everything");
        if (name === "source-changed") {
          await source.kill();
          rmSync(source.servers.cluster.server(0).dataDir, { recursive: true });
          await source.start();
          await source.put("city", "Oslo");
        } else {
          await source.ask("kv/deleterange", ALL);
          await source.ask("kv/compaction", { revision: 3 });
        }
        relay.reset();
        await run.ends(name);
      }));
  }
});
