/** A sample is the data that one earlier build wrote, with a record of what it was told to write: one compressed file in samples/. */
import assert from "node:assert/strict";
import { mkdirSync, readdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { brotliCompressSync, brotliDecompressSync } from "node:zlib";
import type { Caller } from "../../src/client/calls/caller.ts";
import { KV } from "../../src/client/wire/etcd.ts";
import { listQuotas, removeQuota, setQuota } from "../../src/connect/quotas.ts";
import { ROOT } from "../support/processes.ts";

const FOLDER = join(ROOT, "test/release/samples");
const SUFFIX = ".json.br";

/** What 0.2.0 wrote with a wrong state hash: the directory stopped/, and an earlier backup. Its record is a `Written`. */
export const TORN_SAMPLE = join(ROOT, `test/release/torn-sessions${SUFFIX}`);

/** Small files and an early snapshot, so that a few writes leave a snapshot and a log above it. */
export const SMALL = { segmentBytes: 256 * 1024, batchMaxBytes: 32 * 1024, maxRequestBytes: 32 * 1024 };
/** The keys that were being written when servers were killed. Each one's value is the key itself. */
export const BURST = "burst/";

/** A put, or without `value` a delete. Bytes are Latin-1 text, and a lease's id is decimal. */
export type Write = { readonly revision: number; readonly key: string; readonly value?: string; readonly lease?: string };

/** What one cluster acknowledged. */
export type Written = {
  /** `my_paxos` of its first server. */
  readonly address: string;
  readonly writes: readonly Write[];
  /** The oldest revision that can be read. */
  readonly revisionFirst: number;
  readonly leases: ReadonlyArray<{ readonly id: string; readonly ttl: number }>;
  /** The token of the session that made `SESSION_WRITE`. */
  readonly session: string;
  /** The keys of `BURST` that were acknowledged before the kill. */
  readonly burst: readonly string[];
  /** Whether it has `ROOT_USER`, with the role root and `ROLE`. Users are off. */
  readonly hasUsers?: boolean;
  /** Whether the first lease has aged by two beats or more: some in the snapshot, one in the log behind it. */
  readonly hasBeats?: boolean;
  readonly hasQuotas?: boolean;
};

export const ROOT_USER = { name: "root", password: "pässword" };
export const ROLE = { name: "app", perm: { permType: "READWRITE", key: btoa("app/"), range_end: btoa("app0") } };

/** Calls etcd's Auth service through the JSON gateway. */
export async function callAuth(endpoint: string, path: string, request: object, authorization = "") {
  const response = await fetch(`http://${endpoint}/v3/auth/${path}`, {
    method: "POST",
    body: JSON.stringify(request),
    headers: { authorization },
  });
  const text = await response.text();
  assert.equal(response.status, 200, text);
  return JSON.parse(text);
}

/** It succeeds only once, so a repetition that succeeds was answered from the session. */
export const SESSION_WRITE = { key: "session", value: "once", seq: 1n, firstUnacked: 1n };

/**
 * `alone` wrote the directories stopped/ and killed/, and the files backup, snapshot, export.json and export.yaml if its build could.
 * `cluster`, which only releases have, wrote cluster-0/ to cluster-2/.
 */
export type Sample = { readonly format: number; readonly alone: Written; readonly cluster?: Written };

export const bytesOf = (text: string): Buffer => Buffer.from(text, "latin1");
export const textOf = (bytes: Uint8Array): string => Buffer.from(bytes).toString("latin1");

/** The commits that have a sample. */
export function sampledCommits(): readonly string[] {
  return readdirSync(FOLDER).map((name) => name.slice(0, -SUFFIX.length));
}

export function pack(commit: string, sample: Sample, folder: string): void {
  writeFileSync(join(FOLDER, commit + SUFFIX), packed(sample, folder));
}

/** The files of `folder` with a record of them. Leaves out the locks, which are sockets, and the ballast, which is megabytes of zeros. */
export function packed(sample: object, folder: string): Uint8Array {
  const files = readdirSync(folder, { recursive: true, encoding: "utf8" })
    .filter((path) => statSync(join(folder, path)).isFile() && !path.endsWith("ballast"))
    .map((path) => [path, textOf(readFileSync(join(folder, path)))]);
  return brotliCompressSync(JSON.stringify({ sample, files }));
}

/** Writes the sample's files into `folder`. */
export function unpack(commit: string, folder: string): Sample {
  return unpackFile(join(FOLDER, commit + SUFFIX), folder);
}

/** The inverse of `packed`. */
export function unpackFile<T>(file: string, folder: string): T {
  const text = brotliDecompressSync(readFileSync(file)).toString();
  const { sample, files } = JSON.parse(text) as { sample: T; files: ReadonlyArray<readonly [string, string]> };
  for (const [path, content] of files) {
    mkdirSync(dirname(join(folder, path)), { recursive: true, mode: 0o700 });
    writeFileSync(join(folder, path), bytesOf(content), { mode: 0o600 });
  }
  return sample;
}

/** A key as a read gave it. Bytes are Latin-1 text, and a lease's id is decimal. */
export type ReadPair = { key: string; value: string; lease: string; createRevision: number; modRevision: number; version: number };

/**
 * The folders plain/ and encrypted/ are archives of one cluster, each with two bases or more, and the file identity opens the second.
 * The cluster had `ROOT_USER` and `ROLE`. `states` are what it answered at each revision that the archives must restore.
 */
export type ArchiveSample = {
  readonly states: ReadonlyArray<{ readonly revision: number; readonly pairs: readonly ReadPair[] }>;
  readonly leases: Written["leases"];
  /** Whether the newest revision has `QUOTAS`. */
  readonly hasQuotas?: boolean;
};

/** `name` is `format-N`, or a released commit. */
export function archiveSamplePath(name: string): string {
  return join(ROOT, "test/release/archives", name + SUFFIX);
}

export async function pairsAt(caller: Caller, revision = 0): Promise<readonly ReadPair[]> {
  const { kvs } = await caller.read(KV.range, { key: bytesOf("\0"), rangeEnd: bytesOf("\0"), revision });
  return kvs.map((pair) => ({ ...pair, key: textOf(pair.key), value: textOf(pair.value), lease: String(pair.lease) }));
}

/** Asserts that the cluster has `ROOT_USER` and `ROLE`. */
export async function checkUsers(endpoint: string): Promise<void> {
  await callAuth(endpoint, "enable", {});
  const { token } = await callAuth(endpoint, "authenticate", ROOT_USER);
  assert.deepEqual((await callAuth(endpoint, "user/get", { name: ROOT_USER.name }, token)).roles, [ROLE.name, "root"]);
  assert.deepEqual((await callAuth(endpoint, "role/get", { role: ROLE.name }, token)).perm, [ROLE.perm]);
  await callAuth(endpoint, "disable", {}, token);
}

/** The limit of each prefix, in ascending order. The inner one is exceeded, and the last is not UTF-8. */
const QUOTAS = { early: 2 ** 40, "early/": 100, "late/\x00\xff": 5000 };

/** Sets the first quotas of a sample, of which `finishQuotas` makes `QUOTAS`: it raises one, lowers one, removes one and adds one. */
export async function beginQuotas(caller: Caller): Promise<void> {
  await setQuotas(caller, { early: 2 ** 20, "early/": 2 ** 20, removed: 0 });
}

export async function finishQuotas(caller: Caller): Promise<void> {
  await setQuotas(caller, QUOTAS);
  await removeQuota(caller, bytesOf("removed"));
}

async function setQuotas(caller: Caller, limits: Record<string, number>): Promise<void> {
  for (const [prefix, limitBytes] of Object.entries(limits)) {
    await setQuota(caller, bytesOf(prefix), limitBytes);
  }
}

/** Asserts that the cluster has `QUOTAS`, with the use that follows from `pairs`, and enforces the exceeded one. */
export async function checkQuotas(caller: Caller, pairs: readonly ReadPair[]): Promise<void> {
  const usedBy = (prefix: string): number =>
    pairs.filter(({ key }) => key.startsWith(prefix)).reduce((sum, { key, value }) => sum + key.length + value.length + 96, 0);
  assert.deepEqual(
    (await listQuotas(caller))?.quotas.map(({ prefix, limitBytes, usedBytes }) => [textOf(prefix), limitBytes, usedBytes]),
    Object.entries(QUOTAS).map(([prefix, limitBytes]) => [prefix, limitBytes, usedBy(prefix)]),
  );
  await assert.rejects(caller.write(KV.put, { key: bytesOf("early/more") }), { code: "no-space" });
}

export async function addUsers(endpoint: string): Promise<void> {
  await callAuth(endpoint, "user/add", ROOT_USER);
  await callAuth(endpoint, "role/add", { name: ROLE.name });
  await callAuth(endpoint, "role/grant", ROLE);
  for (const role of ["root", ROLE.name]) {
    await callAuth(endpoint, "user/grant", { user: ROOT_USER.name, role });
  }
}
