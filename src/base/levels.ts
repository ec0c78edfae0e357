/**
 * The levels of a cluster (PROTOCOL §4.10). One number fixes the messages between servers, the commands and their meaning, and the formats
 * of the files. A server sends, applies and writes at its cluster's level, never at the newest one that it knows, so it can run beside
 * an older release and be rolled back. The levels below LEVEL_SERVING describe only old slots of a log (core/kv/old-rules.ts).
 */

/** The level of a configuration that names none. */
export const LEVEL_MIN = 9;
/** The lowest level at which a cluster takes writes. A cluster below it rises by itself. */
export const LEVEL_SERVING = 13;
/** From this level on, a follower may decide a slot at its own sync (PROTOCOL §1.5). */
export const LEVEL_SYNCED_PROPOSE = 14;
/** From this level on, every server takes an Inform for a heartbeat (PROTOCOL §2.1). */
export const LEVEL_INFORM_HEARTBEAT = 14;
/** From this level on, a state may hold quotas of prefixes. */
export const LEVEL_PREFIX_QUOTAS = 14;
/** The newest level of this build. */
export const LEVEL_MAX = 14;
/** The target of the upgrades in tests, which differs from LEVEL_MAX only in its number. No release will ever have it. */
export const TEST_LEVEL = 99;

/** The first release of each level, from LEVEL_MIN on. */
const RELEASES: readonly string[] = ["0.1.0", "0.2.0", "0.3.0", "0.4.0", "0.5.0", "0.10.0"];

/** Whether this build can read the bytes of `level`. */
export function isKnownLevel(level: number): boolean {
  return (level >= LEVEL_MIN && level <= LEVEL_MAX) || level === TEST_LEVEL;
}

/** The first release that knows `level`. */
export function releaseOf(level: number): string {
  return RELEASES[level - LEVEL_MIN] ?? `a release of level ${level}`;
}

/** The format that data directories and snapshot files bear. Each level has its own, so that older releases refuse them. */
export function formatOf(level: number): number {
  return level - 2;
}

/** The reverse of `formatOf`. The formats from before there were levels count as the lowest. */
export function levelOfFormat(format: number): number {
  return Math.max(LEVEL_MIN, format + 2);
}

/** What a server runs: its version for people, the newest level that it knows, and the memory that it may use. */
export type Build = { readonly version: string; readonly levelMax: number; readonly memoryBytes?: number };

/** The build of a server that announces none. */
export const UNANNOUNCED_BUILD: Build = { version: releaseOf(LEVEL_MIN), levelMax: LEVEL_MIN };
