/**
 * The streams to and from the other servers. Each server opens one to each other server, and sends only on its own. A message for several
 * peers is encoded once. It must never repeat or judge a message.
 */

import { isSameAddress } from "../../base/address.ts";
import type { Budget, Budgets } from "../../base/budgets.ts";
import { MalformedBytes } from "../../base/bytes.ts";
import type { Build } from "../../base/levels.ts";
import { decodeEnvelope } from "../../paxos/codec/message-codec.ts";
import { type Address, type ClusterId, NO_CLUSTER } from "../../paxos/terms/ids.ts";
import type { Header, Hello, Message } from "../../paxos/terms/message.ts";
import type { LinkFlow, PeerEvents, PeerNetwork } from "../ports/peer-network.ts";
import type { PeerFrame, Refusal } from "../ports/peer-transport.ts";
import { PeerLink, type PeerLinkOptions } from "./peer-link.ts";

/** How long `stop` lets queued messages leave. */
export const FLUSH_MS = 50;
const NO_FLOW: LinkFlow = { waitingBytes: 0, pendingBytes: 0, carriedBytes: 0, isFull: false, bytesASecond: Number.POSITIVE_INFINITY };

export type PeerLinksOptions = Pick<PeerLinkOptions, "transport" | "clock" | "suspectMs" | "log" | "run"> & {
  /** The address that this server was started with. */
  readonly self: Address;
  /** The memory that streams announce until a Hello names another. */
  readonly memoryBytes?: number;
  readonly buffers?: Pick<Budgets<"peer_queues">, "open"> | undefined;
};

export type Objection = {
  readonly reason: string;
  /** Whether the caller has at least proved the host of its address. Then its Hello is delivered as `isUnproved`. */
  readonly isAtItsHost?: boolean;
};

/** A stream that another server has opened. A build that does not know LEVEL_SERVING names neither `to` nor `run`. */
export type Call = {
  /** The other end of its connection, for people. */
  readonly from: string;
  /** The address that it was dialled by. */
  readonly to?: string | undefined;
  readonly run?: string | undefined;
  readonly build?: Build | undefined;
  readonly token?: string | undefined;
  /** Why the caller must not be heard as the server at `peer`; null if it may. Asked at each Hello, before anything is delivered. */
  readonly objection?: ((peer: Address) => Objection | null) | undefined;
  /** Tells the caller our run. */
  readonly answer: (run: string) => void;
  readonly end: (refusal: Refusal) => void;
};

/** Takes what arrives on one such stream. */
export type InboundStream = {
  /** Whether its Hello has come. */
  readonly isNamed: boolean;
  /** Takes an envelope that took `frameBytes` on the wire. Throws MalformedBytes. */
  receive(envelope: Uint8Array, frameBytes: number): void;
  /** A piece of a message came. */
  onPiece(): void;
  /** Ends a stream that cannot be read. */
  refuse(reason: string): void;
};

type Greeting = { readonly header: Header; readonly hello: Hello; readonly isNewStream: boolean; readonly frameBytes: number };

export class PeerLinks implements PeerNetwork {
  private readonly options: PeerLinksOptions;
  private readonly links = new Map<Address, PeerLink>();
  /** The addresses that this server has gone by. */
  private readonly spellings: Set<string>;
  /** Each link gets an equal part, so that a slow peer cannot crowd out the others. */
  private readonly budget: Budget | undefined;
  private clusterId: ClusterId | null = null;
  private events: PeerEvents | null = null;
  /** As our last Hello has announced it. New streams name it in their headers. */
  memoryBytes: number | undefined;

  constructor(options: PeerLinksOptions) {
    this.options = options;
    this.spellings = new Set([options.self]);
    this.memoryBytes = options.memoryBytes;
    this.budget = options.buffers?.open("peer_queues", () =>
      [...this.links.keys()].reduce((sum, to) => sum + this.flow(to).waitingBytes, 0),
    );
  }

  /** Dials every peer. It does not listen: its owner passes the streams of peers to `accept`. */
  async start(peers: readonly Address[], events: PeerEvents): Promise<void> {
    this.events = events;
    for (const peer of peers) {
      this.dial(peer);
    }
  }

  dial(peer: Address): void {
    if (this.events === null || this.links.has(peer)) {
      return;
    }
    const link = new PeerLink({
      ...this.options,
      peer,
      queueBytesMax: () => (this.budget?.limitBytes() ?? Number.POSITIVE_INFINITY) / this.links.size,
      onConnected: () => this.events?.onConnected(peer),
      onGone: () => this.events?.onGone(peer),
      onTransfer: () => this.events?.onTransfer?.(peer),
      onRefused: (reason) => this.events?.onRefused(peer, reason),
    });
    this.links.set(peer, link);
    link.dial();
  }

  forget(peer: Address): void {
    this.links.get(peer)?.stop();
    this.links.delete(peer);
  }

  send(to: readonly Address[], header: Header, message: Message): void {
    if (message.kind === "hello") {
      this.spellings.add(message.address);
      // The memory travels in the headers of a stream, so only a new stream tells of a change.
      const before = this.memoryBytes;
      this.memoryBytes = message.build?.memoryBytes;
      if (before !== undefined && before !== this.memoryBytes) {
        this.renew();
      }
      this.clusterId = header.clusterId === NO_CLUSTER ? this.clusterId : header.clusterId;
    }
    let frame: PeerFrame | null = null;
    for (const peer of to) {
      const link = this.links.get(peer);
      if (link?.connected === false) {
        link.unsent++;
      } else if (link !== undefined && !link.paces(header, message)) {
        frame ??= this.options.transport.encode(header, message);
        link.send(frame, message.kind === "hello");
      }
    }
  }

  batchBytes(peer: Address): number {
    return this.links.get(peer)?.batchBytes ?? Number.POSITIVE_INFINITY;
  }

  flow(peer: Address): LinkFlow {
    return this.links.get(peer)?.flow ?? NO_FLOW;
  }

  /** Reports that `caller` failed to authenticate as one of our servers. */
  turnedAway(caller: string, reason: string, hasOtherSecret = false): void {
    const host = caller.slice(0, caller.lastIndexOf(":")); // omit the port, so that repeated attempts are logged once
    this.events?.onRefused(null, `${reason} (from ${host})`, hasOtherSecret);
  }

  /** Reopens all streams, so that the peers authenticate again: their old credentials may be revoked. */
  renew(): void {
    for (const link of this.links.values()) {
      link.renew();
    }
  }

  /** Our own addresses and those that we dial, as far as they are `address`; all of them without one. */
  addressesLike(address?: string): readonly string[] {
    return [...this.spellings, ...this.links.keys()].filter((known) => address === undefined || isSameAddress(known, address));
  }

  /** What each link has counted. */
  get traffic(): ReadonlyMap<Address, Readonly<Pick<PeerLink, "sentBytes" | "receivedBytes" | "dropped" | "unsent" | "refusals">>> {
    return this.links;
  }

  /** Serves the stream of a peer. Its first message must be a Hello, which names it. */
  accept(call: Call): InboundStream {
    let peer: Address | null = null;
    const receive = (envelope: Uint8Array, frameBytes: number): void => {
      const { header, message } = decodeEnvelope(envelope);
      if (message.kind === "hello") {
        const isNewStream = peer === null;
        peer = message.address;
        this.onHello(call, { header, hello: message, isNewStream, frameBytes });
      } else if (peer === null) {
        throw new MalformedBytes("a stream between servers begins with a Hello");
      } else {
        this.links.get(peer)?.heard(frameBytes, message);
        this.events?.onMessage(peer, header, message);
      }
    };
    call.answer(this.options.run);
    return {
      get isNamed() {
        return peer !== null;
      },
      receive,
      onPiece: () => peer !== null && this.events?.onTransfer?.(peer),
      refuse: (reason) => {
        call.end({ kind: "turned-away", reason });
        this.events?.onRefused(peer, `${reason} (from ${call.from})`);
      },
    };
  }

  async stop(): Promise<void> {
    for (const link of this.links.values()) {
      link.stop();
    }
    this.events = null;
    if (this.links.size > 0) {
      await new Promise<void>((resolve) => {
        this.options.clock.after(FLUSH_MS, resolve);
      });
    }
  }

  /**
   * A stream that is meant for another address is ended, because its answers could pass for answers to us. The Hello of a peer or
   * a member holds whomever it was meant for, and may show that the address is a spelling of ours (`membership/spelling.ts`). So may our own.
   */
  private onHello(call: Call, { header, hello, isNewStream, frameBytes }: Greeting): void {
    const { to, run, build, token } = call;
    const peer = hello.address;
    const inHeaders = { ...(build && { build }), ...(to !== undefined && { to }), ...(token !== undefined && { token }) };
    const objection = call.objection?.(peer) ?? null;
    if (objection !== null) {
      call.end({ kind: "turned-away", reason: objection.reason });
      if (objection.isAtItsHost === true) {
        this.events?.onMessage(peer, header, { ...hello, ...inHeaders, isUnproved: true });
      }
      return;
    }
    const link = this.links.get(peer);
    if (link?.admits(`${hello.diskId} ${hello.boot} ${hello.beginning.start}`) === false) {
      this.refuseClone(call, peer);
      return;
    }
    const isOurs = to === undefined || this.spellings.has(to);
    if (isOurs) {
      link?.greeted(isNewStream, run);
      link?.heard(frameBytes);
    } else {
      call.end({ kind: "misdirected", reason: `it calls itself ${this.options.self}` });
    }
    if (
      isOurs ||
      link !== undefined ||
      header.clusterId === this.clusterId ||
      run === this.options.run ||
      isSameAddress(to, this.options.self)
    ) {
      this.events?.onMessage(peer, header, { ...hello, ...inHeaders });
    } else {
      const advice = "if it is meant to, spell each address in the same way on every server";
      this.turnedAway(call.from, `${peer} reaches this server as ${to}, but it calls itself ${this.options.self}: ${advice}`);
    }
  }

  private refuseClone(call: Call, peer: Address): void {
    const reason = `a second server calls itself ${peer}, where the first still answers. Stop the copy, or give it addresses of its own`;
    call.end({ kind: "turned-away", reason });
    this.turnedAway(call.from, reason);
  }
}
