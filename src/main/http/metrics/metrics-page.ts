/** GET /metrics, for Prometheus. The values are read at that moment: between two such requests nothing is done for them. */
import { Maintenance } from "../../../api/gen/etcd/rpc_pb.js";
import { OK } from "../answers.js";
import type { Page } from "../pages.js";
import type { HttpRequest } from "../request.js";
import { exposition } from "./exposition.js";
import type { Facts } from "./facts.js";

const CONTENT_TYPE = "text/plain; version=0.0.4; charset=utf-8";

export function metricsPage(read: () => Facts): Page {
  return { like: Maintenance.method.status, show: (request) => show(request, exposition(read())) };
}

function show({ response }: HttpRequest, text: string): void {
  response.writeHead(OK, { "content-type": CONTENT_TYPE, "content-length": Buffer.byteLength(text) });
  response.end(text);
}
