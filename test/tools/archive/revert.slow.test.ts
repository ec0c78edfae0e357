// Only in a full run.
/**
 * `synod archive revert` on real servers of Synod and etcd, from an archive that the real archiver wrote. The cases of a kind share one
 * cluster and one archive, and each has a prefix of its own. Races are placed by a caller that acts around its first transaction.
 */
import { deepEqual, equal, match, ok, rejects } from "node:assert/strict";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { openBucket } from "../../../src/archive/bucket/open.ts";
import { readCatalog } from "../../../src/archive/format/catalog.ts";
import { resolvePoint } from "../../../src/archive/read/point.ts";
import { openArchive } from "../../../src/archive/read/reader.ts";
import { readState } from "../../../src/archive/read/state.ts";
import { Caller } from "../../../src/client/calls/caller.ts";
import { StoreError } from "../../../src/client/error.ts";
import { readPages } from "../../../src/client/store/reads.ts";
import { KV, Lease } from "../../../src/client/wire/etcd.ts";
import { prefixSpan } from "../../../src/client/wire/keys.ts";
import type { Method } from "../../../src/client/wire/protobuf.ts";
import { batchesOf } from "../../../src/revert/batches.ts";
import { Deletions } from "../../../src/revert/deletions.ts";
import { RevertWriter } from "../../../src/revert/writer.ts";
import { bytesOf, textOf } from "../../../src/terminal/output/text.ts";
import { planFromArchive } from "../../../src/tools/archive/revert/plan.ts";
import { CallerPort } from "../../../src/tools/revert/port.ts";
import { etcdWithAllChecks } from "../../support/etcd.ts";
import { type RunResult, SYNOD_SCRIPT, spawnProgram, spawnSynod, synod } from "../../support/processes.ts";
import { Running } from "../../support/running.ts";
import { CHEAP_LOGINS, KINDS, type Kind, lacks, type Servers, type StoreOptions, withServers } from "../../support/stores.ts";
import { PATIENCE_MS, until } from "../../support/wait.ts";

const MANY_KEYS = { Synod: 100_000, etcd: 2000 };
const BINARY = "mix/\udcff\n";
const MIX = { "mix/changed": "1", "mix/deleted": "2", "mix/empty": "", "mix/same": "3", "mix/taken": "4", [BINARY]: "\udcfe\0", mix0: "5" };
const LARGE = {
  ...numbered("large/", 4, "v".repeat(700_000)),
  ...numbered("small/", 50, "v".repeat(1000)),
  "small/huge": "v".repeat(20_000),
};
/** The lease of each key in services/. */
const SERVICES = { ended: 101n, ending: 102n, living: 103n };
const LIMITS = { settings: { max_txn_ops: 20, max_request_bytes: 8192 }, etcdFlags: ["--max-txn-ops=20", "--max-request-bytes=8192"] };
const ENV = { ETCDCTL_COMMAND_TIMEOUT: `${PATIENCE_MS}ms` };

type Values = Readonly<Record<string, string>>;
/** `goodMs` is a time at which the cluster was at `Site.good`. */
type Recorded = { readonly goodMs: number; readonly lease: bigint; readonly manyRevision: number };
type Around = (send: () => Promise<unknown>) => Promise<unknown>;

function numbered(prefix: string, count: number, value?: string): Values {
  return Object.fromEntries(Array.from({ length: count }, (_, at) => [prefix + String(at).padStart(6, "0"), value ?? `value ${at}`]));
}

/** A client of one cluster, and the commands that it runs against an archive. */
class Site extends Caller {
  readonly url: string;
  /** The archived revision that the cases go back to. */
  good = 0;

  constructor(servers: Servers, url: string) {
    super(servers.endpoints, { timeoutMs: PATIENCE_MS });
    this.url = url;
  }

  async put(values: Values, lease?: bigint): Promise<void> {
    for (const batch of batchesOf(Object.entries(values), ([, value]) => value.length)) {
      await this.write(KV.txn, {
        success: batch.map(([key, value]) => ({ requestPut: { key: bytesOf(key), value: bytesOf(value), lease } })),
      });
    }
  }

  async delete(...prefixes: readonly string[]): Promise<void> {
    for (const prefix of prefixes) {
      await this.write(KV.deleteRange, prefixSpan(bytesOf(prefix)));
    }
  }

  async values(prefix: string): Promise<Values> {
    const values: Record<string, string> = {};
    for await (const { pairs } of readPages(this, prefixSpan(bytesOf(prefix)), {})) {
      Object.assign(values, Object.fromEntries(pairs.map(({ key, value }) => [textOf(key), textOf(value)])));
    }
    return values;
  }

  async revision(): Promise<number> {
    return (await this.read(KV.range, { key: bytesOf("none") })).header.revision;
  }

  /** The flag that a revert needs once the archive's newest revision is compacted, if no key of its prefix is left to compare. */
  async named(): Promise<string> {
    return `--new-cluster=${(await this.read(KV.range, { key: bytesOf("none") })).header.clusterId}`;
  }

  async compact(): Promise<void> {
    await this.put({ tick: "" });
    await this.writeOnce(KV.compact, { revision: await this.revision(), physical: true });
  }

  words(...more: readonly string[]): readonly string[] {
    const point = more.includes("--at") || more.includes("--rev") ? [] : ["--rev", String(this.good)];
    return ["archive", "revert", this.url, "--endpoints", this.endpoint, ...point, ...more];
  }

  async revert(status: number, ...more: readonly string[]): Promise<RunResult> {
    const run = await synod(this.words(...more), { env: ENV, withinMs: 5 * PATIENCE_MS });
    equal(run.status, status, run.stdout + run.stderr);
    return run;
  }

  /** Reverts in this process, and gives the keys that were not reverted. `around` takes the place of the first call of `method`. */
  async race(prefix: string, method: object, around: Around, signal = new AbortController().signal): Promise<readonly string[]> {
    let pending: Around | undefined = around;
    const placed = <O>(called: object, send: () => Promise<O>): Promise<O> => {
      const once = called === method ? pending : undefined;
      pending = once === undefined ? pending : undefined;
      return once === undefined ? send() : (once(send) as Promise<O>);
    };
    const span = prefixSpan(bytesOf(prefix));
    const archive = await openArchive(await openBucket(this.url), { warn: (text) => ok(false, text) });
    const earlier = await readState(archive, await resolvePoint(archive, { revision: this.good }), bytesOf(prefix));
    const revision = await this.revision();
    using direct = new CallerPort(this);
    const deletions = new Deletions(direct, span, { revisionLast: revision, revisionNow: revision });
    await using caller = new (class extends Caller {
      override read<I, O>(called: Method<I, O>, request: I): Promise<O> {
        return placed(called, () => super.read(called, request));
      }
      override write<I, O>(called: Method<I, O>, request: I): Promise<O> {
        return placed(called, () => super.write(called, request));
      }
    })(this.endpoints, { timeoutMs: PATIENCE_MS });
    using port = new CallerPort(caller);
    const { steps } = await planFromArchive(caller, port, { span, earlier, deletions, liveLeases: true });
    const outcomes: Array<readonly [key: string, outcome: string]> = [];
    await new RevertWriter(port, {
      deletions,
      signal,
      lookUp: (key) => earlier.get(key)?.value,
      onOutcome: ({ key }, outcome) => outcomes.push([textOf(key), outcome]),
    }).write(steps);
    deepEqual([pending, outcomes.map(([key]) => key).sort()], [undefined, steps.map(({ key }) => textOf(key))]);
    return outcomes.flatMap(([key, outcome]) => (outcome === "reverted" ? [] : key)).sort();
  }
}

function optionsOf(kind: Kind, options: StoreOptions): StoreOptions {
  return kind === "etcd" ? { ...options, program: [etcdWithAllChecks()?.program ?? "etcd"] } : options;
}

/** Stores what the cases go back to, some of it in the base and the rest in the log. */
async function record(site: Site, servers: Servers): Promise<Recorded> {
  const lease = BigInt((await servers.ask<{ ID: string }>(0, "lease/grant", { TTL: 3600 })).ID);
  await site.put(MIX);
  using archiver = new Running(spawnSynod(["archive", "run", site.url, "--every", "100ms", "--endpoints", site.endpoint], { env: ENV }));
  const archived = (revision: number, timeMs: number) =>
    until(`revision ${revision} in the archive`, async () => {
      const span = (await readCatalog(await openBucket(site.url))).timelines.at(-1)?.spans.at(-1);
      return span !== undefined && span.last >= revision && span.lastMs > timeMs ? span : null;
    });
  await archived(1, 0);
  await site.put({ ...LARGE, ...numbered("race/", 6), ...numbered("paged/", 300), "users/a": "1" });
  await site.put({ "mix/lock": "mine" }, lease);
  for (const [name, id] of Object.entries(SERVICES)) {
    await servers.ask(0, "lease/grant", { ID: String(id), TTL: 3600 });
    await site.put({ [`services/${name}`]: name }, id);
  }
  site.good = await site.revision();
  await archived(site.good, 0);
  const goodMs = Date.now();
  await archived(site.good, goodMs);
  // Last, so that the other cases need not read them.
  await site.put(numbered("many/", MANY_KEYS[servers.kind]));
  const manyRevision = await site.revision();
  await archived(manyRevision, 0);
  equal(await archiver.status("SIGTERM"), 0, archiver.output);
  return { goodMs, lease, manyRevision };
}

async function plansAndAsks(site: Site, { goodMs, lease }: Recorded): Promise<void> {
  await site.delete("mix/deleted", "mix/empty", "mix/lock", BINARY, "mix0");
  await site.put({ "mix/changed": "wrong", "mix/new": "wrong", "mix/same": "3" });
  await site.put({ "mix/taken": "held", "mix/held": "held" }, lease);
  const before = await site.revision();
  const plan = `3 keys to restore, deleted since:
  + mix/deleted
  + mix/empty
  + mix/\\xff\\n
1 key to overwrite, changed since:
  ~ mix/changed
1 key to delete, created since:
  - mix/new
2 keys left alone, with a lease then or now:
  = mix/held
  = mix/taken
1 key left deleted, though the lease has not ended:
  = mix/lock
`;
  const dry = await site.revert(0, "mix/", "--dry-run", "--at", new Date(goodMs).toISOString());
  ok(dry.stdout.endsWith(`${plan}Dry run: 5 keys would change. Left out 3 keys with a lease; --live-leases restores 1.\n`), dry.stdout);
  match(dry.stdout, new RegExp(`^Revision ${site.good}\\b.*\\d\\d:\\d\\d:\\d\\d[.\\d]*(Z| UTC)`));
  match((await site.revert(1, "mix/")).stderr, /nothing was written: confirmation needs a terminal\ntry: --yes/);
  match((await site.revert(128, "", "--yes")).stderr, /the prefix is missing or empty\ntry: .*--all/);
  equal(await site.revision(), before);

  match(
    (await site.revert(0, "mix/", "--only-deleted", "--yes")).stdout,
    /Reverted 3 of 3 keys\. Left out 1 key with a lease; --live-leases restores 1\.\n$/,
  );
  const { mix0: _, ...held } = { ...MIX, "mix/taken": "held", "mix/held": "held" };
  deepEqual(await site.values("mix"), { ...held, "mix/changed": "wrong", "mix/new": "wrong" });
  for (const [answer, status] of [["no", 1] as const, ["yes", 0] as const]) {
    const line = [process.execPath, SYNOD_SCRIPT, ...site.words("mix/")].map((word) => `'${word}'`).join(" ");
    using terminal = new Running(spawnProgram("script", ["-qec", line, "/dev/null"], { env: { ...ENV, SHELL: "/bin/sh" } }));
    await until("the question", () => /Type "yes" to change 2 keys: /.exec(terminal.output));
    terminal.child.stdin.write(`${answer}\r`);
    equal(await terminal.status(), status, terminal.output);
  }
  deepEqual(await site.values("mix"), held);
}

async function restoresLiveLeases(site: Site): Promise<void> {
  const revoke = (id: bigint) => site.writeOnce(Lease.revoke, { id });
  const leases = async () => (await site.read(KV.range, prefixSpan(bytesOf("services/")))).kvs.map(({ lease }) => lease);
  await site.delete("services/");
  await revoke(SERVICES.ended);
  const { stdout } = await site.revert(0, "services/", "--yes");
  match(stdout, /\nNothing to change\. Left out 3 keys with a lease; --live-leases restores 2\.\n$/);
  deepEqual(await leases(), []);
  match((await site.revert(0, "services/", "--yes", "--live-leases")).stdout, /\nReverted 2 of 2 keys\. Left out 1 key with a lease\.\n$/);
  deepEqual(await leases(), [SERVICES.ending, SERVICES.living]);

  await site.delete("services/");
  deepEqual(await site.race("services/", KV.txn, (send) => revoke(SERVICES.ending).then(send)), ["services/ending"]);
  deepEqual(await site.values("services/"), { "services/living": "living" });
  await revoke(SERVICES.living);
  deepEqual(await leases(), []);
}

async function undoesManyBesideAWriter(site: Site, count: number, { manyRevision }: Recorded): Promise<void> {
  const wanted = { ...numbered("many/", count) };
  await site.delete("many/");
  await site.compact();
  const words = site.words("many/", "--yes", "--rev", String(manyRevision), await site.named());
  using revert = new Running(spawnSynod(words, { env: ENV }));
  await until("the plan", () => /to restore/.exec(revert.output), 5 * PATIENCE_MS);
  // From the last key down, towards the revert. A write that finds its key absent came first, and is a conflict.
  const conflicts: string[] = [];
  for (const key of Object.keys(wanted)
    .reverse()
    .filter((_, at) => at % (count / 200) === 0)) {
    const { prevKv } = await site.write(KV.put, { key: bytesOf(key), value: bytesOf("theirs"), prevKv: true });
    wanted[key] = "theirs";
    conflicts.unshift(...(prevKv === undefined ? [`conflict: ${key}`] : []));
  }
  await until("the report", () => /Reverted.*\n/.exec(revert.output), 5 * PATIENCE_MS);
  equal(await revert.status(), conflicts.length > 0 ? 1 : 0, revert.output);
  deepEqual(revert.output.match(/^conflict: .*/gm) ?? [], conflicts);
  match(revert.output, new RegExp(`and ${count - 5} more;.*Reverted ${count - conflicts.length} of ${count} keys\\.\n`, "s"));
  deepEqual(await site.values("many/"), wanted);
}

async function keepsUnseenWrites(site: Site, t: TestContext): Promise<void> {
  const good = numbered("race/", 6);
  const [a = "", b = "", c = "", d = "", e = "", f = ""] = Object.keys(good);
  const spoil = () => site.delete("race/").then(() => site.put({ [d]: "wrong", [e]: "wrong", [f]: "wrong", "race/new": "wrong" }));
  const goodWithout = (...keys: readonly string[]): Values =>
    Object.fromEntries(Object.entries(good).filter(([key]) => !keys.includes(key)));

  await t.test("writes after the plan are kept, and do not block their batch", async () => {
    await spoil();
    const theirs = { [a]: "theirs", [d]: "theirs", "race/new": "theirs", "race/newer": "theirs" };
    const conflicts = await site.race("race/", KV.txn, (send) =>
      site
        .put(theirs)
        .then(() => site.delete(e))
        .then(send),
    );
    deepEqual([conflicts, await site.values("race/")], [[a, d, e, "race/new"], { ...goodWithout(e), ...theirs }]);
  });
  await t.test("a key that came and went just before its batch stays deleted", async () => {
    await spoil();
    const conflicts = await site.race("race/", KV.txn, (send) =>
      site
        .put({ [b]: "theirs" })
        .then(() => site.delete(b))
        .then(send),
    );
    deepEqual([conflicts, await site.values("race/")], [[b], goodWithout(b)]);
  });
  await t.test("a batch whose answer is lost counts once, and is not repeated over later writes", async () => {
    await spoil();
    const conflicts = await site.race("race/", KV.txn, async (send) => {
      await send();
      await site.put({ [a]: "theirs" }).then(() => site.delete(c));
      throw new StoreError("the answer is lost", { code: "connection", outcome: "unknown" });
    });
    deepEqual([conflicts, await site.values("race/")], [[a, c], { ...goodWithout(c), [a]: "theirs" }]);
  });
  await t.test("a compaction between two pages does not stop the plan, and a second run completes an interrupted one", async () => {
    await site.put(numbered("paged/", 400, "wrong"));
    const stop = new AbortController();
    await rejects(
      site.race("paged/", KV.txn, (send) => send().finally(() => stop.abort(new Error("stopped"))), stop.signal),
      /stopped/,
    );
    equal(Object.values(await site.values("paged/")).filter((value) => value === "wrong").length, 400 - 128);
    await site.put(numbered("paged/", 400, "wrong"));
    deepEqual(await site.race("paged/", KV.range, (send) => send().finally(() => site.compact())), []);
    deepEqual(await site.values("paged/"), numbered("paged/", 300));
  });
}

async function fillsAnotherCluster(site: Site, kind: Kind): Promise<void> {
  await withServers(kind, optionsOf(kind, LIMITS), async (servers) => {
    await using other = new Site(servers, site.url);
    other.good = site.good;
    const { stderr } = await other.revert(128, "small/", "--yes");
    const [, id = ""] = /but this is the cluster (\w+)\ntry: --new-cluster \1\n/.exec(stderr) ?? [];
    const run = await other.revert(1, "small/", "--yes", "--new-cluster", id);
    match(run.stdout, /\ntoo large: small\/huge\nReverted 50 of 51 keys\.\n$/);
    deepEqual(await other.values(""), numbered("small/", 50, "v".repeat(1000)));
  });
}

for (const kind of KINDS) {
  test(`revert on ${kind}`, { skip: lacks(kind) }, (t) =>
    withServers(kind, optionsOf(kind, CHEAP_LOGINS), async (servers) => {
      await using site = new Site(servers, join(servers.cluster.folder, "archive"));
      const recorded = await record(site, servers);
      await t.test("it shows its plan, asks, and leaves leased keys alone", () => plansAndAsks(site, recorded));
      await t.test("a deleted key comes back with its lease if asked, unless that ends first", () => restoresLiveLeases(site));
      await keepsUnseenWrites(site, t);
      await t.test("a large delete is undone after a compaction, beside a writer", () =>
        undoesManyBesideAWriter(site, MANY_KEYS[kind], recorded),
      );
      await t.test("large values fit their batches, and a second run finds nothing to do", async () => {
        await site.delete("large/");
        await site.revert(0, "large/", "--yes", await site.named());
        match((await site.revert(0, "large/", await site.named())).stdout, /\nNothing to change\.\n$/);
      });
      await t.test("another cluster must be named, and its lower limits are kept", () => fillsAnotherCluster(site, kind));
      await t.test("a user needs the rights to the prefix, and no others", async () => {
        const named = await site.named();
        await site.delete("users/");
        await servers.addUser("ann", "secret", "users/");
        await servers.enableUsers();
        match((await site.revert(1, "mix/", "--yes", "--user", "ann:secret")).stderr, /grant-permission/);
        match((await site.revert(0, "users/", "--yes", "--user", "ann:secret", named)).stdout, /Reverted 1 of 1 key\./);
      });
    }),
  );
}
