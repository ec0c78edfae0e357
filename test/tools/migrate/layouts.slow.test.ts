// Only in a full run.
/** Three members on hosts of their own move to Synod and back, in each layout of their disks, while a forgotten program writes. */
import assert from "node:assert/strict";
import { CutNetwork } from "../../support/cut-network.ts";
import { networkTest } from "../../support/own-network.ts";
import { runProgram } from "../../support/processes.ts";
import { commandOf, Site, skip } from "./site.ts";

const LIMITS = { timeout: 600_000, skip };

/** `before` and `holds` are commands in each member's folder. `holds` must succeed after each move. */
const LAYOUTS: Readonly<Record<string, { flags?: string[]; before: string; holds: string }>> = {
  "a log in --wal-dir": { flags: ["--wal-dir=log"], before: "true", holds: "ls log/before-migrate-1-*/*.wal; ! ls data/member/wal/*.wal" },
  "a data directory that is a mount point": {
    before: "mkdir data; mount -t tmpfs none data; mkdir data/lost+found",
    holds: "mountpoint data",
  },
  "a data directory that is a link": { before: "mkdir fast; ln -s fast data", holds: "test -L data; test -d fast/member" },
  "a folder member that is a link": {
    before: "mkdir -p data fast/m; ln -s ../fast/m data/member",
    holds: "test -L data/member; test -e fast/m/snap",
  },
};

/** A host has mounts of its own, which end with each command. */
async function outside(site: Site, commands: string): Promise<void> {
  for (const { folder } of site.machines) {
    const { status, stderr } = await runProgram("sh", ["-ec", commands], { cwd: folder });
    assert.equal(status, 0, stderr);
  }
}

// All have addresses that are not loopback, and neither TLS nor users.
for (const [title, { flags = [], before, holds }] of Object.entries(LAYOUTS)) {
  await networkTest(import.meta.url, `no write is lost with ${title}`, LIMITS, async () => {
    await using site = await Site.create({ size: 3, flags, network: new CutNetwork(3) });
    await outside(site, before);
    await site.start("etcd");
    await site.thereAndBack({}, () => site.each(holds));
  });
}

await networkTest(import.meta.url, "a full disk, and a mount inside member, are found while etcd serves", LIMITS, async () => {
  await using site = await Site.create({ size: 1, network: new CutNetwork(1) });
  await outside(site, "mkdir data; mount -t tmpfs -o size=200m none data");
  await site.start("etcd");
  await site.at(0).refuses(commandOf("check"), /the move needs 192.* MiB on the disk of .* are free/);
  await site.at(0).refuses(`mount --bind data/member/wal data/member/wal; ${commandOf("check")}`, /member\/wal is a mount point/);
  assert.equal(await site.at(0).run("etcdctl put a 1; ls data"), "OK\nmember\n");
});
