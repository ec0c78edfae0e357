// Only in a full run.
/** Runs the commands of docs/etcd/mirror.md, as they stand there, on a real etcd and a real Synod. */
import { deepEqual, doesNotMatch, equal, match, notEqual, ok } from "node:assert/strict";
import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { createServer, connect as dial } from "node:net";
import { tmpdir } from "node:os";
import { delimiter, join } from "node:path";
import { pipeline } from "node:stream";
import { after, test } from "node:test";
import { splitAddress } from "../../../src/base/address.ts";
import { connect } from "../../../src/client/index.ts";
import { REMEDIES, stop } from "../../../src/mirror/stops.ts";
import { LACKS_ETCDCTL } from "../../client/etcd/etcdctl.ts";
import { LACKS_ETCD } from "../../support/etcd.ts";
import { askHttp } from "../../support/http-ask.ts";
import { freePorts, ROOT, runProgram, SYNODCTL, spawnProgram } from "../../support/processes.ts";
import { Running } from "../../support/running.ts";
import { toolOf } from "../../support/snapshots.ts";
import { ROOT_PASSWORD } from "../../support/stores.ts";
import { PATIENCE_MS, until } from "../../support/wait.ts";
import { DIRECTIONS, ETCD, Store, withStores } from "./stores.ts";

const PAGE = readFileSync(join(ROOT, "docs/etcd/mirror.md"), "utf8");
const [MIRROR = "", SAVE = "", RESTORE = "", FENCE = "", , COPY = ""] = Array.from(PAGE.matchAll(/```sh\n(.*?)```/gs), ([, text]) =>
  text?.trim(),
);
const skip = LACKS_ETCD || LACKS_ETCDCTL;
/** One more than fits in a transaction. */
const MANY_KEYS = 129;

const cwd = mkdtempSync(join(tmpdir(), "synod-test-"));
after(() => rmSync(cwd, { recursive: true, force: true }));

function shellWith(variables: Readonly<Record<string, string>>) {
  const options = { cwd, env: { PATH: join(ROOT, "bin") + delimiter + process.env["PATH"], ETCDCTL_COMMAND_TIMEOUT: "30s", ...variables } };
  return {
    async run(commands: string): Promise<string> {
      const { status, stdout, stderr } = await runProgram("sh", ["-ec", commands], options);
      equal(status, 0, `${commands}\n${stdout}${stderr}`);
      return stdout;
    },
    start: (command: string) => new Running(spawnProgram("sh", ["-ec", `exec ${command}`], options)),
  };
}

async function moveByThePage(source: Store, target: Store): Promise<void> {
  const { dataDir, paxosAddress, clientAddress } = target.servers.cluster.server(0);
  const metrics = `127.0.0.1:${await freePorts(1)}`;
  const { run, start } = shellWith({
    ...{ OLD: source.servers.endpoint(0), ETCDCTL_USER: "root:secret", ETCDCTL_CACERT: "synod-certs/ca.crt" },
    ...{ NEW: clientAddress, DEST_FLAGS: `--dest-user root:secret --dest-cacert synod-certs/ca.crt --metrics ${metrics}` },
    ...{ DATA_DIR: dataDir, NAME: "member0", CLUSTER: `member0=http://${paxosAddress}`, PEER_URL: `http://${paxosAddress}` },
  });
  const logIn = (store: Store) => until("a login", () => store.servers.logIn("root", "secret"));
  const clusterOf = async (store: Store) => (await store.ask<{ header: { cluster_id: string } }>("maintenance/status")).header.cluster_id;
  using mirror = start(MIRROR);
  await mirror.prints(/^Waiting for the target/m);
  await run(SAVE);
  await source.put("city", "after the snapshot");
  await run(target.servers.kind === "etcd" ? RESTORE.replace("synod", toolOf(ETCD, "etcdutl")).replace(" --bump-revision 0", "") : RESTORE);
  target.servers.restart(0);
  await mirror.prints(/^Following/m);
  await source.put("lock", "again", 7);
  const lift = /^To let writes in again: (.*)$/m.exec(await run(`${FENCE} 2>&1`))?.[1];
  equal(lift, `synod fence --lift --endpoints=${source.servers.endpoint(0)} --cacert=synod-certs/ca.crt --user=root`);
  const [state, oldCluster] = [await source.state(), await clusterOf(source)];
  await mirror.prints(new RegExp(`^Identical at ${state.revision}: stop the old servers$`, "m"));
  const { text } = await askHttp(metrics, "/metrics", "", { method: "GET" });
  match(text, new RegExp(`^synod_mirror_revision ${state.revision}$.*^synod_mirror_identical 1$`, "ms"));
  await source.servers.stop(0);
  equal(await mirror.status(), 0, mirror.output);
  match(mirror.output, /switch the clients within 600 s\n$/);
  await logIn(target);
  deepEqual(await target.state(), state);
  notEqual(await clusterOf(target), oldCluster);
}

test("the recipe moves a store with TLS and users to Synod, and back", { skip }, async () => {
  await shellWith({}).run("synod certs --server 127.0.0.1");
  const file = (name: string): string => join(cwd, "synod-certs", name);
  const etcdFlags = [`--cert-file=${file("server-127.0.0.1.crt")}`, `--key-file=${file("server-127.0.0.1.key")}`];
  const options = { etcdFlags, ca: readFileSync(file("ca.crt"), "utf8") };
  await using first = await Store.create("etcd", options);
  await using synod = await Store.create("Synod", options);
  await using second = await Store.create("etcd", options);
  await first.start();
  await first.ask("lease/grant", { ID: 7, TTL: 600 });
  await first.put("lock", "held", 7);
  await first.servers.addUser("root", "secret");
  await first.ask("auth/enable");
  await first.servers.logIn("root", "secret");
  await moveByThePage(first, synod);
  await moveByThePage(synod, second);
});

test("a cluster with TLS and users may take the address of one without TLS", { skip }, async () => {
  await shellWith({}).run("mkdir new && cd new && synod certs --server 127.0.0.1");
  const file = (name: string): string => join(cwd, "new", "synod-certs", name);
  const etcdFlags = [`--cert-file=${file("server-127.0.0.1.crt")}`, `--key-file=${file("server-127.0.0.1.key")}`];
  await withStores(DIRECTIONS[1], { target: { etcdFlags, ca: readFileSync(file("ca.crt"), "utf8") } }, async (source, target) => {
    await Promise.all([source.servers.enableUsers(), target.servers.enableUsers()]);
    await source.fence();
    const [OLD, NEW] = [source.servers.endpoint(0), target.servers.endpoint(0)];
    const { start } = shellWith({ OLD, NEW, ROOT: `root:${ROOT_PASSWORD}`, CA: file("ca.crt") });
    using mirror = start('synod make-mirror $NEW --exact --endpoints=$OLD --user "$ROOT" --dest-user "$ROOT" --dest-cacert "$CA"');
    await mirror.prints(/^Identical/m);
    await source.kill();
    await mirror.prints(/switch the clients/);
    const forward = createServer((socket) => pipeline(socket, dial(splitAddress(NEW)), socket, () => {}));
    await once(forward.listen(splitAddress(OLD)), "listening");
    equal(await mirror.status().finally(() => forward.close()), 0, mirror.output);
  });
});

test("the commands that the fence and the mirror print lift a fence, with the password typed", { skip }, () =>
  withStores(DIRECTIONS[1], {}, async (source, target) => {
    const [OLD, NEW] = [source.servers.endpoint(0), target.servers.endpoint(0)];
    const { run } = shellWith({ OLD, NEW, PASSWORD: ROOT_PASSWORD });
    await Promise.all([source.servers.enableUsers(), target.servers.enableUsers()]);
    await target.fence();
    for (const command of [
      'synod fence --endpoints $OLD --user root --password "$PASSWORD"',
      'synod make-mirror $NEW --exact --endpoints $OLD --user "root:$PASSWORD" --dest-user "root:$PASSWORD"',
    ]) {
      const output = await run(`${command} 2>&1 || true`);
      doesNotMatch(output, /secret/);
      equal(await run(`echo "$PASSWORD" | ${/synod fence --lift.*/.exec(output)?.[0]}`), "The fence is lifted.\n", output);
    }
    await target.fence();
    const ofSource = shellWith({
      NEW,
      PASSWORD: ROOT_PASSWORD,
      ETCDCTL_ENDPOINTS: OLD,
      ETCDCTL_USER: "root",
      ETCDCTL_PASSWORD: ROOT_PASSWORD,
    });
    const output = await ofSource.run('synod make-mirror $NEW --exact --dest-user "root:$PASSWORD" 2>&1 || true');
    const lift = /synod fence --lift.* --password=''$/m.exec(output)?.[0];
    equal(await ofSource.run(`echo "$PASSWORD" | ${lift}`), "The fence is lifted.\n", output);
  }),
);

test("with --with-leased the plain mirror copies keys without their leases, and large revisions", { skip }, () =>
  withStores(DIRECTIONS[0], {}, async (source, target) => {
    const [OLD, NEW] = [source.servers.endpoint(0), target.servers.endpoint(0)];
    const { run, start } = shellWith({ OLD, NEW });
    await using from = connect([OLD], { timeoutMs: PATIENCE_MS });
    await using to = connect([NEW], { timeoutMs: PATIENCE_MS });
    const arrival = (key: string) => until(`the copy of ${key}`, async () => (await to.entry(key)) ?? null);
    await source.ask("lease/grant", { ID: 7, TTL: 600 });
    await source.put("lock", "held", 7);
    using mirror = start(`${COPY.trim()} --with-leased`);
    await arrival("lock");
    deepEqual(await target.leases(), {});
    await Promise.all(Array.from({ length: MANY_KEYS }, (_, at) => from.put(`many/${at}`, "1")));
    await from.deleteRange({ prefix: "many/" });
    await from.put("last", "1");
    await arrival("last");
    equal(await to.count({ prefix: "many/" }), 0);
    match(await run("synod compare $NEW --endpoints=$OLD --values-only"), /^Identical/);
    await mirror.status("SIGTERM");

    for (const flags of [
      "--exact --prefix=a",
      "--exact --dry-run",
      "--exact --no-dest-prefix",
      "--exact --metrics=x",
      "--metrics=x",
      "--restart-wait=5s",
      "--exact --restart-wait=5",
    ]) {
      equal((await runProgram(SYNODCTL, ["make-mirror", NEW, `--endpoints=${OLD}`, ...flags.split(" ")])).status, 128, flags);
    }
  }),
);

test("every stop names itself, its cause and a remedy, as the page promises", () => {
  for (const name of Object.keys(REMEDIES) as ReadonlyArray<keyof typeof REMEDIES>) {
    const { message, hint } = stop(name, "the cause");
    equal(message, `the mirror stopped (${name}): the cause`);
    ok(hint, name);
  }
});
