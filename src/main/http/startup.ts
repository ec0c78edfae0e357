/** What the client port serves while a server reads its disk: it is alive, is not ready, and says how far it is. */
import { Admin } from "../../api/gen/admin_pb.ts";
import { KV } from "../../api/gen/etcd/rpc_pb.ts";
import { type Admission, barAt } from "../../api/rpc/access.ts";
import { trailersOf } from "../../api/rpc/terms/synod-errors.ts";
import { pathOf } from "../../grpc/terms/path.ts";
import type { GrpcServices, UnaryHandler } from "../../grpc/terms/service.ts";
import { GRPC_STATUS } from "../../grpc/terms/status.ts";
import { SERVICE_UNAVAILABLE, sendFailure, sendJson } from "./answers.ts";
import type { Page } from "./pages.ts";
import { PROBE_PATHS, showProbe } from "./probes.ts";
import type { Exchange } from "./request.ts";
import { allowPage, sendPreflight } from "./site.ts";

/** Behind a proxy that drops trailers, a client knows by this text that nothing was written. */
const STARTING = { status: GRPC_STATUS.UNAVAILABLE, message: "This server is starting.", trailers: trailersOf("not-applied", "starting") };

/** `progress` gives a sentence. */
export function startupServices(admission: Admission, progress: () => string): GrpcServices {
  const status: UnaryHandler = (_message, responder, stream) => responder.fail(stream, STARTING.status, progress(), STARTING.trailers);
  const open = [KV.method.range, Admin.method.status];
  const bar = barAt(
    admission,
    open.map((method) => ({ path: pathOf(method), access: "everybody" })),
  );
  return { unary: new Map([[pathOf(Admin.method.status), status]]), streaming: new Map(), bar, starting: STARTING };
}

/** The answer to every call by JSON. The server knows no members yet, so any page may read it: it tells only that the server starts. */
export function sendStarting({ method, headers: { origin }, response }: Exchange, starting: NonNullable<GrpcServices["starting"]>): void {
  if (origin !== undefined) {
    allowPage(response, origin);
  }
  if (method === "OPTIONS") {
    sendPreflight(response);
  } else {
    sendFailure(response, { ...starting, text: starting.message });
  }
}

export function startupPages(progress: () => string): ReadonlyMap<string, Page> {
  const like = KV.method.range;
  const health = (): string => JSON.stringify({ health: "false", reason: progress() });
  return new Map<string, Page>([
    ["/health", { like, show: ({ response }) => sendJson(response, SERVICE_UNAVAILABLE, health()) }],
    ...PROBE_PATHS.map(([path, checks]): [string, Page] => {
      const early = checks.map(({ name }) => ({ name, run: path.startsWith("/livez") ? () => null : progress }));
      return [path, { like, show: (request) => void showProbe(undefined, early, request) }];
    }),
  ]);
}
