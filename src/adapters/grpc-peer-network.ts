/**
 * The streams to the other servers over gRPC (MultiPaxos.Exchange). Each server opens one to each other server, and sends only on its own.
 * A message for several peers is encoded once. It must never repeat or judge a message.
 */

import { EMPTY_BYTES, MalformedBytes } from "../base/bytes.js";
import type { ServerStream, StreamHandler } from "../grpc/terms/service.js";
import { GRPC_STATUS } from "../grpc/terms/status.js";
import type { Security } from "../grpc/tls/client.js";
import { decodeEnvelope } from "../paxos/codec/message-codec.js";
import type { Address } from "../paxos/terms/ids.js";
import type { Header, Message } from "../paxos/terms/message.js";
import type { PeerEvents, PeerNetwork } from "../ports/peer-network.js";
import { buildInHeaders } from "./build-headers.js";
import { decodePeerFrame, encodePeerFrame, type PeerFrame, PieceJoiner } from "./peer-frame.js";
import { PeerLink, type PeerLinkOptions } from "./peer-link.js";

/** How long `stop` lets queued messages leave. */
const FLUSH_MS = 50;

export type GrpcPeerNetworkOptions = Pick<
  PeerLinkOptions,
  "connect" | "metadata" | "security" | "clock" | "suspectMs" | "lookUp" | "onLookup"
>;

export class GrpcPeerNetwork implements PeerNetwork {
  private readonly options: GrpcPeerNetworkOptions;
  private readonly links = new Map<Address, PeerLink>();
  private events: PeerEvents | null = null;

  constructor(options: GrpcPeerNetworkOptions) {
    this.options = options;
  }

  /** Dials every peer. It does not listen: the assembly serves `onExchange` at EXCHANGE_PATH. */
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
    let frame: PeerFrame | null = null;
    for (const peer of to) {
      const link = this.links.get(peer);
      if (link?.connected === false) {
        link.unsent++;
      } else if (link !== undefined && !link.paces(header, message)) {
        frame ??= encodePeerFrame(header, message);
        link.send(frame, message.kind === "hello");
      }
    }
  }

  batchBytes(peer: Address): number {
    return this.links.get(peer)?.batchBytes ?? Number.POSITIVE_INFINITY;
  }

  /** How this server and `peer` prove who they are, as far as their link has found out. */
  securityFor(peer: Address): Security | undefined {
    return this.options.security?.(this.links.get(peer)?.refusals ?? 0);
  }

  /** Reports that `caller` failed to authenticate as one of our servers. */
  turnedAway(caller: string, reason: string): void {
    const host = caller.slice(0, caller.lastIndexOf(":")); // omit the port, so that repeated attempts are logged once
    this.events?.onRefused(null, `${reason} (from ${host})`);
  }

  /** Reopens all streams, so that the peers authenticate again: their old credentials may be revoked. */
  renew(): void {
    for (const link of this.links.values()) {
      link.renew();
    }
  }

  /** The bytes sent to and received from each peer. */
  get traffic(): ReadonlyMap<Address, Readonly<Pick<PeerLink, "sentBytes" | "receivedBytes" | "dropped" | "unsent">>> {
    return this.links;
  }

  /** Messages dropped because a peer's queue was full. */
  get dropped(): number {
    let sum = 0;
    for (const link of this.links.values()) {
      sum += link.dropped;
    }
    return sum;
  }

  /** Serves the stream of a peer. Its first message must be a Hello, which names it. */
  readonly onExchange: StreamHandler = (stream) => {
    let peer: Address | null = null;
    let link: PeerLink | undefined;
    const build = buildInHeaders(stream.metadata);
    const joiner = new PieceJoiner();
    stream.onMessage((bytes) => {
      try {
        const frame = peer === null ? bytes : this.join(stream, peer, joiner, bytes);
        if (frame === null) {
          return;
        }
        const { header, message } = decodeEnvelope(decodePeerFrame(frame));
        if (message.kind === "hello") {
          const isNewStream = peer === null;
          peer = message.address;
          link = this.links.get(peer);
          if (link?.admits(`${message.diskId} ${message.boot} ${message.beginning.start}`) === false) {
            this.refuseClone(stream, peer);
            return;
          }
          link?.greeted(isNewStream);
        }
        link ??= peer === null ? undefined : this.links.get(peer);
        link?.heard(frame.length);
        if (peer === null) {
          throw new MalformedBytes("a stream between servers begins with a Hello");
        }
        this.events?.onMessage(peer, header, message.kind === "hello" && build !== undefined ? { ...message, build } : message);
      } catch (error) {
        if (!(error instanceof MalformedBytes)) {
          throw error;
        }
        this.refuse(stream, peer, error.message);
      }
    });
    stream.onHalfClose(() => stream.end());
  };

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

  /** The frame that `bytes` is or completes, if any. An empty frame asks for a receipt. */
  private join(stream: ServerStream, peer: Address, joiner: PieceJoiner, bytes: Uint8Array): Uint8Array | null {
    if (bytes.length === 0) {
      if (!stream.send(EMPTY_BYTES)) {
        stream.end(GRPC_STATUS.UNAVAILABLE, "no room for a receipt"); // the peer would wait for it for ever
      }
      return null;
    }
    const frame = joiner.take(bytes);
    if (frame !== bytes) {
      this.events?.onTransfer?.(peer);
    }
    return frame;
  }

  private refuseClone(stream: ServerStream, peer: Address): void {
    const reason = `a second server calls itself ${peer}, where the first still answers. Stop the copy, or give it addresses of its own`;
    stream.end(GRPC_STATUS.FAILED_PRECONDITION, reason);
    this.turnedAway(stream.caller.address, reason);
  }

  private refuse(stream: ServerStream, peer: Address | null, reason: string): void {
    stream.end(GRPC_STATUS.FAILED_PRECONDITION, reason);
    this.events?.onRefused(peer, `${reason} (from ${stream.caller.address})`);
  }
}
