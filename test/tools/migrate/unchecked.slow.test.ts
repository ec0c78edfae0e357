// Only in a full run.
/** No step reports a success that it has not checked: members with different pasts or files, and servers that start by mistake. */
import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { buildOf } from "../../support/release.ts";
import { until } from "../../support/wait.ts";
import { commandOf, fingerprintIn, Site, skip, untyped } from "./site.ts";

/** Release 0.8.0, whose exports depend on a server's past. */
const EXPORTS_BY_ROW = "49cc86ab";

const back = (step: string, more = ""): string => untyped(step, "etcd", more);

/** Three servers, of which only the last has loaded a compacted transaction from a snapshot. `program` runs them. */
async function startWithDifferentPasts(site: Site, program: string): Promise<void> {
  const [first, last] = [site.at(0), site.at(2)];
  site.set({ SYNOD_SNAPSHOT_EVERY_SLOTS: "10" });
  for (const one of site.machines) {
    one.server = one.start(`${program} server $FLAGS`);
  }
  await until("Synod", () => site.each("etcdctl get any"));
  await first.run(
    String.raw`printf '\nput c 1\nput a 1\nput b 1\n\n\n' | etcdctl txn; etcdctl put d 1; etcdctl put d 2; etcdctl compact 4`,
  );
  const snapshots = () => last.run("ls data/member | grep '\\.snap$' || true");
  const before = await snapshots();
  await until("a snapshot", async () => (await first.run("etcdctl put filler 1")) && ((await snapshots()) !== before || null));
  await last.server?.status("SIGTERM");
  last.server = last.start(`${program} server $FLAGS`);
  await until("the restart", () => last.run("etcdctl get any"));
}

test("servers with different pasts become members of etcd with one hash", { skip }, async () => {
  await using site = await Site.create({ size: 3 });
  await startWithDifferentPasts(site, "synod");
  assert.match(await site.move("etcd"), /^This member has the same hash as member[12], member[12]\.$/m);
  const hashes = JSON.parse(await site.at(0).run("etcdctl endpoint hashkv --cluster -w json", { ETCDCTL_ENDPOINTS: site.at(0).endpoint }));
  assert.deepEqual(new Set(hashes.map((one: { HashKV: { hash: number } }) => one.HashKV.hash)).size, 1);
  assert.equal(await site.at(2).run("etcdctl put more 1; etcdctl alarm list"), "OK\n");

  await site.at(2).server?.status("SIGKILL");
  assert.match(await site.at(0).run(back("verify")), /same hash as member1\.\nNot compared: the hash of member2\./);
});

test("copies that differ only in their history have different fingerprints, and never form one etcd", { skip }, async (t) => {
  const { program, lack } = await buildOf(EXPORTS_BY_ROW);
  if (program === undefined) {
    return t.skip(lack);
  }
  await using site = await Site.create({ size: 3 });
  await startWithDifferentPasts(site, `node ${program}`);
  await site.each(commandOf("check", "etcd"));
  const [first, second, last] = (await site.each(commandOf("copy", "etcd"))).map(fingerprintIn);
  assert.equal(first, second);
  assert.notEqual(first, last);
  await site.stop();
  await site.each(commandOf("switch", "etcd"));
  for (const one of site.machines) {
    one.startServer("etcd");
  }
  await site.at(2).server?.prints(/cluster ID mismatch/);
  await until("the other two", () => site.at(0).run("etcdctl put more 1"));
  assert.equal(await site.at(0).run("etcdctl alarm list"), "");
});

test("verify finds a member of etcd whose history differs, and an alarm", { skip }, async () => {
  await using site = await Site.create({ size: 2 });
  const [sound, damaged] = [site.at(0), site.at(1)];
  await site.start("Synod");
  await sound.run("etcdctl put a an-earlier-value; etcdctl put a now");
  await site.prepare("etcd");
  await site.stop();
  await site.each(back("switch"));
  const path = join(damaged.folder, "data/member/snap/db");
  const replace = (from: string, to: string) => writeFileSync(path, readFileSync(path, "latin1").replaceAll(from, to), "latin1");
  const startUnchecked = async (): Promise<void> => {
    for (const one of site.machines) {
      one.server = one.start("etcd $FLAGS");
    }
    await until("etcd", () => site.each("etcdctl get any"));
  };
  replace("an-earlier-value", "an-altered-value");
  await startUnchecked();
  await sound.refuses(back("verify"), /this member has another hash than member1 at revision 3/);
  await damaged.refuses(back("verify"), /this member has another hash than member0 at revision 3/);
  await site.stop("SIGTERM");

  replace("an-altered-value", "an-earlier-value");
  await startUnchecked();
  await sound.run(back("verify"));
  const alarm = JSON.stringify({ action: "ACTIVATE", memberID: "7", alarm: "NOSPACE" });
  assert.equal((await fetch(`http://${sound.endpoint}/v3/maintenance/alarm`, { method: "POST", body: alarm })).status, 200);
  await sound.refuses(back("verify"), /member 7 has the alarm NOSPACE/, {}, 4);
});

test("Synod does not take over the files of a switch to etcd, and undo does not take others for the old ones", { skip }, async () => {
  await using site = await Site.create({ size: 1 });
  const one = site.at(0);
  const files = () => one.run("find data/member -type f -exec cksum {} + | sort");
  await site.start("Synod");
  await one.run("etcdctl put a 1");
  await site.prepare("etcd");
  await site.stop();
  await one.run(back("switch"));
  const placed = await files();
  await one.refuses("timeout 30 synod server $FLAGS", /has moved this member.*synod migrate undo --to etcd/s);
  assert.equal(await files(), placed);
  await one.refuses(commandOf("undo"), /the last move of this member was to etcd, not to Synod.*undo --to etcd/s);

  // Without the mark, the files are those of a restore by hand.
  await one.run("rm data/member/moved-to-etcd");
  await site.start("Synod");
  await site.stop();
  for (const step of ["switch", "undo"]) {
    await one.refuses(back(step), /were replaced\. Those of Synod are still in \S+\/1\/old\n.*moving \S+\/data\/member away/s);
  }
  await one.run("mv data/member aside");
  await one.refuses(back("undo"), /- later-writes: .*its files are gone/);
  await one.run("mv data/member.migrate/1/old/member old; mkdir data/member.migrate/1/old/member");
  await one.refuses(back("undo", "--accept later-writes"), /the old files are gone/);
  await one.run("mv old/* data/member.migrate/1/old/member");
  assert.match(await one.run(back("undo", "--accept later-writes")), /^The files of Synod are in place/);
  await site.start("Synod");
  assert.equal(await one.run("synod fence --lift >&2; etcdctl put b 1; etcdctl get a"), "OK\na\n1\n");
});

test("check names member update for an etcd that was restored without flags", { skip }, async () => {
  await using site = await Site.create({ size: 1 });
  const one = site.at(0);
  await site.start("etcd");
  await one.run("etcdctl snapshot save saved.db");
  await site.stop();
  await one.run("rm -r data; etcdutl snapshot restore saved.db --data-dir data");
  await site.start("etcd");
  await one.refuses(untyped("check"), /has the peer address \S+:2380.*etcdctl member update ID --peer-urls URL/s);
  const url = /--initial-advertise-peer-urls (\S+)/.exec(one.env["FLAGS"] ?? "")?.[1];
  await one.run(`etcdctl member update $(etcdctl member list | cut -d , -f 1) --peer-urls ${url}`);
  assert.match(await one.run(untyped("check")), /All members are checked/);
});
