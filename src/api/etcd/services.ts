/** etcd's API and its neighbours, health checks and reflection, on my_addr. */

import type { Random } from "../../core/ports/random.ts";
import type { Server } from "../../core/server/server.ts";
import type { ServerConfig } from "../../core/server/terms/config.ts";
import { ETCD_ELECTION_MS } from "../../core/server/terms/wait-policy.ts";
import type { Users } from "../rpc/auth/users.ts";
import type { RawHandler } from "../rpc/calls.ts";
import { fail } from "../rpc/handlers.ts";
import type { BackupStreams } from "../rpc/long/backup-streams.ts";
import type { Rpc } from "../rpc/rpc.ts";
import { refusal } from "../rpc/terms/etcd-errors.ts";
import { authService } from "./auth/auth-service.ts";
import { clusterService } from "./cluster/cluster-service.ts";
import { healthService } from "./health-service.ts";
import { kvService } from "./kv/kv-service.ts";
import { leaseService } from "./lease/lease-service.ts";
import { electionService } from "./lock/election-service.ts";
import { lockService } from "./lock/lock-service.ts";
import { hashService } from "./maintenance/hash-service.ts";
import { maintenanceService } from "./maintenance/maintenance-service.ts";
import { snapshotService } from "./maintenance/snapshot-service.ts";
import { reflectionService } from "./reflection-service.ts";
import { StreamGuard } from "./stream-guard.ts";
import { watchService } from "./watch/watch-service.ts";

export type EtcdOptions = {
  readonly server: Server;
  readonly config: ServerConfig;
  readonly random: Random;
  readonly backups: BackupStreams;
  readonly users: Users;
  /** See `WatchOptions`. */
  readonly fragmentBytesMax?: number | undefined;
};

/** One file of this folder declares the calls of one service; this puts them together. */
export function etcdServices(options: EtcdOptions): readonly Rpc[] {
  const { server, config } = options;
  // Our election timeout may be shorter than etcd's, but reopening streams costs a client more than waiting for an election.
  const guard = new StreamGuard(server, Math.max(ETCD_ELECTION_MS, config.grantMs));
  const rpcs = [
    kvService(options),
    watchService({ ...options, guard }),
    leaseService({ ...options, guard }),
    clusterService(options),
    maintenanceService(options),
    hashService(options),
    snapshotService(options),
    lockService(options),
    electionService({ ...options, guard }),
    authService(options),
    healthService(options),
    reflectionService(),
  ].flat();
  return rpcs.map((rpc) => (rpc.kind === "unary" ? { ...rpc, handler: bounded(config.maxRequestBytes, rpc.handler) } : rpc));
}

function bounded(bytesMax: number, handler: RawHandler): RawHandler {
  return (message, call) =>
    message.length > bytesMax ? fail(call, refusal("value-too-large", bytesMax, message.length).failure) : handler(message, call);
}
