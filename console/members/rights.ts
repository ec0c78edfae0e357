/** Which keys the page may change. It only decides what the page offers: the servers decide what is allowed. */
import { type Permission, Permission_Type } from "../../src/api/gen/etcd/auth_pb.ts";
import { type KeyName, nameOf } from "../parts/key-name.ts";
import { useMembers } from "./context.ts";

export type Rights = {
  /** Whether some key may be changed. */
  readonly mayWriteSome: boolean;
  mayWrite(name: KeyName): boolean;
  /** Whether every key that begins with `prefix` may be changed. */
  mayWriteAll(prefix: KeyName): boolean;
};

/** The keys in [from, end), as names. */
type Range = { readonly from: string; readonly end: string };

/** Sorts after every name, whose characters are bytes. */
const LAST = "\u0100";
const ALL_KEYS: Range = { from: "", end: LAST };

/** The rights of the page's user. They follow changes of users and roles. */
export function useRights(): Rights {
  const { isRoot, permissions } = useMembers().identity;
  const ranges = isRoot ? [ALL_KEYS] : changeableRanges(permissions);
  const meets = (wanted: Range): boolean => ranges.some((range) => overlapOf(range, wanted).length > 0);
  return {
    mayWriteSome: ranges.length > 0,
    mayWrite: (name) => meets({ from: name, end: `${name}\0` }),
    mayWriteAll: (prefix) => covers(ranges, { from: prefix, end: `${prefix}${LAST}` }),
  };
}

/** A change compares before it writes, so it needs both rights. */
function changeableRanges(permissions: readonly Permission[]): readonly Range[] {
  const readable = permissions.filter(({ permType }) => permType !== Permission_Type.WRITE).map(rangeOf);
  const writable = permissions.filter(({ permType }) => permType !== Permission_Type.READ).map(rangeOf);
  return writable.flatMap((one) => readable.flatMap((other) => overlapOf(one, other)));
}

function rangeOf({ key, rangeEnd }: Permission): Range {
  const [from, end] = [nameOf(key), nameOf(rangeEnd)];
  return { from, end: end === "" ? `${from}\0` : end === "\0" ? LAST : end };
}

function covers(ranges: readonly Range[], { from, end }: Range): boolean {
  const sorted = ranges.toSorted((a, b) => (a.from < b.from ? -1 : 1));
  return sorted.reduce((reached, range) => (range.from <= reached && range.end > reached ? range.end : reached), from) >= end;
}

/** One range, or none. */
function overlapOf(a: Range, b: Range): readonly Range[] {
  const from = a.from > b.from ? a.from : b.from;
  const end = a.end < b.end ? a.end : b.end;
  return from < end ? [{ from, end }] : [];
}
