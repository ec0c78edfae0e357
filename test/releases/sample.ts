/** A sample is the data that one earlier build wrote, with a record of what it was told to write: one compressed file in samples/. */
import { mkdirSync, readdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { brotliCompressSync, brotliDecompressSync } from "node:zlib";
import { ROOT } from "../support/processes.js";

const FOLDER = join(ROOT, "test/releases/samples");
const SUFFIX = ".json.br";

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
};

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

/** Leaves out the locks, which are sockets, and the ballast, which is megabytes of zeros. */
export function pack(commit: string, sample: Sample, folder: string): void {
  const files = readdirSync(folder, { recursive: true, encoding: "utf8" })
    .filter((path) => statSync(join(folder, path)).isFile() && !path.endsWith("ballast"))
    .map((path) => [path, textOf(readFileSync(join(folder, path)))]);
  writeFileSync(join(FOLDER, commit + SUFFIX), brotliCompressSync(JSON.stringify({ sample, files })));
}

/** Writes the sample's files into `folder`. */
export function unpack(commit: string, folder: string): Sample {
  const packed = brotliDecompressSync(readFileSync(join(FOLDER, commit + SUFFIX))).toString();
  const { sample, files } = JSON.parse(packed) as { sample: Sample; files: ReadonlyArray<readonly [string, string]> };
  for (const [path, content] of files) {
    mkdirSync(dirname(join(folder, path)), { recursive: true, mode: 0o700 });
    writeFileSync(join(folder, path), bytesOf(content), { mode: 0o600 });
  }
  return sample;
}
