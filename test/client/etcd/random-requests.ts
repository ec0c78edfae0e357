/**
 * Random requests of etcd's data API over few keys, so that they meet: valid ones mostly, and every kind of wrong one. Equal seeds give equal
 * requests. Leases live long enough that none ends by itself.
 */
import type { DescMessage, DescMethodUnary, MessageInitShape } from "@bufbuild/protobuf";
import {
  Compare_CompareResult,
  Compare_CompareTarget,
  type CompareSchema,
  type DeleteRangeRequestSchema,
  KV,
  Lease,
  type PutRequestSchema,
  RangeRequest_SortOrder,
  RangeRequest_SortTarget,
  type RangeRequestSchema,
  type RequestOpSchema,
  type TxnRequestSchema,
  WatchCreateRequest_FilterType,
  type WatchCreateRequestSchema,
} from "../../../src/api/gen/etcd/rpc_pb.ts";
import { nextChance, nextInt, type Prng } from "../../../src/base/prng.ts";
import { prefixEnd } from "../../../src/core/kv/model.ts";

/** The revisions that the store is known to have: others are drawn around these. */
export type Revisions = { readonly revision: number; readonly compacted: number };

type Of<T extends DescMessage> = MessageInitShape<T>;

/** One unary call. */
export type Request = { readonly method: DescMethodUnary; readonly request: Record<string, unknown> };

const text = (value: string): Uint8Array => new Uint8Array(Buffer.from(value, "latin1"));
const KEYS = ["a", "ab", "abc", "b", "b\0", "c/1", "c/2", "c/3", "\xfe", "\xff", "\xff\xff", "\0"].map(text);
const VALUES = ["", "x", "y", "\0\xff", "a longer value, to see that length does not matter"].map(text);
/** Two of them are beyond what a JavaScript number can hold. */
const LEASES = [1n, 2n, 77n, 7_587_862_094_143_283_713n, -5n];
const OPERATIONS_MAX = 128;

export function pick<T>(prng: Prng, from: readonly T[]): T {
  return from[nextInt(prng, 0, from.length)] as T;
}

export class RandomRequests {
  private readonly prng: Prng;

  constructor(prng: Prng) {
    this.prng = prng;
  }

  next(revisions: Revisions): Request {
    const dice = nextInt(this.prng, 0, 100);
    if (dice < 30) {
      return call(KV.method.put, this.put());
    }
    if (dice < 55) {
      return call(KV.method.range, this.range(revisions));
    }
    if (dice < 63) {
      return call(KV.method.deleteRange, this.deleteRange());
    }
    if (dice < 88) {
      return call(KV.method.txn, this.txn(revisions, 0));
    }
    return dice < 90 ? call(KV.method.compact, this.compact(revisions)) : this.lease();
  }

  watch({ revision }: Revisions): Of<typeof WatchCreateRequestSchema> {
    const { NOPUT, NODELETE } = WatchCreateRequest_FilterType;
    return {
      key: this.chance(0.05) ? text("") : this.key(),
      rangeEnd: this.end(),
      startRevision: this.chance(0.4) ? 0n : BigInt(nextInt(this.prng, Math.max(0, revision - 20), revision + 3)),
      filters: this.chance(0.8) ? [] : [pick(this.prng, [NOPUT, NODELETE])],
      prevKv: this.chance(0.5),
    };
  }

  private chance(probability: number): boolean {
    return nextChance(this.prng, probability);
  }

  key(): Uint8Array {
    return this.chance(0.01) ? text("") : pick(this.prng, KEYS);
  }

  end(): Uint8Array {
    const dice = nextInt(this.prng, 0, 10);
    if (dice < 5) {
      return text("");
    }
    return dice < 6 ? text("\0") : dice < 8 ? prefixEnd(pick(this.prng, KEYS)) : pick(this.prng, KEYS);
  }

  /** Around now, around the compaction, now by other names, or far in the future. */
  private revision({ revision, compacted }: Revisions): bigint {
    const around = (at: number): number => Math.max(0, at + nextInt(this.prng, -2, 3));
    return BigInt(
      pick(this.prng, [0, 0, 0, 0, -1, around(revision), around(compacted), nextInt(this.prng, compacted, revision + 1), 2 ** 40]),
    );
  }

  private bound({ revision }: Revisions): bigint {
    return this.chance(0.85) ? 0n : BigInt(nextInt(this.prng, Math.max(0, revision - 30), revision + 1));
  }

  /** In a transaction etcd takes a negative revision for a compacted one, elsewhere for the newest; here it is the newest everywhere. */
  private range(revisions: Revisions, isInTxn = false): Of<typeof RangeRequestSchema> {
    const { NONE, ASCEND, DESCEND } = RangeRequest_SortOrder;
    const { KEY, VERSION, CREATE, MOD, VALUE } = RangeRequest_SortTarget;
    const sortTarget = this.chance(0.6) ? KEY : pick(this.prng, [KEY, VERSION, CREATE, MOD, VALUE]);
    const revision = this.revision(revisions);
    return {
      key: this.key(),
      rangeEnd: this.end(),
      revision: isInTxn && revision < 0n ? 0n : revision,
      limit: this.chance(0.6) ? 0n : BigInt(nextInt(this.prng, 0, 6)),
      // With a target, no order and a limit, etcd cuts before it sorts.
      sortOrder: pick(this.prng, sortTarget === KEY ? [NONE, NONE, ASCEND, DESCEND] : [ASCEND, DESCEND]),
      sortTarget,
      serializable: this.chance(0.1),
      keysOnly: this.chance(0.1),
      countOnly: this.chance(0.1),
      minModRevision: this.bound(revisions),
      maxModRevision: this.bound(revisions),
      minCreateRevision: this.bound(revisions),
      maxCreateRevision: this.bound(revisions),
    };
  }

  /** In a transaction etcd 3.4 dies of a put that keeps the value or lease of a key that was deleted just before. */
  private put(isInTxn = false): Of<typeof PutRequestSchema> {
    const ignoreValue = !isInTxn && this.chance(0.05);
    const ignoreLease = !isInTxn && this.chance(0.05);
    return {
      key: this.key(),
      value: ignoreValue && this.chance(0.9) ? text("") : pick(this.prng, VALUES),
      lease: (ignoreLease && this.chance(0.9)) || this.chance(0.8) ? 0n : pick(this.prng, LEASES),
      prevKv: this.chance(0.2),
      ignoreValue,
      ignoreLease,
    };
  }

  private deleteRange(): Of<typeof DeleteRangeRequestSchema> {
    return { key: this.key(), rangeEnd: this.chance(0.6) ? text("") : this.end(), prevKv: this.chance(0.4) };
  }

  private compare({ revision }: Revisions): Of<typeof CompareSchema> {
    const { EQUAL, GREATER, LESS, NOT_EQUAL } = Compare_CompareResult;
    const { VERSION, CREATE, MOD, VALUE, LEASE } = Compare_CompareTarget;
    const at = BigInt(this.chance(0.3) ? 0 : nextInt(this.prng, Math.max(0, revision - 10), revision + 2));
    const forms: ReadonlyArray<Pick<Of<typeof CompareSchema>, "target" | "targetUnion">> = [
      { target: VERSION, targetUnion: { case: "version", value: BigInt(nextInt(this.prng, 0, 4)) } },
      { target: CREATE, targetUnion: { case: "createRevision", value: at } },
      { target: MOD, targetUnion: { case: "modRevision", value: at } },
      { target: VALUE, targetUnion: { case: "value", value: pick(this.prng, VALUES) } },
      { target: LEASE, targetUnion: { case: "lease", value: pick(this.prng, [0n, ...LEASES]) } },
      { target: pick(this.prng, [VERSION, CREATE, MOD, VALUE, LEASE]) },
    ];
    return {
      ...pick(this.prng, forms),
      result: pick(this.prng, [EQUAL, EQUAL, GREATER, LESS, NOT_EQUAL]),
      key: this.key(),
      rangeEnd: this.chance(0.85) ? text("") : this.end(),
    };
  }

  private operation(revisions: Revisions, depth: number): Of<typeof RequestOpSchema> {
    const dice = nextInt(this.prng, 0, 100);
    if (dice < 40) {
      return { request: { case: "requestPut", value: this.put(true) } };
    }
    if (dice < 70) {
      return { request: { case: "requestRange", value: this.range(revisions, true) } };
    }
    if (dice < 88 || depth > 2) {
      return { request: { case: "requestDeleteRange", value: this.deleteRange() } };
    }
    return dice < 98 ? { request: { case: "requestTxn", value: this.txn(revisions, depth + 1) } } : {};
  }

  private list<T>(make: () => T): T[] {
    const length = this.chance(0.005) ? nextInt(this.prng, OPERATIONS_MAX, OPERATIONS_MAX + 2) : nextInt(this.prng, 0, 4);
    return Array.from({ length }, make);
  }

  private txn(revisions: Revisions, depth: number): Of<typeof TxnRequestSchema> {
    return {
      compare: this.chance(0.3) ? [] : this.list(() => this.compare(revisions)).slice(0, 2),
      success: this.list(() => this.operation(revisions, depth)),
      failure: this.list(() => this.operation(revisions, depth)),
    };
  }

  /** Not to revision 0 or 1, before which there is nothing: etcd refuses the second one, Synod none of them. */
  private compact({ revision, compacted }: Revisions): { revision: bigint; physical: boolean } {
    const at = this.chance(0.2) ? pick(this.prng, [compacted, revision, revision + 1]) : nextInt(this.prng, compacted, revision + 1);
    return { revision: BigInt(Math.max(2, at)), physical: this.chance(0.3) };
  }

  private lease(): Request {
    const { leaseGrant, leaseRevoke, leaseTimeToLive, leaseLeases } = Lease.method;
    const ID = pick(this.prng, LEASES);
    const TTL = this.chance(0.05) ? pick(this.prng, [9_000_000_001n, 2n ** 62n]) : BigInt(nextInt(this.prng, 10_000, 20_000));
    const dice = nextInt(this.prng, 0, 10);
    if (dice < 5) {
      return call(leaseGrant, { ID, TTL });
    }
    if (dice < 7) {
      return call(leaseRevoke, { ID });
    }
    return dice < 9 ? call(leaseTimeToLive, { ID, keys: this.chance(0.7) }) : call(leaseLeases, {});
  }
}

export function call<I extends DescMessage>(method: DescMethodUnary<I>, request: MessageInitShape<I>): Request {
  return { method: method as unknown as DescMethodUnary, request: request as Record<string, unknown> };
}
