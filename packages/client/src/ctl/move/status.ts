/** Where an exact mirror stands, for people and for Prometheus. */
import { metricsPage } from "../follow/metrics.js";

export type MirrorStatus = {
  /** The highest revision that the source has shown. */
  sourceRevision: number;
  /** The target is known to equal the source up to here. 0 before the first comparison. */
  revision: number;
  /** The source's last revision, once its fence was seen. */
  fence?: number;
  /** The stores were found identical at the fence. From then on the mirror only renews leases. */
  isIdentical: boolean;
  shortestLeaseSeconds?: number | undefined;
  /** When the target last had all that the source had just shown, and when all keys were last compared. Unix time. */
  inStepMs: number;
  comparedMs: number;
};

export function newMirrorStatus(): MirrorStatus {
  return { sourceRevision: 0, revision: 0, isIdentical: false, inStepMs: Date.now(), comparedMs: 0 };
}

export function statusLine({ sourceRevision, revision, shortestLeaseSeconds: seconds }: MirrorStatus): string {
  return `At revision ${revision}, backlog ${sourceRevision - revision}; ${seconds === undefined ? "no leases" : `shortest lease ${seconds} s`}`;
}

export function mirrorMetrics(status: MirrorStatus): string {
  return metricsPage([
    ["synod_mirror_revision", status.revision, "The target equals the source up to this revision."],
    ["synod_mirror_backlog_revisions", status.sourceRevision - status.revision, "Revisions of the source that the target lacks."],
    ["synod_mirror_lag_seconds", (Date.now() - status.inStepMs) / 1000, "The target has all writes that are older than this."],
    ["synod_mirror_shortest_lease_seconds", status.shortestLeaseSeconds, "The shortest time to live. Absent without leases."],
    ["synod_mirror_compared_timestamp_seconds", status.comparedMs / 1000, "When all keys were last compared."],
    ["synod_mirror_identical", Number(status.isIdentical), "1 if the source is fenced, and the target has all of it."],
  ]);
}
