/**
 * Random requests on keys, aimed at a store's present state so that most of them do something. Numbered keys lie in three folders, and
 * a few of them are hot. The short keys of `generate.ts` lie around them.
 */
import { EMPTY_BYTES } from "../../../../base/bytes.ts";
import { nextChance, nextInt, nextU32, type Prng, seedPrng } from "../../../../base/prng.ts";
import type { KvStore } from "../../kv-store.ts";
import {
  type Compare,
  type DeleteRangeOperation,
  FIRST_KEY,
  type LeaseId,
  leaseId,
  NO_LEASE,
  OPEN_END,
  type Operation,
  type PutOperation,
  prefixEnd,
  type RangeOperation,
  type RangeRequest,
  type TxnOperation,
} from "../../model.ts";
import { randomKey } from "../generate.ts";
import { bytes } from "../kit.ts";
import { maybe, pick, several } from "./draw.ts";

/** The last is longer than the prefix that a leaf of the index keeps. */
export const FOLDERS = ["a/", "b/", `c/${"x".repeat(70)}`] as const;
export type Folder = (typeof FOLDERS)[number];

export type Aim = {
  readonly prng: Prng;
  readonly store: KvStore;
  /** The number of keys that a folder can have. */
  readonly size: number;
  /** Where most keys of the request lie, so that a user with few rights gets through. */
  readonly folder: Folder;
  /** The chance that a range is wide. */
  readonly wideChance: number;
};

type Keys = { readonly key: Uint8Array; readonly rangeEnd?: Uint8Array };

export const HOT_KEYS = 24;
/** No log fills a prefix with this quota. */
export const AMPLE_QUOTA_BYTES = 2 ** 40;
const LEASES_A_FOLDER = 4;

const noisePrng = seedPrng(0);
/** Values are cut from these bytes. */
const NOISE = Uint8Array.from({ length: 8192 }, () => nextU32(noisePrng));

export const keyOf = (folder: Folder, number: number): Uint8Array => bytes(folder + String(number).padStart(5, "0"));

export const allOf = (folder: Folder): Required<Keys> => ({ key: bytes(folder), rangeEnd: prefixEnd(bytes(folder)) });

export const ALL_KEYS: Required<Keys> = { key: FIRST_KEY, rangeEnd: OPEN_END };

/** What is left of the hot keys when a list has passed `skipped` of them. */
export function hotKeysAfter(folder: Folder, skipped: number, isBackwards: boolean): RangeRequest {
  return isBackwards
    ? { key: keyOf(folder, 0), rangeEnd: keyOf(folder, HOT_KEYS - skipped), sortOrder: "descend" }
    : { key: keyOf(folder, skipped), rangeEnd: keyOf(folder, HOT_KEYS) };
}

export function drawNumber({ prng, size }: Aim): number {
  return nextInt(prng, 0, nextChance(prng, 0.5) ? HOT_KEYS : size);
}

export function drawKey(aim: Aim): Uint8Array {
  return nextChance(aim.prng, 0.07) ? randomKey(aim.prng) : keyOf(aim.folder, drawNumber(aim));
}

export function drawKeys(aim: Aim): Keys {
  const { prng, folder, size } = aim;
  const from = drawNumber(aim);
  const upTo = (most: number): Keys => ({ key: keyOf(folder, from), rangeEnd: keyOf(folder, from + nextInt(prng, 0, most)) });
  if (nextChance(prng, aim.wideChance)) {
    return pick(prng, [upTo(size), upTo(size), allOf(folder), ALL_KEYS, { key: randomKey(prng), rangeEnd: randomKey(prng, false) }]);
  }
  return nextChance(prng, 0.5) ? { key: drawKey(aim) } : upTo(8);
}

export function drawValue({ prng }: Aim): Uint8Array {
  const from = nextInt(prng, 0, 4096);
  return NOISE.subarray(from, from + nextInt(prng, 0, nextChance(prng, 0.02) ? 3000 : pick(prng, [3, 16, 100])));
}

/** The ids use all 64 bits. Each folder has its own, and the first of them is the busiest. */
export function leasesOf(folder: Folder): readonly LeaseId[] {
  const first = 1 + FOLDERS.indexOf(folder) * LEASES_A_FOLDER;
  return Array.from({ length: LEASES_A_FOLDER }, (_, at) => leaseId(BigInt(first + at) * 0x7123_4567_89ab_cdefn));
}

export function drawLease({ prng, folder }: Aim): LeaseId {
  const ids = leasesOf(nextChance(prng, 0.03) ? pick(prng, FOLDERS) : folder);
  return nextChance(prng, 0.01) ? NO_LEASE : pick(prng, nextChance(prng, 0.5) ? ids.slice(0, 1) : ids);
}

/** Mostly one that can be read, and sometimes one just outside the history. */
export function drawRevision({ prng, store }: Aim): number {
  const { revision, compactedRevision } = store;
  const back = Math.min(revision - compactedRevision, pick(prng, [3, 30, 100_000]));
  return nextChance(prng, 0.1)
    ? pick(prng, [compactedRevision, compactedRevision + 1, revision + 1])
    : revision - nextInt(prng, 0, back || 1);
}

export function drawPut(aim: Aim): PutOperation {
  const { prng } = aim;
  const put = { kind: "put", key: drawKey(aim), value: drawValue(aim) } as const;
  if (nextChance(prng, 0.4)) {
    return put;
  }
  const [ignoreValue, ignoreLease] = [nextChance(prng, 0.1), nextChance(prng, 0.1)];
  const lease = drawLease(aim);
  const hasLease = nextChance(prng, ignoreLease || aim.store.leases.get(lease) === undefined ? 0.05 : 0.7);
  const value = ignoreValue && nextChance(prng, 0.9) ? EMPTY_BYTES : put.value;
  return { ...put, value, prevKv: nextChance(prng, 0.3), ignoreValue, ignoreLease, lease: hasLease ? lease : NO_LEASE };
}

export function drawDelete(aim: Aim): DeleteRangeOperation {
  return { kind: "deleteRange", ...drawKeys({ ...aim, wideChance: aim.wideChance / 8 }), prevKv: nextChance(aim.prng, 0.3) };
}

export function drawRange(aim: Aim): RangeOperation {
  const { prng } = aim;
  const filter = pick(prng, ["minModRevision", "maxModRevision", "minCreateRevision", "maxCreateRevision"]);
  return {
    kind: "range",
    ...drawKeys(aim),
    ...maybe(prng, 0.4, { revision: drawRevision(aim) }),
    ...maybe(prng, 0.3, { limit: nextInt(prng, 0, 6) }),
    ...maybe(prng, 0.1, { countOnly: true }),
    ...maybe(prng, 0.2, { keysOnly: true }),
    ...maybe(prng, 0.4, { sortOrder: pick(prng, ["none", "ascend", "descend"] as const) }),
    ...maybe(prng, 0.3, { sortTarget: pick(prng, ["key", "version", "create", "mod", "value"] as const) }),
    ...maybe(prng, 0.2, { [filter]: drawRevision(aim) }),
  };
}

function drawCompare(aim: Aim): Compare {
  const { prng } = aim;
  const compare = { ...drawKeys(aim), result: pick(prng, ["equal", "greater", "less", "not-equal"] as const) };
  const target = pick(prng, ["version", "create", "mod", "lease", "value"] as const);
  if (target === "value") {
    return { ...compare, target, operand: drawValue(aim) };
  }
  return { ...compare, target, operand: target === "lease" ? drawLease(aim) : BigInt(pick(prng, [0, 1, 2, drawRevision(aim)])) };
}

/** `draws` give its operations. Transactions are nested at most `depth` deep in it. */
export function drawTxn(aim: Aim, draws: readonly ((aim: Aim) => Operation)[], depth = 2): TxnOperation {
  const { prng } = aim;
  const operation = (): Operation => (depth > 0 && nextChance(prng, 0.15) ? drawTxn(aim, draws, depth - 1) : pick(prng, draws)(aim));
  const compares = several(prng, 0, 2, () => drawCompare(aim));
  return { kind: "txn", compares, success: several(prng, 0, 4, operation), failure: several(prng, 0, 3, operation) };
}
