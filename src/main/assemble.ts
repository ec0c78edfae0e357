/**
 * Puts one server together: sockets, peers and services around the server layer. `synod server` and embedded servers share it.
 * It must never handle a signal, end the process, or make a decision that tests of the layers below cannot see.
 */

import { randomUUID } from "node:crypto";
import { CLOSED } from "../api/rpc/access.ts";
import { startUsers, type Users } from "../api/rpc/auth/users.ts";
import { trafficOf } from "../api/rpc/traffic/traffic.ts";
import { clientServices, paxosServices, type ServicesOptions } from "../api/services.ts";
import { scrapedStatus } from "../api/synod/admin-service.ts";
import { splitAddress } from "../base/address.ts";
import type { Build } from "../base/levels.ts";
import { MICROS_A_MILLI } from "../base/time.ts";
import { PeerLinks } from "../core/links/peer-links.ts";
import { EXIT_STATUS } from "../core/server/lifecycle/exit-status.ts";
import { until } from "../core/server/lifecycle/waiting.ts";
import { buildOf } from "../core/server/replica-options.ts";
import type { Server } from "../core/server/server.ts";
import { loadServer } from "../core/server/start/start.ts";
import type { ServerConfig } from "../core/server/terms/config.ts";
import type { Logger } from "../core/server/terms/logger.ts";
import { buffersWithin } from "../core/server/terms/memory.ts";
import { connect } from "../grpc/client.ts";
import { GrpcServer } from "../grpc/server.ts";
import type { Metadata } from "../grpc/terms/metadata.ts";
import type { GrpcServices } from "../grpc/terms/service.ts";
import { WEB_FOLDER } from "../package/root.ts";
import { address, UNASSIGNED } from "../paxos/terms/ids.ts";
import { durableDecided } from "../paxos/terms/record.ts";
import { accessSettings, clusterSettings } from "./access-settings.ts";
import { exchangeHandler, grpcPeerTransport, PEER_MESSAGE_BYTES_MAX, tokenHeaders } from "./adapters/grpc-peer-transport.ts";
import { lookUp } from "./adapters/name-lookup.ts";
import { NodeClock } from "./adapters/node-clock.ts";
import { NodeRandom } from "./adapters/node-random.ts";
import { clientCheckHeaders } from "./client-checks.ts";
import type { Disk } from "./directory/disk.ts";
import { foundedFileWarnings, obeyFoundedFile, writeFoundedFile } from "./founded-file.ts";
import { Gateway, type GatewayOptions } from "./http/gateway.ts";
import type { Facts } from "./http/metrics/facts.ts";
import { metricsPage } from "./http/metrics/metrics-page.ts";
import { pagesOf } from "./http/pages.ts";
import { clientListeners, exposureOf } from "./listeners.ts";
import { screenOf } from "./peer-screen.ts";
import type { Supervisor } from "./supervisor.ts";
import type { Credentials, Ports } from "./tls/credentials.ts";
import { PeerProof } from "./tls/peer-proof.ts";
import { openUserParts, type UserParts } from "./user-parts.ts";

/** How long one server waits for another's answer to a unary call. */
const PEER_CALL_MS = 5000;

/** Enough for probes and scrapers. They count towards the open files that a server keeps for itself. */
const METRICS_CONNECTIONS_MAX = 16;

type AllPorts = Ports & { readonly gateway: Gateway; readonly metrics: GrpcServer; readonly metricsGateway: Gateway };

/** The parts that differ between `synod server` and an embedded server. */
export type Parts = {
  readonly config: ServerConfig;
  readonly log: Logger;
  readonly disk: Disk;
  /** Whether the server runs inside another program. */
  readonly isLocal?: boolean;
  readonly credentials: Credentials;
  /** The `synod up` that started this process, if one did. */
  readonly supervisor?: Supervisor | null;
  /** Told at each stage of loading the state how to ask for its progress. */
  readonly onProgress?: (progress: () => string) => void;
  /** Called just before the ports are bound. */
  readonly beforeListen?: () => void | Promise<void>;
  /** Called when the server enters quarantine, or starts in it. */
  readonly onQuarantined?: (server: Server) => void;
  /** Called if the disk hangs, so that the server cannot close its files. */
  readonly onStuck?: () => void;
};

/** How a server ended: its exit status, and the reason unless it was stopped in good order. */
export type Ending = { readonly status: number; readonly failure: Error | null };

/** A server that listens on both ports. */
export type RunningServer = {
  /** Begins to hand over, drain, sync and close. Calling it again changes nothing. */
  stop(): void;
  /** Ends the server at once because of a bug. */
  fail(error: unknown): void;
  /** Reads the secret and the certificates again now, without waiting for the server to notice a change of their files. */
  reload(): void;
  /** Starts an election of this server now. */
  elect(): void;
  /** Resolves when the server knows a coordinator, has ended, or has waited as long as a request would; true if it still runs. */
  awaitCoordinator(): Promise<boolean>;
  /** Resolves when nothing of the server is left. Never rejects. */
  readonly closed: Promise<Ending>;
};

/** Starts the server and resolves once both ports listen. Closes the disk before it rejects. */
export async function assemble(given: Parts): Promise<RunningServer> {
  const { log, disk, credentials, supervisor } = given;
  const giveUp = (error: unknown): Promise<never> => disk.storage.close().then(() => Promise.reject(error));
  const directory = { isNew: disk.owner === null, hasData: disk.owner !== null || disk.storage.durable.snapshot !== null };
  const userParts = await openUserParts(given.config, log, directory).catch(giveUp);
  const { promise: closed, resolve: ended } = Promise.withResolvers<Ending>();
  const clock = new NodeClock();
  const security = (refusals: number) => credentials.securityAfter(refusals);
  const { maxMemoryBytes } = given.config;
  const build = (): Build => ({ ...buildOf(given.config), memoryBytes: network.memoryBytes ?? maxMemoryBytes });
  const buffers = buffersWithin(maxMemoryBytes);
  const fixedHeaders = [...clientCheckHeaders(given.config), ...tokenHeaders(given.config.clusterToken)];
  const headers = (): Metadata => [...fixedHeaders, ...credentials.secretHeaders];
  const network: PeerLinks = new PeerLinks({
    memoryBytes: maxMemoryBytes,
    buffers,
    transport: grpcPeerTransport({
      connect,
      lookUp,
      build,
      security,
      clock,
      headers,
      onAnswer: (peer, answer) => proof.onAnswer(peer, answer),
    }),
    clock,
    suspectMs: given.config.suspectMs,
    self: address(given.config.paxosAddress),
    run: randomUUID(),
    log: (level, code, text) => log.log(level, code, text),
  });
  const reserved = (): readonly string[] =>
    server.replicaStatus().members.flatMap(({ kind, address }) => (kind === "unstarted" ? address : []));
  const proof: PeerProof = new PeerProof({ links: network, reserved, credentials });
  const { server, config } = await loadServer({
    ...given,
    config: { ...obeyFoundedFile(given.config), otherClusters: disk.otherClusters.known },
    clock,
    buffers,
    random: new NodeRandom(),
    network: supervisor?.networkOver(network) ?? network,
    storage: disk.storage,
    replay: disk.replay,
    memoryLimit: disk.memoryLimit,
    trace: null,
    onMessageLine: supervisor?.trace,
    isEmbedded: given.isLocal === true,
    rootPasswordHash: userParts.rootPasswordHash,
    onLeaving: () => void ports.client.drain(config.drainMs),
    awaitsCalls: () => ports.client.awaitsCalls,
    onStuck: given.onStuck ?? (() => shut(EXIT_STATUS.storage, new Error(`The disk of ${config.dataDir} hangs: its files stay open.`))),
    onQuarantined: () => given.onQuarantined?.(server),
    onFatal: (status) => shut(status),
  }).catch(giveUp);
  const parts = { ...given, config };
  const users = startUsers({
    ...userParts,
    server,
    config,
    secrets: () => credentials.secrets,
    appliedBefore: durableDecided(disk.storage.durable),
  });
  const ports = portsOf(parts, server, { network, proof }, { ...users, ...userParts });
  const shut = (status: number, failure = server.life.failure): void => {
    credentials.close();
    for (const part of Object.values(ports)) {
      part.close();
    }
    void users.close().then(() => ended({ status, failure }));
  };
  try {
    await listen(parts, ports);
    if (disk.storage.durable.replica !== UNASSIGNED) {
      credentials.provideSecret();
    }
  } catch (error) {
    shut(EXIT_STATUS.startup);
    await server.end("This server could not start.");
    throw error;
  }
  credentials.watch(ports, network, () => server.rights.tellOfRights());
  disk.onFailure((failure) => server.fatal(failure));
  await server.start();
  void writeFoundedFile(config, server, log);
  warnWithoutUsers(parts, server);
  userParts.rootPassword.start(server);
  return {
    stop: () => void stop(parts, { server, ports, shut }),
    fail: (error) => server.fatal(error),
    reload: () => credentials.reload(),
    elect: () => void server.elect(server.address),
    awaitCoordinator: () => awaitCoordinator(server, clock, config),
    closed,
  };
}

async function listen({ config, log, beforeListen }: Parts, ports: AllPorts): Promise<void> {
  const { clientAddress, paxosAddress } = config;
  await beforeListen?.();
  for (const { host, port } of config.metricsListen) {
    await ports.metrics.listen(host, port, { isExempt: true });
  }
  for (const { host, port } of config.metricsTlsListen) {
    await ports.metrics.listen(host, port);
  }
  for (const { host, port, traits } of clientListeners(config)) {
    await ports.client.listen(host, port, traits);
  }
  // The Paxos port opens last, and the server starts in the same turn of the event loop, so it misses no Hello.
  for (const { host, port } of config.paxosListen) {
    await ports.paxos.listen(host, port);
  }
  const where = { client: clientAddress, paxos: paxosAddress, connectionsMax: config.maxConnections };
  log.log("info", "listening", `Clients connect to ${clientAddress}, servers to ${paxosAddress}.`, where);
}

/** Says what other machines get at this server without users. Whether users are on is known after a read, unless that fails. */
function warnWithoutUsers({ config, log }: Parts, server: Server): void {
  const exposure = config.audience === "operators" ? null : exposureOf(config); // `RootPasswordCheck` speaks of that case
  const warn = (): void => {
    if (exposure === null || server.store.auth.isEnabled || server.life.phase === "ended") {
      return;
    }
    if (config.audience === "everybody") {
      log.log("warn", "open-to-all", exposure);
    } else {
      log.log("warn", "own-machine-only", `While authentication is off, ${CLOSED.machine}`);
    }
  };
  if (exposure !== null) {
    server.read({ deadline: server.nowMicros() + config.requestTimeoutMs * MICROS_A_MILLI, answer: warn, fail: warn });
  }
}

async function awaitCoordinator(server: Server, clock: NodeClock, { requestTimeoutMs }: ServerConfig): Promise<boolean> {
  await until(clock, () => server.coordinator !== null || server.life.phase === "ended", requestTimeoutMs);
  return server.life.phase === "running";
}

type Started = { readonly server: Server; readonly ports: Ports; readonly shut: (status: number, failure?: Error) => void };

/** A server that fails before or during the stop is shut by that failure, with its exit status. */
async function stop({ config, log }: Parts, { server, ports, shut }: Started): Promise<void> {
  if (server.life.phase !== "running") {
    return;
  }
  log.log("info", "stopping", "The server hands over, ends its requests, and stops.");
  try {
    await Promise.all([ports.client.drain(config.drainMs), server.stop()]);
  } catch (cause) {
    const failure = new Error(`The server did not stop cleanly: ${String(cause)}`, { cause });
    log.log("fatal", "close-failed", failure.message);
    return shut(EXIT_STATUS.storage, failure);
  }
  if (server.life.failure === null) {
    log.log("info", "stopped", "The server has stopped.");
    shut(EXIT_STATUS.ok);
  }
}

type Peers = { readonly network: PeerLinks; readonly proof: PeerProof };

function portsOf(parts: Parts, server: Server, { network, proof }: Peers, users: Users & UserParts): AllPorts {
  const { config, credentials, supervisor } = parts;
  const services = {
    server,
    config,
    users,
    random: new NodeRandom(),
    memoryBytes: () => process.memoryUsage.rss(),
    call: peerCaller(network, credentials),
    trial: supervisor?.call ?? null,
    endConsoleToken: (token: string): ReturnType<Gateway["endToken"]> => gateway.endToken(token),
    callerCertificates: () => credentials.callers.list(),
    proofs: {
      secretFingerprints: () => credentials.secrets.map(({ fingerprint }) => fingerprint),
      access: (isRoot: boolean) => accessSettings(config, isRoot),
      clusterSettings: clusterSettings(config),
      tokenKey: users.jwt?.fingerprint ?? "simple tokens",
      warnings: (isRoot: boolean) => [
        ...users.rootPassword.warnings(isRoot),
        ...credentials.warnings,
        ...foundedFileWarnings(config, server),
      ],
    },
  };
  const exchange = exchangeHandler(network, {
    screen: (stream) => screenOf(stream, { ...parts, server, links: network, proof }),
    answerHeaders: () => proof.answerHeaders,
  });
  const peers = { exchange, doubt: proof.doubt.bind(proof), messageBytesMax: PEER_MESSAGE_BYTES_MAX };
  const forClients = clientServices(services);
  const probed = scrapedStatus(server, { ...services, isBreakable: services.trial !== null });
  const facts = (): Facts => ({
    probed: probed(),
    status: server.status(),
    counts: server.counts(),
    calls: forClients.counts,
    auditLost: users.audit.lost,
    certificates: credentials.dates,
    callerCertificates: credentials.callers.list().certificates,
    clients: trafficOf(server).callers.total(),
    peers: network.traffic,
  });
  const pages = new Map([...pagesOf(server, forClients), ["/metrics", metricsPage(server, facts)]]);
  const forPrometheus = metricsPage(server, facts, { namesPrefixes: config.metricsPrefixes === "true" });
  const gateway = new Gateway({ services: forClients, server, config, webFolder: WEB_FOLDER, pages, secrets: () => credentials.secrets });
  const client = new GrpcServer({
    ...forClients,
    http: gateway,
    onOtherProtocol: gateway.take,
    isReady: () => server.knowledge.has("caught-up"),
    tls: () => credentials.client,
  });
  return {
    ...metricsPort({ server, config, pages: new Map(pages).set("/metrics", forPrometheus) }, forClients, credentials),
    gateway,
    client,
    // Unauthenticated connections never displace an authenticated server from this port.
    paxos: new GrpcServer({
      ...paxosServices(services, peers),
      tls: () => credentials.paxos,
      isPeer: ({ proof }) => proof !== null,
    }),
  };
}

/** The port of metrics_listen, which asks callers for no proof, and of metrics_tls_listen. It has only `pages` and not a single call. */
function metricsPort(
  options: Pick<GatewayOptions, "server" | "pages"> & Pick<Parts, "config">,
  forClients: Pick<GrpcServices, "bar">,
  credentials: Credentials,
): Pick<AllPorts, "metrics" | "metricsGateway"> {
  const services = { rpcs: [], unary: new Map(), streaming: new Map(), limits: { connectionsMax: METRICS_CONNECTIONS_MAX } };
  const bar: GrpcServices["bar"] = (path, caller) => (caller.isExempt === true ? undefined : forClients.bar?.(path, caller));
  const tls = options.config.metricsTlsListen.length > 0 ? { tls: () => credentials.client } : {};
  const metricsGateway = new Gateway({ ...options, services: { ...services, bar }, secrets: () => [] });
  return { metricsGateway, metrics: new GrpcServer({ ...services, ...tls, http: metricsGateway, onOtherProtocol: metricsGateway.take }) };
}

/** Makes each unary call over a new connection. This is for operators' requests, never for the hot path. */
function peerCaller(network: PeerLinks, credentials: Credentials): ServicesOptions["call"] {
  return async (peer, path, message, metadata) => {
    const nothing = (): void => {};
    const options = { ...splitAddress(peer), security: credentials.securityAfter(network.traffic.get(address(peer))?.refusals ?? 0) };
    const channel = connect(options, { onConnected: nothing, onRefused: nothing, onClosed: nothing });
    const reply = await channel.unary(path, message, { timeoutMs: PEER_CALL_MS, metadata: [...metadata, ...credentials.secretHeaders] });
    channel.close();
    return reply;
  };
}
