// Only in a full run.
/**
 * "Replace the CAs" of docs/operate/security.md, from its text, on three servers with users and peer certificates. Programs write and
 * read all the while, and no call may fail. Only `scp` has a stand-in.
 */
import { deepEqual, equal, notEqual } from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { delimiter, dirname, join } from "node:path";
import { test } from "node:test";
import type { Client } from "../../../src/client/index.ts";
import { withCluster } from "../../support/cluster.ts";
import { Host } from "../../support/host.ts";
import { ROOT, SYNOD } from "../../support/processes.ts";
import { until } from "../../support/wait.ts";
import { blockWith } from "../drills/pages.ts";

const skip = spawnSync("openssl", ["version"]).status !== 0 && "openssl is not installed";
/** The folder of a server has its address as its name. */
const SCP = `scp() { local to=\${!#}; to=\${to#root@}; mkdir -p "\${to%:*}"; cp "\${@:1:$#-1}" "\${to%:*}"; }\n`;
const CALLS_A_STEP = 100;

const section = readFileSync(join(ROOT, "docs/operate/security.md"), "utf8").split("## Replace the CAs")[1]?.split("\n## ")[0] ?? "";
const STEPS = Array.from(section.matchAll(/```sh\n(.*?)```/gs), ([, block]) => SCP + block);

/** Reads its files when it starts, and ends its calls before it stops. */
class Program {
  readonly failures: unknown[] = [];
  private calls = 0;
  private stopLast = async (): Promise<void> => {};

  async restart(db: Client): Promise<void> {
    await this.stop();
    let isRunning = true;
    const work = async (key: string): Promise<void> => {
      while (isRunning) {
        const value = String(this.calls++);
        await db
          .put(key, value)
          .then(async () => equal(await db.get(key), value))
          .catch((error: unknown) => this.failures.push(error));
      }
    };
    const working = Promise.all(["shop/a", "shop/b"].map((key) => work(`${key}/${crypto.randomUUID()}`)));
    this.stopLast = async () => {
      isRunning = false;
      await working;
      await db.close();
    };
  }

  stop(): Promise<void> {
    return this.stopLast();
  }

  async goOn(): Promise<void> {
    const goal = this.calls + CALLS_A_STEP;
    await until("more calls", () => this.calls >= goal || null);
    deepEqual(this.failures, []);
  }
}

test("both CAs are replaced under load, and top names the program that was forgotten", { skip }, async (t) => {
  equal(STEPS.length, 5);
  const [make = "", trustBoth = "", useNew = "", look = "", dropOld = ""] = STEPS;
  await withCluster({ size: 3, starts: false }, async (cluster) => {
    const env = {
      PATH: dirname(SYNOD) + delimiter + process.env["PATH"],
      ETCDCTL_ENDPOINTS: cluster.endpoints.join(),
      ETCDCTL_CACERT: "synod-certs/ca.crt",
      ETCDCTL_CERT: "synod-certs/user-root.crt",
      ETCDCTL_KEY: "synod-certs/user-root.key",
    };
    const operator = new Host({ folder: cluster.folder, env, shell: (script) => ["bash", "-ec", script] });
    const read = (name: string): string => readFileSync(operator.path(`synod-certs/${name}`), "utf8");
    await operator.run(`${SCP}${blockWith("deploy", "synod certs --server")}\nfor ip in 10.*; do cp synod-certs/ca.crt $ip; done`);
    for (const server of cluster.servers) {
      const ip = `10.0.0.${server.index + 1}`;
      const file = (name: string): string => operator.path(`${ip}/${name}`);
      const [cert, key] = [file(`server-${ip}.crt`), file(`server-${ip}.key`)];
      const peers = { peer_cert: cert, peer_key: key, peer_ca: file("ca.crt") };
      server.start({ cert, key, client_ca: file("client-ca.crt"), root_password_file: file("root-password"), ...peers });
    }
    await operator.repeat("synod status", /^healthy: 3 of 3/m);
    await operator.run(blockWith("deploy", "synod user add"));
    const connect = (endpoints = cluster.endpoints): Client =>
      cluster.client({ endpoints, tls: { ca: read("ca.crt"), cert: read("user-shop.crt"), key: read("user-shop.key") } });
    const programs = cluster.endpoints.map((endpoint) => ({ endpoint, program: new Program() }));
    t.after(() => Promise.all(programs.map(({ program }) => program.stop())));

    /** Runs a step, and restarts the programs once every server shows or trusts what `probe` needs. */
    const follow = async (script: string, probe: string): Promise<void> => {
      await operator.run(script);
      for (const endpoint of cluster.endpoints) {
        await operator.repeat(`${probe} --endpoints ${endpoint}`);
      }
      for (const { endpoint, program } of programs) {
        await program.goOn();
        await program.restart(connect([endpoint]));
      }
    };
    const authoritiesInUse = async (): Promise<readonly string[]> => {
      const output = await operator.run(look);
      const rows = Array.from(output.matchAll(/^(\w+) +[-\d]{10} +(\S+)/gm));
      return rows.map(([, user, ca]) => `${user} ${output.includes(`Fingerprint=${ca}`) ? "new" : "old"}`).sort();
    };
    const [oldCa, secret] = ["ca.crt", "secret"].map(read);
    const oldUser = "--cert old/user-shop.crt --key old/user-shop.key";
    await Promise.all(programs.map(({ endpoint, program }) => program.restart(connect([endpoint]))));

    await operator.run(`cp -r synod-certs old\n${make}`);
    await follow(trustBoth, "synod get shop/open --cert new-certs/user-root.crt --key new-certs/user-root.key");
    const forgotten = connect();
    await forgotten.get("shop/open");
    await follow(useNew, "synod get shop/open --cacert new-certs/ca.crt");
    await operator.run("synod certs --user mail");
    deepEqual(
      (await authoritiesInUse()).filter((row) => row.startsWith("shop")),
      ["shop new", "shop old"],
    );
    await forgotten.close();
    await until("only the new CA", async () => deepEqual(await authoritiesInUse(), ["root new", "shop new"]));
    await follow(dropOld, `says() { "$@" 2>&1 | grep "not trusted"; }; says synod get shop/open ${oldUser}`);

    await Promise.all(programs.map(({ program }) => program.goOn().then(() => program.stop())));
    deepEqual(
      programs.flatMap(({ program }) => program.failures),
      [],
    );
    await operator.repeat("synod status", /^healthy: 3 of 3/m);
    await operator.run("openssl verify -CAfile synod-certs/client-ca.crt synod-certs/user-mail.crt");
    notEqual(read("ca.crt"), oldCa);
    equal(read("secret"), secret);
  });
});
