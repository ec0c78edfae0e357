/**
 * A restored founder: a disk that holds a snapshot, and no identity yet (PROTOCOL §4.8). The chain of that snapshot is a fingerprint of its
 * state. Such a disk must never join a cluster, nor found one with a disk that holds anything else.
 */
import { present } from "../../base/assert.js";
import type { Hash64 } from "../../base/hash64.js";
import { ORIGIN_LEVEL } from "../../base/levels.js";
import { configurationBatch } from "../terms/batch.js";
import { type Configuration, FOUNDING_EPOCH, genesisConfiguration } from "../terms/configuration.js";
import { type Address, type DiskId, SLOT_ZERO, slotAfter, UNASSIGNED } from "../terms/ids.js";
import type { Durable, WalRecord } from "../terms/record.js";

/** The epochs of a restored cluster's Genesis. It follows the configuration in the snapshots, which only names the founders. */
export const AFTER_SNAPSHOT = { epoch: FOUNDING_EPOCH + 1, prevEpoch: FOUNDING_EPOCH } as const;

/** The entry of a founder whose list names only itself. Without a label, it stands for a restore that was given no list. */
const ALONE = { label: { name: "", clientAddress: "" } };

/** The configuration in a restored snapshot: the addresses of the founders, and the one disk that is known. No ballot is held under it. */
export function foundersConfiguration(list: readonly Address[], own: Address, diskId: DiskId, isListed = false): Configuration {
  const first = genesisConfiguration(list.map((address) => ({ address, diskId })));
  const roster = first.roster.map((entry) =>
    entry.address === own ? { ...entry, ...(isListed && list.length === 1 && ALONE) } : { ...entry, diskId: null },
  );
  const { replica } = present(
    roster.find(({ address }) => address === own),
    "the founders include this server",
  );
  return { ...first, roster, voters: [replica], tieBreak: replica, level: ORIGIN_LEVEL };
}

/** The fingerprint of a restored founder's state; undefined for an empty disk, and for a member's. */
export function fingerprintOf({ replica, trimmed, trimmedChain }: Durable): Hash64 | undefined {
  return replica === UNASSIGNED && trimmed > SLOT_ZERO ? trimmedChain : undefined;
}

/** What a disk writes together with its identity. For a restored one, Genesis is the first entry after the snapshot. */
export function genesisRecords(durable: Durable, configuration: Configuration): readonly WalRecord[] {
  return fingerprintOf(durable) === undefined
    ? []
    : [{ kind: "learn", slot: slotAfter(durable.trimmed), batch: configurationBatch(configuration) }];
}
