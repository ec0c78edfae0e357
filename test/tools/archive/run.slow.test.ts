// Only in a full run.
/** `synod archive run` as an operator meets it, on one server of Synod and of etcd. The cases share the server, and each has its archive. */
import assert from "node:assert/strict";
import { existsSync, mkdirSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { generateIdentity, identityToRecipient } from "age-encryption";
import { Auth, KV } from "../../../src/api/gen/etcd/rpc_pb.ts";
import { BucketFailure } from "../../../src/archive/bucket/failure.ts";
import { type Bucket, openBucket } from "../../../src/archive/bucket/open.ts";
import { readCatalog } from "../../../src/archive/format/catalog.ts";
import { HEAD, manifestName, pieceName } from "../../../src/archive/format/names.ts";
import { encodeObject, type Header } from "../../../src/archive/format/object.ts";
import { Archiver, type RunOptions } from "../../../src/archive/record/archiver.ts";
import { metricsText } from "../../../src/archive/record/metrics.ts";
import { Caller } from "../../../src/client/calls/caller.ts";
import { etcdCluster } from "../../../src/follow/etcd-cluster.ts";
import { serveMetrics } from "../../../src/follow/metrics.ts";
import { NodeClock } from "../../../src/main/adapters/node-clock.ts";
import { NodeRandom } from "../../../src/main/adapters/node-random.ts";
import { ApiClient } from "../../support/api-client.ts";
import { ArchiverProcess } from "../../support/archiver.ts";
import { etcdWithAllChecks } from "../../support/etcd.ts";
import { freePorts, SYNOD, synod } from "../../support/processes.ts";
import { runTool, toolOf } from "../../support/snapshots.ts";
import { CHEAP_LOGINS, KINDS, ROOT_PASSWORD, type Servers, withServers } from "../../support/stores.ts";
import { until } from "../../support/wait.ts";
import { ALL_KEYS, contentOf, linesOf } from "./extracted.ts";

const etcd = etcdWithAllChecks();
/** The cases in which the kind of server plays no part. */
const SAME_ON_ETCD = /^(wrong flags|two archivers|retention|a wrong clock)/;
const HOUR_MS = 3_600_000;
const FULL = new BucketFailure("unavailable", "the disk is full");
let files = 0;

async function stageFor(servers: Servers, t: TestContext) {
  const { folder } = servers.cluster;
  const url = join(folder, `archive-${files++}`);
  const args = [url, `--endpoints=${servers.endpoint(0)}`, "--every=100ms"];
  const archiver = await ArchiverProcess.create(args);
  const client = new ApiClient(servers.endpoint(0));
  t.after(() => archiver.end("SIGKILL").finally(() => client.close()));
  const extract = async (...flags: string[]) => {
    const file = join(folder, `extract-${files++}`);
    await runTool([SYNOD, "archive", "extract", url, file, ...flags]);
    return { file, ...(await contentOf(readFileSync(file))) };
  };
  return {
    ...{ url, args, archiver, client, extract },
    put: async (key: string, value = "") =>
      Number((await client.call(KV.method.put, { key: Buffer.from(key), value: Buffer.from(value) })).header?.revision),
    live: async () => linesOf((await client.call(KV.method.range, ALL_KEYS)).kvs),
    timelines: async () => (await readCatalog(await openBucket(url))).timelines,
    /** Runs the archiver until it has caught up. */
    async record(...flags: string[]) {
      await archiver.start(...flags).caughtUp();
      await archiver.end("SIGKILL");
    },
    /** Runs an archiver in this process, where a test can make its bucket fail, until `isDone`. Gives its status. */
    async recordUntil(isDone: (status: Archiver["status"]) => boolean, changes: Partial<RunOptions> = {}) {
      const [caller, ending, quiet] = [new Caller([servers.endpoint(0)], { timeoutMs: 60_000 }), new AbortController(), () => {}];
      const inside = new Archiver({
        ...{ cluster: etcdCluster(caller), clock: new NodeClock(), random: new NodeRandom() },
        ...{
          bucket: await openBucket(url),
          recipients: [],
          endTimelines: [],
          stop: ending.signal,
          note: quiet,
          warn: quiet,
          onProgress: quiet,
        },
        ...{ everyMs: 20, baseEveryMs: HOUR_MS, keepMs: HOUR_MS, ...changes },
      });
      const running = inside.run().catch(() => "a stop may leave work undone");
      try {
        await until("the archiver", () => isDone(inside.status) || null);
      } finally {
        ending.abort();
        await running.finally(() => caller.close());
      }
      return inside.status;
    },
    async refused(status: number, text: RegExp, ...flags: string[]) {
      const result = await synod(["archive", "run", ...args, ...flags]);
      assert.match(result.stderr, text);
      assert.equal(result.status, status);
    },
  };
}

type Stage = Awaited<ReturnType<typeof stageFor>>;

/** The revisions repeat, which is the hardest case for the archiver. */
async function restore(servers: Servers, file: string): Promise<void> {
  const { dataDir, paxosAddress } = servers.cluster.server(0);
  await servers.kill(0);
  rmSync(dataDir, { recursive: true });
  const peer = `http://${paxosAddress}`;
  const flags = ["--name=member0", `--data-dir=${dataDir}`, `--initial-cluster=member0=${peer}`, `--initial-advertise-peer-urls=${peer}`];
  const [tool, ...bump] = servers.kind === "etcd" ? [toolOf(etcd?.program ?? "", "etcdutl")] : [SYNOD, "--bump-revision=0"];
  await runTool([tool, "snapshot", "restore", file, ...flags, ...bump]);
  servers.restart(0);
  await servers.leader();
}

const CASES: Record<string, (stage: Stage, servers: Servers) => Promise<void>> = {
  async "a stop writes what is left, a restart goes on, and a compaction past the archive leaves a gap"(stage) {
    const { archiver, client, put } = stage;
    await archiver.start("--every=1h").caughtUp();
    await put("before the stop");
    assert.equal(await archiver.end("SIGTERM"), 0, archiver.log);
    assert.deepEqual((await stage.extract()).lines, await stage.live());
    const last = await put("while it is down");
    await stage.record();
    assert.equal((await stage.timelines()).length, 1, archiver.log);
    const lost = await put("lost");
    await client.call(KV.method.compact, { revision: BigInt(await put("after the gap")), physical: true });
    await stage.record();
    const spans = (await stage.timelines()).flatMap((timeline) => timeline.spans.map((span) => span.last));
    assert.deepEqual(spans, [last, lost + 1], archiver.log);
  },

  async "a revision of megabytes stays whole, and a bucket that comes back loses nothing"(stage) {
    const { archiver, client, url } = stage;
    await archiver.start().caughtUp();
    for (let batch = 0; batch < 3; batch++) {
      const keys = Array.from({ length: 100 }, (_, at) => Buffer.from(`huge/${batch}/${at}`.padEnd(10_000, "k")));
      await client.call(KV.method.txn, { success: keys.map((key) => ({ request: { case: "requestPut", value: { key } } }) as const) });
    }
    await archiver.caughtUp();
    // A directory in the head's place fails every flush.
    await until("the head to be out of the way", () => {
      rmSync(join(url, "head"), { force: true });
      mkdirSync(join(url, "head"));
    });
    await client.call(KV.method.deleteRange, { key: Buffer.from("huge/"), rangeEnd: Buffer.from("huge0") });
    await until(
      "a growing lag",
      async () => ((await archiver.metric("failures_total")) > 3 && (await archiver.metric("lag_seconds")) > 0.3) || null,
    );
    renameSync(join(url, "head"), `${url}.obstacle`);
    await archiver.caughtUp();
    const { lines, revision } = await stage.extract();
    assert.deepEqual(lines, await stage.live());
    await client.call(KV.method.compact, { revision: BigInt(revision), physical: true });
  },

  async "wrong flags end it with 128 before it writes"(stage, servers) {
    const mistakes = {
      "--every=2d": /--every is longer than a day/,
      "--keep=7": /--keep is '7'; expected a duration/,
      "--base-every=forever": /--base-every is 'forever'/,
      "--recipient=age1": /is not a public key of age/,
      [`--recipient=${await generateIdentity()}`]: /is a private key/,
      "--metrics=9479": /expected HOST:PORT/,
      [`--metrics=${servers.endpoint(0)}`]: /cannot listen at/,
      "--end-timeline=1": /has no such timeline/,
    };
    for (const [flag, message] of Object.entries(mistakes)) {
      await stage.refused(128, message, flag);
    }
    const { status, stderr } = await synod(["archive", "run", "ftp://host/archive", `--endpoints=${servers.endpoint(0)}`]);
    assert.deepEqual([status, /an archive is a directory/.test(stderr), existsSync(stage.url)], [128, true, false]);
  },

  async "two archivers that begin at once end up in one timeline"(stage) {
    const both = [stage.archiver, await ArchiverProcess.create(stage.args)].map((archiver) => archiver.start("--base-every=1s"));
    try {
      await until("parts of both in the last timeline", async () => {
        await stage.put("twice");
        const { log, bases = [] } = (await stage.timelines()).at(-1) ?? {};
        return (bases.length > 0 && new Set(log?.runs.flatMap(({ eras }) => eras.map(({ writer }) => writer))).size === 2) || null;
      });
      await Promise.all(both.map((archiver) => archiver.caughtUp()));
    } finally {
      await Promise.all(both.map((archiver) => archiver.end("SIGKILL")));
    }
    assert.deepEqual((await stage.extract()).lines, await stage.live());
  },

  async "retention deletes old bases and parts, and nothing else"(stage) {
    const { archiver, url, put } = stage;
    await put("old");
    await stage.record();
    const [{ name, bases, log } = assert.fail()] = await stage.timelines();
    const first = [pieceName(bases[0] ?? assert.fail(), 1), (await log.firstOf(() => true))?.name];
    const notes = join(url, name, "log", "notes");
    writeFileSync(notes, "mine");
    await put("newer");
    await put("newest");
    archiver.start("--base-every=300ms", "--keep=1ms");
    await until("the first objects to go", async () => {
      const names = readdirSync(url, { recursive: true, encoding: "utf8" });
      return first.some((old) => names.includes(old as string)) ? null : true;
    });
    await archiver.end("SIGKILL");
    assert.deepEqual((await stage.extract()).lines, await stage.live());
    assert.equal(readFileSync(notes, "utf8"), "mine");
    assert.match(archiver.log, /keeps 1 ms, in place of 7 d\..*Deleting timeline 000001-\S+ before its base at revision/s);
  },

  async "retention keeps to the stored --keep when the flag is left out"(stage) {
    const { archiver, url } = stage;
    const list = async () => JSON.parse((await synod(["archive", "list", url, "-w", "json"])).stdout);
    await stage.record("--keep=forever");
    archiver.start("--base-every=300ms");
    await until("several bases", async () => ((await stage.timelines())[0]?.bases.length ?? 0) > 2 || null);
    assert.equal(await archiver.metric("keep_seconds"), Number.POSITIVE_INFINITY);
    await archiver.end("SIGKILL");
    assert.deepEqual((await list()).retention, { keepMs: "forever", keptTimelines: [] });
    await stage.record("--keep=30d");
    const { retention, timelines } = await list();
    const second = timelines[0].spans[0].bases[1];
    assert.equal(retention.next.beforeRevision, second.revision);
    assert.ok(Date.parse(retention.next.notBefore) >= Date.parse(second.time) + 30 * 24 * HOUR_MS);
    assert.match(
      (await synod(["archive", "list", url])).stdout,
      /keeps 30 d\. Next to expire, not before \S+: timeline 000001-\S+ before revision/,
    );
  },

  async "retention clears away bases that fail, and makes room on a full disk"(stage) {
    const real = await openBucket(stage.url);
    const deleted: string[] = [];
    const bucketWith = (put: Bucket["put"]): Bucket => ({
      ...{
        url: real.url,
        put,
        get: (name) => real.get(name),
        pages: (prefix, after) => real.pages(prefix, after),
        folders: () => real.folders(),
      },
      delete: (name) => real.delete(name).then(() => void deleted.push(name)),
    });
    const failing = bucketWith((name, bytes) =>
      real.put(name, bytes).then((receipt) => (name.includes("/base/") ? Promise.reject(FULL) : receipt)),
    );
    await stage.recordUntil(() => deleted.length >= 2, { bucket: failing });
    const { baseMs } = await stage.recordUntil((status) => status.baseMs > 0);
    await stage.recordUntil((status) => status.baseMs > baseMs, { baseEveryMs: 1 });
    deleted.length = 0;
    const full = bucketWith((name, bytes) => (deleted.length === 0 ? Promise.reject(FULL) : real.put(name, bytes)));
    const revision = await stage.put("once there is room");
    await stage.recordUntil((status) => status.revision === revision, { bucket: full, baseEveryMs: 1, keepMs: 1 });
  },

  async "a wrong clock brings no stream of bases, and does not look healthy"(stage) {
    const bucket = await openBucket(stage.url);
    const write = async (name: string, header: Header) => bucket.put(name, (await encodeObject(name, header)).bytes);
    const { baseMs, revision } = await stage.recordUntil((status) => status.baseMs > 0);
    const [
      {
        name: timeline,
        bases: [base = assert.fail()],
      } = assert.fail(),
    ] = await stage.timelines();
    const future = { ...base, timeMs: baseMs + 48 * HOUR_MS };
    await write(pieceName(future, 1), { kind: "piece" });
    await write(manifestName(future), { kind: "manifest", pieces: [""], fileBytes: 0, authRevision: 0 });
    const status = await stage.recordUntil((now) => now.baseMs > 0);
    assert.equal(status.baseMs, baseMs);
    assert.equal((await synod(["archive", "list", stage.url])).status, 0, "the head shows that the clock is right again");
    await write(HEAD, { kind: "head", timeline, baseRevision: revision, revision, completeMs: future.timeMs });
    const listed = await synod(["archive", "list", stage.url]);
    assert.match(listed.stderr, /in the future/);
    assert.equal(listed.status, 5);
    const address = `127.0.0.1:${(await freePorts(1))[0]}`;
    const server = await serveMetrics(address, () => metricsText({ ...status, completeMs: future.timeMs }));
    const page = await (await fetch(`http://${address}/metrics`)).text().finally(() => server.close().closeAllConnections());
    assert.match(page, /^synod_archive_lag_seconds \d{6}/m);
  },

  async "a cluster that is restored twice gets a timeline each time, even with the same id, revisions and last writes"(stage, servers) {
    const { put } = stage;
    await put("before the backup");
    await stage.record();
    const backup = await stage.extract();
    const lives: (readonly string[])[] = [];
    const ids = new Set<string>();
    for (const life of ["first", "second", "third"]) {
      await (life !== "first" && restore(servers, backup.file));
      await until("a read", stage.live);
      await put("life", life);
      await put("the same");
      await put("the same");
      const { header } = await servers.ask<{ header: { cluster_id: string } }>(0, "maintenance/status");
      if (life === "second" && !ids.has(header.cluster_id)) {
        await stage.refused(128, /is the archive of cluster.*\ntry: --new-cluster/);
      }
      const word = [`--new-cluster=${header.cluster_id}`];
      if (life !== "first" && ids.has(header.cluster_id)) {
        await stage.refused(128, /but another history: the cluster has other writes.*\ntry: --new-cluster 00000/, ...word);
        word.push(`--${life === "second" ? "new-cluster" : "end-timeline"}=${(await stage.timelines()).at(-1)?.name}`);
      }
      ids.add(header.cluster_id);
      await stage.record(...word);
      lives.push(await stage.live());
    }
    assert.ok(servers.kind === "Synod" || ids.size === 1, "etcd keeps its id, which is the hard case");
    for (const [at, lines] of lives.entries()) {
      assert.deepEqual((await stage.extract(`--timeline=${at + 1}`)).lines, lines, stage.archiver.log);
    }
    assert.deepEqual((await stage.extract()).lines, lives.at(-1));
  },

  async "a wiped cluster takes no archive over without the operator's word, and extract then says so"(stage, servers) {
    await stage.put("real data");
    await stage.record();
    const real = await stage.live();
    await servers.kill(0);
    rmSync(servers.cluster.server(0).dataDir, { recursive: true });
    servers.restart(0);
    await until("a read", stage.live);
    const { status, stderr } = await synod(["archive", "run", ...stage.args]);
    assert.equal(status, 128, stderr);
    assert.match(stderr, servers.kind === "etcd" ? /another history: the cluster went back from revision \d+ to 1/ : /is the archive of/);
    assert.deepEqual((await stage.extract()).lines, real);
    await stage.record(...(/try: (--.*)/.exec(stderr)?.[1]?.split(" ") ?? []));
    const { stdout } = await synod(["archive", "extract", stage.url, `${stage.url}.db`]);
    assert.match(stdout, /Timeline 000002-\S+ began because a cluster with .* took over the archive/);
  },

  async "a cluster that has the same keys and has lost users is refused"(stage, servers) {
    await stage.put("kept");
    await stage.record();
    const backup = await stage.extract();
    await stage.client.call(Auth.method.roleAdd, { name: "lost" });
    await stage.record();
    await restore(servers, backup.file);
    await until("a read", stage.live);
    await stage.refused(128, servers.kind === "etcd" ? /has older users and roles.*\ntry: --new-cluster 000001-/ : /is the archive of/);
  },

  async "an ended timeline outlasts --keep until the operator names it"(stage) {
    const { archiver, put } = stage;
    await put("real data");
    await stage.record();
    const real = await stage.live();
    const flags = [`--recipient=${await identityToRecipient(await generateIdentity())}`, "--keep=1ms", "--base-every=300ms"];
    await put("of whichever history");
    archiver.start(...flags);
    const [, name] = await until("the warning", () => /is kept beyond --keep.* add --end-timeline (\S+)\./.exec(archiver.log));
    assert.equal(await archiver.end("SIGTERM"), 0, archiver.log);
    assert.deepEqual((await stage.extract("--timeline=1")).lines, real);
    assert.match((await synod(["archive", "list", stage.url])).stdout, new RegExp(`timeline ${name} is kept until --end-timeline`));
    await stage.refused(128, /--end-timeline is 'nonsense'/, ...flags, "--end-timeline=nonsense");
    archiver.start(...flags, "--end-timeline=1");
    await until("the old timeline to go", async () => (await stage.timelines()).every((timeline) => timeline.name !== name) || null);
  },

  async "a damaged base is reported by list, and replaced at the next start"(stage) {
    const { archiver, url } = stage;
    await stage.put("kept");
    for (const damage of [() => Buffer.alloc(0), (bytes: Buffer) => Buffer.from(bytes).reverse()]) {
      await stage.record();
      const piece = join(url, pieceName((await stage.timelines())[0]?.bases.at(-1) ?? assert.fail(), 1));
      writeFileSync(piece, damage(readFileSync(piece)));
      assert.equal((await synod(["archive", "list", url])).status, 6);
      archiver.log = "";
      archiver.start();
      await until("a new base", () => /is damaged, so a new one.*Saved a base/s.test(archiver.log) || null);
      assert.equal(await archiver.metric("damaged_bases_total"), 1);
      await archiver.end("SIGKILL");
      assert.deepEqual((await stage.extract()).lines, await stage.live());
    }
  },

  async "status 0 at a stop leaves the last write restorable, after a part was cut short and after all was deleted"(stage) {
    const { archiver, url, put } = stage;
    const stopAndCompare = async () => {
      await put("late");
      assert.equal(await archiver.end("SIGTERM"), 0, archiver.log);
      assert.deepEqual((await stage.extract()).lines, await stage.live());
    };
    await stage.record();
    const revision = await put("in the damaged part");
    await stage.record();
    await put("after it");
    await stage.record();
    const { name } = (await (await stage.timelines())[0]?.log.firstOf(({ last }) => last >= revision)) ?? assert.fail();
    writeFileSync(join(url, name), readFileSync(join(url, name)).subarray(0, -40));
    await archiver.start().caughtUp();
    await stopAndCompare();
    assert.match(archiver.log, /is followed by a damaged log, so a new one is saved/);
    await archiver.start().caughtUp();
    const [{ name: timeline } = assert.fail()] = await stage.timelines();
    await archiver.caughtUp();
    renameSync(join(url, timeline), `${url}.lost`);
    await stopAndCompare();
  },

  async "users are saved at a stop, and a kill or a lock-out leaves none older than the keys in silence"(stage, servers) {
    const { archiver, url, client } = stage;
    const extract = (...flags: string[]) => synod(["archive", "extract", url, `${url}.${files++}.db`, ...flags]);
    await archiver.start().caughtUp();
    await client.call(Auth.method.roleAdd, { name: "late" });
    await stage.put("after the role");
    await archiver.caughtUp();
    assert.match(
      (await extract()).stderr,
      /Users, roles and quotas are as of .*, and older than the keys.* Authentication is off in this file/,
    );
    assert.equal(await archiver.end("SIGTERM"), 0, archiver.log);
    assert.equal((await extract()).stderr, "");
    assert.deepEqual(
      (await stage.extract()).users.roles.map(({ name }) => name),
      ["late"],
    );
    await archiver.start().caughtUp();
    await servers.addUser("reader", "secret", "");
    await servers.enableUsers();
    await until("the archiver's end", () =>
      archiver.metric("revision").then(
        () => null,
        () => true,
      ),
    );
    assert.doesNotMatch(archiver.log, /the option `login`/);
    const refused = await extract();
    assert.match(refused.stderr, /authentication was on .*\ntry: --allow-no-auth/);
    assert.deepEqual([refused.status, (await extract("--allow-no-auth")).status], [6, 0]);
  },

  async "it needs root, saves users, and refuses to stop encrypting"(stage, servers) {
    await stage.refused(1, /permission denied/, "--user=reader:secret");
    const [identity, keyFile] = [await generateIdentity(), `${stage.url}.key`];
    writeFileSync(keyFile, identity);
    const asRoot = `--user=root:${ROOT_PASSWORD}`;
    await stage.record(asRoot, `--recipient=${await identityToRecipient(identity)}`);
    const { users } = await stage.extract(`--identity=${keyFile}`);
    assert.deepEqual([users.isEnabled, ...users.users.map(({ name }) => name)], [true, "reader", "root"]);
    await stage.refused(128, /is encrypted, and no recipient is given/, asRoot);
    const inFile = await synod(["archive", "run", join(keyFile, "archive"), `--endpoints=${servers.endpoint(0)}`, asRoot]);
    assert.equal(inFile.status, 6, inFile.stderr);
  },

  async "a user who was deleted after the last base returns only if that is asked for"({ archiver, url }, servers) {
    const asRoot = `--user=root:${ROOT_PASSWORD}`;
    const extract = (...flags: string[]) => synod(["archive", "extract", url, `${url}.${files++}.db`, ...flags]);
    await archiver.start(asRoot).caughtUp();
    const deleted = await synod(["user", "delete", "reader", `--endpoints=${servers.endpoint(0)}`, asRoot]);
    assert.equal(deleted.status, 0, deleted.stderr);
    await archiver.caughtUp();
    const refused = await extract();
    assert.match(refused.stderr, /revoked access would return\ntry: --allow-old-users/);
    assert.deepEqual([refused.status, (await extract("--allow-old-users")).status], [6, 0]);
    assert.equal(await archiver.end("SIGTERM"), 0, archiver.log);
    assert.match((await extract()).stdout, /, 1 user\./);
  },
};

for (const kind of KINDS) {
  const options = { ...CHEAP_LOGINS, byEtcdFlags: true, ...(kind === "etcd" && etcd && { program: [etcd.program] }) };
  test(`archive run on ${kind}`, { skip: kind === "etcd" && !etcd && "etcd 3.5 is not installed" }, (t) =>
    withServers(kind, options, async (servers) => {
      for (const [title, check] of Object.entries(CASES).filter(([name]) => kind === "Synod" || !SAME_ON_ETCD.test(name))) {
        await t.test(title, async (one) => check(await stageFor(servers, one), servers));
      }
    }),
  );
}
