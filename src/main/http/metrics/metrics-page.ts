/** GET /metrics, for Prometheus. The values are read at that moment: between two such requests nothing is done for them. */
import { Maintenance } from "../../../api/gen/etcd/rpc_pb.ts";
import { OK } from "../answers.ts";
import type { Page } from "../pages.ts";
import type { HttpRequest } from "../request.ts";
import { exposition } from "./exposition.ts";
import type { Facts } from "./facts.ts";

const CONTENT_TYPE = "text/plain; version=0.0.4; charset=utf-8";

export function metricsPage(read: () => Facts): Page {
  return { like: Maintenance.method.status, show: (request) => show(request, exposition(read())) };
}

function show({ response }: HttpRequest, text: string): void {
  response.writeHead(OK, { "content-type": CONTENT_TYPE, "content-length": Buffer.byteLength(text) });
  response.end(text);
}
