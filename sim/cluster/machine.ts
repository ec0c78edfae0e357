/**
 * One simulated machine: a disk, clocks, and at most one process, which is the production server on the production storage. It must never
 * hide a failure of that process: one without a cause is a violation.
 */

import type { ClientServices } from "../../src/api/services.ts";
import { present } from "../../src/base/assert.ts";
import { nextChance, nextU32, type Prng, splitPrng } from "../../src/base/prng.ts";
import type { LeaseTiming } from "../../src/core/kv/leases/beats.ts";
import type { SessionLimits } from "../../src/core/kv/sessions/session-table.ts";
import type { Clock } from "../../src/core/ports/clock.ts";
import type { MemoryLimit } from "../../src/core/ports/memory-limit.ts";
import type { PeerEvents } from "../../src/core/ports/peer-network.ts";
import { EXIT_STATUS } from "../../src/core/server/lifecycle/exit-status.ts";
import type { Server } from "../../src/core/server/server.ts";
import { EarlyReplay } from "../../src/core/server/start/early-replay.ts";
import { loadServer } from "../../src/core/server/start/start.ts";
import type { ServerConfig } from "../../src/core/server/terms/config.ts";
import type { Logger } from "../../src/core/server/terms/logger.ts";
import { buffersWithin } from "../../src/core/server/terms/memory.ts";
import { openStorage, type Storage } from "../../src/core/storage/storage.ts";
import { StorageFailure } from "../../src/core/storage/storage-failure.ts";
import type { Address } from "../../src/paxos/terms/ids.ts";
import type { Message } from "../../src/paxos/terms/message.ts";
import { durableDecided } from "../../src/paxos/terms/record.ts";
import { ClientPort } from "../api/port.ts";
import { startServices } from "../api/services.ts";
import type { Beginning } from "../checkers/paxos/protocol.ts";
import type { SimDisk } from "../disk/sim-disk.ts";
import { SimFileSystem } from "../disk/sim-file-system.ts";
import type { Engine } from "../engine/engine.ts";
import { MICROS_A_MILLI } from "../engine/engine.ts";
import { Host } from "../engine/host.ts";
import type { Tally } from "../engine/tally.ts";
import type { SimNetwork } from "../network/sim-network.ts";
import { Violation } from "../observer.ts";
import type { Policy, TinyLimits } from "../scenario/scenario.ts";
import { MachineClock } from "./machine-clock.ts";
import type { Monitor } from "./monitor.ts";
import { withSlowTurns } from "./slow-turns.ts";

/** The server's data directory. */
export const DIRECTORY = "/data";
const CARRIES_VALUES: ReadonlySet<Message["kind"]> = new Set(["propose", "catchUpReply", "snapshotChunk"]);
/** The cause of death after a planned crash. */
export const CRASHED = "crashes at a boundary";
/** The share of restarts that replay slowly: a few batches in each turn, and the first `turns` take time. */
const SLOW_REPLAY = { chance: 0.5, turnUnits: 30, turnMs: 10, turns: 40 } as const;
/** The first level with beats. To an earlier release no lease is long, so it gets a timing under which none of a run is. */
const BEATS_LEVEL = 11;

/** The hidden settings that make this build play another release. */
export type StandIn = { readonly levelMax: number; readonly levelServing?: number };

/** The server's settings, and the parts of the cluster that it uses. */
export type MachineOptions = {
  readonly index: number;
  readonly address: Address;
  readonly config: Omit<ServerConfig, "quorum">;
  /** The setting `quorum` of each life; the last one stays. */
  readonly policies: readonly Policy[];
  /** Whether the run has at most `min_voters` machines. They must then keep every promise of `majority`, whatever their setting. */
  readonly isTooSmallToShrink?: boolean;
  /** Whether the log has removed the id on this disk, in which case the server may end. */
  readonly isRemoved: () => boolean;
  /** Limits of the state machine. */
  readonly sessions: SessionLimits;
  readonly leaseTiming?: LeaseTiming | undefined;
  readonly limits?: TinyLimits | undefined;
  readonly engine: Engine;
  readonly network: SimNetwork;
  readonly disk: SimDisk;
  readonly prng: Prng;
  readonly tally: Tally;
  readonly monitor: Monitor;
  /** A life is about to take its first step: checkers may look at its replica from now on. */
  readonly onServer: (server: Server, life: Beginning) => void;
};

/** Starts, stops and kills one server. */
export class Machine {
  readonly index: number;
  readonly disk: SimDisk;
  readonly clock: MachineClock;
  private readonly options: MachineOptions;
  private readonly prng: Prng;
  private readonly sink: Logger;
  private life = 0;
  /** The policies of the present or latest life, and of those to come. */
  private policies: readonly Policy[];
  private current: Host | null = null;
  private running: Server | null = null;
  /** Where clients call; null while the server does not listen. */
  port: ClientPort<ClientServices> | null = null;
  /** The listeners to changes of rights that the server has before any call. */
  ownListeners = 0;
  /** Why it cannot be started again; null while it can. */
  unusable: string | null = null;
  /** The members that the server asks when it joins; empty for a founder. */
  private join: readonly Address[] = [];
  /** After the next start the acceptor refuses everything: `fail_rate` 1. */
  isFailing = false;
  /** It has lost the cluster's secret, and turns every caller away. */
  hasOtherSecret = false;
  /** Its memory limit, once that was changed. A running server follows it. */
  resizedBytes: number | undefined;
  /** The release that its present or latest life plays; undefined for this build. */
  standIn: StandIn | undefined;
  /** What its server is given from its next start on. */
  rootPasswordHash: Uint8Array | undefined;
  /** Its disk does nothing any more. */
  isHung = false;
  /** Messages that carry values are lost on arrival, as on a path that passes only small packets. */
  isStarved = false;
  /** Lets a test hold back chosen messages on arrival, for some milliseconds or for ever. */
  delayOf: (from: Address, message: Message) => number | "lost" = () => 0;
  /** Called whenever the process has died. */
  onDeath: (how: string) => void = () => {};
  /** Called when the server finds that it must not use its disk. */
  onQuarantined: (server: Server) => void = () => {};
  /** Settings that a test has changed for the next start. */
  overrides: Partial<ServerConfig> = {};
  /** Stretches the timers that no setting governs: the check of free space, and the notes of revisions. */
  pollMs: number | undefined;

  constructor(options: MachineOptions) {
    this.options = options;
    this.index = options.index;
    this.disk = options.disk;
    this.policies = options.policies;
    this.prng = splitPrng(options.prng);
    this.clock = new MachineClock(options.engine, { mono: nextU32(this.prng), wall: 1_000_000 * nextU32(this.prng) });
    this.sink = {
      log: (level, _code, text) => {
        options.monitor.tell((observer) => observer.logged?.(options.engine.now, this.index, level, text));
        if (level === "fatal") {
          this.fatalMessage = text;
        }
      },
    };
  }

  private fatalMessage = "";

  /** The server, once it listens; null while the machine is down or starting. */
  get server(): Server | null {
    return this.running;
  }

  /** The process, starting or running; null while there is none. */
  get host(): Host | null {
    return this.current;
  }

  /** The policy whose promises the present or latest life must keep. */
  get policy(): Policy {
    return this.options.isTooSmallToShrink === true ? "majority" : this.quorum;
  }

  /** The setting of that life. */
  private get quorum(): Policy {
    return present(this.policies[0], "a machine has a policy");
  }

  /** Whether this life or a later one runs with `policy`. */
  mayRunWith(policy: Policy): boolean {
    return this.options.isTooSmallToShrink === true ? policy === "majority" : this.policies.includes(policy);
  }

  /** Gives the server its last policy for good, by a restart if it runs with another. */
  settlePolicy(): void {
    const before = this.quorum;
    this.policies = this.policies.slice(-1);
    if (this.quorum !== before && this.current !== null) {
      this.options.tally.add("policy changed");
      this.kill();
      this.start();
    }
  }

  /** Begins a process, unless there is one. */
  start(): void {
    if (this.current !== null || this.unusable !== null) {
      return;
    }
    const { engine, tally, monitor } = this.options;
    this.life++;
    if (this.life > 1 && this.policies.length > 1) {
      this.policies = this.policies.slice(1);
    }
    // Later in the same instant: the server's own code is still on the stack.
    const host: Host = new Host(engine, { index: this.index, life: this.life }, () => engine.after(0, () => this.died(host, CRASHED)));
    this.current = host;
    tally.add(this.life === 1 ? "start" : "restart");
    monitor.tell((observer) => observer.started?.(engine.now, this.index, this.life));
    this.boot(host).catch((error: unknown) => {
      if (host.alive) {
        this.refuse(error);
      }
    });
    engine.stir();
  }

  /** Makes the server join through `members` at its next start. */
  joinThrough(members: readonly Address[]): void {
    this.join = members;
  }

  /** The addresses through which the server can join a cluster of `members`. A founder's list serves only while it is among them. */
  contactsIn(members: readonly Address[]): readonly string[] {
    const { address, config } = this.options;
    return this.join.length > 0 ? this.join : members.includes(address) ? config.replicas : [];
  }

  /** An operator sets its data aside: the server ends, and the next one begins on an empty disk. */
  empty(): void {
    this.kill();
    this.disk.wipe();
    this.unusable = null;
  }

  /** kill -9: the system's cache survives. */
  kill(): void {
    this.end("is killed");
  }

  /** Cuts the power. Any part of the unsynced data may be lost. */
  losePower(): void {
    this.end("loses power");
    this.disk.losePower();
  }

  /** SIGTERM: the server hands over, drains, syncs and ends. A server that is still starting is killed. */
  stop(): void {
    const { current: host, running } = this;
    if (host === null || running === null) {
      this.kill();
      return;
    }
    const stopped = running.stop();
    this.options.engine.stir();
    stopped
      .then(() => {
        if (host.alive) {
          this.end("stops");
        }
      })
      .catch((error: unknown) => this.options.monitor.fail(error));
  }

  private async boot(host: Host): Promise<void> {
    const { config, engine, sessions } = this.options;
    const clock = this.clock.portOf(host);
    const endOfTurn = (resume: () => void): void =>
      clock.endOfTurn(() => {
        resume();
        engine.stir();
      });
    const replay = new EarlyReplay({ clock: { endOfTurn }, sessions, memoryLimit: limitOf(() => this.memoryBytes) });
    const storage = await openStorage({
      fileSystem: new SimFileSystem(this.disk, host),
      clock,
      random: { bytes: (count) => this.bytes(count) },
      directory: DIRECTORY,
      segmentBytes: config.segmentBytes,
      reserveBytes: 1024,
      pollMs: this.pollMs,
      isLean: true,
      follower: replay,
      onFailure: (failure) => host.alive && this.fail(host, failure),
    });
    if (storage.warnings.length > 0) {
      this.options.tally.add("recovery with warnings", storage.warnings.length);
    }
    await this.serve(host, storage, replay);
  }

  private get memoryBytes(): number {
    const { limits, index, config } = this.options;
    return this.overrides.maxMemoryBytes ?? this.resizedBytes ?? limits?.memoryBytes?.[index] ?? config.maxMemoryBytes;
  }

  private async serve(host: Host, storage: Storage, replay: EarlyReplay): Promise<void> {
    const { network, monitor, address, index, engine, sessions, tally } = this.options;
    const { join, policy, quorum } = this;
    const told = {
      ...this.options.config,
      quorum,
      ...this.standIn,
      maxMemoryBytes: this.memoryBytes,
      ...this.overrides,
      ...(this.isFailing && { failRate: 1 }),
    };
    const config = join.length === 0 ? told : { ...told, replicas: [address], join };
    const { waitingBytesMax: most, ...tiny } = this.options.limits?.server ?? {};
    // The audit log is checked for every late write, and a tiny buffer would forget some.
    const memoryBytes = config.auditLog !== null ? this.options.config.maxMemoryBytes : config.maxMemoryBytes;
    const buffers = buffersWithin(memoryBytes, most === undefined ? {} : { client_writes: most, forwarded_writes: most });
    const port = network.portOf(host, address, buffers);
    port.hasOtherSecret = () => this.hasOtherSecret;
    const { server, config: loaded } = await loadServer({
      config,
      sessions,
      replay,
      leaseTiming: this.standIn !== undefined && this.standIn.levelMax < BEATS_LEVEL ? undefined : this.options.leaseTiming,
      buffers,
      memoryLimit: limitOf(() => this.resizedBytes ?? config.maxMemoryBytes),
      ...tiny,
      ...(this.life > 1 && nextChance(this.prng, SLOW_REPLAY.chance) ? this.slowReplay(host) : { clock: this.serverClock(host) }),
      random: { bytes: (count) => this.bytes(count) },
      network: {
        dial: (peer) => port.dial(peer),
        forget: (peer) => port.forget(peer),
        start: (peers, events) => port.start(peers, this.filtered(host, events)),
        batchBytes: (peer) => port.batchBytes(peer),
        flow: (peer) => port.flow(peer),
        stop: () => port.stop(),
        send: (to, header, message) => {
          if (host.alive) {
            monitor.sent(index, to, header, message);
            port.send(to, header, message);
          }
        },
      },
      storage: {
        ...storage,
        wal: {
          diskBytes: () => storage.wal.diskBytes(),
          read: (from, digests) => storage.wal.read(from, digests),
          commit: (records, done) =>
            storage.wal.commit(records, () => {
              monitor.synced(index, records);
              done();
            }),
        },
      },
      log: this.sink,
      trace: {
        step: (event, effects) => monitor.stepped(index, event, effects),
      },
      rootPasswordHash: this.rootPasswordHash,
      onLeaving: () => {},
      onStuck: () => this.ended(host, "is ended by force, because its disk lets nothing be closed", null),
      onQuarantined: () => this.onQuarantined(server),
      onFatal: (status) => this.ended(host, `ends with exit status ${status}`, status),
    });
    if (!host.alive) {
      return;
    }
    if (server.store.appliedSlot > (storage.durable.snapshot?.index ?? 0)) {
      tally.add("log replayed from disk");
    }
    engine.stir();
    this.fail = (failing, failure) => failing === host && server.fatal(failure);
    this.running = server;
    this.listen(host, server, loaded, durableDecided(storage.durable));
    this.options.onServer(server, { durable: storage.durable, past: { ...this.disk.past, forgetful: this.disk.forgetful }, policy });
    await server.start();
  }

  private listen(host: Host, server: Server, config: ServerConfig, appliedBefore: number): void {
    const { engine, monitor } = this.options;
    const onAudit = (lines: string): void => {
      if (host.alive) {
        monitor.tell((observer) => observer.audited?.(engine.now, this.index, lines));
      }
    };
    const random = { bytes: (count: number) => this.bytes(count) };
    const services = startServices({
      server,
      config,
      random,
      log: this.sink,
      appliedBefore,
      onAudit,
      fragmentBytesMax: this.options.limits?.fragmentBytesMax,
      noteEveryMs: this.pollMs,
    });
    this.ownListeners = server.rights.listeners;
    this.port = new ClientPort({ engine, host, clock: server.clock, services, fail: (error) => monitor.fail(error) });
  }

  private serverClock(host: Host): Clock {
    const { limits } = this.options;
    const clock = this.clock.portOf(host);
    return limits === undefined ? clock : withSlowTurns(clock, limits.turnMs, splitPrng(this.prng));
  }

  /** Work takes no virtual time, so no client would meet a server that replays its log. In this life the turns of the replay take time. */
  private slowReplay(host: Host): { readonly clock: Clock; readonly turnUnits: number } {
    const clock = this.serverClock(host);
    let turns = SLOW_REPLAY.turns;
    const endOfTurn = (work: () => void): void => {
      if (this.running?.knowledge.has("own-log") === false && turns-- > 0) {
        clock.after(SLOW_REPLAY.turnMs, work);
      } else {
        clock.endOfTurn(work);
      }
    };
    return { clock: { ...clock, endOfTurn }, turnUnits: SLOW_REPLAY.turnUnits };
  }

  private filtered(host: Host, events: PeerEvents): PeerEvents {
    const deliver: PeerEvents["onMessage"] = (peer, header, message) => {
      this.options.monitor.delivered(this.index, peer, message);
      events.onMessage(peer, header, message);
    };
    return {
      onConnected: (peer) => events.onConnected(peer),
      onTransfer: (peer) => events.onTransfer?.(peer),
      onGone: (peer) => events.onGone(peer),
      onRefused: (...refusal) => events.onRefused(...refusal),
      onMessage: (peer, header, message) => {
        const delayMs = this.isStarved && CARRIES_VALUES.has(message.kind) ? "lost" : this.delayOf(peer, message);
        if (delayMs === 0) {
          deliver(peer, header, message);
        } else if (delayMs !== "lost") {
          host.after(delayMs * MICROS_A_MILLI, () => deliver(peer, header, message));
        }
      },
    };
  }

  /** Receives the failures of this life's storage. Before the server exists, a failure ends the start. */
  private fail: (host: Host, failure: StorageFailure) => void = (_, failure) => this.refuse(failure);

  /** The process ended by itself. That is a violation unless it was removed or its disk had a fault. */
  private ended(host: Host, how: string, status: number | null): void {
    if (!host.alive) {
      return;
    }
    host.kill();
    if (status === EXIT_STATUS.bug) {
      this.options.monitor.fail(new Violation("assertion", `n${this.index + 1} stops on a bug: ${this.fatalMessage}`));
    } else if (status === EXIT_STATUS.halted && this.options.isRemoved()) {
      this.options.tally.add("removed server ended");
      this.unusable = "removed";
    } else if (status === EXIT_STATUS.halted && !this.disk.damaged) {
      this.options.monitor.fail(new Violation("halted", `n${this.index + 1} halts although its disk is whole: ${this.fatalMessage}`));
    } else if (status === EXIT_STATUS.halted) {
      this.unusable = "halted";
    } else if (status === EXIT_STATUS.storage && !this.disk.faulty) {
      this.options.monitor.fail(new Violation("storage", `n${this.index + 1} blames a disk without faults: ${this.fatalMessage}`));
    }
    this.died(host, how);
  }

  /** The process could not start. */
  private refuse(error: unknown): void {
    const text = error instanceof Error ? (error.stack ?? error.message) : String(error);
    if (!(error instanceof StorageFailure)) {
      this.options.monitor.fail(new Violation("assertion", `n${this.index + 1} cannot start: ${text}`));
    } else if (error.kind === "corrupt" && this.disk.damaged) {
      this.options.tally.add("damage refused at start");
      this.unusable = "damaged";
    } else if (!this.disk.faulty) {
      this.options.monitor.fail(new Violation("storage", `n${this.index + 1} cannot start on a disk without faults: ${text}`));
    }
    this.end(`cannot start: ${error instanceof Error ? error.message : text}`);
  }

  private end(how: string): void {
    if (this.current !== null) {
      this.current.kill();
      this.died(this.current, how);
    }
  }

  private died(host: Host, how: string): void {
    if (this.current !== host) {
      return;
    }
    const { engine, network, monitor, tally } = this.options;
    this.current = null;
    this.running = null;
    this.port?.close();
    this.port = null;
    this.fail = (_, failure) => this.refuse(failure);
    network.left(this.index);
    this.disk.left();
    tally.add(how.startsWith("ends") ? "death by itself" : `death: ${how.split(":")[0]}`);
    monitor.tell((observer) => observer.ended?.(engine.now, this.index, how));
    this.onDeath(how);
  }

  private bytes(count: number): Uint8Array {
    const bytes = new Uint8Array(count);
    for (let i = 0; i < count; i++) {
      bytes[i] = nextU32(this.prng) & 0xff;
    }
    return bytes;
  }
}

function limitOf(read: () => number): MemoryLimit {
  return {
    get bytes() {
      return read();
    },
    watch: () => {},
  };
}
