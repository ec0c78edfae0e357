/**
 * The network of a run. Each server sends on its own stream to each peer. Without faults it behaves like TCP: ordered, lossless, and a dead
 * process refuses connections. It must know nothing of the protocol but its codec.
 */
import { assert, present } from "../../src/base/assert.ts";
import { type Prng, splitPrng } from "../../src/base/prng.ts";
import type { Address } from "../../src/paxos/terms/ids.ts";
import type { Message } from "../../src/paxos/terms/message.ts";
import type { Engine } from "../engine/engine.ts";
import type { Host } from "../engine/host.ts";
import type { Tally } from "../engine/tally.ts";
import type { NetworkFault } from "../scenario/faults.ts";
import type { Speeds } from "../scenario/scenario.ts";
import { type Fabric, Link } from "./link.ts";
import { Names } from "./names.ts";
import { beginNetworkFault } from "./network-faults.ts";
import { SimPort, type SimPortOptions } from "./port.ts";

/** The servers, latencies and limits of a network. */
export type SimNetworkOptions = {
  readonly engine: Engine;
  readonly prng: Prng;
  /** Of the servers, by their number. */
  readonly addresses: readonly Address[];
  readonly speeds: Speeds;
  readonly tally: Tally;
  /** A message was lost; servers by their number. */
  readonly onLost?: (from: number, to: number, message: Message) => void;
  /** How long a server may be silent before the protocol suspects it, for the watch on silent streams. Milliseconds; 600 by default. */
  readonly suspectMs?: number;
};

const SUSPECT_MS_DEFAULT = 600;

/** Holds a link for each ordered pair of servers. */
export class SimNetwork implements Fabric {
  readonly engine: Engine;
  readonly speeds: Speeds;
  readonly tally: Tally;
  readonly onLost: ((from: number, to: number, message: Message) => void) | null;
  readonly intruderPrng: Prng;
  readonly names: Names;
  readonly allLinks: readonly Link[];
  private readonly indexes: ReadonlyMap<Address, number>;
  private readonly suspectMs: number;
  /** By sender, then by receiver. */
  private readonly links: readonly (readonly Link[])[];
  private readonly listeners: (SimPort | null)[];

  constructor(options: SimNetworkOptions) {
    const { addresses } = options;
    this.engine = options.engine;
    this.speeds = options.speeds;
    this.tally = options.tally;
    this.onLost = options.onLost ?? null;
    this.suspectMs = options.suspectMs ?? SUSPECT_MS_DEFAULT;
    this.indexes = new Map(addresses.map((address, index) => [address, index]));
    this.listeners = addresses.map(() => null);
    this.links = addresses.map((_, from) => addresses.map((_, to) => new Link(this, splitPrng(options.prng), { from, to })));
    this.allLinks = this.links.flat();
    this.names = new Names(addresses.length);
    this.intruderPrng = splitPrng(options.prng);
  }

  /** The network of one life of a server. It can be dialled once its `start` was called. */
  portOf(host: Host, self: Address, buffers?: SimPortOptions["buffers"]): SimPort {
    assert(this.indexes.get(self) === host.index, "a server has its own address");
    return new SimPort({
      fabric: this,
      buffers,
      host,
      self,
      suspectMs: this.suspectMs,
      indexOf: (peer) => present(this.indexes.get(peer), "a peer is of this run"),
      listen: (port) => {
        assert(this.listeners[host.index] === null, "the former incarnation of a server has left before the next one starts");
        this.listeners[host.index] = port;
      },
    });
  }

  /** The process of server `index` has ended, in whatever way: its streams close and nobody listens there. */
  left(index: number): void {
    this.listeners[index] = null;
    for (let other = 0; other < this.links.length; other++) {
      this.link(index, other).senderLeft();
      this.link(other, index).receiverLeft();
    }
  }

  disconnect(index: number): void {
    for (let other = 0; other < this.links.length; other++) {
      this.link(index, other).reset();
      this.link(other, index).reset();
    }
  }

  /** Begins a fault, at the current instant; the result ends it. */
  begin(fault: NetworkFault): () => void {
    return beginNetworkFault(this, fault);
  }

  /** Whether messages get through at present: no fault blocks this direction or keeps its streams closed. */
  reaches(from: number, to: number): boolean {
    const { trouble } = this.link(from, to);
    return !trouble.isBlocked && !trouble.isRefused;
  }

  /** Messages that were handed to a stream, and that a receiver took, copies included. */
  get traffic(): { readonly sent: number; readonly delivered: number } {
    let sent = 0;
    let delivered = 0;
    for (const link of this.allLinks) {
      sent += link.sent;
      delivered += link.delivered;
    }
    return { sent, delivered };
  }

  listener(index: number): SimPort | null {
    return this.listeners[index] ?? null;
  }

  link(from: number, to: number): Link {
    return present(this.links[from]?.[to], "both servers are of this run");
  }
}
