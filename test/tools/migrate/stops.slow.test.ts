// Only in a full run.
/** What must stop a move, and what must not: late changes, wrong set-ups, and kills of the command itself. On real servers. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { KINDS } from "../../support/stores.ts";
import { until } from "../../support/wait.ts";
import { commandOf, type Machine, Site, skip } from "./site.ts";

const KILLER = `--import=${new URL("kill-at.ts", import.meta.url)}`;

/** Kills the command at each of its changes in turn, until it has none left. `after` runs after each kill. */
async function killAtEach(machine: Machine, command: string, after = async (): Promise<unknown> => undefined): Promise<void> {
  for (let at = 1; ; at++) {
    const { status, output } = await machine.attempt(`exec ${command}`, { NODE_OPTIONS: KILLER, KILL_AT: String(at) });
    if (status !== null) {
      assert.equal(status, 0, output);
      assert.ok(at > 4, `${command} was killed only ${at - 1} times`);
      return;
    }
    await after();
  }
}

test("quotas must be accepted on the way to etcd, and again on the way back, where they return", { skip }, async () => {
  await using site = await Site.create({ size: 1 });
  const one = site.at(0);
  await site.start("Synod");
  await one.run("etcdctl put a/1 v; synod quota set a/ 100");
  for (const [to, fate] of [
    ["etcd", /prefix-quotas: etcd would ignore the 1 quota /],
    ["Synod", /prefix-quotas: Synod would enforce again/],
  ] as const) {
    await one.refuses(commandOf("check", to), fate);
    await one.run(`${commandOf("check", to, "--accept prefix-quotas")}; ${commandOf("copy", to)}`);
    await site.stop();
    await one.run(commandOf("switch", to));
    await site.start(to);
    await one.run(commandOf("verify", to));
    await (to === "etcd" ? one.run("etcdctl put a/2 v") : one.refuses("etcdctl put a/3 v", /database space exceeded/));
  }
});

for (const to of KINDS) {
  const from = to === "etcd" ? "Synod" : "etcd";

  test(`a write after a lifted fence stops the move to ${to}, and the next attempt moves it`, { skip }, async () => {
    await using site = await Site.create({ size: 3 });
    const [early, second, third] = [site.at(0), site.at(1), site.at(2)];
    await site.start(from);
    await early.run(commandOf("check", to));
    await early.refuses(commandOf("copy", to), /no check has passed in the last hour on member[12], member[12]/);
    await site.prepare(to);
    assert.equal((await fetch(`http://${early.endpoint}/health?exclude=NOSPACE&exclude=CORRUPT&serializable=true`)).status, 200);
    await early.refuses(commandOf("switch", to), /still runs on this member/);
    await early.server?.status("SIGTERM");
    await early.refuses(commandOf("switch", to), /still runs on member[12], member[12]/);
    await second.run("until etcdctl alarm disarm; do :; done; etcdctl put late 1; synod fence");
    await site.stop();
    await early.run(commandOf("switch", to)); // it cannot know, and cannot form a cluster alone
    await second.refuses(commandOf("switch", to), /may have changed after the copy/);
    await third.refuses(commandOf("switch", to), /may have changed after the copy/);
    await site.each(commandOf("undo", to));
    await site.start(from);
    await early.run("synod fence --lift");
    await site.move(to);
    assert.equal(await early.run("etcdctl get late"), "late\n1\n");
  });

  test(`a new user stops the move to ${to}, and a write there stops its undoing`, { skip }, async () => {
    // etcd's database gets nothing for an hour, so after a kill only its log has the changes.
    await using site = await Site.create({ size: 1, flags: ["--backend-batch-interval=1h"] });
    const one = site.at(0);
    const again = async (): Promise<void> => {
      await site.start(from);
      await one.run("synod fence --lift");
      await site.prepare(to);
    };
    await site.start(from);
    await one.run(`${commandOf("check", to)}; synod fence; etcdctl user add eve:1`);
    await one.refuses(commandOf("copy", to), /users, roles or quotas have changed since the check/);
    await site.stop();
    await one.refuses(commandOf("switch", to), /has no copy/);
    await again();
    await one.run("etcdctl user add mallory:1");
    await site.stop();
    await one.refuses(commandOf("switch", to), /its users differ|its log has a later change of users/);
    await again();
    await one.run("synod fence --lift; etcdctl put late 1");
    await site.stop();
    await one.refuses(commandOf("switch", to), to === "etcd" ? /at revision 2, not 1/ : /its log has a later change of alarms/);
    for (const use of ["get late", "put new 1"]) {
      await again();
      await site.stop();
      await one.run(commandOf("switch", to));
      await site.start(to);
      await one.run(`etcdctl ${use}`);
      await site.stop();
      await (use === "get late"
        ? one.run(commandOf("undo", to))
        : one.refuses(commandOf("undo", to), /cannot be undone without a loss:\n- later-writes: .*: it/));
    }
  });

  test(`each step of a move to ${to} can be repeated after a kill at any point`, { skip }, async () => {
    await using site = await Site.create({ size: 1, flags: ["--wal-dir=log"] });
    const one = site.at(0);
    const files = () => one.run("find data/member -type f -exec cksum {} + | sort; cksum log/*.wal || true");
    await site.start(from);
    await one.run("etcdctl put a 1; mkdir -p log");
    await killAtEach(one, commandOf("check", to));
    await killAtEach(one, commandOf("copy", to));
    await site.stop("SIGTERM");
    const before = await files();
    await one.run(commandOf("switch", to, "--dry-run"));
    assert.equal(await files(), before);
    const reset = (name: string) => one.run(`rm -r data log; cp -al ${name}/* .`);
    await one.run(`mkdir copied switched; cp -al data log copied; ${commandOf("switch", to)}; cp -al data log switched`);
    const after = await files();
    for (const [step, start, expected] of [
      ["switch", "copied", after],
      ["undo", "switched", before],
    ] as const) {
      await reset(start);
      await killAtEach(one, commandOf(step, to), async () => {
        if ((await one.attempt("test -e data/member")).status !== 0) {
          await one.refuses("synod server $FLAGS", /was interrupted while it switched/);
        }
        await one.run(commandOf(step, to));
        assert.equal(await files(), expected);
        await reset(start);
      });
    }
    await reset("switched");
    if (to === "Synod") {
      await one.run(`${commandOf("undo")}; ${commandOf("switch")}; rm -r log/before-migrate-*`);
      await one.refuses(commandOf("undo"), /the old files are gone/);
    }
    await site.start(to);
    assert.match(await one.run(commandOf("verify", to)), /^Identical: 1 key /);
  });
}

test("wrong set-ups are refused while etcd still takes writes, and a dry run leaves nothing", { skip }, async () => {
  await using site = await Site.create({ size: 2, flags: ["--wal-dir=log"] });
  const one = site.at(0);
  const check = commandOf("check");
  await site.start("etcd");
  await one.run("head -c 200000 /dev/zero | etcdctl put large; synod certs --server elsewhere.test --dir certs");
  const peerTls =
    "--peer-cert-file certs/server-elsewhere.test.crt --peer-key-file certs/server-elsewhere.test.key --peer-trusted-ca-file certs/ca.crt";
  await one.refuses("synod migrate", /the member's flags are missing.*--data-dir \S+m0\/data\n/s, {}, 128);
  await one.refuses(check, /need a shared secret/, { SYNOD_SECRET: "" });
  await one.run("mkdir -p other/member/snap; cp data/member/snap/db other/member/snap");
  await one.refuses(`${check} --data-dir other --wal-dir=`, /does not hold the log of the member/);
  await one.refuses(`${check} --data-dir ../m1/data --wal-dir ../m1/log`, /has the peer address/);
  await one.refuses(commandOf("check", "Synod", `--endpoints ${site.at(1).endpoint}`), /has the peer address/);
  await one.refuses(`${check} --force-new-cluster`, /a cluster of its own/, {}, 128);
  await one.refuses(`${check} --quota-backend-bytes 100000`, /would refuse writes above/);
  await one.refuses(`${check} --max-memory-bytes 1MiB`, /memory/);
  await one.refuses(`${check} ${peerTls} --peer-cert-allowed-cn other`, /the other servers would refuse .*its certificate/);
  await one.refuses(`${check} ${peerTls} --peer-trusted-ca-file certs/client-ca.crt`, /the other servers would refuse .*its certificate/);
  await one.refuses(commandOf("check", "etcd"), /holds the data of etcd already/);
  await one.run(commandOf("check", "Synod", "--dry-run"));
  assert.equal(await one.run("etcdctl lease list; ls -A data"), "found 0 leases\nmember\n");
  await one.run(check);
  assert.match(await site.at(1).run(check, { SYNOD_SECRET: "another".repeat(9) }), /Next, on member0: synod migrate check/);
  await one.refuses(commandOf("copy"), /member1 was checked with another secret/);
  await site.at(1).run(`${check}; ${commandOf("copy", "Synod", "--dry-run")}; etcdctl put still open`);
});

test("a Synod with its files flat in the data directory moves to etcd", { skip }, async () => {
  await using site = await Site.create({ size: 1 });
  site.set({ SYNOD_DATA_LAYOUT: "flat" });
  await site.start("Synod");
  await site.at(0).run("test -f data/synod-format; etcdctl put a 1");
  await site.at(0).refuses(`${commandOf("check", "etcd")} --quorum majority`, /etcd would not start with --quorum/);
  await site.at(0).refuses(commandOf("check", "etcd"), /SYNOD_COMMAND_TIMEOUT/, { SYNOD_COMMAND_TIMEOUT: "soon" }, 128);
  await site.at(0).refuses(commandOf("check", "etcd", "--etcdutl synod"), /may be Synod under that name/);
  assert.match(await site.move("etcd", "SIGTERM"), /^Identical: 1 key /);
  assert.equal(await site.at(0).run("ls data"), "member\nmember.migrate\n");
});

test("a quorum that can shrink, or has shrunk, stops a move before the fence", { skip }, async () => {
  await using site = await Site.create({ size: 3 });
  const [first, last] = [site.at(0), site.at(2)];
  site.set({ SYNOD_MIN_VOTERS: "1", SYNOD_REMOVE_AFTER_MS: "1000" });
  await site.start("etcd");
  await first.refuses(commandOf("check"), /with quorum: shrinking a move could lose/);
  await site.stop();
  await site.each("rm -r data");
  await site.start("Synod");
  await first.refuses(commandOf("check", "etcd"), /with quorum: shrinking a move could lose/);

  await last.server?.status("SIGKILL");
  await until("a lost vote", () => first.run("(synod status || true) | grep -i observer"));
  await first.server?.status("SIGKILL");
  first.server = first.start("env -u SYNOD_MIN_VOTERS -u SYNOD_REMOVE_AFTER_MS synod server $FLAGS");
  await until("the restart", () => first.run("etcdctl put a 1"));
  await first.refuses(commandOf("check", "etcd"), /has no vote yet/);
});
