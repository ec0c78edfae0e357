/** Builds the state at a revision from a base and the log after it. No server takes part, so no quota or request limit applies. */
import { createHash, randomUUID } from "node:crypto";
import { readSync } from "node:fs";
import { type FileHandle, open, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { CliError, EXIT, reasonOf } from "#client";
import { EMPTY_BYTES, MalformedBytes } from "../../base/bytes.js";
import { BoltReader } from "../../etcd-file/bolt-reader.js";
import { type Load, readDatabase } from "../../etcd-file/import.js";
import { EtcdFileRefused, writeVersion } from "../../etcd-file/records.js";
import type { KvStore } from "../../kv/kv-store.js";
import { EMPTY_REVISION, type LeaseId, NO_LEASE, type Pair } from "../../kv/model.js";
import { Store } from "../../kv/store.js";
import type { Base, Timeline } from "../format/catalog.js";
import { UNKNOWN_TTL_SECONDS } from "../format/part.js";
import { type ArchiveReader, blaming, Damage, orDamage } from "./reader.js";
import { BrokenLog, replay } from "./replay.js";

export type Place = { readonly timeline: Timeline; readonly revision: number };

export function hasPrefix(key: Uint8Array, prefix: Uint8Array): boolean {
  return prefix.every((byte, at) => key[at] === byte);
}

/**
 * The keys under `prefix` and their leases, without history. Other keys take no memory. Users, and leases without keys, are as of the
 * base. Rejects with a `CliError` that names the last good revision.
 */
export async function readState(archive: ArchiveReader, place: Place, prefix: Uint8Array = EMPTY_BYTES): Promise<KvStore> {
  const { timeline, revision } = place;
  const span = timeline.spans.find(({ first, last }) => first <= revision && revision <= last);
  const bases = span?.bases.filter((base) => base.last <= revision) ?? [];
  const damaged: Damage[] = [];
  let goodLast = (span?.first ?? revision) - 1;
  for (const base of bases.toReversed()) {
    try {
      const store = await stateFrom(archive, base, place, prefix);
      for (const { message } of damaged) {
        archive.warn(`${message}. The base at revision ${base.last} serves instead, and users and roles are as of that.`);
      }
      return store;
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
export async function stateFrom(archive: ArchiveReader, base: Base, { timeline, revision }: Place, prefix: Uint8Array): Promise<KvStore> {
  const load = Store.load();
  const baseTtls = new Map<LeaseId, number>();
  const addVersion = (pair: Pair): void => (hasPrefix(pair.key, prefix) ? load.addVersion(pair) : undefined);
  const { revision: from, users } = await readBase(archive, base, {
    addLease: (id, ttlSeconds) => void baseTtls.set(id, ttlSeconds),
    addVersion,
    get memoryBytes() {
      return load.memoryBytes;
    },
  });
  const ttls = new Map(baseTtls);
  const onProgress = archive.progress("Replaying the log");
  for await (const { part, pairs } of replay(archive, { timeline, from, last: revision })) {
    for (const pair of pairs) {
      addVersion(pair);
      if (pair.lease !== NO_LEASE) {
        ttls.set(pair.lease, part.leases.get(pair.lease) ?? ttls.get(pair.lease) ?? UNKNOWN_TTL_SECONDS);
      }
    }
    onProgress(part.last - from, revision - from);
  }
  // Most leases of the log have ended, of which it has no record.
  load.addLeasesOfKeys(ttls);
  for (const [id, ttlSeconds] of baseTtls) {
    load.addLease(id, ttlSeconds);
  }
  const { store } = load.finish({ revision, compactedRevision: revision === EMPTY_REVISION ? 0 : revision });
  store.loadUsers(users);
  return store;
}

/** Whether users or roles changed between the base before a revision and the one after it. The log does not say when. */
export async function haveUsersChanged(archive: ArchiveReader, { timeline: { bases }, revision }: Place): Promise<boolean> {
  const around = [bases.findLast(({ last }) => last <= revision), bases.find(({ last }) => last > revision)];
  const manifests = await Promise.all(around.map((base) => base && orDamage(archive.check(base.manifest, "manifest"))));
  const headers = manifests.flatMap((one) => (one === undefined || one instanceof Damage ? [] : one.header));
  return new Set(headers.map(({ authRevision, hasAuth = false }) => `${authRevision} ${hasAuth}`)).size > 1;
}

/** The pages of a base are read in any order, so it is unpacked into a file first. */
async function readBase(archive: ArchiveReader, base: Base, load: Load) {
  const file = await namelessFile();
  try {
    const onFetched = archive.progress("Fetching the base");
    let [pieces, bytes] = [0, 0];
    for await (const { name, piece, count } of archive.pieces(base)) {
      const content = await archive.open(name, piece);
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
  throw new CliError(`a base cannot be unpacked in ${tmpdir()}: ${reasonOf(cause)}`, { exitCode: EXIT.io, hint, cause });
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
