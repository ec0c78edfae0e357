/** GET /metrics, for Prometheus. The values are read at that moment: between two such requests nothing is done for them. */
import { Maintenance } from "../../../api/gen/etcd/rpc_pb.ts";
import { turnsOf } from "../../../api/rpc/turns.ts";
import type { Server } from "../../../core/server/server.ts";
import { OK } from "../answers.ts";
import type { Page } from "../pages.ts";
import type { HttpRequest } from "../request.ts";
import { exposition } from "./exposition.ts";
import type { Facts } from "./facts.ts";
import { namedQuotas, rankedQuotas } from "./prefix-metrics.ts";

const CONTENT_TYPE = "text/plain; version=0.0.4; charset=utf-8";

type Source = Pick<Server, "store" | "clock">;

export function metricsPage(server: Source, read: () => Facts, { namesPrefixes = false } = {}): Page {
  const show = namesPrefixes ? showInSlices : showAtOnce;
  return { like: Maintenance.method.status, show: (request) => show(server, request, exposition(read())) };
}

function showAtOnce(server: Source, { response }: HttpRequest, head: string): void {
  const text = [head, ...rankedQuotas(server.store.quotas.all)].join("");
  response.writeHead(OK, { "content-type": CONTENT_TYPE, "content-length": Buffer.byteLength(text) });
  response.end(text);
}

/** With names, the page may have megabytes. So it is written between other requests, and no faster than it is read. */
function showInSlices(server: Source, { response }: HttpRequest, head: string): void {
  const parts = namedQuotas(server.store.quotas.all);
  let isClosed = false;
  const resume = (): void => turnsOf(server).start(slice);
  const slice = (): boolean => {
    if (isClosed || response.writableNeedDrain) {
      response.once("drain", resume);
      return true;
    }
    const { value } = parts.next();
    value === undefined ? response.end() : response.write(Buffer.from(value));
    return value === undefined;
  };
  response.once("close", () => {
    isClosed = true;
  });
  response.writeHead(OK, { "content-type": CONTENT_TYPE }).write(Buffer.from(head));
  resume();
}
