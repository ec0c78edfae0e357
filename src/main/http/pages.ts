/** The GET pages besides the web console, for probes, tools and people. A new page is one entry in the table. */
import type { DescMethod } from "@bufbuild/protobuf";
import { ETCD_VERSION } from "../../api/etcd/maintenance/maintenance-service.ts";
import { flawOf, type Probed } from "../../api/etcd/probes.ts";
import { KV, Maintenance } from "../../api/gen/etcd/rpc_pb.ts";
import type { GrpcServices } from "../../grpc/terms/service.ts";
import { GRPC_STATUS } from "../../grpc/terms/status.ts";
import { OK, SERVICE_UNAVAILABLE, sendJson } from "./answers.ts";
import { PROBE_PATHS, showProbe } from "./probes.ts";
import type { HttpRequest } from "./request.ts";

export type Page = {
  /** The call whose access rule applies. */
  readonly like: DescMethod;
  readonly show: (request: HttpRequest) => void;
};

const VERSION = JSON.stringify({ etcdserver: ETCD_VERSION, etcdcluster: ETCD_VERSION, storage: ETCD_VERSION });

/** By path. */
export function pagesOf(server: Probed, services: Pick<GrpcServices, "counts">): ReadonlyMap<string, Page> {
  return new Map<string, Page>([
    ["/version", { like: Maintenance.method.status, show: ({ response }) => sendJson(response, OK, VERSION) }],
    ["/health", { like: KV.method.range, show: (request) => void showHealth(server, services, request) }],
    ...PROBE_PATHS.map(([path, checks]): [string, Page] => [
      path,
      { like: KV.method.range, show: (request) => void showProbe(server, checks, request) },
    ]),
  ]);
}

async function showHealth(server: Probed, services: Pick<GrpcServices, "counts">, { query, response }: HttpRequest): Promise<void> {
  const parameters = new URLSearchParams(query);
  const reason = await flawOf(server, { serializable: parameters.get("serializable") === "true", exclude: parameters.getAll("exclude") });
  services.counts?.of("/health").end(reason === "" ? GRPC_STATUS.OK : GRPC_STATUS.UNAVAILABLE);
  sendJson(response, reason === "" ? OK : SERVICE_UNAVAILABLE, JSON.stringify({ health: String(reason === ""), reason }));
}
