/** A proxy in HTTP mode, which chooses a server for each call. It can also make the servers look like etcd. */
import { Auth, KV, Lease, Maintenance, Cluster as Members, Watch } from "../../../src/client/wire/etcd.ts";
import { Sessions } from "../../../src/client/wire/sessions.ts";
import type { Metadata } from "../../../src/grpc/terms/metadata.ts";
import type { GrpcServices, ServerStream } from "../../../src/grpc/terms/service.ts";
import { GRPC_STATUS } from "../../../src/grpc/terms/status.ts";
import type { ClientPort } from "../../api/port.ts";
import type { Cluster } from "../../cluster/cluster.ts";
import { MICROS_A_MILLI } from "../../engine/engine.ts";
import { isAmong, type Plan } from "../plan.ts";

/** Health checks take a server out after this time. Its open calls stay there. */
const MARKED_DOWN_MS = 2000;
/** Field 2 of a StatusResponse. If a field comes twice, the later one counts. */
const VERSION_TAG = 0x12;

export class Balancer {
  private readonly cluster: Cluster;
  private readonly plan: Plan;
  private turn = 0;

  constructor(cluster: Cluster, plan: Plan) {
    this.cluster = cluster;
    this.plan = plan;
  }

  next(): ClientPort | undefined {
    const now = this.cluster.engine.now / MICROS_A_MILLI;
    const down = (this.plan.proxyChecksHealth ? this.plan.troubles : [])
      .filter(({ kind, at, forMs }) => isAmong(["freeze", "cut", "stall"], kind) && at + MARKED_DOWN_MS <= now && now < at + forMs)
      .map(({ server }) => server);
    const ports = this.cluster.machines.flatMap(({ index, port }) => (port === null || down.includes(index) ? [] : [port]));
    return ports[this.turn++ % ports.length];
  }
}

/** Hands each call to a port. With `etcdVersion` there are no sessions, and none of Synod's own metadata. */
export function relayTo(portOf: () => ClientPort | undefined, etcdVersion: string | undefined): GrpcServices {
  const services = [KV, Watch, Lease, Members, Maintenance, Auth, ...(etcdVersion === undefined ? [Sessions] : [])];
  const paths = services.flatMap((service) => Object.values(service).map(({ path }) => path));
  return { unary: new Map(), streaming: new Map(paths.map((path) => [path, (stream) => relay(stream, path, portOf(), etcdVersion)])) };
}

function relay(stream: ServerStream, path: string, port: ClientPort | undefined, etcdVersion: string | undefined): void {
  if (port === undefined) {
    return stream.end(GRPC_STATUS.UNAVAILABLE, "no healthy upstream");
  }
  const passed = (metadata: Metadata): Metadata => metadata.filter(([name]) => etcdVersion === undefined || !name.startsWith("synod-"));
  const hasVersion = etcdVersion !== undefined && path === Maintenance.status.path;
  const rest = hasVersion ? Uint8Array.of(VERSION_TAG, etcdVersion.length, ...Buffer.from(etcdVersion)) : undefined;
  const call = port.begin(path, {
    caller: stream.caller,
    metadata: passed(stream.metadata),
    deadlineMs: stream.deadlineMs(),
    windowBytes: Number.POSITIVE_INFINITY,
    onMessage: (message) => stream.send(message, rest) || stream.end(GRPC_STATUS.UNAVAILABLE, "the proxy's buffer is full"),
    onEnd({ status, text, trailers }) {
      port.forget(call);
      stream.end(status, text, passed(trailers));
    },
  });
  stream.onMessage((message) => call.request(new Uint8Array(message)));
  stream.onHalfClose(() => call.halfClose());
  stream.onCancel((reason) => {
    port.forget(call);
    call.cancel(reason);
  });
}
