/** The GET pages besides the web console, for probes, tools and people. A new page is one entry in the table. */
import type { DescMethod } from "@bufbuild/protobuf";
import { KV, Maintenance } from "../../gen/etcd/rpc_pb.js";
import type { GrpcServices } from "../../grpc/service.js";
import { GRPC_STATUS } from "../../grpc/status.js";
import { ETCD_VERSION } from "../etcd/maintenance/maintenance-service.js";
import { OK, SERVICE_UNAVAILABLE, sendJson } from "./answers.js";
import { flawOf } from "./health.js";
import { PROBE_PATHS, showProbe } from "./probes.js";
import type { HttpRequest } from "./request.js";

export type Page = {
  /** The call whose access rule applies. */
  readonly like: DescMethod;
  readonly show: (request: HttpRequest) => void;
};

const VERSION = JSON.stringify({ etcdserver: ETCD_VERSION, etcdcluster: ETCD_VERSION, storage: ETCD_VERSION });

/** By path. */
export function pagesOf(services: GrpcServices): ReadonlyMap<string, Page> {
  return new Map<string, Page>([
    ["/version", { like: Maintenance.method.status, show: ({ response }) => sendJson(response, OK, VERSION) }],
    ["/health", { like: KV.method.range, show: (request) => void showHealth(services, request) }],
    ...PROBE_PATHS.map(([path, checks]): [string, Page] => [
      path,
      { like: KV.method.range, show: (request) => void showProbe(services, checks, request) },
    ]),
  ]);
}

async function showHealth(services: GrpcServices, { caller, query, response }: HttpRequest): Promise<void> {
  const reason = await flawOf(services, caller, new URLSearchParams(query));
  services.counts?.of("/health").end(reason === "" ? GRPC_STATUS.OK : GRPC_STATUS.UNAVAILABLE);
  sendJson(response, reason === "" ? OK : SERVICE_UNAVAILABLE, JSON.stringify({ health: String(reason === ""), reason }));
}
