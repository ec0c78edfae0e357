/**
 * Connects backup, restore and forced recovery to this machine's files and randomness, for the command line. It must never start a server.
 */
import { NodeClock } from "../adapters/node-clock.js";
import { NodeFileSystem } from "../adapters/node-file-system.js";
import { NodeRandom } from "../adapters/node-random.js";
import { ByteReader } from "../base/bytes.js";
import { hash64, lowWord } from "../base/hash64.js";
import type { BackupPart } from "../gen/admin_pb.js";
import {
  aboutBackup,
  BackupBroken,
  type BackupParts,
  type OpenedBackup,
  openBackup,
  restoreBackup,
  writeBackup,
} from "../offline/backup-file.js";
import { type OpenOptions, statusOfEtcdSnapshot } from "../offline/etcd-snapshot.js";
import { prepareRecovery, type Recovery, type Tools } from "../offline/forced-recovery.js";
import { recoveryReport } from "../offline/recovery-report.js";
import { type FounderOptions, type RestoredFounder, restoreFounder } from "../offline/restored-founder.js";
import type { RevisionSkip } from "../offline/revision-skip.js";
import { readConfiguration } from "../paxos/terms/configuration.js";
import { address as addressOf, formatClusterId, slot as slotOf } from "../paxos/terms/ids.js";
import { machineMemoryBytes } from "./config/machine-memory.js";

function tools(): Tools {
  return { fileSystem: new NodeFileSystem(), clock: new NodeClock(), random: new NodeRandom() };
}

/** A planned recovery, with the report that the operator sees before confirming it. */
export type PreparedRecovery = Pick<Recovery, "carryOut" | "release"> & {
  readonly report: readonly string[];
  readonly replica: number;
  /** The number of the lineage that it begins. */
  readonly lineage: number;
};

/** Paths are absolute. Rejects with a StorageFailure or RecoveryRefused. */
export async function prepare(from: readonly string[], to: string, address: string): Promise<PreparedRecovery> {
  const recovery = await prepareRecovery({ ...tools(), from, to, address: addressOf(address) });
  return {
    report: recoveryReport(recovery, to, address),
    replica: recovery.replica,
    lineage: recovery.lineage.number + 1,
    carryOut: () => recovery.carryOut(),
    release: () => recovery.release(),
  };
}

/** A summary of a backup, for the operator. */
export type BackupFacts = {
  readonly kind: OpenedBackup["kind"];
  readonly slot: number;
  readonly revision: number;
  readonly keys: number;
  /** The size of keys, values and history. */
  readonly dataBytes: number;
  readonly sessions: number;
  readonly leases: number;
  readonly users: number;
  /** The size of the file, without its table. */
  readonly bytes: number;
  readonly stateHash: string;
  /** Paxos addresses of the members at that time. */
  readonly members: readonly string[];
  readonly warnings: readonly string[];
};

/** Writes the parts that a server sends to a new file; resolves with the slot, and the bytes in it. Rejects with a StorageFailure or BackupBroken. */
export async function saveBackup(
  path: string,
  parts: AsyncIterable<BackupPart>,
): Promise<{ readonly slot: number; readonly bytes: number }> {
  const { index, bytes } = await writeBackup(tools().fileSystem, path, understood(parts));
  return { slot: index, bytes };
}

async function* understood(parts: AsyncIterable<BackupPart>): AsyncIterable<BackupParts> {
  for await (const { part } of parts) {
    switch (part.case) {
      case "head": {
        const { slot, chain, stateHash, configuration } = part.value;
        const base = {
          index: slotOf(Number(slot)),
          chain: hash64(chain),
          stateHash: hash64(stateHash),
          configuration: readConfiguration(new ByteReader(configuration)),
        };
        yield { kind: "head", base };
        break;
      }
      case "chunk":
        yield { kind: "chunk", bytes: part.value };
        break;
      case "end":
        yield { kind: "end", chunks: Number(part.value.chunks), bytes: Number(part.value.bytes), hash: hash64(part.value.hash) };
        break;
      default:
        throw new BackupBroken("The server sent a part that this version does not know.");
    }
  }
}

/** Reads and verifies a whole backup of either store. Rejects with a StorageFailure. */
export async function inspectBackup(path: string, options: OpenOptions = {}): Promise<BackupFacts> {
  return factsOf(await openBackup(tools().fileSystem, path, { memoryBytesMax: machineMemoryBytes(), ...options }));
}

/** `inspectBackup` with a hash of 32 bits: etcd's for a file in its format, and otherwise half of the state hash. */
export async function inspectSnapshot(path: string, options: OpenOptions): Promise<BackupFacts & { readonly hash: number }> {
  const facts = await inspectBackup(path, options);
  if (facts.kind === "synod") {
    return { ...facts, hash: lowWord(hash64(facts.stateHash)) >>> 0 };
  }
  return { ...facts, ...(await aboutBackup(path, () => statusOfEtcdSnapshot(tools().fileSystem, path))) };
}

/** Makes the first data directory of a new cluster. Rejects with a StorageFailure. */
export async function restore(
  path: string,
  to: string,
  address: string,
  options: OpenOptions = {},
): Promise<BackupFacts & { readonly clusterId: string; readonly skip: RevisionSkip }> {
  const memoryBytesMax = machineMemoryBytes();
  const restored = await restoreBackup({ ...tools(), memoryBytesMax, ...options, path, to, address: addressOf(address) });
  return { ...factsOf(restored), clusterId: formatClusterId(restored.clusterId), skip: restored.skip };
}

/** Makes the data directory of one founder of a new cluster. Rejects with a StorageFailure. */
export function restoreAsFounder(
  options: Omit<FounderOptions, keyof Tools | "address" | "founders"> & { readonly address: string; readonly founders: readonly string[] },
): Promise<RestoredFounder> {
  const members = { address: addressOf(options.address), founders: options.founders.map(addressOf) };
  return restoreFounder({ ...tools(), memoryBytesMax: machineMemoryBytes(), ...options, ...members });
}

export function factsOf({ kind, store, hash, meta, bytes, warnings }: OpenedBackup): BackupFacts {
  const { revision, keys, dataBytes, sessions } = store.stats();
  const members = meta?.configuration.roster.map(({ address }) => String(address)) ?? [];
  const counts = { keys, dataBytes, sessions, leases: store.leases.size, users: store.auth.users.size };
  return { kind, slot: store.appliedSlot, revision, ...counts, bytes: meta?.bytes ?? bytes, stateHash: hash, members, warnings };
}
