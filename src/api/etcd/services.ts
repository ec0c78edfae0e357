/** etcd's API and its neighbours, health checks and reflection, on my_addr. */

import type { Random } from "../../core/ports/random.js";
import type { Server } from "../../core/server/server.js";
import type { ServerConfig } from "../../core/server/terms/config.js";
import { ETCD_ELECTION_MS } from "../../core/server/terms/wait-policy.js";
import type { Users } from "../rpc/auth/users.js";
import type { RawHandler } from "../rpc/calls.js";
import { fail } from "../rpc/handlers.js";
import type { BackupStreams } from "../rpc/long/backup-streams.js";
import type { Rpc } from "../rpc/rpc.js";
import { refusal } from "../rpc/terms/etcd-errors.js";
import { authService } from "./auth/auth-service.js";
import { clusterService } from "./cluster/cluster-service.js";
import { healthService } from "./health-service.js";
import { kvService } from "./kv/kv-service.js";
import { leaseService } from "./lease/lease-service.js";
import { electionService } from "./lock/election-service.js";
import { lockService } from "./lock/lock-service.js";
import { hashService } from "./maintenance/hash-service.js";
import { maintenanceService } from "./maintenance/maintenance-service.js";
import { snapshotService } from "./maintenance/snapshot-service.js";
import { reflectionService } from "./reflection-service.js";
import { StreamGuard } from "./stream-guard.js";
import { watchService } from "./watch/watch-service.js";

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
