/**
 * A simulated cluster: machines, their network and the observers, without faults or clients. Each part has its own random stream, so that a
 * change to one part does not disturb the others.
 */
import { present } from "../../src/base/assert.ts";
import { nextInt, type Prng, splitPrng } from "../../src/base/prng.ts";
import { type Caller, NOBODY, OPERATOR } from "../../src/core/kv/auth/model.ts";
import { SESSION_LIMITS } from "../../src/core/kv/sessions/session-table.ts";
import type { Server } from "../../src/core/server/server.ts";
import { LIMITS, type ServerConfig } from "../../src/core/server/terms/config.ts";
import { isActiveCoordinator } from "../../src/paxos/replica.ts";
import type { Address } from "../../src/paxos/terms/ids.ts";
import type { History } from "../../src/paxos/testing/invariants/cluster.ts";
import { OfOneLineage } from "../checkers/of-one-lineage.ts";
import { ProtocolChecker } from "../checkers/paxos/protocol.ts";
import { SimDisk } from "../disk/sim-disk.ts";
import type { Engine } from "../engine/engine.ts";
import type { Tally } from "../engine/tally.ts";
import { SimNetwork } from "../network/sim-network.ts";
import { type Observer, Violation } from "../observer.ts";
import { serverAddresses } from "../scenario/addresses.ts";
import { policiesOf } from "../scenario/policies.ts";
import type { Scenario } from "../scenario/scenario.ts";
import { Census, NOT_THERE } from "./census.ts";
import { Machine } from "./machine.ts";
import { Monitor } from "./monitor.ts";

/** Segments kept for lagging peers. Few, because a start may copy them, which takes the slowest disks half a second each. */
export const SEGMENTS_KEPT = 8;

/** The part of a scenario that describes the machines. */
export type Layout = Pick<
  Scenario,
  "servers" | "spares" | "settings" | "speeds" | "policies" | "users" | "priorities" | "leaseTiming" | "limits" | "mustBearLoss"
>;

/** The observers and the surroundings of a cluster. */
export type ClusterOptions = {
  /** Checkers that follow one log must themselves ignore the servers that `isOutsider` selects. */
  readonly observers: readonly Observer[];
  /** A recovered cluster shares these with its predecessor. */
  readonly world: { readonly engine: Engine; readonly tally: Tally };
  /** The log that a forced recovery kept; absent for a new cluster. */
  readonly history?: History;
  /** Selects the servers of another lineage, which the protocol checker ignores. Default: none. */
  readonly isOutsider?: (server: number) => boolean;
  /** Selects the servers whose members were removed. Default: as the protocol checker saw it. */
  readonly isRemoved?: (server: number) => boolean;
  /** Overrides what the scenario tells the servers. */
  readonly config?: Partial<ServerConfig>;
};

/** Its machines are down until they are started. */
export class Cluster {
  readonly engine: Engine;
  readonly tally: Tally;
  readonly monitor: Monitor;
  readonly network: SimNetwork;
  readonly machines: readonly Machine[];
  readonly protocol: ProtocolChecker;
  readonly addresses: readonly Address[];
  readonly census: Census;
  /** The number of machines that found the cluster; the rest are spares. */
  readonly founders: number;
  /** Who the ordinary clients are. */
  readonly caller: Caller;

  constructor(scenario: Layout, prng: Prng, { world, observers, history, isOutsider, isRemoved, config }: ClusterOptions) {
    this.engine = world.engine;
    this.tally = world.tally;
    this.addresses = serverAddresses(scenario.servers + scenario.spares);
    this.founders = scenario.servers;
    this.caller = scenario.users === undefined ? NOBODY : OPERATOR;
    this.protocol = new ProtocolChecker(this.addresses, this.tally, history);
    const protocol = isOutsider === undefined ? this.protocol : new OfOneLineage(this.protocol, (server) => !isOutsider(server));
    this.monitor = new Monitor(this.engine, [protocol, ...observers]);
    const { engine, tally, monitor, addresses } = this;
    const { speeds } = scenario;
    const { minVoters, removeAfterMs } = { ...scenario.settings, ...config };
    this.network = new SimNetwork({
      engine,
      prng: splitPrng(prng),
      addresses,
      speeds,
      tally,
      suspectMs: scenario.settings.suspectMs,
      // Only on request, because each lost message has to be decoded for it.
      ...(monitor.watchLosses && {
        onLost: (from, to, message) => monitor.tell((observer) => observer.lost?.(engine.now, from, to, message)),
      }),
    });
    this.machines = addresses.map(
      (own, index) =>
        new Machine({
          index,
          address: own,
          config: { ...configOf(scenario, addresses, index), ...config },
          policies: config?.quorum === undefined ? policiesOf(scenario, index) : [config.quorum],
          isTooSmallToShrink: addresses.length <= minVoters && removeAfterMs > 0,
          isRemoved: () => isRemoved?.(index) ?? this.census.isRemoved(index),
          sessions: { ...SESSION_LIMITS, sessions: scenario.settings.sessionsMax },
          leaseTiming: scenario.leaseTiming,
          limits: scenario.limits,
          engine,
          network: this.network,
          disk: new SimDisk({
            engine,
            prng: splitPrng(prng),
            speeds,
            tally,
            bearsLoss: () => this.bearsLossOf(index, scenario),
            onWiped: () => this.onWiped(index),
          }),
          prng: splitPrng(prng),
          tally,
          monitor,
          onServer: (server, life) => {
            if (isOutsider?.(index) === true) {
              return;
            }
            try {
              this.protocol.begin(index, server.replicaState, life);
            } catch (error) {
              monitor.fail(error);
            }
          },
        }),
    );
    this.census = new Census(this.machines, this.addresses, this.protocol, minVoters);
    for (const spare of this.machines.slice(scenario.servers)) {
      spare.unusable = NOT_THERE;
    }
  }

  /** The addresses of the members, of the newest decided configuration; of the founders before there is one. */
  get members(): readonly Address[] {
    return this.census.configuration?.roster.map(({ address }) => address) ?? this.addresses.slice(0, this.founders);
  }

  private bearsLossOf(index: number, { mustBearLoss }: Layout): boolean {
    const bears = this.census.bearsLossOf(index);
    if (mustBearLoss === true && this.protocol.decided > 0) {
      this.tally.add(`one disk lost, of ${this.census.configuration?.voters.length} voters`);
      if (!bears) {
        this.monitor.fail(new Violation("one disk", `without the disk of n${index + 1}, no quorum is left to vouch for the writes`));
      }
    }
    return bears;
  }

  /**
   * A wiped founder keeps its list of servers while another founder is still a member. Otherwise the list would found a second cluster, so
   * the server joins instead (PROTOCOL §4.8).
   */
  private onWiped(index: number): void {
    this.protocol.emptied(index);
    const { census } = this;
    const isKnown = this.machines.some(
      (machine) => machine.index !== index && machine.index < this.founders && census.isMember(machine.index),
    );
    if (census.configuration !== undefined && this.protocol.decided > 0 && !isKnown) {
      this.machine(index).joinThrough(this.members.filter((member) => member !== this.addresses[index]));
    }
  }

  /** Starts a server on a spare machine, unless it has one. */
  add(index: number): void {
    if (this.machine(index).unusable === NOT_THERE) {
      this.startJoining(index);
      this.tally.add("server added");
    }
  }

  /** Starts a server on this machine's empty disk, and tells it to join the members. */
  startJoining(index: number): void {
    const machine = this.machine(index);
    machine.joinThrough(this.members.filter((member) => member !== this.addresses[index]));
    machine.unusable = null;
    machine.start();
  }

  machine(index: number): Machine {
    return present(this.machines[index], "the server is of the cluster");
  }

  server(index: number): Server | null {
    return this.machine(index).server;
  }

  /** Starts all machines, each within `withinMs`. */
  startAll(prng: Prng, withinMs: number): void {
    for (const machine of this.machines.slice(0, this.founders)) {
      this.engine.after(nextInt(prng, 0, withinMs * 1000 + 1), () => machine.start());
    }
  }

  /** The active coordinator; if there are several, the one with the highest ballot. */
  coordinator(): number | null {
    let best: number | null = null;
    let round = -1;
    for (const { server, index } of this.machines) {
      const state = server?.replicaState;
      if (state !== undefined && isActiveCoordinator(state) && (state.coordinator?.ballot.round ?? 0) > round) {
        best = index;
        round = state.coordinator?.ballot.round ?? 0;
      }
    }
    return best;
  }

  /** Runs until `endMicros`, `isDone` or a violation. */
  run(endMicros: number, isDone: () => boolean = () => false): Promise<void> {
    return this.engine.run(endMicros, () => this.monitor.failure !== null || isDone());
  }
}

function configOf(
  { settings, servers, users, priorities }: Layout,
  addresses: readonly Address[],
  index: number,
): Omit<ServerConfig, "quorum"> {
  const defaults = Object.fromEntries(Object.entries(LIMITS).map(([name, limit]) => [name, limit.default])) as {
    -readonly [K in keyof typeof LIMITS]: number;
  };
  return {
    ...defaults,
    foundingWaitMs: 0,
    maxMemoryBytes: LIMITS.maxMemoryBytes.max,
    isSet: { quotaBytes: true, historyMaxAgeMs: false, historyMaxBytes: true },
    ...settings,
    keepBytes: SEGMENTS_KEPT * settings.segmentBytes,
    coordinatorPriority: priorities?.byMachine[index] ?? 0,
    join: [],
    electable: true,
    version: "simulated",
    clientListen: [],
    clientAddress: `127.0.0.1:${8000 + index}`,
    paxosListen: [],
    plainListen: [],
    metricsListen: [],
    metricsTlsListen: [],
    clientUrls: [],
    peerUrls: [],
    allowedHosts: [],
    strictHosts: "false",
    gateway: "true",
    allowedOrigins: [],
    logFile: null,
    name: `n${index + 1}`,
    paxosAddress: present(addresses[index], "the server is of the cluster"),
    replicas: index < servers ? addresses.slice(0, servers) : addresses.slice(index, index + 1),
    warnings: [],
    dataDir: "/data",
    dataLayout: "flat",
    secretFile: "",
    secret: null,
    clientCertificate: null,
    peerCertificate: null,
    ...{ cipherSuites: null, selfSigned: "false", tlsMinVersion: "TLS1.2", tlsMaxVersion: "TLS1.3" },
    ...{ foundedFile: null, rootPassword: null, rootPasswordFile: null, jwtKey: null, jwtPublicKey: null, peerNames: null },
    jwtMethod: users?.isSigned === true ? "HS256" : "none",
    tokenTtlMs: users?.tokenTtlMs ?? defaults.tokenTtlMs,
    certUsers: "true",
    openMemberList: "false",
    openStatus: "false",
    peerAllowSecret: "false",
    forceNewCluster: "false",
    keepRevisions: "false",
    adminFrom: "loopback",
    openToAll: "auto",
    openDespitePassword: "false",
    audience: "machine",
    auditLog: users === undefined ? null : "/audit.log",
    auditWrites: "true",
    auditPrefixes: null,
    plainText: true,
    logLevel: "info",
    logFormat: "json",
    logFields: "pino",
    logStream: "stderr",
    logEtcdReady: "false",
    logRotateBytes: 0,
    logRotateKeep: 0,
    logRotateKeepMs: 0,
    logRotateGzip: "false",
    metricsDetail: "basic",
    metricsPrefixes: "false",
  };
}
