/** The archiver's metrics, in the text format of Prometheus. */
import { once } from "node:events";
import { createServer, type Server } from "node:http";
import { badArgument, reasonOf } from "#client";
import { splitAddress } from "../../base/address.js";
import type { RunStatus } from "./status.js";

/** Serves /metrics at `address`, which is HOST:PORT, or :PORT for all interfaces. The caller closes the server. */
export async function serveMetrics(address: string, status: Readonly<RunStatus>): Promise<Server> {
  const hint = "--metrics 127.0.0.1:9479";
  const { host, port } = splitAddress(address);
  if (!/:\d+$/.test(address) || address.includes("/") || port < 1 || port > 65_535) {
    throw badArgument(`--metrics is '${address}'; expected HOST:PORT`, hint);
  }
  const server = createServer((request, response) => {
    const isPage = request.url?.split("?")[0] === "/metrics";
    response.writeHead(isPage ? 200 : 404, { "content-type": "text/plain; version=0.0.4; charset=utf-8" });
    response.end(isPage ? metricsText(status) : "See /metrics.\n");
  });
  await once(server.listen({ port, ...(host !== "" && { host }) }), "listening").catch((error) => {
    throw badArgument(`cannot listen at ${address}: ${reasonOf(error)}`, hint);
  });
  return server;
}

/** The page for one scrape. */
export function metricsText(status: Readonly<RunStatus>): string {
  const { completeMs, revision, baseMs, writtenBytes, failures, damagedBases, timelines, timeline } = status;
  // A time in the future comes from a wrong clock, and must not look like health.
  const lagMs = Math.abs(Date.now() - (completeMs || performance.timeOrigin));
  const metrics = [
    ["synod_archive_lag_seconds", lagMs / 1000, "The archive can restore all writes that are older than this."],
    ["synod_archive_revision", revision, "The last revision that the archive can restore."],
    ["synod_archive_base_timestamp_seconds", baseMs / 1000, "When the newest base was taken."],
    ["synod_archive_written_bytes_total", writtenBytes, "Bytes written to the archive."],
    ["synod_archive_failures_total", failures, "Failed attempts, at the cluster or at the archive."],
    ["synod_archive_timelines_total", timelines, "Timelines begun. Each but an archive's first follows a gap or a restore."],
    ["synod_archive_timeline", timeline, "The number of the timeline that is being written. Absent until it is known."],
    ["synod_archive_damaged_bases_total", damagedBases, "Bases that did not read back whole, with their log. Each is replaced."],
  ] as const;
  const typeOf = (name: string): string => (name.endsWith("_total") ? "counter" : "gauge");
  return metrics
    .filter(([, value]) => value !== undefined)
    .map(([name, value, help]) => `# HELP ${name} ${help}\n# TYPE ${name} ${typeOf(name)}\n${name} ${value}\n`)
    .join("");
}
