/** The archiver's metrics, in the text format of Prometheus. */
import { metricsPage } from "../../follow/metrics.ts";
import type { RunStatus } from "./status.ts";

/** The page for one scrape. */
export function metricsText(status: Readonly<RunStatus>, nowMs = Date.now()): string {
  const { completeMs, revision, baseMs, writtenBytes, failures, damagedBases, timelines, timeline, keepMs, keptTimelines } = status;
  // A time in the future comes from a wrong clock, and must not look like health.
  const lagMs = completeMs === 0 ? Number.POSITIVE_INFINITY : Math.abs(nowMs - completeMs);
  return metricsPage([
    [
      "synod_archive_lag_seconds",
      lagMs / 1000,
      "The archive can restore all writes that are older than this. Infinite while none is known.",
    ],
    ["synod_archive_revision", revision, "The last revision that the archive can restore."],
    ["synod_archive_base_timestamp_seconds", baseMs / 1000, "When the newest base was taken."],
    ["synod_archive_written_bytes_total", writtenBytes, "Bytes written to the archive."],
    ["synod_archive_failures_total", failures, "Failed attempts, at the cluster or at the archive."],
    ["synod_archive_timelines_total", timelines, "Timelines begun. Each but an archive's first follows a gap or a restore."],
    ["synod_archive_timeline", timeline, "The number of the timeline that is being written. Absent until it is known."],
    ["synod_archive_damaged_bases_total", damagedBases, "Bases that did not read back whole, with their log. Each is replaced."],
    ["synod_archive_keep_seconds", keepMs && keepMs / 1000, "The archive's --keep. 0 if it stores none, so that nothing expires."],
    ["synod_archive_kept_timelines", keptTimelines, "Ended timelines that are kept beyond --keep until --end-timeline names them."],
  ]);
}
