/**
 * Where a recording begins: at the end of the newest timeline if the cluster still has that history, and else in a new timeline.
 * A cluster that was wiped or restored may have the same id and the same revisions, so only its events can tell.
 */
import { badArgument } from "../../terminal/errors.ts";
import type { Bucket } from "../bucket/bucket.ts";
import { recordedMsOf } from "../format/bases.ts";
import { readTail, type Timeline } from "../format/catalog.ts";
import { namesCluster, pieceName, rivalName, timelineName } from "../format/names.ts";
import { type Cause, hasAuth, type PartHeader, readIfWhole, usersVersion } from "../format/object.ts";
import { FIRST_DIGEST } from "../format/part.ts";
import { digestOf, type LogEnd, saltOf } from "./log-writer.ts";
import { hasOlderUsers, type Reading } from "./reading.ts";
import { isNamed } from "./retention-rules.ts";

/** A new timeline begins this many revisions early, so that there is something to compare even if the cluster then stays idle. */
const LEAD_REVISIONS = 16;
/** The revision of an empty cluster. It has no events. */
const EMPTY = 1;

/** The watch begins after the first of `links`, and must arrive at the last. */
export type Start = LogEnd & {
  readonly timeline: string;
  /** Undefined if the timeline is new. */
  readonly continued: Timeline | undefined;
  /** The timeline before it, if it is new although nothing shows whether the cluster has that history. */
  readonly uncompared?: Timeline | undefined;
  readonly reading: Reading;
  /** The latest that the timeline tells of. */
  readonly usersVersion: number;
  /** See `Totals`. */
  readonly recordedMs: number;
  /** As in `Findings`. */
  readonly oldest: number;
};

/** What earlier attempts have found out. */
export type Findings = {
  /** The oldest revision that the cluster can be watched from. */
  readonly oldest: number;
  /** A timeline whose history the cluster does not have, or may not have, and why. */
  readonly diverged?: { readonly timeline: string; readonly difference: string };
  /** A timeline whose keys the cluster has, but with older users. */
  readonly usersWentBack?: string;
  /** A timeline whose history a cluster with another id has. */
  readonly moved?: { readonly timeline: string; readonly clusterId: string };
  /** The number of the timeline that this archiver has written. */
  readonly recorded?: number | undefined;
};

export type StartOptions = {
  readonly bucket: Bucket;
  readonly recipients: readonly string[];
  /**
   * Admits another cluster or history: the cluster's id in hexadecimal or decimal, or the name of the timeline that it follows.
   * A cluster that has the archive's id needs the name, which is of no use a second time if the flag stays.
   */
  readonly newCluster?: string | undefined;
  /** To name a timeline that may expire also admits another history with the same id after it. */
  readonly endTimelines: readonly string[];
};

export function admitsAfter(timeline: string, options: StartOptions): boolean {
  return options.newCluster === timeline || isNamed(timeline, options);
}

/** What the archive has, read before the cluster. `newest` is the tail of the last of `names`. */
export type Tail = { readonly names: readonly string[]; readonly newest: Timeline | undefined };

/** The cluster has the archive's id, but not its history. */
export class OtherHistory extends Error {
  override readonly name = "OtherHistory";
  readonly timeline: string;

  constructor(timeline: string, difference: string) {
    super(difference);
    this.timeline = timeline;
  }
}

/** Rejects with OtherHistory or a `CliError` if the archive is not meant for this cluster or these options. */
export async function findStart({ names, newest }: Tail, reading: Reading, options: StartOptions & Findings): Promise<Start> {
  const { bucket, recipients, oldest } = options;
  const part = newest?.log.lastPart;
  const header = part && (await readIfWhole(bucket, part.name, "part"))?.header;
  const lastBase = newest?.bases.at(-1);
  const recordedMs = header?.totals?.recordedMs ?? (lastBase && recordedMsOf(lastBase)) ?? reading.asked.timeMs;
  const common = { reading, recordedMs, oldest };
  const found = newest === undefined ? "empty" : await endOf(newest, header, reading, options);
  if (typeof found !== "string") {
    return { ...found, ...common, timeline: (newest as Timeline).name, continued: newest, usersVersion: usersVersionOf(header) };
  }
  if (recipients.length === 0 && (await isEncrypted(bucket, names))) {
    throw badArgument(`${bucket.url} is encrypted, and no recipient is given`, "--recipient age1...\nor another URL for a plain archive");
  }
  // Not at the compaction itself, where a revision may have lost its events.
  const before = Math.min(reading.revision, Math.max(EMPTY, reading.revision - LEAD_REVISIONS, oldest));
  const uncompared = found === "gap" || found === "damage" || found === "recipients" ? newest : undefined;
  const timeline = timelineName((newest?.number ?? 0) + 1, reading.clusterId, reading.asked.writer);
  return {
    timeline,
    continued: undefined,
    uncompared,
    links: [[before, FIRST_DIGEST]],
    cause: found,
    logBytes: 0,
    usersVersion: 0,
    ...common,
  };
}

/** The end of `timeline`, whose last part has `header`, or the reason why it cannot go on. */
async function endOf(timeline: Timeline, header: PartHeader | undefined, cluster: Reading, options: StartOptions & Findings) {
  const { bucket } = options;
  if (timeline.clusterId !== cluster.clusterId) {
    return endForOtherId(timeline, header, cluster, options);
  }
  const end = comparableEnd(timeline, header, options);
  const wentBack = regressionOf(cluster, timeline, header);
  // A cluster that was refused may since have grown and compacted the evidence.
  const isSuspect = typeof end === "string" && (await bucket.get(rivalName(timeline.name))) !== undefined;
  const suspicion = isSuspect ? "cannot be compared with the archive, which has refused another history with this id before" : undefined;
  const seen = options.diverged?.timeline === timeline.name ? options.diverged.difference : undefined;
  const difference = wentBack ?? seen ?? suspicion;
  if (difference !== undefined && !admitsAfter(timeline.name, options)) {
    throw new OtherHistory(timeline.name, difference);
  }
  // An empty timeline has no revision at which the watch could find that out.
  const usersWentBack =
    options.usersWentBack === timeline.name || (timeline.last === EMPTY && hasOlderUsers(cluster, usersVersionOf(header)));
  return difference !== undefined ? "other-history" : usersWentBack ? "users" : end;
}

/**
 * A move between etcd and Synod changes the id and keeps the history, which the watch then shows. So does a copy of the cluster, and only
 * an archiver that has recorded the original at these addresses can tell that it is none.
 */
function endForOtherId(
  timeline: Timeline,
  header: PartHeader | undefined,
  cluster: Reading,
  options: StartOptions & Findings,
): LogEnd | Cause {
  const { bucket, newCluster, moved, recorded, diverged, usersWentBack } = options;
  if (moved?.timeline === timeline.name && moved.clusterId === cluster.clusterId) {
    return "moved";
  }
  if (namesCluster(newCluster, cluster.clusterId) || newCluster === timeline.name) {
    return "other-cluster";
  }
  const end = comparableEnd(timeline, header, options);
  const differs = [diverged?.timeline, usersWentBack].includes(timeline.name) || regressionOf(cluster, timeline, header) !== undefined;
  if (recorded === timeline.number && timeline.last > EMPTY && typeof end !== "string" && !differs) {
    return end;
  }
  throw badArgument(
    `${bucket.url} is the archive of cluster ${timeline.clusterId}, and these servers are cluster ${cluster.clusterId}`,
    `--new-cluster ${cluster.clusterId}\nif it replaces that cluster, as after a restore or a move; otherwise use another URL`,
  );
}

/** How the cluster is behind the archive, which no compaction hides. */
function regressionOf(cluster: Reading, { last, bases }: Timeline, lastPart: PartHeader | undefined): string | undefined {
  if (cluster.revision < last) {
    return `went back from revision ${last} to ${cluster.revision}`;
  }
  // Only a base proves that authentication was on. The log also concludes it from a refusal, which may have had another cause.
  const logged = usersVersionOf(lastPart);
  const saved = bases.at(-1)?.header;
  const proven = Math.max(logged - Number(hasAuth(logged)), usersVersion(saved?.authRevision ?? 0, saved?.hasAuth));
  return hasOlderUsers(cluster, proven) ? "has older users and roles than the archive" : undefined;
}

/** The revisions by which the watch can show that the cluster has the timeline's history, or why there are none. */
function comparableEnd(timeline: Timeline, header: PartHeader | undefined, options: StartOptions & Findings): LogEnd | Cause {
  const { oldest, recipients } = options;
  const part = timeline.log.lastPart;
  if (part === undefined || header === undefined || part.last < timeline.last) {
    return "damage";
  }
  if (header.saltDigest !== digestOf(saltOf(timeline.name, recipients))) {
    return "recipients";
  }
  const links = [...header.anchors.filter(([revision]) => revision + 1 >= oldest), [part.last, header.after] as const];
  if (oldest > part.last + 1 || (links.length === 1 && part.last > EMPTY)) {
    return "gap";
  }
  return { links, cause: header.cause, logBytes: header.totals?.logBytes ?? 0, part: part.name, completeMs: header.completeMs };
}

/** Judges by the newest timeline that has a whole part or piece. */
async function isEncrypted(bucket: Bucket, names: readonly string[]): Promise<boolean> {
  for (const name of names.toReversed()) {
    const { bases, unfinished, log } = await readTail(bucket, name);
    for await (const part of log.parts()) {
      const checked = await readIfWhole(bucket, part.name, "part");
      if (checked !== undefined) {
        return checked.isEncrypted;
      }
    }
    for (const base of [...bases, ...unfinished]) {
      const checked = await readIfWhole(bucket, pieceName(base, 1), "piece");
      if (checked !== undefined) {
        return checked.isEncrypted;
      }
    }
  }
  return false;
}

function usersVersionOf(header: PartHeader | undefined): number {
  return Math.max(0, ...(header?.users ?? []).map(([, , , version]) => version));
}
