/** The quotas of prefixes in the reference model. It keeps only what was set, and sums the pairs whenever it needs their use. */
import { PREFIX_QUOTAS_MAX } from "../../src/core/kv/limits.ts";
import type { Operation, Pair } from "../../src/core/kv/model.ts";
import { reserveAbove, weighWrites } from "./reserve.ts";
import { Refused } from "./rules.ts";
import { type Keys, nameOf, weightOf } from "./versions.ts";

export type Limit = { readonly prefix: Uint8Array; readonly limitBytes: number };
export type Quota = Limit & { readonly usedBytes: number };

export class PrefixQuotas {
  private readonly byName = new Map<string, Limit>();
  /** What each prefix held when its limit last changed. */
  private readonly heldBytes = new Map<string, number>();

  /** In the order of their prefixes. */
  get limits(): readonly Limit[] {
    return [...this.byName].sort(([a], [b]) => (a < b ? -1 : 1)).map(([, limit]) => limit);
  }

  /** Without a limit, it removes the quota. Returns whether anything has changed. */
  set(prefix: Uint8Array, limitBytes: number | undefined, pairs: readonly Pair[]): boolean {
    const name = nameOf(prefix);
    const before = this.byName.get(name)?.limitBytes;
    if (limitBytes === undefined) {
      this.byName.delete(name);
    } else if (this.byName.size === PREFIX_QUOTAS_MAX && !this.byName.has(name)) {
      throw new Refused("too-many-quotas");
    } else if (limitBytes !== before) {
      this.byName.set(name, { prefix, limitBytes });
      this.heldBytes.set(name, bytesUnder(prefix, pairs));
    }
    return limitBytes !== before;
  }

  /** Throws for the first quota that has no room for its part of `operations`. They are tried write by write, from the inside out. */
  check(operations: readonly Operation[], pairsNow: () => readonly Pair[]): void {
    const writes = operations.filter((one) => one.kind === "put" || one.kind === "deleteRange");
    const innerFirst = this.limits.toReversed();
    for (const { prefix, limitBytes } of writes.flatMap(({ key }) => innerFirst.filter((one) => beginsWith(key, one.prefix)))) {
      const pairs = pairsNow();
      const own = writes.filter(({ key }) => beginsWith(key, prefix));
      const { growth, eighths } = weighWrites(own, (key) => pairs.find((pair) => nameOf(pair.key) === nameOf(key)));
      const size = bytesUnder(prefix, pairs) + growth;
      const reserveFrom = eighths >= 7 ? Math.max(limitBytes, this.heldBytes.get(nameOf(prefix)) ?? 0) : limitBytes;
      if (growth > 0 && size > reserveFrom + (reserveAbove(reserveFrom) * eighths) / 8) {
        throw new Refused("prefix-full", limitBytes, size, prefix);
      }
    }
  }
}

export function withUse(limits: readonly Limit[], pairs: readonly Pair[]): readonly Quota[] {
  return limits.map(({ prefix, limitBytes }) => ({ prefix, limitBytes, usedBytes: bytesUnder(prefix, pairs) }));
}

export function beginsWith(key: Uint8Array, prefix: Uint8Array): boolean {
  return prefix.every((byte, at) => key[at] === byte);
}

/** All keys that begin with `prefix`. */
export function keysUnder(prefix: Uint8Array): Keys {
  const last = prefix.findLastIndex((byte) => byte < 0xff);
  return { key: prefix, rangeEnd: Uint8Array.of(...prefix.subarray(0, Math.max(0, last)), (prefix[last] ?? -1) + 1) };
}

function bytesUnder(prefix: Uint8Array, pairs: readonly Pair[]): number {
  return pairs.filter(({ key }) => beginsWith(key, prefix)).reduce((sum, { key, value }) => sum + weightOf(key, value), 0);
}
