/** Every way of restoring, on real servers: clients notice it by default, and only the operator keeps the revisions. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { ONLY_IN_FULL } from "../../../../src/base/testing/run-settings.ts";
import type { Client } from "../../../../src/client/index.ts";
import type { Host } from "../../../support/host.ts";
import { buildOf, RELEASES } from "../../../support/release.ts";
import { eventually, patient } from "../../library/faults/cast.ts";
import { ALONE, START, withSnapshot } from "./directories.ts";
import { LACKS_ETCD_35, play } from "./play.ts";

/** 0.8.0, the last release without the jump. */
const before = await buildOf(RELEASES[8]);
const TWO = `${ALONE},n1=http://127.0.0.1:$P1`;
/** The clock has shown more than this since 2026. */
const BY_THE_CLOCK = 7e12;
/** Of the snapshot that `withSnapshot` leaves. */
const SAVED = 2;

const memberOf = (index: number): string => `--name n${index} --initial-advertise-peer-urls http://127.0.0.1:$P${index}`;
const clientOf = (host: Host, index = 0): Client => patient(`127.0.0.1:${host.env[`C${index}`]}`);

async function revisionOf(host: Host, index = 0): Promise<number> {
  return JSON.parse(await host.repeat(`ETCDCTL_ENDPOINTS=127.0.0.1:$C${index} etcdctl get city -w json`)).header.revision;
}

/** Starts a server on the directory d, and gives its revision. */
async function revisionAfter(host: Host, restore: string, flags = ""): Promise<number> {
  await host.run(`rm -rf d; ${restore}`);
  await host.serve(`${START} ${flags}`);
  const revision = await revisionOf(host);
  await host.stop("SIGKILL");
  return revision;
}

async function tokenOf(db: Client): Promise<number> {
  await using lock = await db.lock("lock");
  return lock.fence;
}

for (const [name, tool, skip] of [
  ["the image's etcdutl", "etcdutl", false],
  ["the image's etcdctl", "etcdctl", ONLY_IN_FULL],
  ["etcd's own etcdutl", "$REAL/etcdutl", LACKS_ETCD_35],
] as const) {
  test(`clients notice that two members were restored by ${name}, also a second time`, { skip }, () =>
    play("Synod", async (host) => {
      const restoreBoth = async (): Promise<void> => {
        await host.stop("SIGKILL");
        for (const index of [1, 0]) {
          await host.run(`rm -rf r${index}; ${tool} snapshot restore s.db --data-dir r${index} ${memberOf(index)} ${TWO}`);
          await host.serve(`etcd $N${index} --data-dir r${index}`);
        }
      };
      await host.serve(START);
      await using db = clientOf(host);
      await db.put("map/kept", "saved");
      await host.run("etcdctl snapshot save s.db");
      const live = await db.namespace("map/").live();
      await db.put("city", "lost");
      const lostEntry = await db.entry("city");
      assert.ok(lostEntry);
      const lost = await db.put("map/kept", "lost");
      await live.catchUp(lost);
      const tokens = [await tokenOf(db)];

      await restoreBoth();
      await using later = clientOf(host, 1);
      await later.put("city", "newer"); // without a jump it gets the revision of the lost entry
      await later.put("map/added", "newer");
      assert.equal(await db.replace(lostEntry, "stale"), undefined);
      await live.catchUp();
      assert.deepEqual(Object.fromEntries(live), { kept: "saved", added: "newer" });
      assert.match((await host.attempt(`PATH=$REAL:$PATH etcdctl watch city --rev ${lost + 1}`)).output, /compacted/);
      assert.equal(await revisionOf(host, 0), await revisionOf(host, 1));
      tokens.push(await tokenOf(db));
      const last = await revisionOf(host);

      await restoreBoth();
      assert.ok((await revisionOf(host)) > last);
      await eventually("the map to be read again", () => live.revision > last);
      assert.deepEqual(Object.fromEntries(live), { kept: "saved" });
      tokens.push(await tokenOf(db));
      assert.deepEqual(
        tokens,
        [...new Set(tokens)].toSorted((a, b) => a - b),
      );
    }),
  );
}

test("revisions jump once: a restart and a member that joins go on from there", { skip: ONLY_IN_FULL }, () =>
  play("Synod", async (host) => {
    await withSnapshot(host);
    const jumped = await revisionAfter(host, "synod snapshot restore s.db --data-dir d");
    assert.ok(jumped > BY_THE_CLOCK);
    await host.serve(START);
    await host.repeat("etcdctl member add n1 --peer-urls http://127.0.0.1:$P1");
    await host.serve(`etcd $N1 ${TWO} --initial-cluster-state existing --data-dir joined`);
    assert.deepEqual([await revisionOf(host, 0), await revisionOf(host, 1)], [jumped, jumped]);
  }),
);

test("each command obeys a bump of 0, and keeps the history", { skip: ONLY_IN_FULL }, () =>
  play("Synod", async (host) => {
    await withSnapshot(host);
    await host.run("mv d old");
    const fresh = "--to d --address 127.0.0.1:$P0";
    for (const command of ["snapshot restore s.db --data-dir d", `restore s.db ${fresh}`, `recover --from old --yes ${fresh}`]) {
      assert.match((await host.attempt(`rm -rf d; synod ${command} --bump-revision 0`)).output, /fencing tokens repeat/);
      await host.serve(START);
      assert.equal(await revisionOf(host), command.startsWith("recover") ? SAVED + 1 : SAVED, command);
      assert.equal(await host.run(`etcdctl get city --rev ${SAVED - 1}; etcdctl get city --rev ${SAVED}`), "city\nParis\n");
      await host.stop("SIGKILL");
    }
  }),
);

test("etcdutl's directory takes its bump from that tool, or from the server's setting", { skip: LACKS_ETCD_35 }, () =>
  play("Synod", async (host) => {
    await withSnapshot(host);
    const restore = "$REAL/etcdutl snapshot restore s.db --data-dir d";
    assert.equal(await revisionAfter(host, restore, "--keep-revisions=true"), SAVED);
    assert.equal(await revisionAfter(host, restore, "--bump-revision 500"), SAVED + 500);
    assert.equal(await revisionAfter(host, `${restore} --bump-revision 1000 --mark-compacted`), SAVED + 1000);
    // A snapshot from right after a bump ends in the same entry as a file that was just bumped.
    await host.serve(START);
    await host.repeat("etcdctl snapshot save s.db");
    await host.stop("SIGKILL");
    // `config show` writes the 0 into settings files, for the default.
    assert.ok((await revisionAfter(host, restore, "--bump-revision 0")) > BY_THE_CLOCK);
  }),
);

test("the exact mirror refuses a target that has jumped, and takes one that was restored as it advises", { skip: ONLY_IN_FULL }, () =>
  play("Synod", async (host) => {
    await host.serve(START);
    await host.repeat("etcdctl put city Paris");
    await host.run("etcdctl snapshot save s.db");
    const startTarget = async (flags: string) => {
      await host.run(`rm -rf target; etcdutl snapshot restore s.db --data-dir target ${flags}`);
      return await host.serve("etcd $N1 --data-dir target");
    };
    const mirror = "synod make-mirror 127.0.0.1:$C1 --exact";
    const jumped = await startTarget("");
    const [advice = ""] = /--bump-revision 0/.exec(await host.refused(mirror)) ?? [];
    await jumped.status("SIGKILL");
    await startTarget(advice);
    host.start(mirror);
    await host.run("etcdctl put city Rome");
    await host.repeat("ETCDCTL_ENDPOINTS=127.0.0.1:$C1 etcdctl get city", /Rome/);
  }),
);

test("no fencing token repeats after a file that was saved under the fence", () =>
  play("Synod", async (host) => {
    await host.serve(START);
    await host.repeat("etcdctl put city Paris");
    await host.run("synod fence; etcdctl snapshot save s.db; synod backup own --endpoints $ETCDCTL_ENDPOINTS; synod fence --lift");
    await using db = clientOf(host);
    const lostToken = await tokenOf(db);
    await host.stop("SIGKILL");
    for (const file of ["s.db", "own"]) {
      assert.ok((await revisionAfter(host, `synod snapshot restore ${file} --data-dir d`)) > lostToken, file);
    }
    assert.equal(await revisionAfter(host, "synod snapshot restore s.db --data-dir d --bump-revision 0"), SAVED);
  }));

test("nor after the snapshot of a fenced etcd", { skip: LACKS_ETCD_35 || ONLY_IN_FULL }, () =>
  play("Synod", async (host) => {
    await host.serve(`$REAL/etcd $N0 ${ALONE} --data-dir real`);
    await host.repeat("$REAL/etcdctl put city Paris");
    await host.run("synod fence; $REAL/etcdctl snapshot save s.db");
    await host.stop("SIGKILL");
    for (const tool of ["synod", "$REAL/etcdutl"]) {
      assert.ok((await revisionAfter(host, `${tool} snapshot restore s.db --data-dir d`)) > BY_THE_CLOCK, tool);
    }
  }),
);

test(
  "a release that knows no jump founds nothing with one that does, and follows it later",
  { skip: ONLY_IN_FULL || (before.lack ?? false) },
  () =>
    play("Synod", async (host) => {
      await withSnapshot(host);
      await host.run([0, 1].map((index) => `etcdutl snapshot restore s.db --data-dir r${index} ${memberOf(index)} ${TWO}`).join("\n"));
      const first = await host.serve("etcd $N0 --data-dir r0");
      const second = await host.serve(`node ${before.program} server $N1 --data-dir r1`);
      await first.prints(/so they bootstrap no cluster/);
      await second.status("SIGKILL");
      await host.serve("etcd $N1 --data-dir r1");
      const jumped = await revisionOf(host, 1);
      await host.stop("SIGKILL");
      await host.serve("etcd $N0 --data-dir r0");
      await host.serve(`node ${before.program} server $N1 --data-dir r1`);
      assert.ok(jumped > BY_THE_CLOCK);
      assert.equal(await revisionOf(host, 1), jumped);
    }),
);
