/**
 * Where a recording begins: at the end of the newest timeline if the cluster still has that history, and else in a new timeline.
 * A cluster that was restored may have the same id and the same revisions, so only its events can tell.
 */
import { badArgument, CliError, EXIT } from "#client";
import { MalformedBytes } from "../../base/bytes.js";
import type { Bucket } from "../bucket/open.js";
import { type Catalog, NEWER_RELEASE, type Timeline } from "../format/catalog.js";
import { pieceName, timelineName } from "../format/names.js";
import { type Checked, checkObject, type Header, type Link, NewerFormat } from "../format/object.js";
import { FIRST_DIGEST } from "../format/part.js";
import { digestOf, saltOf } from "./log-writer.js";
import type { Reading } from "./source.js";

/** A new timeline begins this many revisions early, so that there is something to compare even if the cluster then stays idle. */
const LEAD_REVISIONS = 16;
/** The revision of an empty cluster. It has no events. */
const EMPTY = 1;

export type Start = {
  readonly timeline: string;
  /** They ascend. The watch begins after the first, and must arrive at the last, where the timeline ends. */
  readonly links: readonly Link[];
  /** Why the timeline is new; undefined if it is not. */
  readonly reason?: string;
  /** As in `Findings`. */
  readonly oldest: number;
};

/** What earlier attempts have found out. */
export type Findings = {
  /** The oldest revision that the cluster can be watched from. */
  readonly oldest: number;
  /** The timelines that cannot go on, each with the reason. */
  readonly ended: ReadonlyMap<string, string>;
};

export type StartOptions = {
  readonly bucket: Bucket;
  readonly recipients: readonly string[];
  /** The id of a cluster that may take over the archive of another, in hexadecimal or decimal. */
  readonly newCluster?: string | undefined;
};

/** Rejects with a `CliError` if the archive is not meant for this cluster or these options. `writer` is for a new timeline's name. */
export async function findStart(
  { timelines }: Catalog,
  cluster: Reading,
  options: StartOptions & Findings & { readonly writer: string },
): Promise<Start> {
  const { bucket, recipients } = options;
  const newest = timelines.at(-1);
  const found = newest === undefined ? "the archive is empty" : await endOf(newest, cluster, options);
  if (typeof found !== "string") {
    return found;
  }
  if (recipients.length === 0 && (await isEncrypted(bucket, timelines))) {
    throw badArgument(`${bucket.url} is encrypted, and no recipient is given`, "--recipient age1...\nor another URL for a plain archive");
  }
  // Not at the compaction itself, where a revision may have lost its events.
  const before = Math.min(cluster.revision, Math.max(EMPTY, cluster.revision - LEAD_REVISIONS, options.oldest));
  const timeline = timelineName((newest?.number ?? 0) + 1, cluster.clusterId, options.writer);
  return { timeline, links: [[before, FIRST_DIGEST]], reason: found, oldest: options.oldest };
}

/** The end of `timeline`, or the reason why it cannot go on. */
async function endOf(timeline: Timeline, cluster: Reading, options: StartOptions & Findings): Promise<Start | string> {
  const { bucket, recipients, oldest } = options;
  const part = timeline.runs.at(-1)?.parts.reduce((latest, one) => (one.last >= latest.last ? one : latest));
  const checked = part && (await readIfWhole(bucket, part.name, "part"));
  if (timeline.clusterId !== cluster.clusterId && !isNamed(cluster.clusterId, options.newCluster)) {
    throw badArgument(
      `${bucket.url} is the archive of cluster ${timeline.clusterId}, and these servers are cluster ${cluster.clusterId}`,
      `--new-cluster ${cluster.clusterId}\nif it replaces that cluster, as after a restore; otherwise use another URL`,
    );
  }
  if (timeline.clusterId !== cluster.clusterId) {
    return `cluster ${cluster.clusterId} replaces ${timeline.clusterId}`;
  }
  if (part === undefined || checked === undefined || part.last < timeline.last) {
    return `the last part of ${timeline.name} is missing or damaged`;
  }
  const { anchors, after, saltDigest } = checked.header;
  const links = [...anchors.filter(([revision]) => revision + 1 >= oldest), [part.last, after] as const];
  const problems = [
    options.ended.get(timeline.name),
    saltDigest !== digestOf(saltOf(timeline.name, recipients)) && "the recipients have changed",
    cluster.revision < timeline.last && `the cluster went back from revision ${timeline.last} to ${cluster.revision}`,
    (oldest > part.last + 1 || (links.length === 1 && part.last > EMPTY)) &&
      `the cluster no longer has revision ${part.last} to continue from`,
  ];
  return problems.find((problem) => typeof problem === "string") ?? { timeline: timeline.name, links, oldest };
}

/** Judges by the newest part or piece that is whole. */
async function isEncrypted(bucket: Bucket, timelines: readonly Timeline[]): Promise<boolean> {
  const objects = timelines.flatMap(({ bases, unfinished, parts }) => [
    ...[...unfinished, ...bases].map((base) => [pieceName(base, 1), "piece"] as const),
    ...parts.map(({ name }) => [name, "part"] as const),
  ]);
  for (const [name, kind] of objects.toReversed()) {
    const checked = await readIfWhole(bucket, name, kind);
    if (checked !== undefined) {
      return checked.isEncrypted;
    }
  }
  return false;
}

function isNamed(clusterId: string, text = ""): boolean {
  return text.toLowerCase().padStart(16, "0") === clusterId || text === BigInt(`0x${clusterId}`).toString();
}

/** Undefined if the object is missing or damaged. */
export async function readIfWhole<K extends Header["kind"]>(
  bucket: Bucket,
  name: string,
  kind: K,
): Promise<Checked<Extract<Header, { kind: K }>> | undefined> {
  try {
    return checkObject(name, kind, (await bucket.get(name)) ?? new Uint8Array());
  } catch (error) {
    if (error instanceof MalformedBytes) {
      return undefined;
    }
    throw error instanceof NewerFormat
      ? new CliError(`${bucket.url} cannot be continued: ${error.message}`, { exitCode: EXIT.badArguments, hint: NEWER_RELEASE })
      : error;
  }
}
