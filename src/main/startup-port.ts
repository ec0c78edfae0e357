/**
 * Holds a server's client addresses during a long start, so that a supervisor does not take it for dead. It takes gRPC clients only with the
 * secret: etcd's clients send calls to every server that they can connect to, and do not repeat a refused write elsewhere.
 */

import { admissionOf } from "../api/services.ts";
import type { ServerConfig } from "../core/server/terms/config.ts";
import { GrpcServer } from "../grpc/server.ts";
import { NodeClock } from "./adapters/node-clock.ts";
import { Gateway } from "./http/gateway.ts";
import { startupPages, startupServices } from "./http/startup.ts";
import { clientListeners } from "./listeners.ts";
import type { Credentials } from "./tls/credentials.ts";

/** A start that is shorter opens each port only once. */
const LONG_START_MS = 1000;
/** Enough for probes and operators. */
const CONNECTIONS_MAX = 64;

const readsLog = (): string => "This server reads its log.";

export class StartupPort {
  /** What the server does now, in a sentence. */
  private progress = readsLog;
  private timer: NodeJS.Timeout | undefined;
  private opened: Promise<() => void> | undefined;

  readonly report = (progress: () => string): void => {
    this.progress = progress;
  };

  /** Opens once the start has become long, unless it is closed before. Only the first call counts. */
  open(config: ServerConfig, credentials: Pick<Credentials, "client">): void {
    this.timer ??= setTimeout(() => {
      this.opened = this.listen(config, credentials);
    }, LONG_START_MS);
  }

  /** Resolves when the addresses are free. */
  async close(): Promise<void> {
    const { opened } = this;
    this.opened = undefined;
    this.progress = readsLog; // it refers to the first store, which a peer's snapshot may replace
    clearTimeout(this.timer);
    (await opened)?.();
  }

  /** Resolves to the function that closes. */
  private async listen(config: ServerConfig, credentials: Pick<Credentials, "client">): Promise<() => void> {
    const progress = (): string => this.progress();
    const services = { ...startupServices(admissionOf(config), progress), limits: { connectionsMax: CONNECTIONS_MAX }, rpcs: [] };
    const server = { clock: new NodeClock(), identity: null, watches: { has: () => false }, replicaStatus: () => ({ members: [] }) };
    const gateway = new Gateway({ services, server, config, pages: startupPages(progress), secrets: () => [] });
    const port = new GrpcServer({
      ...services,
      tls: () => credentials.client,
      onOtherProtocol: gateway.take,
      http: gateway,
      takesGrpc: ({ proof, offersHttp1 }) => proof?.kind === "secret" || offersHttp1 === true,
    });
    // An address that cannot be bound is reported when the server itself asks for it.
    await Promise.allSettled([
      ...clientListeners(config).map(({ host, port: number, traits }) => port.listen(host, number, traits)),
      ...config.metricsListen.map(({ host, port: number }) => port.listen(host, number, { isExempt: true })),
      ...config.metricsTlsListen.map(({ host, port: number }) => port.listen(host, number)),
    ]);
    return () => {
      port.close();
      gateway.close();
    };
  }
}
