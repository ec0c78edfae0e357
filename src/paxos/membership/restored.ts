/**
 * A restored founder: a disk that holds a snapshot, and no identity yet (PROTOCOL §4.8). The chain of that snapshot is a fingerprint of its
 * state. Such a disk must never join a cluster, nor found one with a disk that holds anything else.
 */
import { present } from "../../base/assert.ts";
import { chainHash, type Hash64 } from "../../base/hash64.ts";
import { LEVEL_SERVING } from "../../base/levels.ts";
import { configurationBatch } from "../terms/batch.ts";
import { type Configuration, FOUNDING_EPOCH, genesisConfiguration } from "../terms/configuration.ts";
import { type Address, type DiskId, SLOT_ZERO, slotAfter, UNASSIGNED } from "../terms/ids.ts";
import type { Genesis } from "../terms/message.ts";
import type { Durable, WalRecord } from "../terms/record.ts";
import type { ReplicaState } from "../terms/state.ts";

/** The epochs of a restored cluster's Genesis. It follows the configuration in the snapshots, which only names the founders. */
export const AFTER_SNAPSHOT = { epoch: FOUNDING_EPOCH + 1, prevEpoch: FOUNDING_EPOCH } as const;

/** The entry of a founder whose list names only itself. Without a label, it stands for a restore that was given no list. */
const ALONE = { label: { name: "", clientAddress: "" } };

/**
 * The configuration in a restored snapshot: the addresses of the founders, and the one disk that is known. No ballot is held under it.
 * The cluster's level is that of the Genesis that follows. The restore raises the snapshot's level if its state needs a higher one.
 */
export function foundersConfiguration(list: readonly Address[], own: Address, diskId: DiskId, isListed = false): Configuration {
  const first = genesisConfiguration(list.map((address) => ({ address, diskId })));
  const roster = first.roster.map((entry) =>
    entry.address === own ? { ...entry, ...(isListed && list.length === 1 && ALONE) } : { ...entry, diskId: null },
  );
  const { replica } = present(
    roster.find(({ address }) => address === own),
    "the initial members include this server",
  );
  return { ...first, roster, voters: [replica], tieBreak: replica, level: LEVEL_SERVING };
}

/** The fingerprint of a restored founder's state; undefined for an empty disk, and for a member's. */
export function fingerprintOf({ replica, trimmed, trimmedChain }: Durable): Hash64 | undefined {
  return replica === UNASSIGNED && trimmed > SLOT_ZERO ? trimmedChain : undefined;
}

/** Builds that know no jump announce the chain itself. They would found without the jump, so a disk that jumps announces another hash. */
export function jumpingFingerprint(chain: Hash64): Hash64 {
  return chainHash(chain, chain);
}

/** The fingerprint that our Hello carries, and that the other founders must have too. */
export function announcedFingerprint({ durable, options }: ReplicaState): Hash64 | undefined {
  const chain = fingerprintOf(durable);
  return chain !== undefined && options.jump !== undefined ? jumpingFingerprint(chain) : chain;
}

/**
 * What a disk writes together with its identity. For a restored one, Genesis is the first entry after the snapshot, and the jump is the
 * second. So no member ever holds the cluster's identity and the old revision.
 */
export function genesisRecords(
  { durable, options }: ReplicaState,
  { configuration, lineage }: Pick<Genesis, "configuration" | "lineage">,
): readonly WalRecord[] {
  if (fingerprintOf(durable) === undefined) {
    return [];
  }
  const genesis = { kind: "learn", slot: slotAfter(durable.trimmed), batch: configurationBatch(configuration) } as const;
  const jump = options.jump?.batchOf(lineage.random);
  return jump === undefined ? [genesis] : [genesis, { kind: "learn", slot: slotAfter(genesis.slot), batch: jump }];
}
