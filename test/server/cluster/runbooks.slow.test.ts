// Only in a full run.
/** etcd's runbooks on real servers with etcd's flags: restore on every member, move a member, force a new cluster. The cases build on each other. */
import assert from "node:assert/strict";
import type { ChildProcess } from "node:child_process";
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { askHttp } from "../../support/http-ask.ts";
import { ending, freePorts, startSynod, synod } from "../../support/processes.ts";
import { Hopeless, until } from "../../support/wait.ts";

const folder = mkdtempSync(join(tmpdir(), "synod-test-"));
const ports = await freePorts(9);
const FILE = join(folder, "backup");

type Member = { readonly ID: string; readonly peerURLs: readonly string[]; readonly isLearner?: boolean };
type Answer = {
  readonly header: { readonly cluster_id: string; readonly member_id: string; readonly revision: string };
  readonly kvs?: readonly { readonly value: string }[];
  readonly members: readonly Member[];
};

class Node {
  readonly name: string;
  readonly dataDir: string;
  readonly endpoint: string;
  url: string;
  private child: ChildProcess | undefined;

  constructor(index: number) {
    this.name = `n${index}`;
    this.dataDir = join(folder, this.name);
    this.endpoint = `127.0.0.1:${ports[index]}`;
    this.url = `http://127.0.0.1:${ports[3 + index]}`;
  }

  /** The flags that `snapshot restore` and the server share. */
  flags(members: readonly Node[]): readonly string[] {
    const list = members.length === 0 ? [] : [`--initial-cluster=${members.map(({ name, url }) => `${name}=${url}`).join()}`];
    return [`--name=${this.name}`, `--data-dir=${this.dataDir}`, `--initial-advertise-peer-urls=${this.url}`, ...list];
  }

  start(members: readonly Node[], ...more: readonly string[]): void {
    const urls = [`--listen-client-urls=http://${this.endpoint}`, `--listen-peer-urls=${this.url}`];
    rmSync(`${this.dataDir}.log`, { force: true });
    this.child = startSynod(["server", ...this.flags(members), ...urls, ...more, "--stable-ms=100"], `${this.dataDir}.log`);
  }

  async kill(): Promise<void> {
    await (this.child?.kill("SIGKILL") && ending(this.child));
  }

  async wipe(): Promise<void> {
    await this.kill();
    rmSync(this.dataDir, { recursive: true, force: true });
  }

  async restore(...more: readonly string[]): Promise<void> {
    await this.wipe();
    const { status, stderr } = await synod(["snapshot", "restore", FILE, ...this.flags(ALL), ...more]);
    assert.equal(status, 0, stderr);
  }

  logs(text: RegExp): Promise<true> {
    return until(`${this.name} to log ${text}`, () => text.test(this.liveLog()) || null);
  }

  /** Ends any waiting if the server has ended. */
  private liveLog(): string {
    const log = readFileSync(`${this.dataDir}.log`, "utf8");
    if (this.child?.exitCode !== null) {
      throw new Hopeless(`${this.name} has ended:\n${log}`);
    }
    return log;
  }

  /** Repeats a call of the JSON gateway until it succeeds. */
  ask(path: string, request: object = {}): Promise<Answer> {
    return until(`${this.name} to answer ${path}`, async () => {
      this.liveLog();
      const { status, text } = await askHttp(this.endpoint, `/v3/${path}`, JSON.stringify(request));
      assert.equal(status, 200, text);
      return JSON.parse(text) as Answer;
    });
  }

  put(value: string): Promise<Answer> {
    return this.ask("kv/put", { key: btoa("city"), value: btoa(value) });
  }

  async get(revision = "0"): Promise<string> {
    return atob((await this.ask("kv/range", { key: btoa("city"), revision })).kvs?.[0]?.value ?? "");
  }

  async urls(): Promise<readonly string[]> {
    return (await this.ask("cluster/member/list", { linearizable: true })).members.flatMap(({ peerURLs }) => peerURLs);
  }
}

const [a, b, c] = [new Node(0), new Node(1), new Node(2)];
const ALL = [a, b, c];

after(async () => {
  await Promise.all(ALL.map((node) => node.kill()));
  rmSync(folder, { recursive: true, force: true });
});

test("a cluster of one serves its data at a new address, with or without member update", async () => {
  a.start([a]);
  const { header } = await a.put("Rome");
  a.url = `http://127.0.0.1:${ports[6]}`;
  await a.ask("cluster/member/update", { ID: header.member_id, peerURLs: [a.url] });
  for (const url of [a.url, `http://127.0.0.1:${ports[3]}`]) {
    await a.kill();
    a.url = url;
    a.start([a]);
    assert.equal(await a.get(), "Rome");
    await until("the new address to be listed", async () => (await a.urls()).join() === url || null);
  }
  assert.equal((await a.put("Paris")).header.member_id, header.member_id);
  assert.equal((await synod(["backup", FILE, "--endpoints", a.endpoint])).status, 0);
});

test("a damaged file, a wrong list or half a bump makes nothing", async () => {
  writeFileSync(`${FILE}.cut`, readFileSync(FILE).subarray(0, -9));
  for (const [args, error] of [
    [[`${FILE}.cut`, ...b.flags(ALL)], /backup\.cut/],
    [[FILE, ...b.flags([a, c])], /--initial-cluster lacks this server/],
    [[FILE, ...b.flags(ALL), "--bump-revision=5"], /--mark-compacted/],
    [[FILE, ...b.flags(ALL), `--bump-revision=${2 ** 52}`, "--mark-compacted"], /cannot move forward/],
  ] as const) {
    const { status, stderr } = await synod(["snapshot", "restore", ...args]);
    assert.notEqual(status, 0);
    assert.match(stderr, error);
    assert.equal(existsSync(b.dataDir), false);
  }
});

test("a restored server joins no running cluster, and founds none with an empty or different one", async () => {
  await Promise.all([b.restore("--bump-revision=0"), c.restore()]);
  b.start([]);
  c.start([]);
  await b.logs(/has a restored snapshot, but \S+ is a member of a cluster already/);
  await b.logs(/has the snapshot \w+, but this server has the snapshot \w+, so they bootstrap no cluster/);
  assert.deepEqual(await a.urls(), [a.url]);
  await a.wipe();
  a.start(ALL);
  await a.logs(/has the snapshot \w+, but this server has no data/);
});

test("restored on each member with a bump of 0, a backup gives one cluster with its revisions and history", async () => {
  await Promise.all([a.restore("--bump-revision=0"), c.restore("--bump-revision=0")]);
  a.start([a], "--force-new-cluster"); // the list of the restore beats both
  writeFileSync(join(folder, "password"), "unused");
  c.start(
    ALL,
    "--initial-cluster-state=existing",
    `--root-password-file=${join(folder, "password")}`,
    "--open-to-all=true",
    "--open-despite-password=true",
  );
  await c.logs(/root password is not used.* Authentication is disabled/);
  assert.equal((await b.put("Oslo")).header.revision, "4");
  assert.deepEqual(await Promise.all([a.get("2"), b.get("3"), c.get()]), ["Rome", "Paris", "Oslo"]);
  assert.deepEqual(await a.urls(), [a.url, b.url, c.url]);
});

test("a wiped member of it rejoins from the restored snapshot, and a restarted one goes on", async () => {
  await c.wipe();
  c.start(ALL);
  assert.equal(await c.get("2"), "Rome");
  await until("the lost disk to leave", async () => (await c.urls()).length === 3 || null);
  await b.kill();
  b.start([]);
  assert.equal(await b.get(), "Oslo");
});

test("a member that was down during its move votes at its new address", async () => {
  const { header } = await c.put("Bern");
  await c.kill();
  c.url = `http://127.0.0.1:${ports[7]}`;
  await a.ask("cluster/member/update", { ID: header.member_id, peerURLs: [c.url] });
  c.start(ALL);
  await b.kill();
  assert.equal((await c.put("Riga")).header.member_id, header.member_id);
  assert.equal(await a.get(), "Riga");
});

test("--force-new-cluster leaves one member with the data, and keeps the old files", async () => {
  await Promise.all([a.kill(), c.wipe(), b.wipe()]);
  rmSync(join(a.dataDir, "member", "force-new-cluster.used"));
  a.start(ALL, "--force-new-cluster");
  assert.equal(await a.get(), "Riga");
  assert.deepEqual(await a.urls(), [a.url]);
  await a.logs(/A new cluster was forced/);
  assert.equal(readdirSync(join(a.dataDir, "member")).filter((name) => name.startsWith("before-force-")).length, 1);
});

test("left among the flags, it harms no member of the cluster that has grown again", async () => {
  await a.ask("cluster/member/add", { peerURLs: [b.url] });
  const startB = () => b.start([a, b], "--initial-cluster-state=existing", "--force-new-cluster");
  startB();
  await b.put("Kyiv");
  await Promise.all([a.kill(), b.kill()]);
  a.start(ALL, "--force-new-cluster");
  startB();
  await Promise.all([a, b].map((node) => node.logs(/force_new_cluster is ignored/)));
  assert.deepEqual([await a.urls(), await b.urls(), await b.get()], [[a.url, b.url], [a.url, b.url], "Kyiv"]);
});

test("a start without the flag allows its next use", async () => {
  await Promise.all([a.kill(), b.kill()]);
  a.start(ALL);
  await a.logs(/Clients connect to/);
  await a.kill();
  a.start(ALL, "--force-new-cluster");
  assert.deepEqual([await a.urls(), await a.get()], [[a.url], "Kyiv"]);
});
