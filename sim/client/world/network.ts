/** The connections of clients to the servers and to the proxy, with the production HTTP/2 code at both ends. */
import { nextInt, type Prng } from "../../../src/base/prng.ts";
import { PREFACE } from "../../../src/grpc/http2/frames.ts";
import { DEFAULT_LIMITS } from "../../../src/grpc/limits.ts";
import { ServerConnection } from "../../../src/grpc/server-connection.ts";
import type { GrpcServices } from "../../../src/grpc/terms/service.ts";
import { PLAIN_CALLER } from "../../api/client.ts";
import type { Cluster } from "../../cluster/cluster.ts";
import { MICROS_A_MILLI } from "../../engine/engine.ts";
import { isAmong, type Plan, SERVERS, type Trouble } from "../plan.ts";
import { Side } from "./process.ts";
import { Balancer, relayTo } from "./proxy.ts";
import { Socket } from "./socket.ts";

/** That of the first server. The proxy has the one after the last server's. */
export const FIRST_PORT = 8000;
export const PROXY = SERVERS;

type Way = { readonly client: number; readonly server: number };
export type Wire = Way & { readonly near: Socket; readonly far: Socket; readonly connection: ServerConnection; isForgotten: boolean };

export class Network {
  private readonly cluster: Cluster;
  private readonly plan: Plan;
  private readonly prng: Prng;
  private readonly balancer: Balancer;
  /** The process of the proxy, and of the kernel that refuses a connection. */
  private readonly outside: Side;
  readonly wires: Wire[] = [];

  constructor(cluster: Cluster, plan: Plan, prng: Prng) {
    this.cluster = cluster;
    this.plan = plan;
    this.prng = prng;
    this.outside = new Side(cluster);
    this.balancer = new Balancer(cluster, plan);
  }

  /** The client's end of a new connection. */
  dial(side: Side, way: Way): Socket {
    const listener = this.listenerAt(way.server);
    let wire: Wire | undefined;
    const delayOf = (direction: "up" | "down") => () => (wire?.isForgotten ? Number.POSITIVE_INFINITY : this.delayMs(way, direction));
    const [near, far] = [new Socket(side, delayOf("up")), new Socket(listener?.side ?? this.outside, delayOf("down"))];
    [near.peer, far.peer] = [far, near];
    if (listener === undefined) {
      far.close();
      return near;
    }
    const { services } = listener;
    const caller = { ...PLAIN_CALLER, address: `127.0.0.1:${50_000 + this.wires.length}` };
    const connection = new ServerConnection(services, { ...DEFAULT_LIMITS, ...services.limits }, far, caller);
    far.owner = connection;
    far.skipBytes = PREFACE.length;
    wire = { ...way, near, far, connection, isForgotten: false };
    this.wires.push(wire);
    return near;
  }

  /** The kernel closes the connections of a process that has ended. */
  onDeath(server: number): void {
    for (const { far } of this.wires.filter((wire) => wire.server === server)) {
      far.close();
    }
  }

  private listenerAt(server: number): { readonly side: Side; readonly services: GrpcServices } | undefined {
    const { cluster, plan } = this;
    if (server === PROXY) {
      return { side: this.outside, services: relayTo(() => this.balancer.next(), plan.etcdVersion) };
    }
    const { port, host, clock } = cluster.machine(server);
    if (port === null || host === null) {
      return undefined;
    }
    const services = plan.etcdVersion === undefined ? port.services : relayTo(() => port, plan.etcdVersion);
    return { side: new Side(cluster, host, clock), services };
  }

  private delayMs(way: Way, direction: "up" | "down"): number {
    const now = this.cluster.engine.now / MICROS_A_MILLI;
    const delays = this.plan.troubles
      .filter(({ at, forMs, kind }) => at <= now && now < at + forMs && isAmong(["slow", "silent", "offline"], kind))
      .filter((trouble) => hits(trouble, way) && (trouble.direction ?? direction) === direction)
      .map(({ at, forMs, byMs }) => byMs ?? at + forMs - now);
    return Math.max(0, ...delays) + nextInt(this.prng, 100, 1500) / MICROS_A_MILLI;
  }
}

/** Whether a trouble of connections hits this one. The way to the proxy is the way to all servers. */
export function hits(trouble: Trouble, { client, server }: Way): boolean {
  return (trouble.client ?? client) === client && (server === PROXY || (trouble.server ?? server) === server);
}
