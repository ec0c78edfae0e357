/**
 * `npm run release -- archive [COMMIT]`: lets that commit's `synod archive run` record a cluster, and packs that as its sample. Without a
 * commit, the checkout writes the sample of its format. It never replaces one.
 */
import assert from "node:assert/strict";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { generateIdentity, identityToRecipient } from "age-encryption";
import { openBucket } from "../../src/archive/bucket/open.ts";
import { readCatalog } from "../../src/archive/format/catalog.ts";
import { FORMAT } from "../../src/archive/format/object.ts";
import { Caller } from "../../src/client/calls/caller.ts";
import { KV, Lease } from "../../src/client/wire/etcd.ts";
import { startServer } from "../../src/main/embedded/index.ts";
import { ending, SYNOD_SCRIPT, spawnProgram } from "../support/processes.ts";
import { buildOf } from "../support/release.ts";
import { until } from "../support/wait.ts";
import { type ArchiveSample, addUsers, archiveSamplePath, beginQuotas, bytesOf, finishQuotas, packed, pairsAt } from "./sample.ts";

const LEASE_SECONDS = 86_400;

const [commit] = process.argv.slice(2);
const build = commit === undefined ? { program: SYNOD_SCRIPT, lack: undefined } : await buildOf(commit);
const program = build.program ?? assert.fail(build.lack);
const folder = mkdtempSync(join(tmpdir(), "synod-sample-"));
const identity = await generateIdentity();
const flags = { plain: [], encrypted: ["--recipient", await identityToRecipient(identity)] };
const server = await startServer({ inMemory: true });
const caller = new Caller(server.endpoint, { timeoutMs: 60_000 });
const states: Array<ArchiveSample["states"][number]> = [];
const leases: Array<ArchiveSample["leases"][number]> = [];

async function note(write: Promise<{ readonly header: { readonly revision: number } }>): Promise<void> {
  const { revision } = (await write).header;
  states.push({ revision, pairs: await pairsAt(caller, revision) });
}

/** Text, bytes, an empty value, a lease that stays, one that ends, a transaction, and the deletion of a range. */
async function writeRound(name: string): Promise<void> {
  const put = (key: string, value: string, lease = 0n) => ({ key: bytesOf(`${name}/${key}`), value: bytesOf(value), lease });
  await note(caller.write(KV.put, { key: Buffer.from("städte/東京"), value: Buffer.from(`🍏 ${name}`) }));
  const lasting = await caller.write(Lease.grant, { ttl: LEASE_SECONDS + leases.length });
  leases.push({ id: String(lasting.id), ttl: lasting.ttl });
  const { id } = await caller.write(Lease.grant, { ttl: LEASE_SECONDS });
  await note(caller.write(KV.put, put("\x00\xff\x1b[2J", "\x00\xfe\xff", lasting.id)));
  await note(caller.write(KV.put, put("brief", "", id)));
  await note(caller.write(KV.txn, { success: ["a", "b", "c"].map((key) => ({ requestPut: put(`jobs/${key}`, key) })) }));
  await note(caller.write(Lease.revoke, { id }));
  await note(caller.write(KV.deleteRange, { key: bytesOf(`${name}/jobs/`), rangeEnd: bytesOf(`${name}/jobs0`) }));
}

/** Runs both archivers until they have a base at the cluster's revision, and then during `work`. */
async function record(more: readonly string[], work: () => Promise<void>): Promise<void> {
  const startMs = Date.now();
  const archivers = Object.entries(flags).map(([name, own]) =>
    spawnProgram(
      process.execPath,
      [program, "archive", "run", join(folder, name), "--endpoints", server.endpoint, "--every", "200ms", ...own, ...more],
      {},
    ),
  );
  for (const name of Object.keys(flags)) {
    const bucket = await openBucket(join(folder, name));
    await until("a base", async () => {
      const { head } = await readCatalog(bucket);
      return head !== undefined && head.completeMs > startMs && head.baseRevision === states.at(-1)?.revision ? true : null;
    });
  }
  await work();
  for (const archiver of archivers) {
    archiver.kill("SIGTERM");
    assert.equal((await ending(archiver)).status, 0);
  }
}

await addUsers(server.endpoint);
await beginQuotas(caller);
await writeRound("before");
states.splice(0, states.length - 1);
await record([], () => writeRound("early"));
await record(["--base-every", "1s"], async () => {});
await record([], () => writeRound("late").then(() => finishQuotas(caller)));
await caller.close();
await server.stop();

writeFileSync(join(folder, "identity"), `# Opens only this sample.\n${identity}\n`);
const path = archiveSamplePath(commit ?? `format-${FORMAT}`);
mkdirSync(dirname(path), { recursive: true });
writeFileSync(path, packed({ states, leases, hasQuotas: true } satisfies ArchiveSample, folder), { flag: "wx" });
rmSync(folder, { recursive: true });
console.log(`${path}: ${states.length} revisions`);
