/**
 * Finds the users and quotas of a point. Only bases hold them; the log tells when they changed. So they come from a base that has the same
 * version, else from a later one, and the caller is told whenever they are not known to be those of the point.
 */
import type { Access } from "../../core/kv/kv-store.ts";
import type { Base } from "../format/bases.ts";
import { hasAuth, UNKNOWN_USERS, usersVersion } from "../format/object.ts";
import { isoTime, type Point } from "./point.ts";
import { type ArchiveReader, Damage, orDamage } from "./reader.ts";
import { type Keys, usersOf } from "./state.ts";

export type ChosenUsers = {
  readonly users: Access;
  /** How they compare with those that the cluster had at the point. `newer` may be the same, and `unknown` may be older. */
  readonly match: "same" | "newer" | "older" | "unknown";
  /** Authentication was or may have been on at the point, and is off in `users`. */
  readonly opensCluster: boolean;
  /** When they were saved. */
  readonly savedMs: number;
};

/** The version at the point was at least `low` and at most `high`. */
type Range = { readonly low: number; readonly high: number | undefined };

export async function chooseUsers(archive: ArchiveReader, point: Point, keys: Omit<Keys, "store">): Promise<ChosenUsers> {
  const own = { users: keys.users, base: keys.base, version: versionOf(keys.users) };
  const { low, high } = rangeAt(point, keys);
  const wanted = high ?? Math.max(low, own.version);
  // etcd 3.4 tells no version, but a mark may still tell that it has locked the archiver out.
  const needsAuth = hasAuth(low) || hasAuth(wanted) || point.users.some(([, , , version]) => version === UNKNOWN_USERS + 1);
  let chosen = own;
  for (const base of wanted === own.version ? [] : candidates(point, own.version, wanted)) {
    const users = await orDamage(usersOf(archive, base));
    if (!(users instanceof Damage) && (users.isEnabled || !needsAuth)) {
      chosen = { users, base, version: versionOf(users) };
      break;
    }
  }
  const { users, base, version } = chosen;
  const match = version < wanted ? "older" : high === undefined ? "unknown" : version === low && version === high ? "same" : "newer";
  return { users, match, opensCluster: needsAuth && !users.isEnabled, savedMs: base.timeMs };
}

/** A warning, unless they are the same. */
export function describeUsers({ users, match, savedMs }: ChosenUsers): string | undefined {
  const saved = `Users, roles and quotas are as of ${isoTime(savedMs)}`;
  const doubts = {
    same: undefined,
    newer: `${saved}. They changed around this revision, and may be newer than its keys.`,
    older: `${saved}, and older than the keys: they changed later, and no base has that.`,
    unknown: `${saved}. The archive does not tell whether they changed between then and this revision.`,
  };
  const openness = users.isEnabled ? "" : " Authentication is off in this file, so the restored keys need no login.";
  return doubts[match] && `${doubts[match]} Check them after the restore.${openness}`;
}

function versionOf({ revision, isEnabled }: Access): number {
  return usersVersion(revision, isEnabled);
}

function versionBefore({ header }: Base): number {
  return header === undefined ? UNKNOWN_USERS : usersVersion(header.authRevision, header.hasAuth);
}

/** Users change without a new revision. Without a time, the point is the last moment at which the revision was seen. */
function rangeAt({ revision, askedMs, users, timeline: { bases } }: Point, { base, baseRevision, users: own }: Omit<Keys, "store">): Range {
  const timeMs = askedMs ?? Number.POSITIVE_INFINITY;
  const logged = users.filter(([, , , version]) => version > UNKNOWN_USERS + 1);
  const marks = [...logged, [baseRevision, 0, base.timeMs, versionOf(own)] as const];
  const before = marks.filter(([at, , answeredMs]) => at < revision || (at === revision && answeredMs <= timeMs));
  const after = marks.filter(([at, asked]) => at > revision || (at === revision && asked >= timeMs)).map(([, , , version]) => version);
  const earlierBases = bases.filter((one) => one.last < revision || (one.last === revision && one.timeMs <= timeMs));
  const low = Math.max(UNKNOWN_USERS, ...before.map(([, , , version]) => version), ...earlierBases.map(versionBefore));
  if (after.length > 0 && askedMs !== undefined) {
    return { low, high: Math.max(low, Math.min(...after)) };
  }
  // While a cluster is idle, a change of users brings a part at once. A base alone tells nothing of later times.
  if (before.some((mark) => mark[0] === revision && (askedMs === undefined || mark !== marks.at(-1)))) {
    return { low, high: low };
  }
  // Old parts have no marks of users, so the later bases give the bound.
  const later = after.length > 0 ? after : bases.filter(({ first }) => first > revision).map(versionBefore);
  const high = Math.min(...later.filter((version) => version !== UNKNOWN_USERS));
  return { low, high: Number.isFinite(high) ? Math.max(low, high) : undefined };
}

/** The bases that are nearer to the version `wanted` than `own` is, and not older. The nearest first. */
function candidates({ timeline }: Point, own: number, wanted: number): readonly Base[] {
  const isNearer = (version: number): boolean => version >= wanted && (own < wanted || version < own);
  const bases = timeline.bases.filter((base) => base.flaw === undefined && isNearer(versionBefore(base)));
  return bases.sort((a, b) => versionBefore(a) - versionBefore(b));
}
