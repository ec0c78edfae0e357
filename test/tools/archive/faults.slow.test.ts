// Only in a full run.
/**
 * Two archivers record a cluster under writes, leases and compaction, while they, the coordinator and the S3 server are killed. Afterwards
 * the archive must have no gap, and its extract must equal what was read live at 100 revisions. ARCHIVE_ROUNDS makes it longer.
 */
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { generateIdentity, identityToRecipient } from "age-encryption";
import { KV, Lease } from "../../../src/api/gen/etcd/rpc_pb.ts";
import { openBucket } from "../../../src/archive/bucket/open.ts";
import { decryptWith } from "../../../src/archive/format/encryption.ts";
import { UNKNOWN_TTL_SECONDS } from "../../../src/archive/format/part.ts";
import { snapshotOf } from "../../../src/archive/read/extract.ts";
import { resolvePoint } from "../../../src/archive/read/point.ts";
import { type ArchiveReader, openArchive } from "../../../src/archive/read/reader.ts";
import { readState } from "../../../src/archive/read/state.ts";
import { nextInt, seedPrng } from "../../../src/base/prng.ts";
import { SEED } from "../../../src/base/testing/run-settings.ts";
import { ApiCalls } from "../../support/api-client.ts";
import { ArchiverProcess } from "../../support/archiver.ts";
import { etcdWithAllChecks } from "../../support/etcd.ts";
import { Garage, LACKS_GARAGE } from "../../support/garage.ts";
import { synod } from "../../support/processes.ts";
import { KINDS, type Servers, withServers } from "../../support/stores.ts";
import { useDefaultTimeouts } from "../../support/timeouts.ts";
import { pause, until } from "../../support/wait.ts";
import { ALL_KEYS, contentOf, linesOf } from "./extracted.ts";

useDefaultTimeouts();

const ROUNDS = Number(process.env["ARCHIVE_ROUNDS"] ?? 1);
const VICTIMS = ["one archiver", "both archivers", "coordinator", "bucket", "everything"] as const;
const SAMPLES_A_FAULT = 20;
const CALL_MS = 5000;
const etcd = etcdWithAllChecks();
const prng = seedPrng(SEED);
const randomInt = (end: number): number => nextInt(prng, 0, end);

/** The cluster was in this state at some moment between the two times. */
type Sample = { readonly revision: number; readonly lines: readonly string[]; readonly leases: bigint[]; fromMs: number; byMs: number };

class Workload {
  readonly samples: Sample[] = [];
  /** The granted time of each lease, and whether it lasts as long as the test. */
  readonly leases = new Map<bigint, { readonly ttl: number; readonly lasts: boolean }>();
  readonly calls: ApiCalls;
  private count = 0;

  constructor(endpoints: readonly string[]) {
    this.calls = new ApiCalls(endpoints);
  }

  /** A write may fail, and take effect all the same. */
  async write(): Promise<void> {
    const at = randomInt(3);
    const put = () => ({ key: Buffer.from(`${randomInt(4)}/${randomInt(10)}`), value: Buffer.from(`value ${this.count++}`) });
    const dice = randomInt(10);
    if (dice === 0) {
      const folder = randomInt(4);
      await this.calls.call(at, KV.method.deleteRange, { key: Buffer.from(`${folder}/5`), rangeEnd: Buffer.from(`${folder}0`) });
    } else if (dice === 1) {
      const success = [put(), put()].map((value) => ({ request: { case: "requestPut", value } }) as const);
      await this.calls.call(at, KV.method.txn, { success });
    } else if (dice === 2) {
      const lasts = randomInt(2) === 0;
      const granted = await this.calls.call(at, Lease.method.leaseGrant, { TTL: BigInt(lasts ? 100_000 + this.count : 3) });
      if (granted !== null) {
        this.leases.set(granted.ID, { ttl: Number(granted.TTL), lasts });
        await this.calls.call(at, KV.method.put, { ...put(), lease: granted.ID });
      }
    } else if (dice === 3) {
      const [ID] = [...this.leases].findLast(([, { lasts }]) => !lasts) ?? [1n];
      await this.calls.call(at, Lease.method.leaseRevoke, { ID });
    } else {
      await this.calls.call(at, KV.method.put, put());
    }
  }

  /** Writes, and reads everything at a revision that no sample has yet. */
  async sample(count: number): Promise<void> {
    for (let left = count; left > 0; left--) {
      const sample = await until("a new revision", async () => {
        await Promise.all([this.write(), this.write(), this.write()]);
        const fromMs = Date.now();
        const answer = await this.calls.call(randomInt(3), KV.method.range, ALL_KEYS, CALL_MS);
        const revision = Number(answer?.header?.revision);
        if (answer === null || revision === this.samples.at(-1)?.revision) {
          return null;
        }
        return { revision, lines: linesOf(answer.kvs), leases: answer.kvs.map(({ lease }) => lease), fromMs, byMs: Date.now() };
      });
      this.samples.push(sample);
      await pause(randomInt(40));
    }
  }
}

type Cast = { readonly servers: Servers; readonly archivers: readonly ArchiverProcess[]; readonly garage: Garage | undefined };

async function strike(victim: (typeof VICTIMS)[number], { servers, archivers, garage }: Cast, work: Workload): Promise<void> {
  const hits = (name: typeof victim): boolean => victim === name || victim === "everything";
  const killed = hits("both archivers") ? archivers : hits("one archiver") ? archivers.toSpliced(randomInt(2), 1) : [];
  const leader = hits("coordinator") ? await servers.leader() : undefined;
  const archived = await until("a revision", async () => (await archivers[0]?.metric("revision")) || null);
  const before = randomInt(SAMPLES_A_FAULT / 2);
  await work.sample(before);
  await Promise.all([
    work.write(),
    ...killed.map((archiver) => archiver.end("SIGKILL")),
    leader !== undefined && servers.kill(leader),
    hits("bucket") && garage?.kill(),
  ]);
  await work.sample(SAMPLES_A_FAULT / 2);
  // As far as it may go without a gap. One of the two servers is up.
  await Promise.all([0, 1].map((at) => work.calls.call(at, KV.method.compact, { revision: BigInt(archived) }, CALL_MS)));
  for (const archiver of killed) {
    archiver.start();
  }
  if (leader !== undefined) {
    servers.restart(leader);
  }
  await Promise.all([work.sample(SAMPLES_A_FAULT / 2 - before), hits("bucket") && garage?.restart()]);
  await Promise.all(archivers.map((archiver) => archiver.caughtUp()));
}

async function checkSamples(archive: ArchiveReader, { samples, leases }: Workload): Promise<void> {
  for (const sample of samples) {
    const store = await readState(archive, await resolvePoint(archive, { revision: sample.revision }));
    const { revision, lines, ttls } = await contentOf(
      Buffer.concat(
        Array.from(
          snapshotOf(store, () => {}),
          (piece) => Buffer.from(piece),
        ),
      ),
    );
    assert.deepEqual({ revision, lines }, { revision: sample.revision, lines: sample.lines });
    for (const id of sample.leases.filter((lease) => lease !== 0n)) {
      const { ttl, lasts } = leases.get(id) ?? assert.fail();
      assert.ok(ttls.get(id) === ttl || (!lasts && ttls.get(id) === UNKNOWN_TTL_SECONDS), `lease ${id}: ${ttls.get(id)} s, not ${ttl}`);
    }
    const point = await resolvePoint(archive, { timeMs: sample.fromMs - 1 });
    assert.ok(point.revision <= sample.revision, "a time gives no later write");
    const known = samples.findLast(({ byMs }) => byMs < (point.completeMs ?? 0));
    assert.ok(point.revision >= (known?.revision ?? 0), "and it has all that it claims to have");
  }
  assert.ok(samples.some((sample) => sample.leases.some((id) => leases.get(id)?.lasts)));
}

/** The samples need the same objects again and again. */
function remembered<I, O>(work: (input: I) => O, keyOf: (input: I) => string): (input: I) => O {
  const known = new Map<string, O>();
  return (input) => {
    const output = known.get(keyOf(input)) ?? work(input);
    known.set(keyOf(input), output);
    return output;
  };
}

for (const kind of KINDS) {
  test(`the extract equals what was read live, on ${kind}`, { skip: kind === "etcd" && !etcd && "etcd 3.5 is not installed" }, (t) =>
    withServers(
      kind,
      { size: 3, settings: { quorum: "majority" }, ...(kind === "etcd" && etcd && { program: [etcd.program] }) },
      async (servers) => {
        t.diagnostic(LACKS_GARAGE ? `in a directory, since ${LACKS_GARAGE}` : "in S3");
        const garage = LACKS_GARAGE ? undefined : await Garage.start();
        t.after(() => garage?.stop());
        const [url, env] = [`${garage?.url ?? servers.cluster.folder}/faults`, garage?.env ?? {}];
        const [identity, keyFile] = [await generateIdentity(), join(servers.cluster.folder, "key")];
        writeFileSync(keyFile, identity);
        const flags = [url, "--every=500ms", "--base-every=8s", "--keep=forever", `--recipient=${await identityToRecipient(identity)}`];
        const orders = [servers.endpoints, servers.endpoints.toReversed()];
        const archivers = await Promise.all(orders.map((order) => ArchiverProcess.create([...flags, `--endpoints=${order}`], env)));
        const work = new Workload(servers.endpoints);
        try {
          for (const archiver of archivers) {
            await archiver.start().caughtUp();
          }
          const victims = Array.from({ length: ROUNDS }, () => VICTIMS.toSorted(() => randomInt(3) - 1)).flat();
          t.diagnostic(`killed: ${victims.join(", ")}`);
          for (const victim of victims) {
            await strike(victim, { servers, archivers, garage }, work);
          }
        } finally {
          work.calls.close();
          await Promise.all(archivers.map((archiver) => archiver.end("SIGKILL")));
        }
        const bucket = await openBucket(url, { env });
        bucket.get = remembered(bucket.get.bind(bucket), String);
        const decrypt = remembered(await decryptWith([keyFile]), (bytes) => Buffer.from(bytes).toString("latin1"));
        const archive = await openArchive(bucket, { decrypt, warn: assert.fail });
        assert.equal(archive.catalog.timelines.length, 1, archivers.map(({ log }) => log).join("\n"));
        await checkSamples(archive, work);
        const verified = await synod(["archive", "verify", url, "--identity", keyFile], { env });
        assert.equal(verified.status, 0, verified.stdout + verified.stderr);
      },
    ),
  );
}
