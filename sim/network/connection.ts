/** One connection from a server to a peer, from its dial to its end, as both ends and the link between them see it. Plain state. */
import type { Build } from "../../src/base/levels.js";
import type { Address } from "../../src/paxos/terms/ids.js";
import type { Header, Message } from "../../src/paxos/terms/message.js";
import type { Host } from "../engine/host.js";

/** The stream that dialled a connection, which the link informs of the result. */
export interface Dialler {
  readonly host: Host;
  /** The peer took the connection. */
  onOpen(connection: Connection): void;
  /** Nobody listens there. */
  onRefused(connection: Connection): void;
  /** The connection ended. */
  onClosed(connection: Connection): void;
}

/** The receiver's own stream back to the sender of a connection. */
export interface ReturnStream {
  /** A message of the peer came. */
  heard(): void;
  /** The peer said Hello. `isNewStream`: on a stream that it has just dialled. */
  greeted(isNewStream: boolean): void;
}

/** One life of a server that can be dialled. */
export interface Receiver {
  readonly host: Host;
  /** Its own stream to `peer`; null for one that it was not started with. */
  streamTo(peer: Address): ReturnStream | null;
  /** A message came on the stream of `peer`. */
  deliver(peer: Address, header: Header, message: Message): void;
  /** A piece of a message came. */
  transfer(peer: Address): void;
  /** Something malformed came on the stream of `peer`, which ended with it. */
  refuse(peer: Address, reason: string): void;
}

/** Shared by the dialler, the link and the receiver. */
export class Connection {
  /** The stream that dialled it. */
  readonly stream: Dialler;
  /** Whether the dial has reached a machine where a process listens, which may be paused. */
  hasReached = false;
  /** The life that took it; null before. */
  receiver: Receiver | null = null;
  /** Whether the Hello was written. Random loss spares it, because a stream without one is useless. */
  hasSpoken = false;
  /** The build of the dialler, which travels in the headers of the stream. */
  build: Build | undefined;
  /** The address that its Hello named, once that arrived. */
  name: Address | null = null;
  /** The receiver's own stream to that address. */
  back: ReturnStream | null = null;
  /** Written and not yet taken by the receiver. */
  bytes = 0;
  /** The end of the connection: later bytes are lost. */
  isBroken = false;
  /** The dialler knows, or will learn, that it is broken. */
  isReported = false;
  /** The dialler has closed it. */
  isGivenUp = false;

  constructor(stream: Dialler) {
    this.stream = stream;
  }
}
