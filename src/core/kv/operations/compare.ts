/**
 * The compares of transactions. Each is a question about the state at one revision; an absent key counts as zeros, but
 * satisfies no compare of values, "not equal" included. Never changes anything.
 */
import { compareBytes } from "../../../base/bytes.ts";
import { IndexCursor } from "../index/index-cursor.ts";
import type { Compare, CompareResult } from "../model.ts";
import type { Mvcc } from "../versions/mvcc.ts";
import { NO_ROW, type Row } from "../versions/versions.ts";
import type { Budget, Sliced } from "./budget.ts";

/** The work of visiting one key of a range, and the bytes of a value that take a unit more to compare. */
const KEY_UNITS = 0.3;
const COMPARED_BYTES_A_UNIT = 1024;

function satisfies(result: CompareResult, order: number): boolean {
  switch (result) {
    case "equal":
      return order === 0;
    case "not-equal":
      return order !== 0;
    case "greater":
      return order > 0;
    case "less":
      return order < 0;
  }
}

/** The compared number of a version, or 0 for NO_ROW. */
function fieldOf(mvcc: Mvcc, row: Row, target: "version" | "create" | "mod" | "lease"): number | bigint {
  if (row === NO_ROW) {
    return 0;
  }
  switch (target) {
    case "version":
      return mvcc.versions.versionOf(row);
    case "create":
      return mvcc.versions.createRevisionOf(row);
    case "mod":
      return mvcc.versions.revisionOf(row);
    case "lease":
      return mvcc.versions.leaseOf(row);
  }
}

/** Whether one version (NO_ROW: an absent key) satisfies the compare. */
function holdsFor(mvcc: Mvcc, row: Row, compare: Compare): boolean {
  if (compare.target === "value") {
    if (row === NO_ROW) {
      return false;
    }
    mvcc.versions.open(row);
    const { bytes, keyFrom, keyLength, valueLength } = mvcc.versions;
    const valueFrom = keyFrom + keyLength;
    return satisfies(compare.result, compareBytes(bytes.subarray(valueFrom, valueFrom + valueLength), compare.operand));
  }
  const field = fieldOf(mvcc, row, compare.target);
  // An operand that a number cannot hold exactly is beyond every revision and version, rounded or not.
  const operand = typeof field === "number" ? Number(compare.operand) : compare.operand;
  return satisfies(compare.result, field === operand ? 0 : field > operand ? 1 : -1);
}

/** Whether every key of the compare's range satisfies it at revision `at`; a range without keys is like one absent key. */
function* holdsForRange(mvcc: Mvcc, compare: Compare, at: number, budget: Budget): Sliced<boolean> {
  const keyUnits = KEY_UNITS + (compare.target === "value" ? compare.operand.length / COMPARED_BYTES_A_UNIT : 0);
  const cursor = new IndexCursor(mvcc.index, compare.key, compare.rangeEnd);
  cursor.resume();
  let any = false;
  for (let newest = cursor.nextAt(at, budget); newest !== NO_ROW; newest = cursor.nextAt(at, budget)) {
    const row = mvcc.existingAt(newest, at);
    if (row !== NO_ROW) {
      any = true;
      if (!holdsFor(mvcc, row, compare)) {
        return false;
      }
    }
    budget.left -= keyUnits;
    if (budget.left <= 0) {
      cursor.park(mvcc.versions.keyOf(newest));
      yield;
      cursor.resume();
    }
  }
  return any || holdsFor(mvcc, NO_ROW, compare);
}

/** Whether all compares of single keys hold at revision `at`. */
export function keysHold(mvcc: Mvcc, compares: readonly Compare[], at: number, budget: Budget): boolean {
  for (const compare of compares) {
    budget.left--;
    if (compare.rangeEnd === undefined && !holdsFor(mvcc, mvcc.readKey(compare.key, at), compare)) {
      return false;
    }
  }
  return true;
}

/** Whether all compares of ranges hold at revision `at`. */
export function* rangesHold(mvcc: Mvcc, compares: readonly Compare[], at: number, budget: Budget): Sliced<boolean> {
  for (const compare of compares) {
    if (compare.rangeEnd !== undefined && !(yield* holdsForRange(mvcc, compare, at, budget))) {
      return false;
    }
  }
  return true;
}
