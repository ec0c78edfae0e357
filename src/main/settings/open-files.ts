/**
 * How many connections the system's limit of open files leaves room for. A server that runs out of files cannot write its log, so
 * clients must never get the last ones.
 */
import { existsSync, readFileSync } from "node:fs";
import { REPLICAS_MAX } from "../../core/server/terms/config.ts";

/** Reserved for the log, snapshots, Node itself, and two connections to each server of the largest cluster. */
const FILES_KEPT = 64 + 2 * REPLICAS_MAX;
/** Clients get at least this share of the limit, however low it is. */
const CLIENTS_SHARE_MIN = 1 / 4;
/** Assumed if the system reports no limit. */
const OPEN_FILES_USUAL = 1024;
const LINUX_LIMITS = "/proc/self/limits";

type Report = { readonly userLimits?: { readonly open_files?: { readonly soft?: number | "unlimited" } } };

/** The most files and sockets that this process may have open. Node has raised its own limit as far as it may. */
export function openFilesMax(): number {
  // Node's report is the last resort: it is slow, and looks up the name of each socket that an embedding program has open.
  const listed = existsSync(LINUX_LIMITS) ? /^Max open files +(\S+)/m.exec(readFileSync(LINUX_LIMITS, "utf8"))?.[1] : undefined;
  const limit = listed ?? (process.report.getReport() as Report).userLimits?.open_files?.soft ?? OPEN_FILES_USUAL;
  return limit === "unlimited" ? Number.POSITIVE_INFINITY : Number(limit);
}

/** The most client connections that fit into a limit of `openFiles`. */
export function connectionsWithin(openFiles: number): number {
  return Math.max(1, Math.floor(openFiles * CLIENTS_SHARE_MIN), openFiles - FILES_KEPT);
}
