// Only in a full run.
/**
 * Runs the text of "Secure a running cluster" in docs/operate/security.md, but for its addresses. The real etcdctl writes all
 * the time. Whenever a member is down, the other two must take a write, so no step can rely on a quick restart.
 */
import { deepEqual, equal, match, notEqual, ok } from "node:assert/strict";
import type { ChildProcess } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { test } from "node:test";
import { present } from "../../../../src/base/assert.ts";
import { openSocket } from "../../../../src/grpc/tls/client.ts";
import { REFUSED } from "../../../../src/grpc/tls/reasons.ts";
import { secretOf } from "../../../../src/grpc/tls/secret.ts";
import { etcdFlags, etcdWithAllChecks } from "../../../support/etcd.ts";
import { ending, freePorts, ROOT, runProgram, SECRET, SYNOD, spawnProgram } from "../../../support/processes.ts";
import { pause, until } from "../../../support/wait.ts";

const ETCD = etcdWithAllChecks();
const skip =
  (ETCD === undefined || process.platform !== "linux") && "needs Linux, and etcdctl 3.5.30 or newer beside the etcd in SYNOD_ETCD";
const HOSTS = ["127.0.1.1", "127.0.1.2", "127.0.1.3"];
const WRITE_EVERY_MS = 100;

const [port = 0, peerPort = 0] = await freePorts(2);
const section =
  readFileSync(join(ROOT, "docs/operate/security.md"), "utf8").split("## Secure a running cluster")[1]?.split("\n## ")[0] ?? "";
const BLOCKS = [...section.matchAll(/```sh\n(.*?)```/gs)].map(([, text = ""]) =>
  text
    .replaceAll("10.0.0.", "127.0.1.")
    .replace(/:23(79|80)/g, (usual) => `:${usual === ":2379" ? port : peerPort}`)
    .trim(),
);
const urls = (scheme: string, at = port): readonly string[] => HOSTS.map((host) => `${scheme}://${host}:${at}`);

class Site {
  readonly cwd = mkdtempSync(join(tmpdir(), "synod-test-"));
  readonly members = new Map<string, ChildProcess>();
  /** The shell lines that set a client up. */
  client = `export ETCDCTL_ENDPOINTS=${urls("http")}`;
  private readonly env = {
    PATH: [dirname(ETCD?.program ?? ""), dirname(SYNOD), dirname(process.execPath), process.env["PATH"]].join(":"),
    ETCDCTL_DIAL_TIMEOUT: "30s",
    ETCDCTL_COMMAND_TIMEOUT: "30s",
  };

  attempt(lines: string) {
    return runProgram("sh", ["-ec", `${this.client}\n${lines}`], { cwd: this.cwd, env: this.env });
  }

  async run(lines: string): Promise<string> {
    const { status, stdout, stderr } = await this.attempt(lines);
    equal(status, 0, `${lines}: ${stderr}`);
    return stdout;
  }

  start(host: string, more = ""): void {
    const addresses = { clientAddress: `${host}:${port}`, peerAddress: `${host}:${peerPort}` };
    const member = { index: HOSTS.indexOf(host), dataDir: host, advertised: HOSTS.map((one) => `${one}:${peerPort}`), ...addresses };
    const line = `exec synod server ${etcdFlags(member, []).join(" ")} ${more} >${host}.log 2>&1`;
    this.members.set(host, spawnProgram("sh", ["-c", line], { cwd: this.cwd, env: { ...this.env, IP: host } }));
  }

  healthy(): Promise<string> {
    return until("all members to be healthy", () => this.run("synod endpoint health --cluster; etcdctl endpoint health --cluster"));
  }

  async restartEach(flags: string): Promise<void> {
    for (const host of HOSTS) {
      const member = present(this.members.get(host), "the member runs");
      member.kill();
      equal((await ending(member)).status, 0);
      await this.run(`etcdctl put app/without ${host}`);
      this.start(host, flags);
      await this.healthy();
    }
  }

  log(): string {
    return readFileSync(join(this.cwd, `${HOSTS[0]}.log`), "utf8");
  }
}

/** Writes until `stop`, which returns the keys. `next` resolves after a write that began later. */
function startWriter(site: Site) {
  const [keys, failures]: [string[], string[]] = [[], []];
  let isStopped = false;
  const done = (async () => {
    while (!isStopped) {
      const key = `app/n/${keys.length}`;
      await site.run(`etcdctl put ${key} x`).catch((error: unknown) => failures.push(String(error)));
      keys.push(key);
      await pause(WRITE_EVERY_MS);
    }
    return keys;
  })();
  const next = (count = keys.length + 2) => until("a write", () => keys.length >= count || null);
  const stop = () => {
    isStopped = true;
    return done;
  };
  return { failures, next, stop };
}

/** "secure", or the code of the error. */
function dialPeerBySecret(): Promise<string | undefined> {
  const socket = openSocket(HOSTS[0] ?? "", peerPort, { kind: "secret", secrets: [secretOf(Buffer.from(SECRET, "hex"))] });
  return new Promise<string | undefined>((resolve) => {
    socket.on("secureConnect", () => resolve("secure")).on("error", ({ code }: NodeJS.ErrnoException) => resolve(code));
  }).finally(() => socket.destroy());
}

test("a cluster with etcd's flags gets TLS, peer certificates and users, and no write fails", { skip }, async (t) => {
  const [certs = "", both = "", client = "", onlyTls = "", users = "", ...others] = BLOCKS;
  deepEqual(others, []);
  const site = new Site();
  t.after(async () => {
    await Promise.all([...site.members.values()].map((member) => member.kill("SIGKILL") && ending(member)));
    rmSync(site.cwd, { recursive: true });
  });
  HOSTS.forEach((host) => void site.start(host));
  await site.healthy();
  const writer = startWriter(site);
  try {
    const printed = await site.run(certs);
    for (const flag of present(both.replaceAll("$IP", HOSTS[0] ?? "").match(/--\S+-file \S+/g) ?? undefined, "the step names files")) {
      ok(printed.includes(flag), `synod certs prints ${flag}`);
    }
    await site.restartEach(both);
    match(site.log(), /also admits servers by the cluster's secret/);
    equal(await dialPeerBySecret(), "secure");
    site.client = client;
    await writer.next();
    await site.restartEach(`${both.replace("--peer-allow-secret true", "")} ${onlyTls}`);
    await site.run(users);
    await writer.next();
  } finally {
    await writer.stop();
  }
  deepEqual(writer.failures, []);
  deepEqual((await site.run("etcdctl get app/n/ --prefix --keys-only")).match(/\S+/g), (await writer.stop()).toSorted());

  await site.healthy();
  for (const url of urls("https")) {
    const listed = (await site.run(`ETCDCTL_ENDPOINTS=${url} etcdctl member list`)).match(/https?:[^,]+/g);
    deepEqual(listed?.toSorted(), [...urls("https"), ...urls("https", peerPort)].toSorted());
  }
  match((await site.attempt("etcdctl put other x")).stderr, /permission denied/);
  match((await site.attempt("unset ETCDCTL_CERT ETCDCTL_KEY; etcdctl get app/")).stderr, /no certificate/);
  match((await site.attempt(`ETCDCTL_ENDPOINTS=${urls("http")} etcdctl get app/`)).stderr, /TLS only/);
  notEqual(await site.run(`${users.split("\n")[0]}\netcdctl user list`), "", "root's certificate names root");
  equal(await dialPeerBySecret(), REFUSED.other);
});
