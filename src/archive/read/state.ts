/** Builds the state at a revision from a base and the log after it. No server takes part, so no quota or request limit applies. */
import { createHash, randomUUID } from "node:crypto";
import { readSync } from "node:fs";
import { type FileHandle, open, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { EMPTY_BYTES, MalformedBytes } from "../../base/bytes.ts";
import { hasPrefix } from "../../base/compare-bytes.ts";
import { formatBytes } from "../../base/quantities.ts";
import { BoltReader } from "../../core/etcd-file/bolt-reader.ts";
import { type Load, readDatabase } from "../../core/etcd-file/import.ts";
import { EtcdFileRefused, writeVersion } from "../../core/etcd-file/records.ts";
import type { Access, KvStore } from "../../core/kv/kv-store.ts";
import { EMPTY_REVISION, type LeaseId, NO_LEASE, type Pair } from "../../core/kv/model.ts";
import { Store } from "../../core/kv/store.ts";
import { CliError, EXIT, fileFailure } from "../../terminal/errors.ts";
import type { Base } from "../format/bases.ts";
import type { Timeline } from "../format/catalog.ts";
import { UNKNOWN_TTL_SECONDS } from "../format/part.ts";
import { type ArchiveReader, blaming, Damage } from "./reader.ts";
import { BrokenLog, replay } from "./replay.ts";

/** Earlier versions are freed whenever this much was added. Each takes `VERSION_BYTES` beside its key and value. */
const HISTORY_BYTES_MAX = 4 * 2 ** 20;
const VERSION_BYTES = 64;
const ENDED_LEASES_MAX = 100_000;

export type Place = { readonly timeline: Timeline; readonly revision: number };

export type Keys = {
  /** It has no users yet. Each of its leases holds a key. */
  readonly store: KvStore;
  readonly base: Base;
  /** The revision and the users of the base's file. */
  readonly baseRevision: number;
  readonly users: Access;
  /** The leases whose time to live the archiver did not learn. */
  readonly guessedLeases: number;
};

/** The store of `readKeys`. */
export async function readState(archive: ArchiveReader, place: Place, prefix: Uint8Array = EMPTY_BYTES): Promise<KvStore> {
  return (await readKeys(archive, place, prefix)).store;
}

/**
 * The keys under `prefix` and their leases. Other keys and earlier versions take no memory. Rejects with a `CliError` that names the last
 * good revision.
 */
export async function readKeys(archive: ArchiveReader, place: Place, prefix: Uint8Array = EMPTY_BYTES): Promise<Keys> {
  const { timeline, revision } = place;
  const span = timeline.spans.find(({ first, last }) => first <= revision && revision <= last);
  const bases = span?.bases.filter((base) => base.last <= revision) ?? [];
  const damaged: Damage[] = [];
  let goodLast = (span?.first ?? revision) - 1;
  for (const base of bases.toReversed()) {
    try {
      const keys = await stateFrom(archive, base, place, prefix);
      for (const { message } of damaged) {
        archive.warn(`${message}. The base at revision ${base.last} serves instead.`);
      }
      return keys;
    } catch (error) {
      if (!(error instanceof Damage)) {
        throw error;
      }
      damaged.push(error);
      // If the log breaks before this base is complete, only an older one tells how far it is good.
      if (error instanceof BrokenLog && error.goodLast >= base.last) {
        goodLast = error.goodLast;
        break;
      }
    }
  }
  const message = [...new Set(damaged.map((one) => one.message))].join("; ") || `no base leads to revision ${revision}`;
  throw archive.refusal(new Damage(message, damaged[0]?.cause), timeline, goodLast);
}

/** Rejects with `Damage` if the base cannot be used. That is a BrokenLog if the log is at fault. */
export async function stateFrom(archive: ArchiveReader, base: Base, { timeline, revision }: Place, prefix: Uint8Array): Promise<Keys> {
  const load = Store.load();
  const baseTtls = new Map<LeaseId, number>();
  let ttls = new Map<LeaseId, number | undefined>();
  const last = { revision: 0, addedBytes: 0 };
  let pruneAt = ENDED_LEASES_MAX;
  const addVersion = (pair: Pair): void => {
    if (pair.modRevision > last.revision && last.addedBytes > HISTORY_BYTES_MAX) {
      load.forgetHistory(last.revision);
      last.addedBytes = 0;
    }
    if (hasPrefix(pair.key, prefix)) {
      load.addVersion(pair);
      last.revision = pair.modRevision;
      last.addedBytes += pair.key.length + pair.value.length + VERSION_BYTES;
    }
  };
  const { revision: from, users } = await readBase(archive, base, {
    addLease: (id, ttlSeconds) => void baseTtls.set(id, ttlSeconds),
    addVersion,
    get memoryBytes() {
      return load.memoryBytes;
    },
  });
  const onProgress = archive.progress("Replaying the log");
  for await (const { part, pairs } of replay(archive, { timeline, from, last: revision })) {
    for (const pair of pairs) {
      addVersion(pair);
      if (pair.lease !== NO_LEASE) {
        ttls.set(pair.lease, part.leases.get(pair.lease) ?? ttls.get(pair.lease) ?? baseTtls.get(pair.lease));
      }
    }
    // Most leases of the log have ended, of which it has no record.
    if (ttls.size > pruneAt) {
      const used = load.leasesOfKeys();
      ttls = new Map([...ttls].filter(([id]) => used.has(id)));
      pruneAt = 2 * ttls.size + ENDED_LEASES_MAX;
    }
    checkMemory(archive, load.memoryBytes);
    onProgress(part.last - from, revision - from);
  }
  const known = new Map([...baseTtls, ...[...ttls].map(([id, ttl]) => [id, ttl ?? UNKNOWN_TTL_SECONDS] as const)]);
  // The log does not show the end of a lease, so only a key proves that one is alive.
  load.addLeasesOfKeys(known);
  const { store } = load.finish({ revision, compactedRevision: revision === EMPTY_REVISION ? 0 : revision });
  const guessedLeases = [...ttls].filter(([id, ttl]) => ttl === undefined && store.leases.get(id) !== undefined).length;
  return { store, base, baseRevision: from, users, guessedLeases };
}

/** Rejects with `Damage`. */
export async function usersOf(archive: ArchiveReader, base: Base): Promise<Access> {
  return (await readBase(archive, base, { addLease: () => {}, addVersion: () => {}, memoryBytes: 0 })).users;
}

function checkMemory({ options: { memoryBytesMax } }: ArchiveReader, memoryBytes: number): void {
  if (memoryBytesMax !== undefined && memoryBytes > memoryBytesMax) {
    throw new CliError(`the keys need more than the ${formatBytes(memoryBytesMax)} of memory that a store can have here`, {
      exitCode: EXIT.io,
      hint: "a machine with more memory",
    });
  }
}

/** The pages of a base are read in any order, so it is unpacked into a file first. */
async function readBase(archive: ArchiveReader, base: Base, load: Load) {
  const file = await namelessFile();
  try {
    const onFetched = archive.progress("Fetching the base");
    let [pieces, bytes] = [0, 0];
    for await (const [{ count }, content] of archive.openPieces(base)) {
      await file.writeFile(content).catch(failScratch);
      bytes += content.length;
      onFetched(++pieces, count);
    }
    return await blaming(base.manifest, async () => {
      const bolt = await BoltReader.open(async (position, length) => {
        const page = Buffer.allocUnsafeSlow(length);
        return new Uint8Array(page.buffer, 0, readSync(file.fd, page, 0, length, position));
      }, bytes);
      const onRead = archive.progress("Reading the base");
      const { memoryBytesMax = Number.POSITIVE_INFINITY } = archive.options;
      const rest = await readDatabase(bolt, load, { memoryBytesMax, onLeaf: () => onRead(bolt.bytesRead, bytes) });
      if (rest.revision < base.first || rest.revision > base.last) {
        throw new MalformedBytes(`its snapshot is of revision ${rest.revision}`);
      }
      for (const warning of rest.warnings) {
        archive.warn(warning);
      }
      return rest;
    });
  } catch (error) {
    throw error instanceof EtcdFileRefused
      ? new CliError(`${base.manifest} cannot be loaded: ${error.message}`, { exitCode: EXIT.io, hint: error.remedy, cause: error })
      : error;
  } finally {
    await file.close();
  }
}

/** It will hold decrypted values. Without a name, it is gone however the process ends. */
async function namelessFile(): Promise<FileHandle> {
  const path = join(tmpdir(), `synod-base-${randomUUID()}`);
  const file = await open(path, "wx+", 0o600).catch(failScratch);
  await rm(path);
  return file;
}

function failScratch(cause: unknown): never {
  const hint = "the variable TMPDIR, with a directory that has room for a snapshot";
  throw fileFailure(`a base cannot be unpacked in ${tmpdir()}`, cause, hint);
}

/** Equal for two results of `readState` that have the same keys, with the same values, revisions, versions and leases. */
export function hashOfKeys(store: KvStore): string {
  const image = store.openHistoryImage();
  // A sum, because the order of the writes within a revision is not kept.
  let sum = 0n;
  for (const pair of image.versions()) {
    sum += pair === undefined ? 0n : createHash("sha256").update(writeVersion(pair)).digest().readBigUInt64LE();
  }
  image.close();
  return String(sum);
}
