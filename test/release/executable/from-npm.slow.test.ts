// Only in a full run.
/**
 * A cluster of 0.9.0, installed by npm and set up by that release's manual, goes to the archive and back under systemd. It follows
 * docs/operate/upgrading.md, one server at a time, while a client writes. The first two servers keep their old unit.
 */
import { deepEqual, equal, match, ok } from "node:assert/strict";
import { readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { connect } from "../../../src/client/index.ts";
import type { Host } from "../../support/host.ts";
import { networkTest } from "../../support/own-network.ts";
import { ROOT } from "../../support/processes.ts";
import { buildOf } from "../../support/release.ts";
import { pause, until } from "../../support/wait.ts";
import { filled } from "../../tools/drills/pages.ts";
import { DOWNLOADS, Machines, STAND_INS } from "../deploy/machines.ts";
import { missing } from "../deploy/tools.ts";
import { VERSION } from "../package/instructions.ts";
import { run } from "../package/npm.ts";
import { buildArchive, lineOf, unpackCommand } from "./archive.ts";

const OLD = { commit: "bc4b4688", version: "0.9.0" };
const TEST_MS = 900_000;
const WRITES_BETWEEN_STEPS = 20;
/** The machines reach no registry, so npm gets the package's dependency as a file too. */
const OLD_PACKAGES = `${DOWNLOADS}/synod-${OLD.version}.tgz ${DOWNLOADS}/ws-*.tgz`;
const OFFLINE = { npm_config_offline: "true", npm_config_audit: "false", npm_config_update_notifier: "false" };
const AS_ROOT = "--cacert synod-certs/ca.crt --cert synod-certs/user-root.crt --key synod-certs/user-root.key";

const { program, lack } = await buildOf(OLD.commit);
const oldCheckout = dirname(dirname(program ?? ROOT));

function oldBlock(words: string): string {
  const blocks = readFileSync(join(oldCheckout, "docs/operate/deploy.md"), "utf8").match(/(?<=```sh\n).*?(?=```)/gs);
  const block = blocks?.find((one) => one.includes(words));
  ok(block !== undefined, words);
  return block;
}

async function formOldCluster(servers: readonly Host[], operator: Host): Promise<void> {
  for (const host of [...servers, operator]) {
    // npm's prefix is /usr where Node.js comes from a package of the system.
    Object.assign(host.env, OFFLINE, { npm_config_prefix: host === servers[1] ? "/usr" : "/usr/local" });
    await host.run(`npm install -g ${OLD_PACKAGES}\n${oldBlock("useradd")}`);
  }
  await operator.run(STAND_INS + oldBlock("synod certs --server"));
  for (const server of servers) {
    await server.run(filled(oldBlock("cat > /etc/synod.conf"), { "ip=10.0.0.1": `ip=${server.address}` }));
  }
  await operator.repeat(oldBlock("synod context add"), /^healthy: 3 of 3/m);
}

/** Writes the keys 0, 1, 2 and so on. A write that fails is the end of the test. */
class Writer {
  private count = 0;
  private isStopped = false;
  private readonly db;
  private readonly writing: Promise<void>;

  constructor(servers: readonly Host[], operator: Host) {
    const read = (name: string): string => readFileSync(operator.path(`synod-certs/${name}`), "utf8");
    const tls = { ca: read("ca.crt"), cert: read("user-root.crt"), key: read("user-root.key") };
    this.db = connect(servers.map(({ address }) => `${address}:8000`).join(","), { tls, timeoutMs: 60_000 });
    this.writing = this.write();
  }

  async goesOn(): Promise<void> {
    const goal = this.count + WRITES_BETWEEN_STEPS;
    await Promise.race([this.writing, until("more writes", () => this.count >= goal || null)]);
  }

  /** Returns how many writes were acknowledged. */
  async stop(): Promise<number> {
    this.isStopped = true;
    await this.writing.finally(() => this.db.close());
    return this.count;
  }

  private async write(): Promise<void> {
    for (; !this.isStopped; this.count++) {
      await this.db.put(`written/${this.count}`, "yes");
      await pause(10); // leaves the processor to the machines
    }
  }
}

/** The file that a server's process runs, and the version of the command. */
type Installed = { readonly file: RegExp; readonly version: string };
const EXECUTABLE: Installed = { file: /^\/usr\/local\/bin\/synod$/m, version: VERSION };
const PACKAGE: Installed = { file: /\/node$/m, version: OLD.version };

const skip = lack ?? missing("systemd-nspawn");

await networkTest(import.meta.url, "a cluster goes from npm's 0.9.0 to the archive, and back", { timeout: TEST_MS, skip }, async () => {
  await using machines = new Machines(4, { hasNode: true });
  const unpack = unpackCommand(await buildArchive(DOWNLOADS));
  const place = { cwd: DOWNLOADS, env: { ...process.env, ...OFFLINE } };
  run(place, "npm", "pack", "--silent", "--ignore-scripts", oldCheckout, join(oldCheckout, "node_modules/ws"));
  const servers = await Promise.all([0, 1, 2].map((index) => machines.boot(index)));
  const operator = await machines.boot(3, servers);
  await formOldCluster(servers, operator);
  const writer = new Writer(servers, operator);

  async function change(server: Host, install: string, { file, version }: Installed): Promise<void> {
    await server.run(install);
    await writer.goesOn();
    equal(await server.run("systemctl show synod --property=NRestarts --value; systemctl is-active synod"), "0\nactive\n");
    await server.run("systemctl restart synod");
    await operator.repeat("synod status", /^healthy: 3 of 3/m);
    match(await server.run("readlink /proc/$(systemctl show synod --property=MainPID --value)/exe"), file);
    ok((await server.run("synod --version")).includes(version));
    await writer.goesOn();
  }

  await operator.run("synod backup before && synod backup --verify before");
  for (const server of servers) {
    await change(server, unpack, EXECUTABLE);
  }
  const [, , last = operator] = servers;
  const newUnit = "cp /usr/local/share/synod/deploy/synod.service /etc/systemd/system/; systemctl daemon-reload";
  await change(last, `npm uninstall -g synod; test ! -e /usr/local/bin/synod; ${unpack}; ${newUnit}`, EXECUTABLE);

  const rollBack = filled(lineOf("docs/operate/upgrading.md", "rm "), { "./synod-OLD.tgz": OLD_PACKAGES });
  for (const server of servers) {
    await change(server, rollBack, PACKAGE);
  }

  const expected = Array.from({ length: await writer.stop() }, (_, i) => `written/${i}`).sort();
  for (const { address } of servers) {
    const keys = await operator.run(`synod get written/ --prefix --keys-only --endpoints https://${address}:8000 ${AS_ROOT}`);
    deepEqual(keys.match(/\S+/g), expected);
  }
});
