/** One connection from a server to a peer, from its dial to its end. The production link (`src/core/links`) sends on it. */

import type { InboundStream, PeerLinks } from "../../src/core/links/peer-links.ts";
import type { TimerHandle } from "../../src/core/ports/clock.ts";
import type { Dial, OutboundStream, PeerFrame, StreamEnd, StreamEvents } from "../../src/core/ports/peer-transport.ts";
import type { Hello } from "../../src/paxos/terms/message.ts";
import type { Host } from "../engine/host.ts";

/** One life of a server that can be dialled. */
export interface Receiver extends Pick<PeerLinks, "accept"> {
  readonly host: Host;
}

/** The link, as a connection uses it. */
export interface Carrier {
  send(connection: Connection, bytes: Uint8Array, length: number): void;
  sendPiece(connection: Connection, length: number): void;
  askReceipt(connection: Connection, then: () => void): void;
  close(connection: Connection): void;
  abort(connection: Connection): void;
}

export type ConnectionOptions = {
  /** The dialler. */
  readonly host: Host;
  readonly dial: Dial;
  /** Null if no server of the run has the IP address that is dialled. */
  readonly link: Carrier | null;
  /** Whether the address has passed to another server than the one that is meant. */
  readonly isMisdirected: boolean;
  readonly events: StreamEvents;
  /** The last Hello of the dialler. Its build and token travel in the headers of the stream. */
  readonly hello: () => Hello | undefined;
};

/** Shared by the dialler, the link and the receiver. */
export class Connection implements OutboundStream {
  readonly host: Host;
  readonly hello: () => Hello | undefined;
  readonly dial: Dial;
  readonly isMisdirected: boolean;
  private readonly link: Carrier | null;
  /** Null once the dialler knows of the end. */
  private events: StreamEvents | null;
  /** Ends the wait for an answer. */
  timeout: TimerHandle | null = null;
  isOpen = false;
  /** Whether the dial has reached a machine where a process listens, which may be paused. */
  hasReached = false;
  /** The life that took it; null before. */
  receiver: Receiver | null = null;
  /** Its other end, once a Hello has arrived there. */
  inbound: InboundStream | null = null;
  /** Whether the Hello was written. Random loss spares it, because a stream without one is useless. */
  hasSpoken = false;
  /** Written and not yet taken by the receiver. */
  queuedBytes = 0;
  /** The end of the connection: later bytes are lost. */
  isBroken = false;
  /** The dialler knows, or will learn, that it is broken. */
  isReported = false;
  /** The receiver has ended the stream, and reads no more of it. */
  isTurnedAway = false;

  constructor({ host, dial, link, isMisdirected, events, hello }: ConnectionOptions) {
    this.host = host;
    this.dial = dial;
    this.link = link;
    this.isMisdirected = isMisdirected;
    this.events = events;
    this.hello = hello;
  }

  /** Whether the dialler is done with it. */
  get isGivenUp(): boolean {
    return this.events === null;
  }

  /** A simulated frame is one envelope. */
  send([bytes]: PeerFrame, length = bytes.length): void {
    if (this.host.crosses("send")) {
      this.link?.send(this, bytes, length);
      this.host.crossed("send");
    }
  }

  sendPiece(frame: PeerFrame, from: number, end: number): void {
    if (this.host.alive) {
      this.link?.sendPiece(this, end - from);
    }
    if (end === frame[0].length) {
      this.send(frame, 0);
    }
  }

  askReceipt(): void {
    this.link?.askReceipt(this, () => this.events?.onReceipt());
  }

  close(): void {
    this.events = null;
    this.isOpen = false;
    this.timeout?.cancel();
    this.link?.close(this);
  }

  abort(): void {
    this.close();
    this.link?.abort(this);
  }

  /** The link: the peer took the connection. */
  onOpen(): void {
    this.timeout?.cancel();
    this.isOpen = !this.isGivenUp;
    this.events?.onOpen();
  }

  onAnswer(run: string): void {
    this.events?.onAnswer(run);
  }

  /** The link, or the timeout: the connection has ended. */
  onEnd(end: StreamEnd): void {
    const { events } = this;
    this.close();
    events?.onEnd(end);
  }
}
