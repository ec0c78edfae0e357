/** The reserve above the quota, for the reference model. */
import { NO_LEASE, type Operation, type Pair, type PutRequest } from "../../src/core/kv/model.ts";
import { nameOf, weightOf } from "./versions.ts";

type Content = Pick<Pair, "key" | "value">;

export function reserveAbove(quotaBytes: number): number {
  return quotaBytes <= 65_536 ? quotaBytes : quotaBytes <= 8 * 65_536 ? 65_536 : quotaBytes / 8;
}

function isOfHolder({ key, value, lease = NO_LEASE }: PutRequest): boolean {
  const pattern = new RegExp(`(^|/)0*(${lease.toString(16)}|${BigInt.asUintN(64, lease).toString(16)})$`);
  return lease !== NO_LEASE && value.length <= 256 && pattern.test(Array.from(key, (byte) => String.fromCharCode(byte)).join(""));
}

/** Compares the single keys that `operations` write, before and after. Returns their growth, and the eighths of the reserve that it may use. */
export function weighWrites(operations: readonly Operation[], read: (key: Uint8Array) => Content | undefined) {
  const writes = operations.filter((one) => one.kind === "put" || (one.kind === "deleteRange" && one.rangeEnd === undefined));
  const changes = writes
    .filter((one) => one.kind !== "txn")
    .filter((one, at, all) => at === all.findLastIndex(({ key }) => nameOf(key) === nameOf(one.key)))
    .map((one) => ({
      before: read(one.key),
      after: one.kind !== "put" ? undefined : one.ignoreValue === true ? read(one.key) : one,
      isHolder: one.kind === "put" && isOfHolder(one),
    }));
  const gain = (some: typeof changes, measure: (pair: Content) => number): number =>
    some.reduce((sum, { before, after }) => sum + (after ? measure(after) : 0) - (before ? measure(before) : 0), 0);
  const weight = ({ key, value }: Content): number => weightOf(key, value);
  const growth = gain(changes, weight);
  const others = changes.filter(({ isHolder }) => !isHolder);
  const deleted = others.filter(({ before, after }) => before && !after).length;
  if (gain(others, () => 1) > 0 || (deleted === 0 && gain(others, weight) > 0)) {
    return { growth, eighths: 0 };
  }
  if (gain(others, weight) > 64 * deleted || gain(others, ({ value }) => value.length) > 8 * deleted) {
    return { growth, eighths: 4 };
  }
  return { growth, eighths: growth > gain(others, weight) ? 7 : 8 };
}
