/** The calls and limits of each of the two ports of a server. */

import type { Random } from "../core/ports/random.ts";
import type { Server } from "../core/server/server.ts";
import { REPLICAS_MAX, type ServerConfig } from "../core/server/terms/config.ts";
import { StoreError } from "../core/server/terms/store-error.ts";
import { CallCounts } from "../grpc/terms/call-counts.ts";
import { pathOf } from "../grpc/terms/path.ts";
import type { GrpcServices, StreamHandler, Unhandled } from "../grpc/terms/service.ts";
import { SharedIntake } from "../grpc/terms/shared-intake.ts";
import { GRPC_STATUS } from "../grpc/terms/status.ts";
import { etcdServices } from "./etcd/services.ts";
import { Election } from "./gen/etcd/election_pb.ts";
import { Health } from "./gen/etcd/health_pb.ts";
import { Lock } from "./gen/etcd/lock_pb.ts";
import { KeyValueStore, MultiPaxos } from "./gen/keyvaluestore_pb.ts";
import type { Uses } from "./operator/certificates.ts";
import { type Admission, type BarOptions, barAt } from "./rpc/access.ts";
import type { Users } from "./rpc/auth/users.ts";
import { ClientLog } from "./rpc/client-log.ts";
import { Gate } from "./rpc/gate.ts";
import { BackupStreams } from "./rpc/long/backup-streams.ts";
import { fitLongAnswers } from "./rpc/long/long-answer.ts";
import { OWN_SERVICES, type Rpc, raw, streaming } from "./rpc/rpc.ts";
import { ofStoreError } from "./rpc/terms/etcd-errors.ts";
import { SECRET_HOLDER } from "./rpc/terms/identity.ts";
import { OUTCOME_TRAILERS, tooLargeRequest, trailersOf } from "./rpc/terms/synod-errors.ts";
import { trafficOf } from "./rpc/traffic/traffic.ts";
import { type Proofs, statusService } from "./synod/admin-service.ts";
import { backupService } from "./synod/backup-service.ts";
import { clientsService } from "./synod/clients/clients-service.ts";
import type { ElectOptions } from "./synod/elect.ts";
import { keyValueHandlers } from "./synod/key-value-service.ts";
import { keyspaceService } from "./synod/keyspace/keyspace-service.ts";
import { noteTimes } from "./synod/keyspace/revision-times.ts";
import { type LogoutOptions, logoutService } from "./synod/logout-service.ts";
import { memberService } from "./synod/member-service.ts";
import { type MultiPaxosOptions, multiPaxosService } from "./synod/multi-paxos-service.ts";
import { quotaService } from "./synod/quota-service.ts";
import { recordingService } from "./synod/recording/recording-service.ts";
import { sessionService } from "./synod/session-service.ts";
import { type TrialCall, trialService } from "./synod/trial-service.ts";

const KEY_VALUE_STORE = "/keyvaluestore.KeyValueStore";
const MULTI_PAXOS = "/keyvaluestore.MultiPaxos";
const ADMIN = "/synod.Admin";
const RECORDING = "/synod.Recording";
/** All services of etcd's API. */
const ETCD = "/etcdserverpb.";

/** Synod's alternatives to etcd calls that it does not serve. */
const REMEDIES: ReadonlyMap<string, string> = new Map([[`${ETCD}Maintenance/Downgrade`, "Synod has no cluster version to lower"]]);

/** Requests up to this many bytes above `max_request_bytes` reach their handler, which refuses them in the words of its API. */
const ENVELOPE_BYTES = 512 * 1024;

export type ServicesOptions = {
  readonly server: Server;
  readonly config: ServerConfig;
  readonly random: Random;
  readonly users: Users;
  /** Resident memory of the process, bytes. */
  readonly memoryBytes: () => number;
  /** One unary call to another server's Paxos port. */
  readonly call: ElectOptions["call"];
  /** Hands calls of synod.Trial to `synod up`; null where it did not start this server. */
  readonly trial: TrialCall | null;
  readonly proofs?: Proofs;
  readonly callerCertificates?: () => Uses;
  readonly endConsoleToken?: LogoutOptions["endConsoleToken"];
  /** See `WatchOptions`. */
  readonly fragmentBytesMax?: number | undefined;
  /** How often the newest revision is noted. Only simulations of many days set it. */
  readonly noteEveryMs?: number | undefined;
};

/**
 * The errors for requests that no handler has seen. They state the outcome, or clients would treat it as unknown and retry.
 * Both ports use them: the Paxos port allows larger messages, but not larger requests.
 */
function unhandled({ maxRequestBytes }: ServerConfig): Unhandled {
  const busy = ofStoreError(new StoreError("overloaded", "not-applied", "The large requests that arrive at once do not fit the memory."));
  return {
    trailers: OUTCOME_TRAILERS["not-applied"],
    overloaded: { ...busy, message: busy.text },
    tooLarge: (bytes, bytesMax, path) => {
      const trailers = trailersOf("not-applied", "too-large");
      if (!OWN_SERVICES.test(path)) {
        return {
          status: GRPC_STATUS.RESOURCE_EXHAUSTED,
          message: `grpc: received message larger than max (${bytes} vs. ${bytesMax})`,
          trailers,
        };
      }
      const { status, text } = tooLargeRequest(bytes, Math.min(bytesMax, maxRequestBytes));
      return { status, message: text, trailers };
    },
  };
}

/** The error for a call that belongs on the other port, which is easily confused with this one. */
function elsewhere(others: readonly string[], where: string): (path: string) => string | undefined {
  return (path) => (others.some((service) => path.startsWith(service)) ? where : undefined);
}

function remedyFor(path: string): string | undefined {
  const remedy = REMEDIES.get(path);
  return remedy && `no method ${path}; ${remedy}`;
}

export function admissionOf({ clientCertificate, plainText }: ServerConfig): Admission {
  if (typeof clientCertificate?.ca === "string") {
    return "proved";
  }
  return plainText ? "anybody" : "encrypted";
}

function barOptionsOf({ server, config, users }: ServicesOptions): BarOptions {
  return {
    adminFrom: config.adminFrom,
    areUsersOn: () => server.store.auth.isEnabled,
    onRefusal: (call, caller, result) => users.audit.record({ caller, call, result }),
  };
}

/** Places for probes and operators beyond max_connections. They count towards the open files that a server keeps for itself. */
const GUESTS_MAX = 8;
/** All client connections together may always hold so many of the largest requests. */
const REQUESTS_HELD_MIN = 4;
/** The large requests of one connection that are at work together: a few batches. */
const INTAKE_BYTES_MAX = 4 * 1024 * 1024;
/** Twice the largest window of a link, because it is renewed when half is used. Peers' frames are read at once, so it holds no memory. */
const PEER_STREAM_WINDOW_BYTES = 48 * 1024 * 1024;

export type ClientServices = GrpcServices & {
  readonly counts: CallCounts;
  readonly rpcs: readonly Rpc[];
  readonly gate: Pick<Gate, "inUse">;
};

/** The calls on my_addr. */
export function clientRpcs({
  server,
  config,
  random,
  users,
  memoryBytes,
  call,
  trial,
  proofs,
  callerCertificates,
  endConsoleToken,
  fragmentBytesMax,
  noteEveryMs,
}: ServicesOptions): readonly Rpc[] {
  const { get, put, del, compareAndSet } = keyValueHandlers(server, config);
  const { method } = KeyValueStore;
  const backups = new BackupStreams(server);
  return [
    ...etcdServices({ backups, server, config, random, users, fragmentBytesMax }),
    raw(method.getValue, { access: "reader", needs: "caught-up" }, get),
    raw(method.putPair, { access: "writer", needs: "caught-up" }, put),
    raw(method.deletePair, { access: "writer", needs: "caught-up" }, del),
    raw(method.compareAndSet, { access: "writer", needs: "caught-up" }, compareAndSet),
    ...sessionService(server, random),
    ...statusService(server, { memoryBytes, isBreakable: trial !== null, proofs }),
    ...logoutService({ server, logins: users.logins, endConsoleToken }),
    ...memberService({ server, call, waitMsMax: config.requestTimeoutMs }),
    ...backupService(server, backups, config.requestTimeoutMs),
    ...recordingService(server),
    ...clientsService(server, callerCertificates),
    ...keyspaceService({ server, times: noteTimes(server, noteEveryMs) }),
    ...quotaService({ server, config }),
    ...trialService(trial),
  ];
}

/** Calls that wait for a lock must not take the room of others, and a lock must not stay held for lack of room. */
const URGENT: ReadonlySet<string> = new Set(
  [Health.method.check, ...Lock.methods, Election.method.campaign, Election.method.resign].map(pathOf),
);

/** The services on my_addr. */
export function clientServices(options: ServicesOptions): ClientServices {
  const {
    server,
    config,
    users: { logins, audit },
  } = options;
  const rpcs = clientRpcs(options);
  let heldBytes = 0;
  const budget = server.buffers.open("connections", () => heldBytes);
  const limitAt = (bytes: number): number => {
    heldBytes = bytes;
    server.expectGarbage(); // answers are also made when clients take them, between the server's turns
    return Math.max(budget.limitBytes(), REQUESTS_HELD_MIN * config.maxRequestBytes);
  };
  const heldBytesMax = limitAt(0);
  fitLongAnswers(server, () => server.memoryBytes);
  const forServers = elsewhere([MULTI_PAXOS], `this port is for clients (my_addr); servers use ${config.paxosAddress} (my_paxos)`);
  const clients = new ClientLog(server.happenings, server.clock, config.slowCallMs);
  const gate = new Gate(
    { server, logins, audit, clients, audience: config.audience },
    { ...config, openBudget: (used) => server.buffers.open("client_calls", used) },
    trafficOf(server),
  );
  return {
    ...gate.handlersOf(rpcs),
    gate,
    rpcs,
    onLimit: clients.onLimit,
    counts: new CallCounts(config.metricsDetail === "extensive" ? () => server.nowMicros() : undefined),
    urgent: URGENT,
    intake: new SharedIntake(heldBytesMax / 8),
    limits: {
      messageBytesMax: config.maxRequestBytes + ENVELOPE_BYTES,
      connectionsMax: config.maxConnections,
      concurrentStreamsMax: config.maxConcurrentStreams,
      heldBytesMax,
      heldBytesMaxAt: limitAt,
      receiveHeldBytesMax: heldBytesMax / 2,
      intakeBytesMax: INTAKE_BYTES_MAX,
      guestsMax: GUESTS_MAX,
      idleMsMax: config.idleTimeoutMs,
      keepAliveIntervalMs: config.keepaliveIntervalMs,
      keepAliveTimeoutMs: config.keepaliveTimeoutMs,
    },
    unhandled: unhandled(config),
    bar: barAt(admissionOf(config), rpcs, barOptionsOf(options)),
    noMethod: (path) => forServers(path) ?? remedyFor(path),
  };
}

/** The network adapter's part of the calls on my_paxos. */
export type PeerHandlers = { readonly exchange: StreamHandler; readonly doubt: MultiPaxosOptions["doubt"] };

/** The calls on my_paxos. */
export function paxosRpcs({ server, config, call }: ServicesOptions, { exchange, doubt }: PeerHandlers): readonly Rpc[] {
  const { get, put, del } = keyValueHandlers(server, config);
  const { method } = MultiPaxos;
  return [
    ...multiPaxosService({ server, call, doubt }),
    raw(method.getValue, { access: "server", needs: "caught-up" }, get),
    raw(method.putPair, { access: "server", needs: "caught-up" }, put),
    raw(method.deletePair, { access: "server", needs: "caught-up" }, del),
    streaming(method.exchange, { access: "peer", needs: "nothing" }, exchange),
  ];
}

/** The services on my_paxos, with the bounds of the network adapter. */
export function paxosServices(options: ServicesOptions, peers: PeerHandlers & { readonly messageBytesMax: number }): GrpcServices {
  const {
    server,
    config,
    users: { audit },
  } = options;
  const rpcs = paxosRpcs(options, peers);
  // Only servers pass the rules of this port. They are root, whatever name their certificates have.
  const logins = { identify: () => SECRET_HOLDER, lapseOf: () => undefined, hold: () => () => {} };
  const openBudget = (used: () => number) => server.buffers.open("server_calls", used);
  return {
    ...new Gate({ server, logins, audit }, { ...config, adminFrom: "loopback", openBudget }).handlersOf(rpcs),
    limits: {
      messageBytesMax: peers.messageBytesMax,
      streamWindowBytes: PEER_STREAM_WINDOW_BYTES,
      connectionsMax: REPLICAS_MAX,
    },
    unhandled: unhandled(config),
    onLimit: new ClientLog(server.happenings, server.clock).onLimit,
    bar: barAt("anybody", rpcs, barOptionsOf(options)),
    noMethod: elsewhere(
      [KEY_VALUE_STORE, ADMIN, RECORDING, ETCD],
      `this port is for servers (my_paxos); clients use ${config.clientAddress} (my_addr)`,
    ),
  };
}
