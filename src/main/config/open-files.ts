/**
 * How many connections the system's limit of open files leaves room for. A server that runs out of files cannot write its log, so
 * clients must never get the last ones.
 */
import { REPLICAS_MAX } from "../../server/config.js";

/** Reserved for the log, snapshots, Node itself, and two connections to each server of the largest cluster. */
const FILES_KEPT = 64 + 2 * REPLICAS_MAX;
/** Clients get at least this share of the limit, however low it is. */
const CLIENTS_SHARE_MIN = 1 / 4;
/** Assumed if the system reports no limit. */
const OPEN_FILES_USUAL = 1024;

type Report = { readonly userLimits?: { readonly open_files?: { readonly soft?: number | "unlimited" } } };

/** The most files and sockets that this process may have open. Node has raised its own limit as far as it may. */
export function openFilesMax(): number {
  const { userLimits } = process.report.getReport() as Report;
  const limit = userLimits?.open_files?.soft ?? OPEN_FILES_USUAL;
  return limit === "unlimited" ? Number.POSITIVE_INFINITY : limit;
}

/** The most client connections that fit into a limit of `openFiles`. */
export function connectionsWithin(openFiles: number): number {
  return Math.max(1, Math.floor(openFiles * CLIENTS_SHARE_MIN), openFiles - FILES_KEPT);
}
