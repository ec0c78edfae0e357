/** Random log records for the tests of codecs and of storage: any value the types allow, not only those a replica would write. */
import { hashBytes } from "../../base/hash64.ts";
import { LEVEL_MAX } from "../../base/levels.ts";
import { nextInt, nextU32, type Prng } from "../../base/prng.ts";
import { randomBytes } from "../../base/testing/mutation.ts";
import { ballot } from "../terms/ballot.ts";
import { clusterId, diskId, replicaId, type Slot, slot } from "../terms/ids.ts";
import type { SnapshotMeta } from "../terms/message.ts";
import type { WalRecord } from "../terms/record.ts";
import { randomBatch, randomConfiguration } from "./random-message.ts";

export const RECORD_KINDS: ReadonlyArray<WalRecord["kind"]> = [
  "boot",
  "identity",
  "promise",
  "accept",
  "learn",
  "decided",
  "snapshot",
  "snapshotInstalled",
  "trim",
  "quarantine",
  "pin",
];

const randomSlot = (prng: Prng): Slot => slot(nextInt(prng, 0, 2) === 0 ? nextInt(prng, 0, 300) : nextU32(prng) * 2 ** 20);
const randomBallot = (prng: Prng) => ballot(nextU32(prng), nextInt(prng, 0, 100));
const random64 = (prng: Prng): bigint => (BigInt(nextU32(prng)) << 32n) | BigInt(nextU32(prng));

export function randomSnapshotMeta(prng: Prng): SnapshotMeta {
  return {
    index: randomSlot(prng),
    chain: hashBytes(randomBytes(prng, 8)),
    stateHash: hashBytes(randomBytes(prng, 8)),
    configuration: randomConfiguration(prng),
    chunks: nextInt(prng, 0, 1000),
    bytes: nextU32(prng),
    hash: hashBytes(randomBytes(prng, 8)),
  };
}

export function randomRecord(prng: Prng, kind: WalRecord["kind"]): WalRecord {
  switch (kind) {
    case "boot":
      return { kind, diskId: diskId(nextU32(prng).toString(16).padStart(32, "7")), boot: nextInt(prng, 0, 1e6), start: nextU32(prng) };
    case "identity":
      return {
        kind,
        clusterId: clusterId(random64(prng)),
        lineage: { number: nextInt(prng, 0, 9), random: random64(prng) },
        replica: replicaId(nextInt(prng, 0, 200)),
        configuration: randomConfiguration(prng),
      };
    case "promise":
      return { kind, ballot: randomBallot(prng) };
    case "accept":
      return { kind, ballot: randomBallot(prng), slot: randomSlot(prng), batch: randomBatch(prng) };
    case "learn":
      return { kind, slot: randomSlot(prng), batch: randomBatch(prng) };
    case "decided":
      return { kind, slot: randomSlot(prng) };
    case "pin":
      return { kind, level: LEVEL_MAX };
    case "quarantine":
      return { kind, slot: randomSlot(prng), cause: (["state", "past", "log"] as const)[nextInt(prng, 0, 3)] ?? "state" };
    case "snapshot":
    case "snapshotInstalled":
      return { kind, meta: randomSnapshotMeta(prng) };
    case "trim":
      return { kind, slot: randomSlot(prng), chain: hashBytes(randomBytes(prng, 8)), configuration: randomConfiguration(prng) };
  }
}
