/** GET /metrics, for Prometheus. The values are read at that moment: between two such requests nothing is done for them. */
import { Maintenance } from "../../../gen/etcd/rpc_pb.js";
import { OK, sendStatus } from "../answers.js";
import type { Page } from "../pages.js";
import type { HttpRequest } from "../request.js";
import type { Facts } from "./facts.js";

const SERVER_ERROR = 500;

export function metricsPage(read: () => Facts): Page {
  return { like: Maintenance.method.status, show: (request) => void show(request, read) };
}

async function show({ response }: HttpRequest, read: () => Facts): Promise<void> {
  // The import fails if a new version was installed over the running one. The server then continues without metrics.
  const module = await import("./exposition.js").catch(() => null);
  if (module === null) {
    sendStatus(response, SERVER_ERROR);
    return;
  }
  const { contentType, text } = await module.exposition(read());
  response.writeHead(OK, { "content-type": contentType, "content-length": Buffer.byteLength(text) });
  response.end(text);
}
