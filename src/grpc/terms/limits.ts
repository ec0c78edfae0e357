/** With this much unwritten, an answer by HTTP/1 waits for its socket. Node's default is four times as much. */
export const SOCKET_BYTES_HIGH = 16 * 1024;

export type HandshakeLimits = {
  /** Handshakes that one address may begin at once, and each second after that. */
  readonly handshakesAtOnce: number;
  readonly handshakesPerSecond: number;
};

/** The bounds that a server's owner may set. Bytes unless the name says otherwise. */
export interface GrpcLimits extends HandshakeLimits {
  /** Largest message received; a larger one ends its call with RESOURCE_EXHAUSTED, naming limit and size. Default 2 MiB: requests of 1.5 MiB and their envelope. */
  readonly messageBytesMax: number;
  /** Sum of name + value + 32 over the headers of one request (RFC 9113 §6.5.2); more ends the call with HTTP 431. Default 16 KiB. */
  readonly headerListBytesMax: number;
  /** Calls open at once on a connection; more are answered with REFUSED_STREAM, which clients may repeat safely. Default 65,536. */
  readonly concurrentStreamsMax: number;
  /** Connections of a server. A new one beyond them takes the place of the one that was idle longest. Default 16,384. */
  readonly connectionsMax: number;
  /** Places beyond connectionsMax, for callers that `isGuest` marks and that are soon asked to leave. Default 0. */
  readonly guestsMax: number;
  /** Milliseconds without a call after which a connection is ended; its client dials again when it has one. Default 0: never. */
  readonly idleMsMax: number;
  /** Milliseconds of silence after which an HTTP/2 client is pinged. Default 0: never. */
  readonly keepAliveIntervalMs: number;
  /** Milliseconds of silence after that ping, after which the connection is closed. Default 20,000. */
  readonly keepAliveTimeoutMs: number;
  /** Bytes held for all connections together, requests and answers; see connection-memory.ts. Default: an eighth of the memory that this process may use, at most 256 MiB. */
  readonly heldBytesMax: number;
  /** Hears what all connections hold, and gives a limit in place of `heldBytesMax`, for a server whose buffers share their memory. */
  readonly heldBytesMaxAt?: (heldBytes: number) => number;
  /** Milliseconds within which a new connection must have revealed its protocol; else it is closed. Default 120,000: pools connect ahead of their need, and silent connections are the first to lose their places anyway. */
  readonly firstBytesMsMax: number;
  /** Bytes of incomplete or paused messages held for one connection, besides one of the largest; the call that exceeds it ends with RESOURCE_EXHAUSTED. Default 64 MiB. */
  readonly receiveHeldBytesMax: number;
  /** Bytes of large requests of one connection that are arriving or with their handlers; further ones wait. Default: no bound. */
  readonly intakeBytesMax: number;
  /** The flow-control window of a streaming call: the most bytes that its client can send in a round trip. Default 4 MiB. */
  readonly streamWindowBytes?: number;
  /** Bytes queued on one streaming call above which `send` refuses the next message. Default 4 MiB. */
  readonly streamQueueBytesMax: number;
}
