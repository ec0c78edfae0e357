/** Each command that makes a copy, at a member that is cut off or starts alone, and with leased keys. A copy is right, or it fails. */
import { deepEqual, equal, match } from "node:assert/strict";
import { test } from "node:test";
import { ONLY_IN_FULL } from "../../../src/base/testing/run-settings.ts";
import { Desk } from "../advice/desk.ts";

/** Server `at` of a cluster whose members are `peers`. */
const server = (at: number, ...peers: readonly number[]): string =>
  `synod server --data-dir d${at} --my-addr $C${at} --my-paxos $P${at} --quorum majority --replica ${peers.map((one) => `$P${one}`).join()}`;
const SOON = "--command-timeout 700ms";

async function grant(desk: Desk): Promise<string> {
  return (await desk.shows("synodctl lease grant 600", /lease (\w+) granted/))[1] ?? "";
}

test("no command takes a stale copy from a member without a quorum, unless it is asked to", async () => {
  await using desk = await Desk.create();
  const start = (at: number) => desk.start(server(at, 1, 2, 3));
  const [first, ...others] = [start(1), start(2), start(3)];
  await desk.repeat("synodctl put old 1 && synodctl get old");
  await first.status("SIGTERM");
  await desk.repeat("synodctl put new 2 --endpoints $C2; synodctl snapshot save good.db --endpoints $C2; cp good.db kept.db");
  await Promise.all(others.map((one) => one.status("SIGKILL")));
  start(1);
  await desk.shows("synodctl get old --consistency s", /^old/);

  const saves = ["synod", "synodctl", "etcdctl"].map((program) => `${program} snapshot save good.db ${SOON}`);
  for (const said of await Promise.all([...saves, "etcdctl snapshot save -"].map((line) => desk.fails(line)))) {
    match(said, /^Error: .*\ntry: .*add --allow-stale/s);
  }
  await Promise.all(["backup b", "export", "make-mirror $C4 --dry-run"].map((words) => desk.fails(`synod ${words} ${SOON}`)));
  await desk.run("cmp good.db kept.db; test ! -e b");
  match(await desk.run("etcdctl snapshot save stale.db --allow-stale; synod backup --verify stale.db"), / 1 key,/);

  start(2);
  await desk.repeat("synod snapshot save good.db");
  match(await desk.run("synod backup --verify good.db"), / 2 keys,/);
});

test("export, import and make-mirror make no leased key permanent, unless they are asked to", { skip: ONLY_IN_FULL }, async () => {
  await using desk = await Desk.create();
  desk.start(server(1, 1));
  desk.start(server(2, 2));
  const lease = await grant(desk);
  await desk.run(`synodctl put app/plain 1; synodctl put app/session 2 --lease ${lease}`);
  const keysAt = async (where: string) => (await desk.run(`synodctl get --prefix --keys-only ${where}`)).match(/\S+/g);

  match(await desk.run("synodctl export app/ | synodctl import copy/"), /Left out 1 key with a lease\. --with-leased/);
  deepEqual(await keysAt("copy/"), ["copy/plain"]);
  await desk.run("synodctl export app/ --with-leased | synodctl import all/");
  deepEqual(await keysAt("all/"), ["all/plain", "all/session"]);

  const overwrite = `echo 'session: 3' | synodctl import app/`;
  match(await desk.run(overwrite), /Left alone, with a lease: app\/session\n0 keys written, 0 unchanged\. Left out 1 key/);
  match(await desk.run(`synodctl lease timetolive ${lease} --keys`), /app\/session/);

  await desk.repeat("synodctl put app/lock theirs --endpoints $C2");
  const mirror = desk.start("synod make-mirror $C2 --prefix app/");
  desk.start("synod make-mirror $C2 --prefix app/ --dest-prefix flag/ --with-leased");
  desk.start("etcdctl make-mirror $C2 --prefix app/ --dest-prefix etcd/");
  await desk.shows('synodctl get "" --prefix --keys-only --endpoints $C2', /app\/plain.*etcd\/session.*flag\/session/s);
  await desk.run(`for key in lock lock plain; do synodctl put app/$key x --lease ${lease}; done; synodctl del app/lock`);
  await desk.run(`${overwrite} --with-leased`);
  await desk.shows("synodctl get app/ --prefix --endpoints $C2", /^app\/lock\ntheirs\napp\/session\n3\n$/);
  equal(mirror.output.match(/Keys with a lease are left out/g)?.length, 1);
});

test("a lease that ended after the archive's base stays ended in an extract", { skip: ONLY_IN_FULL }, async () => {
  await using desk = await Desk.create();
  desk.start(server(1, 1));
  const [ended, keyless, living] = [await grant(desk), await grant(desk), await grant(desk)];
  await desk.run(`synodctl put ended 1 --lease ${ended}; synodctl put living 1 --lease ${living}`);
  await desk.start("synod archive run ./archive").prints(/Saved a base/);
  await desk.run(`synodctl lease revoke ${keyless}; synodctl lease revoke ${ended}`);
  await desk.shows("rm -f state.db; synod archive extract ./archive state.db --rev 4", /: 1 key, /);
  await desk.stop();
  await desk.run("synod restore state.db --to d2 --address $P2");
  desk.start(server(2, 2));
  const renew = (lease: string): string => `synodctl lease keep-alive ${lease} --once --endpoints $C2`;
  await desk.shows(renew(living), /keepalived with TTL\(600\)/);
  for (const lease of [ended, keyless]) {
    match(await desk.fails(renew(lease)), /not found|expired or revoked/);
  }
});
