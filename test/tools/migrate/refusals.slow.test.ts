// Only in a full run.
/** The refusals of `synod migrate` that no other file of this folder meets, each with its exit status. On real servers. */
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { unpack } from "../../release/sample.ts";
import { freePorts } from "../../support/processes.ts";
import { RELEASES } from "../../support/release.ts";
import { KINDS } from "../../support/stores.ts";
import { until } from "../../support/wait.ts";
import { commandOf, type Machine, Site, skip, untyped } from "./site.ts";

const [check, back] = [commandOf("check"), commandOf("check", "etcd")];
const TRY_LOCK = `--import=${new URL("try-lock.ts", import.meta.url)}`;

type Row = readonly [commands: string, reason: RegExp, status?: number];

async function refusesEach(machine: Machine, rows: readonly Row[]): Promise<void> {
  for (const [commands, reason, status = 1] of rows) {
    await machine.refuses(commands, reason, {}, status);
  }
}

/** An operator's wrapper of etcdutl in a folder without etcd, which runs `script` in place of a restore. */
function wrapper({ folder }: Machine, script: string, version = "etcdutl version"): string {
  writeFileSync(join(folder, "tool"), `#!/bin/sh\n[ "$1" = version ] && exec ${version}\n${script}\n`, { mode: 0o755 });
  return "--etcdutl ./tool";
}

test("wrong words, places and states are refused while etcd runs", { skip }, async () => {
  await using site = await Site.create({ size: 1 });
  const one = site.at(0);
  const spare = `127.0.0.1:${(await freePorts(1))[0]}`;
  await site.start("etcd");
  await refusesEach(one, [
    ["synod migrate leap", /the step is 'leap'/, 128],
    [untyped("check", "Synod", "--to raft"), /--to is 'raft'/, 128],
    [untyped("check", "Synod", "--accept all"), /--accept is 'all'/, 128],
    [untyped("check", "Synod", "--from data"), /--from names directories of a stopped Synod/, 128],
    ["synod migrate check -- etcd $FLAGS", /'etcd' is not a flag of etcd/, 128],
    [`${check} --max-txn-ops many`, /max_txn_ops/, 128],
    [`${check} --data-dir nowhere`, /nowhere is missing or empty/],
    [`mkdir other; touch other/file; ${check} --data-dir other`, /other holds no store/],
    [untyped("check", "Synod", `--endpoints ${one.endpoint},${spare}`), /names several servers/],
    [`${check} --initial-cluster "$(echo $FLAGS | grep -o 'member0=[^ ]*'),b=http://${spare}"`, /the cluster has only this one/],
    [untyped("verify"), /has not switched to Synod/],
    [commandOf("undo", "etcd"), /found no move to etcd that can be undone/],
    [`mkdir -p data/member.migrate; flock data/member.migrate/lock.file ${check}`, /is in use by another process/],
    [`synod fence; ${check}`, /the store is fenced already/],
    [`synod fence --lift; ${check}; echo { > data/member.migrate/1/move.json; ${check}`, /move.json is damaged/],
    [`rm -r data/member.migrate; etcdctl member add b --learner --peer-urls http://${spare}; ${check}`, /is a learner/],
    [
      `etcdctl member remove $(etcdctl member list | grep ${spare} | cut -d , -f 1)
      etcdctl member add c --peer-urls unix://c:1; ${check}`,
      /has no TCP address for its peers/,
    ],
  ]);
  await site.stop();
  await one.refuses(check, /no connection/, { ETCDCTL_COMMAND_TIMEOUT: "1s", ETCDCTL_DIAL_TIMEOUT: "1s" }, 2);
});

test("an alarm, a missing login and a history beyond Synod's limits stop a move", { skip }, async () => {
  await using site = await Site.create({ size: 1 });
  const one = site.at(0);
  const grow = "for n in 1 2 3 4; do head -c 500000 /dev/zero | etcdctl put large; done";
  const limited = (step: string, more = "") => `SYNOD_HISTORY_MAX_BYTES=1MiB ${untyped(step, "Synod", `--accept retention ${more}`)}`;
  await site.start("etcd");
  await refusesEach(one, [
    [`${limited("check")}; ${grow}; ${limited("copy")}`, /has grown since the check:\n- history: .* history_max_bytes allows 1 MiB/],
    [`synod fence --lift; ${limited("check")}`, /- history: Synod would compact at once: old versions take 1.4\d* MiB/],
    [`${check} --quota-backend-bytes 1000000`, /- quota: .*\n- history: .*--quota-backend-bytes allows/],
    [`${grow}; ${grow}; SYNOD_MAX_MEMORY_BYTES=64MiB ${check}`, /- history: .*the memory \(max_memory_bytes\) allows/],
  ]);
  await one.run(limited("check", "--accept history"));
  await one.run("etcdctl user add root:secret; etcdctl auth enable");
  await one.refuses(check, /user name is empty/, {}, 4);
  site.set({ ETCDCTL_USER: "root:secret" });
  await site.stop();
  one.server = one.start("etcd $FLAGS --quota-backend-bytes 1000000");
  await until("the alarm", () => one.run("etcdctl put a 1 || etcdctl alarm list | grep NOSPACE"));
  await one.refuses(check, /has the alarm NOSPACE\ntry: synod alarm disarm --endpoints=\S+/, {}, 4);
});

test("the way back names its tool and its etcd, and refuses what they would not take", { skip }, async () => {
  await using site = await Site.create({ size: 1 });
  const one = site.at(0);
  await site.start("Synod");
  await one.run("etcdctl snapshot save empty.db; head -c 200000 /dev/zero | etcdctl put large");
  const [version] = /\d+\.\d+\.\d+/.exec(await one.run("etcd --version")) ?? [];
  assert.match(await one.run(back), new RegExp(`/etcdutl ${version} makes the files, for \\S+/etcd ${version}\\.\n`));
  const withTool = (step: string, script: string, says?: string) => commandOf(step, "etcd", wrapper(one, script, says));
  await refusesEach(one, [
    [`${back} --ca-file old --peer-ca-file old`, new RegExp(`etcd ${version} exits; it says: .* -ca-file`)],
    [`ETCD_NAME=member0 ${back}`, /would not start with ETCD_NAME beside the flag/],
    [`${back.replace("$FLAGS", "$(echo $FLAGS | sed 's/--advertise-client-urls [^ ]*//')")}`, /with --listen-client-urls alone/],
    [`${back} --quota-backend-bytes 100000`, /more than its quota/],
    [`${back} --wal-dir missing/log`, /the folder above --wal-dir .* is missing/],
    [`${back} --wal-dir data/member/log`, /is inside/],
    [commandOf("check", "etcd", "--etcdutl absent"), /absent was not found/],
    [`cp -r data idle; ${back} --data-dir idle`, /no server runs on .*idle/],
  ]);
  await one.refuses(withTool("check", "echo no room >&2; exit 1"), /snapshot restore failed: no room/, {}, 1);
  await one.refuses(withTool("check", 'shift 3; exec etcdutl snapshot restore empty.db "$@"'), /is not the same as the snapshot/, {}, 1);
  await one.refuses(
    withTool("check", 'exec etcdutl "$@"', "/bin/echo etcdutl version: 3.99.0"),
    /- etcd-release: .*tool 3.99.0 makes/,
    {},
    1,
  );
  const alone = 'mkdir -p only; for name in synod node; do ln -sf "$(command -v $name)" only; done; PATH=$PWD/only';
  const real = (await one.run("command -v etcdutl")).trim();
  wrapper(one, `exec ${real} "$@"`, "/bin/echo etcdctl version: 3.4.23");
  await one.refuses(`${alone}; ${back}`, /etcdutl was not found/, {}, 1);
  await one.refuses(
    `cp tool only/etcdctl; ${alone}; ${back}`,
    /the only tool on the PATH is \S+ 3.4.23.*--etcdutl \S+only\/etcdctl/s,
    {},
    1,
  );
  assert.match(await one.run(`${alone}; ${commandOf("check", "etcd", "--etcdutl etcdctl")}`), /for etcd 3.4 or 3.5. No etcd is beside it/);
  const lifting = withTool("copy", `synod fence --lift --endpoints ${one.endpoint}; exec etcdutl "$@"`);
  await one.refuses(lifting, /the fence was opened during the copy/, {}, 1);
  await one.run(commandOf("copy", "etcd"));
  await site.stop();
  await one.refuses(`${commandOf("switch", "etcd")} --wal-dir log`, /the copy was made without --wal-dir/, {}, 1);
});

for (const to of KINDS) {
  const from = to === "etcd" ? "Synod" : "etcd";
  const lockOf = (kind: string): string => (kind === "etcd" ? "data/member/snap/db" : "data/member/lock.file");

  test(`a move to ${to} and its undo hold the server's lock while they move its files`, { skip }, async () => {
    await using site = await Site.create({ size: 1 });
    const one = site.at(0);
    await site.start(from);
    await site.prepare(to);
    await site.stop();
    for (const [step, kind] of [
      ["switch", from],
      ["undo", to],
    ] as const) {
      await one.refuses(`flock ${lockOf(kind)} ${untyped(step, to)}`, /still runs on this member: it holds its files/, {}, 1);
      assert.match(await one.run(untyped(step, to), { NODE_OPTIONS: TRY_LOCK, LOCK: lockOf(kind) }), /^locked\n/);
      assert.equal(await one.run("find data -name 'lock.*'"), "");
    }
  });
}

test("files in the way stop a switch, and verify refuses the old cluster and a compacted revision", { skip }, async () => {
  await using site = await Site.create({ size: 1 });
  const one = site.at(0);
  const old = "data/member.migrate/1/old";
  const [switchOver, verify] = [untyped("switch", "etcd"), untyped("verify", "etcd")];
  await site.start("Synod");
  await site.prepare("etcd");
  await site.stop();
  await refusesEach(one, [
    [`mkdir -p ${old}/member; ${switchOver}`, /cannot be moved, because .* exists/],
    [commandOf("copy", "etcd"), /a switch of this member's files was interrupted/],
    [switchOver, /a server was started in the middle of the switch/],
  ]);
  await one.run(`rmdir ${old}/member; ${switchOver}; cp -r ${old} former`);
  one.server = one.start("synod server $FLAGS --data-dir former");
  await one.refuses(verify, /is not the one that this move has made/, {}, 1);
  await site.stop();
  await site.start("etcd");
  await one.refuses(`etcdctl put a 1; etcdctl put a 2; etcdctl compact 3; ${verify}`, /the revision of the move is compacted/, {}, 1);
});

test("a cluster of version 0.1.0 passes the check, and its stopped directory can be copied", { skip }, async () => {
  await using site = await Site.create({ size: 1 });
  const one = site.at(0);
  const { address } = unpack(RELEASES[0], one.folder).alone;
  one.env["FLAGS"] += ` --data-dir stopped --initial-advertise-peer-urls http://${address} --initial-cluster member0=http://${address}`;
  await site.start("Synod");
  assert.match(await one.run(back), /^member0 can move to etcd/);
  await site.stop();
  assert.match(await one.run(commandOf("copy", "etcd", "--accept unknown-settings")), /^Copied [1-9]\d* keys /);
});

test("a stranger's attempt to add a user to a fenced etcd stops the switch, also if etcd has refused it", { skip }, async () => {
  await using site = await Site.create({ size: 1 });
  const one = site.at(0);
  await site.start("etcd");
  await one.run("etcdctl user add root:secret; etcdctl auth enable");
  site.set({ ETCDCTL_USER: "root:secret" });
  await site.prepare("Synod");
  const { status } = await one.attempt("etcdctl user add stranger:1", { ETCDCTL_USER: "" });
  await site.stop("SIGTERM");
  await one.refuses(untyped("switch"), status === 0 ? /its users differ/ : /users, or a request for one that etcd refused/, {}, 1);
});

test("a log of etcd that is cut short, or ends before the fence, stops the switch", { skip }, async () => {
  await using site = await Site.create({ size: 1 });
  const one = site.at(0);
  await site.start("etcd");
  await site.prepare("Synod");
  await site.stop("SIGTERM");
  await refusesEach(one, [
    [`truncate -s 30 data/member/wal/*.wal; ${untyped("switch")}`, /its log cannot be read to the end/],
    [`truncate -s 0 data/member/wal/*.wal; ${untyped("switch")}`, /its log lacks entry \d+/],
  ]);
});

test("members of etcd with different keys stop the copy", { skip }, async () => {
  await using site = await Site.create({ size: 2 });
  for (const one of site.machines) {
    await site.start("etcd");
    await one.run('etcdctl put a "$PWD"; etcdctl snapshot save own.db');
    await site.stop();
    await site.each("rm -r data");
  }
  await site.each("etcdutl snapshot restore own.db $(echo $FLAGS | grep -oE -- '--(name|data-dir|initial-[a-z-]*) [^ ]*')");
  await site.start("etcd");
  await site.each(check);
  const results = await Promise.all(site.machines.map((one) => one.attempt(commandOf("copy"))));
  assert.deepEqual(results.map(({ status }) => status).sort(), [0, 1]);
  assert.match(results.map(({ output }) => output).join(), /the members of etcd hold different keys/);
});
