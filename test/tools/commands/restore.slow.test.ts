/** `synod restore` without a list, and with files of settings that have aged, and `synod backup --keep` among other files. */
import { deepEqual, doesNotMatch, equal, match, notEqual, ok } from "node:assert/strict";
import { readdirSync, renameSync, writeFileSync } from "node:fs";
import { test } from "node:test";
import { ONLY_IN_FULL } from "../../../src/base/testing/run-settings.ts";
import { Desk } from "../advice/desk.ts";

const ALL_ANSWER = /^(?=(.*voter +yes){3}).*observer +yes/s;

/** Writes the settings of server `at`, and starts it. In `more`, `$P1` stands for a peer address. */
async function serve(desk: Desk, at: number, more: string): Promise<void> {
  await desk.run(`printf "my_addr: $C${at}\\nmy_paxos: $P${at}\\ndata_dir: d${at}\\nfounded_file: f${at}\\n${more}\\n" > ${at}.conf`);
  desk.start(`synod server --config ${at}.conf`);
}

async function revisionAt(desk: Desk): Promise<number> {
  return JSON.parse(await desk.repeat("synod get a -w json --endpoints $C1")).header.revision;
}

test("a cluster that has grown from one server is restored under its usual files, with its learner as a learner", async () => {
  await using desk = await Desk.create();
  await serve(desk, 1, "replica: $P1");
  await desk.repeat("synod put a 1");
  await serve(desk, 2, "join: $P1");
  await serve(desk, 3, "join: [$P1, $P2]");
  await serve(desk, 4, "join: $P1\\nelectable: false");
  await desk.repeat("synod member list", ALL_ANSWER);
  match(await desk.run("synod backup monday"), /monday: revision 2, 1 key, \d+ bytes, read back and verified\.$/m);
  await desk.run("synod snapshot save etcd.db; synod put a 2");
  await desk.stopAll();

  match(await desk.fails("synod restore monday --config 3.conf"), /d3: not empty.*move this one aside/s);
  await desk.run("rm -r d1 d2 d3 d4");
  match(await desk.fails("synod restore monday --config 4.conf"), /was a learner/);
  match(await desk.fails("synod restore etcd.db --config 2.conf"), /the settings have join, and neither/);
  const [, flag] = /^try: (--replica \S+)$/m.exec(await desk.fails("synod restore monday --config 1.conf")) ?? [];
  match(await desk.fails("synod restore monday --config 2.conf"), /the settings list .*, but the backup's cluster had /);
  match(await desk.fails("synod restore monday --config 1.conf --replica $P2,$P3"), /must list .* which is this server/);
  match(await desk.fails("synod restore monday --config 1.conf --replica $P1,$P2,$P2"), /lists a server twice/);
  await desk.run(`synod restore monday --config 1.conf ${flag}; synod restore monday --to d2 --address $P2 ${flag}`);
  const made = await desk.run("SYNOD_DATA_DIR=other synod restore monday --config 3.conf");
  match(made, /^Made \S+d3: .*Restore the same file on \S+, \S+ too/s);

  for (const round of ["the first start", "a restart"]) {
    for (const at of [1, 2, 3, 4]) {
      desk.start(`synod server --config ${at}.conf`);
    }
    await desk.repeat("synod member list", ALL_ANSWER);
    equal(await desk.repeat("synod get a --endpoints $C4"), "a\n1\n", round);
    ok((await revisionAt(desk)) > 1e13);
    await desk.stopAll();
  }
});

/** A desk with the backup `monday`, and no server that runs. */
async function withBackup(): Promise<Desk> {
  const desk = await Desk.create();
  await serve(desk, 1, "replica: $P1");
  await desk.repeat("synod put a 1");
  await desk.run("synod backup monday").finally(() => desk.stopAll());
  await desk.run("rm -r d1 f1");
  return desk;
}

function restoreOn(desk: Desk, ...servers: readonly number[]): Promise<string> {
  return desk.run(servers.map((at) => `rm -rf d${at} f${at}; synod restore monday --to d${at} --address $P${at}`).join("; "));
}

async function writeAt(desk: Desk, at: number): Promise<{ cluster_id: number; revision: number }> {
  return JSON.parse(await desk.repeat(`synod put b 1 -w json --endpoints $C${at}`)).header;
}

test("a server that is restored without a list serves alone, is joined by empty ones, and then starts with join", async () => {
  await using desk = await withBackup();
  await restoreOn(desk, 1);
  match(await desk.fails("synod recover --from d1 --to new --address $P1 --yes"), /holds only a restored backup/);
  await serve(desk, 1, "replica: $P1");
  const first = await writeAt(desk, 1);
  await desk.stopAll();
  // A template may list the others before they are added. etcd then serves too.
  for (const state of ["new", "existing"]) {
    desk.start(`etcd --name a --data-dir d1 --listen-client-urls http://$C1 --advertise-client-urls http://$C1 \
      --listen-peer-urls http://$P1 --initial-advertise-peer-urls http://$P1 \
      --initial-cluster a=http://$P1,b=http://$P2 --initial-cluster-state ${state}`);
    equal((await writeAt(desk, 1)).cluster_id, first.cluster_id, state);
    await desk.stopAll();
  }
  await serve(desk, 1, "replica: $P1");
  await serve(desk, 2, "join: $P1");
  await desk.shows("synod status", /Voters: 1, 2\./);
  desk.start(`etcd --name c --data-dir d3 --listen-client-urls http://$C3 --advertise-client-urls http://$C3 \
    --listen-peer-urls http://$P3 --initial-advertise-peer-urls http://$P3 \
    --initial-cluster a=http://$P1,b=http://$P2,c=http://$P3 --initial-cluster-state existing`);
  await desk.shows("synod status", /Voters: 1, 2, 3\./);
  equal(await desk.repeat("synod get a --endpoints $C3"), "a\n1\n");

  await desk.stopAll();
  await serve(desk, 1, "join: $P2");
  await serve(desk, 2, "join: $P1");
  const last = await writeAt(desk, 1);
  equal(last.cluster_id, first.cluster_id);

  await desk.stopAll();
  await restoreOn(desk, 1);
  await serve(desk, 1, "replica: $P1");
  const again = await writeAt(desk, 1);
  notEqual(again.cluster_id, first.cluster_id);
  ok(again.revision > last.revision, "a second restore of the file repeats no revision");
});

test("servers that are each restored without a list never form two clusters if their settings name each other", async () => {
  await using desk = await withBackup();
  await restoreOn(desk, 1, 2);
  await serve(desk, 1, "replica: [$P1, $P2]");
  await serve(desk, 2, "replica: [$P1, $P2]");
  equal((await writeAt(desk, 1)).cluster_id, (await writeAt(desk, 2)).cluster_id);

  await desk.stopAll();
  await restoreOn(desk, 1, 2);
  await serve(desk, 1, "replica: $P1");
  await writeAt(desk, 1);
  await serve(desk, 2, "join: $P1");
  await desk.shows(
    "synod put b 2 --endpoints $C2 --command-timeout 1s",
    /has a restored snapshot, but \S+ is a member of a cluster already/,
  );
});

test("the status of a restore that has missed a server names each way out, and the restore can be given up", {
  skip: ONLY_IN_FULL,
}, async () => {
  await using desk = await Desk.create();
  for (const at of [1, 2, 3]) {
    await serve(desk, at, "replica: [$P1, $P2, $P3]");
  }
  await desk.repeat("synod put a 1");
  await desk.repeat("synod get a --endpoints $C3");
  await desk.run("synod backup monday; synod put a 2");
  await desk.stopAll();
  await desk.run("mv d1 old1; mv d2 old2; synod restore monday --config 1.conf; synod restore monday --config 2.conf");
  for (const at of [1, 2, 3]) {
    desk.start(`synod server --config ${at}.conf`);
  }
  const { input } = await desk.shows(
    "synod status --endpoints $C1,$C2,$C3",
    /a backup was restored on \S+, \S+, but not on \S+.*A backup was restored on \S+, \S+, but not on this server/s,
  );
  match(input, /Urgent\. To finish the restore, which loses the writes .* To give it up, stop /);
  match(input, /put the old data back there\. If the data is lost for good, .*synod recover/);
  doesNotMatch(input, /are empty|an empty disk/);

  await desk.stopAll();
  await desk.run("rm -r d2; mv old2 d2");
  for (const at of [1, 3]) {
    desk.start(`synod server --config ${at}.conf`);
  }
  await desk.shows("synod status --endpoints $C1,$C2,$C3", /The old cluster can still go on, and then nothing is lost\. Start /);
  desk.start("synod server --config 2.conf");
  equal(await desk.repeat("synod get a --endpoints $C3"), "a\n2\n");
  for (const endpoints of ["$C1,$C2,$C3", "$C3"]) {
    const { input: verdict } = await desk.shows(`synod status --endpoints ${endpoints}`, /The old cluster still takes writes/);
    match(
      verdict,
      /A backup was restored on only some of the servers.*Urgent\. To finish the restore, which loses .* To give it up, stop /s,
    );
    doesNotMatch(verdict, /cut off|Check the network/);
  }

  await desk.stopAll();
  await desk.run("rm -r d1; mv old1 d1");
  for (const at of [1, 2, 3]) {
    desk.start(`synod server --config ${at}.conf`);
  }
  equal(await desk.repeat("synod get a"), "a\n2\n");
});

test("the revisions jump also after a backup under the write fence, and a drill needs no list", { skip: ONLY_IN_FULL }, async () => {
  await using desk = await Desk.create();
  await serve(desk, 2, "replica: $P2");
  await desk.repeat("synod put a 1 --endpoints $C2");
  await desk.run("synod fence --endpoints $C2; synod backup fenced --endpoints $C2");
  await desk.run('printf "my_addr: $C1\\nmy_paxos: $P1\\nreplica: $P1\\n" > 1.conf; synod restore fenced --config 1.conf');
  desk.start("synod server --config 1.conf");
  ok((await revisionAt(desk)) > 1e13);
  await desk.run("synod put a 2");
  match(await desk.fails("synod restore fenced --config 1.conf --to x"), /leaving out --to/);
});

test("--keep deletes only older backups of its own name, and none if the new one fails", async () => {
  await using desk = await Desk.create();
  const old = ["synod-20200101T000000Z.backup", "synod-20200102T000000Z.backup", "synod-29990101T000000Z.backup"];
  const [killed, running] = ["synod-20200103T000000Z.backup.0123456789ab.part", "synod-20200104T000000Z.backup.0123456789ab.part"];
  const foreign = ["monday", "synod-20200101T000000Z.backup.gz", running, "synod-test-20200101T000000Z.backup"];
  await desk.run("mkdir kept");
  for (const name of [...old, ...foreign, killed]) {
    writeFileSync(desk.path(`kept/${name}`), "");
  }
  await desk.run(`touch -t 202001030000 kept/${killed}`);
  const names = () => readdirSync(desk.path("kept")).sort();
  const backUp = async (words: string): Promise<string> => /([^/]+): revision/.exec(await desk.run(`synod backup ${words}`))?.[1] ?? "";

  await desk.fails("synod backup kept --keep 1 --command-timeout 300ms");
  deepEqual(names(), [...old, ...foreign].sort());

  await serve(desk, 1, "replica: $P1");
  await desk.repeat("synod put a 1");
  await desk.run(`synod backup sample; cd kept; tee ${[...old, ...foreign].join(" ")} < ../sample > /dev/null`);
  const first = await backUp("kept --keep 3");
  deepEqual(names(), [first, ...old.slice(1), ...foreign].sort());
  const other = await backUp("kept --name synod-test --keep 1");
  match(other, /^synod-test-\d{8}T\d{6}Z\.backup$/);
  deepEqual(names(), [first, other, ...old.slice(1), ...foreign.slice(0, -1)].sort());

  // The file from the future must not push out the new one.
  await desk.run(`rm kept/${first}`);
  deepEqual([await backUp("kept/ --keep 1"), other, ...foreign.slice(0, -1)].sort(), names());

  match(await desk.fails("synod backup kept --keep 0"), /--keep/);
  match(await desk.fails("synod backup - --keep 1"), /for new backups in a directory/);
  match(await desk.fails('synod backup "" --keep 1'), /for new backups in a directory/);
  match(await desk.fails("synod backup kept --keep 1 --name ../x"), /without a slash/);
  match(await desk.fails("synod backup none --keep 1"), /cannot read .*none/);
  match(await desk.fails("synod backup kept"), /--keep to add a backup to a directory/);
});

test("--keep spares the backups of a store that was lost or replaced, and follows a cluster whose members change", async () => {
  await using desk = await Desk.create();
  const days = () => readdirSync(desk.path("kept")).map((name) => Number(/^synod-202001(\d\d)T/.exec(name)?.[1]));
  /** Dates the new file back, so that the next run need not wait for another second. */
  const backUp = async (day: number, endpoint = "$C1"): Promise<string> => {
    const told = await desk.run(`synod backup kept --keep 2 --endpoints ${endpoint}`);
    renameSync(/^(.+): revision/.exec(told)?.[1] ?? "", desk.path(`kept/synod-202001${day}T000000Z.backup`));
    return told;
  };
  await desk.run("mkdir kept");
  await serve(desk, 1, "replica: $P1");
  await desk.repeat("synod put a 1");
  await backUp(10);
  doesNotMatch(await backUp(11), /Kept/);

  await desk.stopAll();
  await desk.run("rm -r d1 f1");
  await serve(desk, 1, "replica: $P1");
  await desk.repeat("synod get a");
  await backUp(12);
  await backUp(13);
  match(await backUp(14), /Kept 2 files that this cluster did not make, up to \S+synod-20200111T000000Z\.backup/);
  deepEqual(days(), [10, 11, 13, 14]);

  await desk.stopAll();
  await desk.run(
    "rm -r d1; synod restore kept/synod-20200111T000000Z.backup --config 1.conf; echo encrypted > kept/synod-20200109T000000Z.backup",
  );
  desk.start("synod server --config 1.conf");
  equal(await desk.repeat("synod get a"), "a\n1\n");
  await backUp(15);
  await serve(desk, 2, "join: $P1");
  await desk.repeat("synod member list", /(voter +yes.*){2}/s);
  await backUp(16);
  await desk.repeat("synod member remove $P1 --endpoints $C2");
  await backUp(17, "$C2");
  deepEqual(days(), [9, 10, 11, 13, 14, 16, 17]);
});
