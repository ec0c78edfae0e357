// Only in a full run.
/** Where a script meets both stores, or a mistake that only Synod can make: each must refuse, and name the way on. */
import assert from "node:assert/strict";
import { networkInterfaces } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { NodeFileSystem } from "../../../../src/main/adapters/node-file-system.ts";
import { openDisk } from "../../../../src/main/directory/disk.ts";
import { resolveServerConfig } from "../../../../src/main/settings/server-config.ts";
import { readSources } from "../../../../src/main/settings/sources/read-sources.ts";
import type { Host } from "../../../support/host.ts";
import { buildOf, RELEASES } from "../../../support/release.ts";
import { ADDRESS, byAddress, LACKS_NAME, NAME } from "./addresses.ts";
import { ALONE, cityOf, START, withSnapshot } from "./directories.ts";
import { LACKS_ETCD_35, play } from "./play.ts";

const skip = LACKS_ETCD_35;
const released = await buildOf(RELEASES[2]);

/** After its last rename it removes nothing either, like a process that was killed. */
class Crashing extends NodeFileSystem {
  left = 0;

  override async rename(from: string, to: string): Promise<void> {
    await super.rename(from, to);
    assert.ok(--this.left > 0, "crash");
  }

  override async remove(path: string): Promise<void> {
    assert.ok(this.left > 0, "crash");
    await super.remove(path);
  }
}

async function etcdRefuses(host: Host, directory: string): Promise<void> {
  const files = () => host.run(`find ${directory} -type f | sort | xargs cksum`);
  const before = await files();
  assert.match(await host.refused(`$REAL/etcd $N0 ${ALONE} --data-dir ${directory}`), /not a directory/);
  assert.equal(await files(), before);
}

test("etcd refuses each kind of directory that Synod makes", { skip }, () =>
  play("Synod", async (host) => {
    await withSnapshot(host);
    await host.run(`etcdutl snapshot restore s.db --data-dir founder
      synod restore s.db --to restored --address 127.0.0.1:$P0
      synod recover --from d --to recovered --address 127.0.0.1:$P0 --yes
      test -f recovered/member/synod-format
      $REAL/etcdutl snapshot restore s.db --data-dir converted`);
    assert.equal(await cityOf(host, `${START} --data-dir converted`), "Paris");
    assert.equal(await cityOf(host, `${START} --data-dir recovered`), "Rome");
    assert.equal(await cityOf(host, "synod server --my-addr :$C0 --my-paxos :$P0 --replica :$P0 --data-dir own"), "");
    await host.run("synod recover --from own --to flat --address 127.0.0.1:$P0 --yes; test -f flat/synod-format");
    for (const directory of ["d", "founder", "restored", "recovered", "flat", "converted", "own"]) {
      await etcdRefuses(host, directory);
    }
  }),
);

test("a restored directory is refused once etcd has run on it, and so are the files of both stores", { skip }, () =>
  play("Synod", async (host) => {
    await withSnapshot(host);
    await host.run("$REAL/etcdutl snapshot restore s.db --data-dir ran");
    assert.equal(await cityOf(host, `$REAL/${START} --data-dir ran`), "Paris");
    assert.match(await host.refused(`${START} --data-dir ran`), /holds the data of etcd.*synod snapshot restore/s);
    await host.run("rm -r d/member/snap d/member/wal; $REAL/etcdutl snapshot restore s.db --data-dir r; mv r/member/* d/member/");
    assert.match(
      await host.refused(START),
      /data of Synod, and also the data of etcd.*move member\/snap and member\/wal away, and delete member\/snap.expected/s,
    );
    await host.run("mv d/member/snap d/member/wal r/; rm d/member/snap.expected");
    assert.equal(await cityOf(host), "Rome");
  }),
);

test("wherever the conversion of a restored directory is interrupted, the next start completes it", { skip }, () =>
  play("Synod", async (host) => {
    await withSnapshot(host);
    const dataDir = join(host.folder, "r");
    const sources = readSources(undefined, {}, { ETCD_DATA_DIR: dataDir });
    const { config } = resolveServerConfig({ ...sources, version: "", workingDir: host.folder });
    const fingerprints = new Set<unknown>();
    for (let renames = 1, isDone = false; !isDone; renames++) {
      await host.run("rm -rf r; $REAL/etcdutl snapshot restore s.db --data-dir r; cp r/member/snap/db db");
      const crashing = Object.assign(new Crashing(), { left: renames });
      const disk = await openDisk(config, crashing).catch(() => openDisk(config, new NodeFileSystem()));
      isDone = crashing.left > 0;
      fingerprints.add(disk.storage.durable.snapshot?.chain ?? assert.fail(`empty after ${renames} renames`));
      await disk.storage.close();
      await host.run("cmp db r/member/before-force-*/snap/db; test -f r/member/snap; test $(ls -d r/member/forced* | wc -l) = 0");
    }
    assert.equal(fingerprints.size, 1);
    assert.equal(await cityOf(host, `${START} --data-dir r`), "Paris");
  }),
);

test("a released directory stays flat, and keeps etcd out", { skip: skip || (released.lack ?? false) }, () =>
  play("Synod", async (host) => {
    const former = `node ${released.program} server $N0 ${ALONE} --data-dir d`;
    await withSnapshot(host, former);
    assert.equal(await cityOf(host, `$REAL/${START}`), "", "etcd starts empty on what the release has left");
    assert.match(await host.refused(START), /data of Synod, and also the data of etcd.*move member\/ away/s);
    await host.run("mv d/member of-etcd");
    assert.equal(await cityOf(host), "Rome");
    await etcdRefuses(host, "d");

    await host.run("rm -rf d/member");
    assert.match(await host.refused(START), /member was deleted, but this directory has its data outside it/);
    await host.run("etcdutl snapshot restore s.db --data-dir staged; mv staged/member d/");
    assert.match(await host.refused(START), /two stores of Synod/);
    assert.match(await host.refused("synod recover --from d --to r --address 127.0.0.1:$P0 --yes"), /two stores of Synod/);

    await host.run("mkdir new; mv d/member new/");
    assert.equal(await cityOf(host, `${START} --data-dir new`), "Paris");
  }),
);

test("a learner under another spelling than the one that was added is that learner", { skip: skip || LACKS_NAME }, () =>
  play("Synod", async (host) => {
    await host.serve(START);
    await host.repeat(`etcdctl member list | grep unstarted || etcdctl member add n1 --learner --peer-urls http://${NAME}:$P1`);
    const joiner = `etcd ${byAddress(1)} --initial-cluster-state existing ${ALONE}`;
    assert.match(await host.refused(`${joiner},n1=http://127.0.0.1:$P2`), /lacks this server.*it has 'n1' at 127\.0\.0\.1/);
    host.start(joiner);
    for (const city of ["Paris", "Rome"]) {
      await host.repeat(`etcdctl put city ${city}`);
      await host.repeat("ETCDCTL_ENDPOINTS=127.0.0.1:$C1 etcdctl get city --consistency s", new RegExp(city));
      assert.equal(await host.repeat("etcdctl member list | cut -d, -f2,6"), " started, false\n started, true\n");
      await host.stop();
      host.start(START);
      host.start(joiner);
    }
  }),
);

test("a server that the added address does not lead to is not that learner, and no further member", { skip }, () =>
  play("Synod", async (host) => {
    const first = await host.serve(START);
    await host.repeat("etcdctl member list | grep unstarted || etcdctl member add n1 --learner --peer-urls http://127.0.0.2:$P1");
    host.start(`etcd $N1 --data-dir d1 --initial-cluster-state existing ${ALONE}`);
    await first.prints(/cannot join: Replica 2 is listed as 127.0.0.2:/);
    assert.equal(await host.repeat("etcdctl member list | cut -d, -f2,6"), " started, false\n unstarted, true\n");
  }),
);

const LACKS_IPV6 =
  !Object.values(networkInterfaces())
    .flat()
    .some((one) => one?.address === "::1") && "this machine has no IPv6";

test("founders with different forms of an IPv6 address form one cluster, also after a restart and a lost disk", { skip: LACKS_IPV6 }, () =>
  play("Synod", async (host) => {
    for (const before of ["true", "true", "rm -r d1"]) {
      await host.run(before);
      for (const [i, at] of ["[::1]", "[0:0:0:0:0:0:0:1]", "[::0001]"].entries()) {
        host.start(
          `synod server --my-addr 127.0.0.1:$C${i} --my-paxos "${at}:$P${i}" --replica "${at}:$P0,${at}:$P1,${at}:$P2" --data-dir d${i}`,
        );
      }
      await host.repeat("synod put city Paris --endpoints :$C1");
      assert.doesNotMatch(await host.repeat("synod status --endpoints :$C1", /healthy/i), /0:1\]|0001\]/);
      await host.stop();
    }
  }),
);

test("founders that spell each other differently say so", { skip: LACKS_NAME }, () =>
  play("Synod", async (host) => {
    const start = (i: number, at: string) =>
      host.start(`synod server --my-addr :$C${i} --my-paxos ${at}:$P${i} --replica ${at}:$P0 --replica ${at}:$P1 --data-dir d${i}`);
    start(1, NAME);
    const first = start(0, ADDRESS);
    await first.prints(new RegExp(`leads to another server: it calls itself ${NAME}:`));
    await first.prints(
      new RegExp(`${NAME}:\\d+ reaches this server as ${NAME}:\\d+, but it calls itself .* spell each address in the same way`),
    );
    await host.repeat("synod status --endpoints :$C0 2>&1 || true", /If it runs already, it may be the caller that this server refuses/);
  }),
);
