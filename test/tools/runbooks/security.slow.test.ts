// Only in a full run.
/** Every lasting command stays connected through the runbooks of docs/operate/security.md. The steps build on each other. */
import { equal, match } from "node:assert/strict";
import { existsSync, readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { SYNOD_SCRIPT, spawnProgram, synod } from "../../support/processes.ts";
import { Running } from "../../support/running.ts";
import type { Settings } from "../../support/server-process.ts";
import { pause, until } from "../../support/wait.ts";
import { CAS, Files, OF_SERVER, OF_USER } from "./files.ts";
import { Fleet, type Outcome, type Way } from "./fleet.ts";
import { Site } from "./site.ts";

const NEW_SECRET = "The secrets of the cluster are now";
const ENABLE_USERS = ["user add root:root", "user add app:first", "role add root", "user grant-role app root", "auth enable"];
const NEW_CERTIFICATE = "New connections get the certificate";

/** `servers` has the files of the servers, and `machine` those of the commands. */
type Scene = { readonly t: TestContext; readonly site: Site; readonly fleet: Fleet; readonly servers: Files; readonly machine: Files };

function waysOf({ servers, machine }: Scene): readonly Way[] {
  const destinationFlags = machine.flags("dest-");
  const variablesOfUp = { SYNOD_SECRET: "", SYNOD_SECRET_FILE: servers.pathOf("secret") };
  return [
    { name: "secret", program: "synod", flags: [`--secret-file=${machine.pathOf("secret")}`], destinationFlags, variablesOfUp },
    { name: "certificate", program: "synodctl", flags: machine.flags(), destinationFlags },
  ];
}

/** Changes files, and waits until each server that reads them has logged `line` once more. */
async function change({ site }: Scene, line: string, write: () => unknown): Promise<void> {
  const ofUp = join(site.folder, "synod-data", "1", "server.log");
  const logs = (): readonly string[] => [
    ...[site.cluster, ...site.targets].map((cluster) => cluster.server(0).log),
    ...(line === NEW_SECRET && existsSync(ofUp) ? [readFileSync(ofUp, "utf8")] : []),
  ];
  const counts = (): readonly number[] => logs().map((log) => log.split(line).length);
  const before = counts();
  write();
  await until(`every server to log "${line}"`, () => counts().every((count, at) => count > (before[at] ?? 0)) || null);
}

/** `copies` are the machines that get the new file. */
async function rotateSecret(scene: Scene, next: Files, copies: readonly Files[]): Promise<void> {
  const old = new Files().take(["secret"], scene.servers);
  for (const sources of [[next, old], [next]]) {
    await change(scene, NEW_SECRET, () => copies.map((files) => files.take(["secret"], ...sources)));
  }
}

/** First both CAs everywhere, then the new certificates. The servers end the old connections when they lose the users' old CA. */
async function replaceCas(scene: Scene, next: Files, names: readonly string[], copies: readonly Files[]): Promise<void> {
  const old = new Files().take(names, scene.servers);
  const certificates = [...OF_USER, ...(names.includes("ca.crt") ? OF_SERVER : [])];
  await change(scene, NEW_CERTIFICATE, () => copies.map((files) => files.take(names, next, old)));
  await change(scene, NEW_CERTIFICATE, () => copies.map((files) => files.take(certificates, next).take(["client-ca.crt"], next)));
  for (const files of copies) {
    files.take(names, next);
  }
}

/** Makes each command connect anew. */
async function restart(site: Site, changes: Settings = {}): Promise<void> {
  await site.cluster.server(0).stop();
  site.cluster.server(0).start(changes);
  await until("the server to answer", () => site.db.revision());
}

async function operate(site: Site, flags: readonly string[], lines: readonly string[], input = ""): Promise<void> {
  for (const line of lines) {
    const { status, stderr } = await synod([...line.split(" "), `--endpoints=${site.firstEndpoints}`, ...flags], { input });
    equal(status, 0, stderr);
  }
}

/** A prompt stays, and answers each line with the reason. Any other command exits with it. */
function refused(name: string, reason: RegExp): Outcome {
  return name === "client" ? { says: reason } : { exits: reason };
}

async function renewCertificates(scene: Scene, authority: Files): Promise<void> {
  const { t, site, fleet, servers, machine } = scene;
  await fleet.follow(t, "renew certificates", async () => {
    await authority.certs("--server=localhost", "--user=root", "--days=400");
    await change(scene, NEW_CERTIFICATE, () => [servers, machine].map((files) => files.take([...OF_SERVER, ...OF_USER], authority)));
    await restart(site);
  });
}

async function breakFiles({ t, site, fleet, servers, machine }: Scene): Promise<void> {
  const other = await Files.make();
  const halfway = async (): Promise<void> => {
    rmSync(machine.pathOf("secret"));
    machine.take([OF_USER[0]], other);
    await restart(site);
  };
  const reasonOf = (way: string): RegExp => (way === "secret" ? /secret file .* cannot be read: ENOENT/ : /key values mismatch/);
  await fleet.follow(t, "connect while a file is missing, or a certificate has come without its key", halfway, (name, way) =>
    name === "up" ? "works" : { says: reasonOf(way) },
  );
  await fleet.follow(t, "go on with the files from before", async () => {});
  await fleet.follow(t, "complete the files", async () => machine.take(["secret", ...OF_USER], servers));
}

/** A mirror with --exact cannot copy users. Its watch may be ended before it has seen them change. */
function withUsers(name: string): Outcome {
  return name === "make-mirror --exact" ? { exits: /users-changed|user name is empty/ } : "works";
}

async function forgetMachine(scene: Scene): Promise<void> {
  const { t, fleet, servers, machine } = scene;
  const next = await Files.make();
  const withoutMachine = async (): Promise<void> => {
    await rotateSecret(scene, next, [servers]);
    await replaceCas(scene, next, ["client-ca.crt"], [servers]);
  };
  await fleet.follow(t, "replace the secret and the users' CA, and leave the commands' machine out", withoutMachine, (name, way) =>
    name === "up" ? "works" : refused(name, way === "secret" ? /its secret has the fingerprint/ : /Your certificate was signed by/),
  );
  await fleet.follow(t, "give that machine its files", async () => machine.take(["secret", ...OF_USER], servers));
}

test("the commands of a cluster with TLS", async (t) => {
  const [first, next] = await Promise.all([Files.make(), Files.make()]);
  const copy = (): Files => new Files().take(["secret", ...CAS, ...OF_SERVER, ...OF_USER], first);
  const [servers, machine] = [copy(), copy()];
  await using site = await Site.start({ size: 1, settings: servers.serverSettings, tls: servers.tls });
  await using fleet = new Fleet(site);
  const scene = { t, site, fleet, servers, machine };
  await fleet.start(waysOf(scene));
  await fleet.follow(t, "rotate the secret", () => rotateSecret(scene, next, [machine, servers]));
  await fleet.follow(t, "replace both CAs, and all certificates", () => replaceCas(scene, next, CAS, [machine, servers]));
  await t.test("the other runbooks", async (t) => {
    const later = { ...scene, t };
    await renewCertificates(later, next);
    await breakFiles(later);
    await fleet.follow(t, "enable authentication", () => operate(site, servers.flags(), ENABLE_USERS), withUsers);
    await forgetMachine(later);
  });
});

test("the commands of a running cluster that gets TLS", async (t) => {
  const files = await Files.make();
  await using site = await Site.start({ size: 1 });
  await using fleet = new Fleet(site);
  await fleet.start([{ name: "plain text", program: "synodctl", flags: [], destinationFlags: [] }]);
  const { secret_file: _, ...tls } = files.serverSettings;
  await fleet.follow(t, "offer TLS beside plain text", () => restart(site, { ...tls, plain_listen: site.firstEndpoints.join() }));
  const demand = async (): Promise<void> => {
    site.connectBy({ tls: files.tls });
    await restart(site, tls);
  };
  await fleet.follow(t, "demand certificates, before the commands have one", demand, (name) => refused(name, /by TLS only/));
});

test("the commands of a running cluster that gets users", async (t) => {
  await using site = await Site.start({ size: 1 });
  await using fleet = new Fleet(site);
  await fleet.start([
    { name: "password", program: "synod", flags: ["--user=app:first"], destinationFlags: ["--dest-user=app:first"] },
    { name: "no login", program: "synodctl", flags: [], destinationFlags: [] },
  ]);
  site.connectBy({ login: { user: "root", password: "root" } });
  const withoutLogin = (name: string): Outcome => refused(name, /user name is empty|users-changed/);
  await fleet.follow(
    t,
    "enable authentication",
    () => operate(site, [], ENABLE_USERS),
    (name, way) => (way === "password" ? withUsers(name) : withoutLogin(name)),
  );
  const changePassword = (): Promise<void> => operate(site, ["--user=root:root"], ["user passwd app --interactive=false"], "second\n");
  await fleet.follow(t, "change a password", changePassword, (name, way) =>
    way === "password" ? refused(name, /authentication failed/) : withoutLogin(name),
  );
});

test("files that come from pipes are read once, and serve each new connection", async () => {
  const files = await Files.make();
  await using site = await Site.start({ size: 1, settings: files.serverSettings, tls: files.tls });
  const start = (flags: string): Running => {
    const line = `exec "$0" "$1" watch news --rev=1 --endpoints=${site.firstEndpoints} ${flags}`;
    return new Running(spawnProgram("bash", ["-c", line, process.execPath, SYNOD_SCRIPT], { cwd: files.folder }));
  };
  using bySecret = start("--secret-file <(cat secret)");
  using byCertificate = start("--cacert ca.crt --cert <(cat user-root.crt) --key /dev/stdin < <(cat user-root.key)");
  for (const value of ["before", "after"]) {
    await site.db.put("news", value);
    await Promise.all([bySecret, byCertificate].map((watch) => watch.prints(new RegExp(value))));
    await restart(site);
  }
});

test("a watch outlives an emptied key, and a short time in which its server has another CA", async () => {
  const [files, other] = await Promise.all([Files.make(), Files.make()]);
  const machine = new Files().take(["ca.crt", ...OF_USER], files);
  await using site = await Site.start({ size: 1, settings: files.serverSettings, tls: files.tls });
  const words = [SYNOD_SCRIPT, "watch", "news", "--rev=1", `--endpoints=${site.firstEndpoints}`, ...machine.flags()];
  using watch = new Running(spawnProgram(process.execPath, words, {}));
  await site.db.put("news", "before");
  await watch.prints(/before/);
  machine.write(OF_USER[1], "");
  await site.cluster.server(0).stop();
  site.cluster.server(0).start({ cert: other.pathOf(OF_SERVER[0]), key: other.pathOf(OF_SERVER[1]) });
  await until("the warning", () => /is empty/.test(watch.output) || null);
  await until("the server", () => site.cluster.server(0).log.split("Clients connect to").length > 2 || null);
  await pause(2000);
  await restart(site, files.serverSettings);
  await site.db.put("news", "after");
  await watch.prints(/after/);
});

test("a client that has several secrets finds the right one in TLS 1.3", async () => {
  const [files, other] = await Promise.all([Files.make(), Files.make()]);
  await using site = await Site.start({ size: 1, settings: { ...files.serverSettings, tls_min_version: "TLS1.3" }, tls: files.tls });
  await operate(site, [`--secret-file=${other.take(["secret"], other, files).pathOf("secret")}`], ["put news yes"]);
  equal(await site.db.get("news"), "yes");
});

test("a mirror that its destination refuses names the flags of the destination", async () => {
  const [files, other] = await Promise.all([Files.make(), Files.make()]);
  await using site = await Site.start({ size: 1, settings: files.serverSettings, tls: files.tls });
  await site.db.put("app/news", "yes");
  const words = ["make-mirror", `${site.firstEndpoints}`, "--prefix=app/", "--dest-prefix=copy/", `--endpoints=${site.firstEndpoints}`];
  const { status, stderr } = await synod([...words, ...files.flags(), ...other.flags("dest-")]);
  equal(status, 2);
  match(stderr, /^Error: the destination refuses: .*not trusted here.*\ntry: --dest-cacert FILE/);
});
