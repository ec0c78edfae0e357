/** Where an exact mirror stands, for people and for Prometheus. */
import { metricsPage } from "../follow/metrics.ts";

export type MirrorStatus = {
  /** The highest revision that the source has shown. */
  sourceRevision: number;
  /** The target is known to equal the source up to here. 0 before the first comparison. */
  revision: number;
  /** The source's last revision, once its fence was seen. */
  fence?: number;
  /** The stores were found identical at the fence. From then on the mirror only renews leases. */
  isIdentical: boolean;
  /** All old servers were seen to stop. */
  hasSourceStopped: boolean;
  shortestLeaseSeconds?: number | undefined;
  /** When the source last showed a revision that the target has by now, on the steady clock. Undefined until there is one. */
  inStepMs?: number | undefined;
  /** When all keys were last compared. Unix time. */
  comparedMs: number;
};

export function newMirrorStatus(): MirrorStatus {
  return { sourceRevision: 0, revision: 0, isIdentical: false, hasSourceStopped: false, comparedMs: 0 };
}

export function statusLine({ sourceRevision, revision, shortestLeaseSeconds: seconds }: MirrorStatus): string {
  return `At revision ${revision}, backlog ${sourceRevision - revision}; ${seconds === undefined ? "no leases" : `shortest lease ${seconds} s`}`;
}

/** What holds if the mirror ends now. */
export function standingOf({ revision, isIdentical, hasSourceStopped }: MirrorStatus): string {
  if (hasSourceStopped) {
    return `the old servers stopped at revision ${revision}, but were not seen to stay down`;
  }
  if (isIdentical) {
    return `the stores were identical at revision ${revision}, but the old servers were not seen to stop`;
  }
  return revision === 0 ? "the stores were not compared yet" : `the target has revision ${revision}, and the source may have later ones`;
}

export function mirrorMetrics(status: MirrorStatus, steadyMs: number): string {
  const backlog = status.revision === 0 ? undefined : status.sourceRevision - status.revision;
  const lag = status.inStepMs === undefined ? undefined : (steadyMs - status.inStepMs) / 1000;
  return metricsPage([
    ["synod_mirror_revision", status.revision, "The target equals the source up to this revision."],
    ["synod_mirror_backlog_revisions", backlog, "Revisions of the source that the target lacks. Absent at first."],
    ["synod_mirror_lag_seconds", lag, "The target has all writes that are older than this. Absent at first."],
    ["synod_mirror_shortest_lease_seconds", status.shortestLeaseSeconds, "The shortest time to live. Absent without leases."],
    ["synod_mirror_compared_timestamp_seconds", status.comparedMs / 1000, "When all keys were last compared."],
    ["synod_mirror_identical", Number(status.isIdentical), "1 if the source is fenced, and the target has all of it."],
  ]);
}
