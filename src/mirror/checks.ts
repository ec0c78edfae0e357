/** The comparisons of an exact mirror's two stores. Each throws its stop. */
import { FENCE_ID } from "../base/fence.ts";
import { counted } from "../base/quantities.ts";
import { hasCode } from "../client/checks.ts";
import { KV } from "../client/wire/etcd.ts";
import { FIRST_KEY, idOf } from "../client/wire/keys.ts";
import { listQuotas } from "../connect/quotas.ts";
import { ALARM_TYPES, Roles, Upkeep, Users } from "../connect/wire.ts";
import { UNKNOWN_USERS } from "../follow/cluster.ts";
import { printable, textOf } from "../terminal/output/text.ts";
import { differenceOf, paired } from "./differences.ts";
import { itemsOf } from "./inventory.ts";
import { type Mirror, pause } from "./mirror.ts";
import { isSameCluster } from "./same-cluster.ts";
import type { Side } from "./side.ts";
import { stop } from "./stops.ts";

/** A paced comparison rests after this many keys, so it reads at most 10,000 a second. */
const REST = { keys: 200, ms: 20 };

/** The target must take writes. */
export async function checkAlarms({ target }: Mirror): Promise<void> {
  const [first] = (await target.read(Upkeep.alarm, {})).alarms;
  if (first?.memberID === FENCE_ID) {
    throw stop("target-fenced", "the target is fenced, or it is the fenced source itself");
  }
  if (first !== undefined) {
    const name = ALARM_TYPES[first.alarm];
    throw stop(name === "NOSPACE" ? "target-full" : "refused", `the target has the alarm ${name}`);
  }
}

/** One old member among the target's addresses would get the mirror's writes after a failover. */
export async function checkApart({ source, target }: Mirror): Promise<void> {
  for (const side of [source, target]) {
    const headers = await Promise.all(side.caller.endpoints.map((address) => side.headerAt(address, { waitsForDns: true })));
    if (new Set(headers.flatMap((header) => header?.clusterId || [])).size > 1) {
      throw stop("same-store", `the addresses of the ${side.name} lead to more than one cluster`);
    }
  }
  if (await target.insist((caller) => isSameCluster(source, caller))) {
    throw stop("same-store", "the target is the source");
  }
}

/** Compares all keys at `revision`, and gives their number. Undefined if a store has compacted that revision. */
export async function compareKeys(mirror: Mirror, revision: number, isPaced: boolean): Promise<number | undefined> {
  const { source, target, status, clock } = mirror;
  let keys = 0;
  try {
    for await (const [key, ours, theirs] of paired(itemsOf(source, "", revision), itemsOf(target, "", revision))) {
      const text = ours && theirs ? differenceOf(ours, theirs, false, "in the target") : `only in the ${ours ? "source" : "target"}`;
      if (text !== undefined) {
        throw stop("not-a-copy", `at revision ${revision}, key ${printable(textOf(Buffer.from(key, "latin1")))}: ${text}`);
      }
      if (++keys % REST.keys === 0 && isPaced) {
        await pause(REST.ms, mirror);
      }
    }
  } catch (error) {
    if (error instanceof Error && hasCode(error.cause, "compacted")) {
      return undefined;
    }
    throw error;
  }
  status.comparedMs = clock.wallMs();
  return keys;
}

/** Returns a check that the users and quotas of both stores are still those of now. No call tells a password's hash, so none can be copied. */
export async function pinUsers({ source, target, note }: Mirror): Promise<(side: Side) => Promise<void>> {
  const versionOf = async (side: Side): Promise<number> => (await side.atOneServer((server) => server.users())).version;
  const pinned = { source: await versionOf(source), target: await versionOf(target) };
  const isKnown = pinned.source !== UNKNOWN_USERS && pinned.target !== UNKNOWN_USERS;
  if (!isKnown) {
    note("Warning: etcd 3.4 does not tell whether users or roles have changed. Change none between the snapshot and the switch.");
  }
  const [ours = [], theirs] = await Promise.all([quotasOf(source), quotasOf(target)]);
  const hasOtherQuotas = theirs !== undefined && ours.join() !== theirs.join();
  if ((isKnown && pinned.source !== pinned.target) || hasOtherQuotas || (await rightsOf(source)) !== (await rightsOf(target))) {
    throw stop("users-changed", "the target has other users, roles or quotas than the source");
  }
  if (theirs === undefined && ours.length > 0) {
    note(`Warning: the target knows no quotas of prefixes, and ignores the ${counted(ours.length, "quota")} of the source.`);
  }
  return async (side) => {
    if ((await versionOf(side)) !== pinned[side.name]) {
      throw stop("users-changed", `the users, roles or quotas of the ${side.name} have changed`);
    }
  };
}

/** Each prefix with its limit. Undefined for a store that knows no quotas. */
async function quotasOf(side: Side): Promise<readonly string[] | undefined> {
  return (await side.insist(listQuotas))?.quotas.map(({ prefix, limitBytes }) => `${prefix.toHex()} ${limitBytes}`);
}

/** All users with their roles, and all roles with their permissions. Equal counts of changes do not make those equal. */
async function rightsOf(side: Side): Promise<string> {
  const [{ users }, { roles }] = await Promise.all([side.read(Users.list, {}), side.read(Roles.list, {})]);
  const permissionsOf = async (name: string): Promise<string[]> =>
    (await side.read(Roles.get, { name })).perm.map(({ permType, key, rangeEnd }) => JSON.stringify([permType, idOf(key), idOf(rangeEnd)]));
  const lists = await Promise.all([
    ...users.toSorted().map(async (name) => ["user", name, (await side.read(Users.get, { name })).roles.toSorted()]),
    // Root may do everything, but only from 3.5 on does etcd list that.
    ...roles.toSorted().map(async (name) => ["role", name, name === "root" ? [] : (await permissionsOf(name)).sort()]),
  ]);
  return JSON.stringify(lists);
}

/** Notices a write to the target also while the source is idle or away. Gives the target's revision. */
export async function checkTargetRevision({ target, status }: Mirror): Promise<number> {
  const confirmed = status.revision;
  const revision = await target.revision();
  if (revision < confirmed) {
    throw stop("not-a-copy", `the target went back from revision ${confirmed} to ${revision}`);
  }
  if (revision > status.sourceRevision && !status.isIdentical) {
    throw stop("target-written", `the mirror did not make the target's revision ${revision}: a client wrote there, or a lease ran out`);
  }
  return revision;
}

/** Both stores must be at the fence, with as many keys. Writes are paused, so the keys are not read again. */
export async function checkAtFence({ source, target }: Mirror, fence: number): Promise<void> {
  const all = { key: FIRST_KEY, rangeEnd: FIRST_KEY, countOnly: true };
  const [ours, theirs] = await Promise.all([source.read(KV.range, all), target.read(KV.range, all)]);
  if (ours.header.revision !== fence) {
    throw stop("fence-lifted", `the source made revision ${ours.header.revision} after its fence at ${fence}`);
  }
  if (theirs.header.revision !== fence) {
    throw stop("target-written", `the target is at revision ${theirs.header.revision}, and the source is fenced at ${fence}`);
  }
  if (ours.count !== theirs.count) {
    throw stop("not-a-copy", `at revision ${fence} the source has ${ours.count} keys, and the target ${theirs.count}`);
  }
}
