/**
 * The standard gRPC health check. Without a service name it reports whether the process works, for probes that restart it.
 * With one it reports whether requests can be answered now, for load balancers. A missing quorum must never cause a restart.
 */

import type { Server } from "../../core/server/server.ts";
import { GRPC_STATUS } from "../../grpc/terms/status.ts";
import {
  Health,
  HealthCheckRequestSchema,
  HealthCheckResponseSchema,
  HealthCheckResponse_ServingStatus as Status,
} from "../gen/etcd/health_pb.ts";
import type { RawStreamHandler } from "../rpc/calls.ts";
import { SERVICE_NAMES } from "../rpc/catalog.ts";
import { type CallOptions, serverStream } from "../rpc/handlers.ts";
import { decode, encode } from "../rpc/messages.ts";
import { cold, type Rpc, streaming } from "../rpc/rpc.ts";
import { Refusal } from "../rpc/terms/etcd-errors.ts";
import { every } from "../rpc/terms/timers.ts";

/** How often the status is checked for Watch calls. Milliseconds. */
const CHECK_INTERVAL_MS = 250;

type HealthBackend = Pick<Server, "isAlive" | "serves" | "coordinator" | "nowMicros" | "clock"> & {
  readonly knowledge: Pick<Server["knowledge"], "has" | "awaitsVote">;
};

export function healthService(options: CallOptions & { readonly server: HealthBackend }): readonly Rpc[] {
  const { server } = options;
  const statusOf = (service: string): Status => {
    if (service !== "" && !SERVICE_NAMES.includes(service)) {
      return Status.SERVICE_UNKNOWN;
    }
    const { knowledge } = server;
    const isReady = server.serves && server.coordinator !== null && knowledge.has("caught-up") && !knowledge.awaitsVote;
    return (service === "" ? server.isAlive : isReady) ? Status.SERVING : Status.NOT_SERVING;
  };
  const check = cold(Health.method.check, { access: "everybody", needs: "nothing" }, ({ service }) => {
    const status = statusOf(service);
    if (status === Status.SERVICE_UNKNOWN) {
      throw new Refusal({ status: GRPC_STATUS.NOT_FOUND, text: `There is no service ${service}.` });
    }
    return { status };
  });
  return [check, streaming(Health.method.watch, { access: "everybody", needs: "nothing" }, watchHandler(server, statusOf))];
}

/** Tells the status at once, and each change; ends with the server. */
function watchHandler(server: HealthBackend, statusOf: (service: string) => Status): RawStreamHandler {
  return serverStream((message, stream) => {
    const { service } = decode(HealthCheckRequestSchema, message);
    let told: Status | null = null;
    const check = (): void => {
      const status = statusOf(service);
      if (status !== told && stream.send(encode(HealthCheckResponseSchema, { status }))) {
        told = status;
      }
      if (!server.isAlive) {
        stream.end(GRPC_STATUS.UNAVAILABLE, "This server is stopping.");
      }
      if (stream.closed) {
        timer.cancel();
      }
    };
    const timer = every(server.clock, CHECK_INTERVAL_MS, check);
    check();
  });
}
