// Only in a full run.
/** `sudo synod migrate`, for a service that runs as another user. On real servers. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { ROOT } from "../../support/processes.ts";
import { until } from "../../support/wait.ts";
import { commandOf, skip as lacksEtcd, Site, untyped } from "./site.ts";

const skip = lacksEtcd || (process.getuid?.() !== 0 && "needs root");
const AS_SERVICE = "setpriv --reuid 12345 --regid 54321 --clear-groups";

/** One member whose etcd runs. The programs are copied, because that user may not read this checkout. */
async function serviceSite(): Promise<Site> {
  const site = await Site.create({ size: 1, flags: ["--wal-dir=log/wal"] });
  await site.each(`chmod 755 ..; install -d -o 12345 -g 54321 -m 700 data log; mkdir -p opt/dist
    cp -r '${ROOT}/bin' '${ROOT}/package.json' opt; cp -r '${ROOT}/dist/synod' opt/dist
    for name in node etcd etcdutl; do cp "$(command -v $name)" opt/bin; done; chmod -R a+rX .`);
  const { folder, env } = site.at(0);
  site.set({ PATH: `${folder}/opt/bin:${env["PATH"]}`, SYNOD_SECRET: "ab".repeat(32) });
  await site.start("etcd", AS_SERVICE);
  return site;
}

test("root moves the service there and back, and leaves no file of its own", { skip }, async () => {
  await using site = await serviceSite();
  await site.each("etcdctl put a 1");
  for (const to of ["Synod", "etcd"] as const) {
    await site.prepare(to);
    await site.stop();
    await site.each(commandOf("switch", to));
    await site.start(to, AS_SERVICE);
    assert.match(await site.at(0).run(commandOf("verify", to)), /^Identical: 1 key /);
    assert.equal(await site.at(0).run("find data log ! -uid 12345 -o ! -gid 54321"), "");
  }
});

test("the service's user cannot lead root's work elsewhere", { skip }, async () => {
  await using site = await serviceSite();
  const machine = site.at(0);
  await machine.run("mkdir -p roots/trial; touch roots/trial/kept");
  // The command waits for the paused etcd while its folder is swapped for a link.
  const swap = `${AS_SERVICE} sh -ec 'mv data/member.migrate data/aside; ln -s ../roots data/member.migrate'`;
  const pid = machine.server?.child.pid;
  await machine.refuses(
    `kill -STOP ${pid}; ${commandOf("check")} & until [ "$(ls -A data/member.migrate)" ] || ! kill -0 $!; do sleep 0.1; done 2>&-
    ${swap}; kill -CONT ${pid}; wait $!`,
    /member\.migrate/,
  );
  assert.equal(await machine.run("find roots"), "roots\nroots/trial\nroots/trial/kept\n");

  await machine.refuses(commandOf("check"), /member\.migrate is not a folder of the service's user/);
  await machine.run("rm data/member.migrate; mv data/member data/own; ln -s ../roots data/member");
  await machine.refuses(commandOf("check"), /data belongs to the user 12345, and the data to the user 0/);
  await machine.run("rm data/member; mv data/own data/member; chown 0 data");
  await machine.refuses(commandOf("check"), /the user 12345, who cannot write to .*data: EACCES/);
});

test("the service's user cannot make root keep its rights, or read a secret for it", { skip }, async () => {
  await using site = await serviceSite();
  const machine = site.at(0);
  await site.prepare("Synod");
  await site.stop();
  await site.each(commandOf("switch"));
  await site.start("Synod", AS_SERVICE);
  await site.stop();
  using bystander = machine.start("node -e 'console.log(\"ready\"); setInterval(() => {}, 1000)' server 3>>roots.log");
  await until("root's process", () => bystander.output.includes("ready") || null);
  await machine.run(`${AS_SERVICE} ln -s ../../roots.log data/member/x; ${commandOf("check", "etcd")}`);
  assert.equal(await machine.run("find data ! -uid 12345"), "");
  await machine.run("umask 077; echo $SYNOD_SECRET >roots.secret");
  const named = { SYNOD_SECRET: "", SYNOD_SECRET_FILE: "roots.secret" };
  await machine.refuses(commandOf("check", "etcd"), /roots.secret.* cannot be read: EACCES/, named, 128);
  await machine.run("mv data/member.migrate/2/move.json record; ln -s ../../../record data/member.migrate/2/move.json");
  await machine.refuses(untyped("copy", "etcd"), /ELOOP/);
});

test("check finds a file that the service's user could not read at the switch, and refuses another user", { skip }, async () => {
  await using site = await serviceSite();
  const machine = site.at(0);
  await machine.run("chown 0 data/member/snap/db");
  await machine.refuses(untyped("check"), /the user 12345, who cannot write to .*snap\/db: EACCES/, {}, 1);
  await machine.run("chmod -R a+rX data");
  await machine.refuses(`setpriv --reuid 4321 ${commandOf("check")}`, /member belongs to the user 12345/, {}, 1);
});

test("root's service moves in a folder of another user, with keys that only root may read", { skip }, async () => {
  await using site = await Site.create({
    size: 1,
    flags: ["--cert-file=certs/server-127.0.0.1.crt", "--key-file=certs/server-127.0.0.1.key"],
  });
  site.commandOf = untyped;
  site.set({ ETCDCTL_CACERT: "certs/ca.crt" });
  await site.each("synod certs --server 127.0.0.1 --dir certs; chmod 700 certs");
  await site.start("etcd");
  await site.each("etcdctl put a 1; chown -R 12345:54321 data; etcdctl defrag");
  for (const to of ["Synod", "etcd"] as const) {
    assert.match(await site.move(to), /^Identical: 1 key /);
  }
});

test("root switches a stopped service as the user whom check has found", { skip }, async () => {
  await using site = await serviceSite();
  await site.prepare("Synod");
  await site.stop();
  await site.each(untyped("switch"));
  assert.equal(await site.at(0).run("find data log ! -uid 12345"), "");
});
