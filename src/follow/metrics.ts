/** The metrics of a command that keeps running, in the text format of Prometheus. */
import { once } from "node:events";
import { createServer, type Server } from "node:http";
import { splitAddress } from "../base/address.ts";
import { badArgument, reasonOf } from "../terminal/errors.ts";

/** Serves /metrics at `address`, which is HOST:PORT, or :PORT for all interfaces. The caller closes the server. */
export async function serveMetrics(address: string, page: () => string): Promise<Server> {
  const hint = "--metrics 127.0.0.1:9479";
  const { host, port } = splitAddress(address);
  if (!/:\d+$/.test(address) || address.includes("/") || port < 1 || port > 65_535) {
    throw badArgument(`--metrics is '${address}'; expected HOST:PORT`, hint);
  }
  const server = createServer((request, response) => {
    const isPage = request.url?.split("?")[0] === "/metrics";
    response.writeHead(isPage ? 200 : 404, { "content-type": "text/plain; version=0.0.4; charset=utf-8" });
    response.end(isPage ? page() : "See /metrics.\n");
  });
  await once(server.listen({ port, ...(host !== "" && { host }) }), "listening").catch((error) => {
    throw badArgument(`cannot listen at ${address}: ${reasonOf(error)}`, hint);
  });
  return server;
}

/** A metric without a value is left out. */
export function metricsPage(metrics: ReadonlyArray<readonly [name: string, value: number | undefined, help: string]>): string {
  const typeOf = (name: string): string => (name.endsWith("_total") ? "counter" : "gauge");
  return metrics
    .filter(([, value]) => value !== undefined)
    .map(([name, value, help]) => `# HELP ${name} ${help}\n# TYPE ${name} ${typeOf(name)}\n${name} ${value}\n`)
    .join("");
}
