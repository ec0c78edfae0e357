/**
 * How many connections the system's limit of open files leaves room for. A server that runs out of files cannot write its log, so
 * clients must never get the last ones.
 */
import { REPLICAS_MAX } from "../../server/config.js";

/** Kept back for the log, snapshots and Node itself, and for one connection each way with as many servers as a cluster may have. */
const FILES_KEPT = 64 + 2 * REPLICAS_MAX;
/** Where the limit is so low that this would leave little, clients get this share of it. */
const CLIENTS_SHARE_MIN = 1 / 4;
/** Where the system does not say. */
const OPEN_FILES_USUAL = 1024;

type Report = { readonly userLimits?: { readonly open_files?: { readonly soft?: number | "unlimited" } } };

/** The most files and sockets that this process may have open. Node has raised its own limit as far as it may. */
export function openFilesMax(): number {
  const { userLimits } = process.report.getReport() as Report;
  const limit = userLimits?.open_files?.soft ?? OPEN_FILES_USUAL;
  return limit === "unlimited" ? Number.POSITIVE_INFINITY : limit;
}

/** The most connections of clients where so many files may be open. */
export function connectionsWithin(openFiles: number): number {
  return Math.max(1, Math.floor(openFiles * CLIENTS_SHARE_MIN), openFiles - FILES_KEPT);
}
