/**
 * The simulator's cluster for tests that script one case by hand. It has no clients or faults of its own.
 * The protocol's invariants are checked as in any seed, and a violation fails the test.
 */
import { present } from "../../src/base/assert.ts";
import { seedPrng } from "../../src/base/prng.ts";
import { utf8Decode, utf8Encode } from "../../src/base/utf8.ts";
import { LEASE_TIMING, type LeaseTiming } from "../../src/core/kv/leases/beats.ts";
import { newFound } from "../../src/core/kv/model.ts";
import type { Reply } from "../../src/core/kv/operations/reply.ts";
import type { Server } from "../../src/core/server/server.ts";
import type { ServerConfig } from "../../src/core/server/terms/config.ts";
import type { StoreError } from "../../src/core/server/terms/store-error.ts";
import type { Address } from "../../src/paxos/terms/ids.ts";
import type { Message } from "../../src/paxos/terms/message.ts";
import { ApiClient } from "../api/client.ts";
import { Cluster } from "../cluster/cluster.ts";
import type { Machine } from "../cluster/machine.ts";
import type { SimDisk } from "../disk/sim-disk.ts";
import { Engine, MICROS_A_MILLI } from "../engine/engine.ts";
import { Tally } from "../engine/tally.ts";
import type { Link } from "../network/link.ts";
import type { Observer } from "../observer.ts";
import type { Speeds } from "../scenario/scenario.ts";
import { PLAIN_SETTINGS } from "../shrink/simpler.ts";
import { drain } from "./drain.ts";

/** How a request ended: its value or "ok", or an error's code, outcome and text. */
export type Outcome = { readonly text: string; readonly error: StoreError | null };

const SPEEDS: Speeds = { linkMin: 250, linkMax: 250, diskMin: 125, diskMax: 125 };

/** Production servers on simulated machines, numbered from 0. */
export class TestCluster {
  readonly engine = new Engine(drain);
  readonly addresses: readonly Address[];
  /** How servers ended by themselves, such as "ends with exit status 4". */
  readonly exits: string[] = [];
  /** What the servers have logged, at any level. */
  readonly logged: Array<{ readonly server: number; readonly level: string; readonly text: string }> = [];
  /** The number of messages sent, by kind. */
  readonly sent = new Tally();
  /** The number of events that the replicas were stepped with, by kind. */
  readonly events = new Tally();
  /** Servers whose state the test falsifies, so that the invariants do not apply to them. */
  readonly unchecked = new Set<number>();
  /** Chooses messages to lose. */
  lose: (from: Address, to: Address, message: Message) => boolean = () => false;
  /** Chooses messages to hold back, in milliseconds. */
  delay: (from: Address, to: Address, message: Message) => number = () => 0;
  /** Calls the servers as a client with the secret. */
  readonly api: ApiClient;
  private readonly cluster: Cluster;

  constructor(servers: number, config: Partial<ServerConfig> = {}, leaseTiming: LeaseTiming = LEASE_TIMING) {
    const observer: Observer = {
      sent: (_at, _server, _to, _header, { kind }) => this.sent.add(kind),
      stepped: (_at, _server, { kind }) => this.events.add(kind),
      logged: (_at, server, level, text) => this.logged.push({ server, level, text }),
      ended: (_at, _server, how) => how === "loses power" || this.exits.push(how),
    };
    const world = { engine: this.engine, tally: new Tally() };
    this.cluster = new Cluster({ servers, spares: 0, settings: PLAIN_SETTINGS, speeds: SPEEDS, leaseTiming }, seedPrng(1), {
      world,
      observers: [observer],
      isOutsider: (i) => this.unchecked.has(i),
      config,
    });
    this.addresses = this.cluster.addresses;
    this.api = new ApiClient(this.cluster);
    for (const [i, to] of this.addresses.entries()) {
      this.cluster.machine(i).delayOf = (from, message) => (this.lose(from, to, message) ? "lost" : this.delay(from, to, message));
    }
  }

  /** Starts all servers and lets them found the cluster and elect. */
  static async started(size: number, overrides: Partial<ServerConfig> = {}): Promise<TestCluster> {
    const cluster = new TestCluster(size, overrides);
    for (let i = 0; i < size; i++) {
      await cluster.start(i);
    }
    await cluster.until(() => cluster.coordinator() !== undefined);
    return cluster;
  }

  machine(i: number): Machine {
    return this.cluster.machine(i);
  }

  link(from: number, to: number): Link {
    return this.cluster.network.link(from, to);
  }

  disk(i: number): SimDisk {
    return this.cluster.machine(i).disk;
  }

  /** Stalls or fills the disks of `servers` until the result is called. */
  breakDisks(kind: "stall" | "full", ...servers: readonly number[]): () => void {
    const ends = servers.map((server) => this.disk(server).begin({ kind, server, at: 0, forMs: 0 }));
    return () => {
      for (const end of ends) {
        end();
      }
    };
  }

  server(i: number): Server {
    return present(this.cluster.server(i), `server ${i} runs`);
  }

  coordinator(): number | undefined {
    return this.cluster.coordinator() ?? undefined;
  }

  /** Starts server `i` and waits until it listens. */
  async start(i: number): Promise<void> {
    this.cluster.machine(i).start();
    await this.until(() => this.cluster.server(i) !== null);
  }

  /** Changes settings of server `i` from its next start on. */
  reconfigure(i: number, changes: Partial<ServerConfig>): void {
    Object.assign(this.cluster.machine(i).overrides, changes);
  }

  /** Cuts the power of server `i`. */
  kill(i: number): void {
    this.cluster.machine(i).losePower();
  }

  /** Lets `millis` of virtual time pass. */
  async run(millis: number): Promise<void> {
    this.engine.stir();
    await this.cluster.run(this.engine.now + millis * MICROS_A_MILLI);
    const { failure } = this.cluster.monitor;
    if (failure !== null) {
      throw new Error(failure.message);
    }
  }

  /** Runs until `reached`; fails after a minute of virtual time. */
  async until(reached: () => boolean, withinMs = 60_000): Promise<void> {
    for (let i = 0; i < withinMs && !reached(); i++) {
      await this.run(1);
    }
    if (!reached()) {
      throw new Error(`not reached within ${withinMs} ms`);
    }
  }

  /** Begins a put at server `i`; the result appears in the returned box. */
  put(i: number, key: string, value: string, timeoutMs = 5000): { outcome: Outcome | null } {
    const box: { outcome: Outcome | null } = { outcome: null };
    const server = this.server(i);
    server.submit(
      { kind: "put", key: utf8Encode(key), value: utf8Encode(value) },
      {
        deadline: server.nowMicros() + timeoutMs * 1000,
        done: (reply: Reply) => this.settle(box, { text: reply.kind === "error" ? reply.error.kind : "ok", error: null }),
        fail: (error) => this.settle(box, { text: error.message, error }),
      },
    );
    return box;
  }

  get(i: number, key: string, timeoutMs = 5000): { outcome: Outcome | null } {
    const box: { outcome: Outcome | null } = { outcome: null };
    const server = this.server(i);
    server.read({
      deadline: server.nowMicros() + timeoutMs * 1000,
      answer: () => {
        const found = newFound();
        const there = server.store.find(utf8Encode(key), found);
        const text = there ? (utf8Decode(found.bytes.subarray(found.valueFrom, found.valueEnd)) ?? "?") : "absent";
        this.settle(box, { text, error: null });
        return text.length;
      },
      fail: (error) => this.settle(box, { text: error.message, error }),
    });
    return box;
  }

  /** The outcome of a request, after as much time as it takes. */
  async outcomeOf(box: { readonly outcome: Outcome | null }): Promise<string> {
    await this.until(() => box.outcome !== null);
    return box.outcome?.text ?? "";
  }

  private settle(box: { outcome: Outcome | null }, outcome: Outcome): void {
    if (box.outcome !== null) {
      throw new Error("a request was answered twice");
    }
    box.outcome = outcome;
  }
}
