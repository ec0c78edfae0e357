// Only in a full run.
/** The ways out of a Synod that does not run: its stopped directories, and an undo that loses writes. On real servers. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { readDirectory } from "../../../src/core/storage/directory/read-directory.ts";
import { NodeFileSystem } from "../../../src/main/adapters/node-file-system.ts";
import { durableDecided, highestHeld } from "../../../src/paxos/terms/record.ts";
import { until } from "../../support/wait.ts";
import { commandOf, type Machine, Site, skip, untyped } from "./site.ts";

const back = (step: string, more = ""): string => commandOf(step, "etcd", more);

/** Moves these members, and starts their etcd. Gives the fingerprints of their copies. */
async function leave(machines: readonly Machine[], more: string): Promise<ReadonlySet<string | undefined>> {
  const said = await Promise.all(machines.map((one) => one.run(`${back("check", more)}; ${untyped("copy", "etcd", more)}`)));
  for (const one of machines) {
    await one.run(untyped("switch", "etcd"));
    one.startServer("etcd");
  }
  for (const one of machines) {
    await until("etcd", () => one.run("etcdctl get any"));
    assert.match(await one.run(untyped("verify", "etcd")), /^Identical: /);
  }
  return new Set(said.map((text) => /Copied .* fingerprint is (\w+)/.exec(text)?.[1]));
}

/** Whether the last slot of a stopped server is accepted, but not known to be decided. */
async function endsUndecided({ folder }: Machine): Promise<boolean> {
  const { durable, release } = await readDirectory(new NodeFileSystem(), join(folder, "data/member"));
  await release();
  return highestHeld(durable) > durableDecided(durable);
}

test("a stopped Synod goes back to etcd with its later writes, history, leases and users", { skip }, async () => {
  await using site = await Site.create({ size: 1, flags: ["--wal-dir=log"] });
  const one = site.at(0);
  await site.start("etcd");
  await one.run("etcdctl put a 1; etcdctl put gone 1");
  await site.move("Synod");
  await one.refuses(back("check", "--from data"), /Synod still runs on this member/, {}, 1);
  await one.run(`etcdctl put a 2; etcdctl del gone; etcdctl put lock held --lease $(etcdctl lease grant 600 | cut -d ' ' -f 2)
    etcdctl user add root:secret; etcdctl auth enable`);
  site.set({ ETCDCTL_USER: "root:secret" });
  await site.stop();
  await one.refuses(untyped("undo"), /- later-writes: .*after revision 3.*check --to etcd.*whether Synod runs or not/s, {}, 1);
  await one.run(`${back("check")}; ${back("copy")}`);
  await site.start("Synod");
  await site.stop();
  await one.refuses(back("switch"), /may have changed after the copy: it has run again/, {}, 1);
  await leave([one], "");
  assert.equal(await one.run("etcdctl get a; etcdctl get a --rev=2"), "a\n2\na\n1\n");
  assert.match(await one.run("etcdctl lease timetolive --keys $(etcdctl lease list | tail -n +2)"), /\[lock\]/);
  await one.refuses("etcdctl get a", /user name is empty/, { ETCDCTL_USER: "" });
});

test("a majority's directories keep a write that only one of them has, and does not know as decided", { skip }, async () => {
  await using site = await Site.create({ size: 3 });
  const [lost, newest, behind] = [site.at(0), site.at(1), site.at(2)];
  await site.start("Synod");
  await behind.server?.status("SIGTERM"); // after a kill it may not know that it is a member, and then never answers alone
  await behind.run("cp -r data ../early");
  // A server notes a decision some time after it, so the kill may have to be tried again.
  await until("a last write that is not known as decided", async () => {
    await lost.run("etcdctl put late 1");
    await site.stop();
    if (await endsUndecided(newest)) {
      return true;
    }
    for (const one of [lost, newest]) {
      one.server = one.start("synod server $FLAGS");
    }
    return null;
  });
  const { mod_revision } = JSON.parse(await restarted(lost)).kvs[0];
  behind.server = behind.start("synod server $FLAGS");
  await until("a server without a quorum", () => behind.run("etcdctl endpoint status"));
  await newest.refuses(back("check", "--from ../early"), /a server still runs on member2/, {}, 1);
  await behind.refuses(back("check"), /if the quorum is lost for good, stop all servers/, { ETCDCTL_COMMAND_TIMEOUT: "3s" }, 1);
  await site.stop();
  await behind.refuses(back("check"), /- lost-quorum: without --from DIR for member0, member1, acknowledged writes may be lost/, {}, 1);
  await behind.refuses(back("check", "--from ../early"), /early\/member is a copy of this member, but not of its last state/, {}, 1);
  await newest.refuses(back("check", "--from ../early --from ../m2/data"), /are two copies of replica/, {}, 1);
  await newest.refuses(back("check", "--from nowhere"), /there is no such directory/);
  for (const one of [newest, behind]) {
    await one.run("cp -r ../m1/data copy1; cp -r ../m2/data copy2");
  }
  assert.equal((await leave([newest, behind], "--from copy1 --from copy2")).size, 1);
  assert.equal(JSON.parse(await behind.run("etcdctl get late -w json")).kvs[0].mod_revision, mod_revision);
  assert.equal((await behind.run("etcdctl put more 1 >&2; etcdctl member list")).match(/\n/g)?.length, 3);
});

/** What the member holds of the key `late`. It becomes a cluster of its own for that, and is of no further use. */
async function restarted(machine: Machine): Promise<string> {
  using server = machine.start("synod server $FLAGS --force-new-cluster");
  const found = await until("the key", () => machine.run("etcdctl get late -w json"));
  await server.status("SIGKILL");
  return found;
}

test("one directory of three becomes an etcd of one if the loss is accepted, and a removed member does not", { skip }, async () => {
  await using site = await Site.create({ size: 3 });
  const [one, removed] = [site.at(0), site.at(2)];
  await site.start("Synod");
  await until("the removal", () => one.run("etcdctl member remove $(etcdctl member list | grep member2 | cut -d , -f 1)"));
  await one.run("etcdctl put a 1");
  await site.stop("SIGTERM");
  await removed.refuses(back("check", "--from ../m0/data --from ../m1/data"), /this member is a learner, or was removed/, {}, 1);
  assert.match(await one.run(back("check", "--accept lost-quorum")), /Next, .* --accept lost-quorum /);
  await one.refuses(untyped("copy", "etcd"), /- lost-quorum: /, {}, 1);
  await one.run(untyped("copy", "etcd", "--accept lost-quorum"));
  const leftOut = site.at(1);
  leftOut.server = leftOut.start("synod server $FLAGS");
  await until("the member that is left out", () => leftOut.run("etcdctl endpoint status"));
  await one.refuses(untyped("switch", "etcd"), /a server still runs on member1/, {}, 1);
  await site.stop();
  await leave([one], "--accept lost-quorum");
  assert.match(await one.run("etcdctl put b 1; etcdctl get a; etcdctl member list"), /^OK\na\n1\n[^\n]*member0[^\n]*\n$/);
});

test("after the voters have shrunk, even the directories of all members need the operator's word", { skip }, async () => {
  await using site = await Site.create({ size: 3 });
  const [one, last] = [site.at(0), site.at(2)];
  site.set({ SYNOD_MIN_VOTERS: "1" });
  await site.start("Synod");
  await last.server?.status("SIGKILL");
  await until("two voters", async () => /^synod_voters 2$/m.test(await (await fetch(`http://${one.endpoint}/metrics`)).text()) || null);
  await site.stop();
  await one.refuses(back("check", "--from ../m1/data --from ../m2/data"), /- lost-quorum: not all members had a vote/, {}, 1);
});

test("a stopped Synod is not compared by settings that lack its data directory, or that it cannot have had", { skip }, async () => {
  await using site = await Site.create({ size: 1 });
  const one = site.at(0);
  const peer = /listen-peer-urls[ =]http:..(\S+)/.exec(one.env["FLAGS"] ?? "")?.[1];
  one.server = one.start(`synod server "my_addr:'${one.endpoint}' my_paxos:'${peer}' replica:'${peer}' data_dir:'own'"`);
  await until("a write", () => one.run("etcdctl put a 1"));
  await site.stop();
  const differences = /- data-dir: \S.*own before, \S+data after\n.*- unknown-settings: /s;
  await one.refuses(back("check", "--data-dir own"), differences, {}, 1);
});

test("undo gives up later writes, or damaged files, only if its own command accepts that", { skip }, async () => {
  await using site = await Site.create({ size: 1 });
  const one = site.at(0);
  await site.start("etcd");
  await one.run(`etcdctl put a old; ${untyped("check", "Synod", "--accept later-writes")}; ${untyped("copy")}`);
  await site.stop();
  await one.run(untyped("switch"));
  await site.start("Synod");
  await one.run("etcdctl put a new");
  await site.stop();
  await one.refuses(untyped("undo"), /it is at revision 3, not 2.*--accept later-writes/s, {}, 1);
  await one.run("mkdir aside; mv data/member/wal-*.log aside");
  await one.refuses(untyped("undo"), /its files cannot be read.*--accept later-writes/s, {}, 1);
  const said = await one.run(`${untyped("undo", "Synod", "--accept later-writes")}; test -f data/member.migrate/1/new/member/synod-format`);
  await site.start("etcd");
  await one.run(/then once: (.*)/.exec(said)?.[1] ?? "false", { ETCDCTL_ENDPOINTS: "" });
  assert.equal(await one.run("etcdctl put b 1; etcdctl get a"), "OK\na\nold\n");
});
