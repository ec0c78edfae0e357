/**
 * What carries the streams between servers. It makes one attempt at whatever it is asked: `src/core/links` decides when to dial, to look a name
 * up and to give up.
 */
import type { Address } from "../../paxos/terms/ids.ts";
import type { Header, Message } from "../../paxos/terms/message.ts";

/** An encoded message in two parts that follow each other; the second may be empty. */
export type PeerFrame = readonly [Uint8Array, Uint8Array];

export type Dial = {
  readonly peer: Address;
  /** Tells the dialling process from every other. */
  readonly run: string;
  /** The IP addresses of its host, to be tried in turn. */
  readonly ips: readonly string[];
  /** From dialling to an answer. */
  readonly timeoutMs: number;
  /** How often one side has turned the other away. It selects how they prove who they are. */
  readonly refusals: number;
};

/**
 * Why a stream ended, or never opened.
 * - `refused`: nobody listens at that port.
 * - `unreached`, `slow`: the timeout passed before the machine answered, or after that.
 * - `lost`: the connection broke.
 * - `reset`: only the stream ended, because of a limit or a proxy; or the peer hung up right after the handshake.
 * - `misdirected`: another server has that address; `reason` names it.
 * - `turned-away`: one side does not accept the other, for `reason`.
 */
export type StreamEnd =
  | { readonly kind: "refused" | "unreached" | "slow" | "lost" | "reset" }
  | { readonly kind: "misdirected" | "turned-away"; readonly reason: string };

/** An end that the other side has chosen. */
export type Refusal = Extract<StreamEnd, { readonly reason: string }>;

/** All calls come from the event loop. None follows `onEnd`, `close` or `abort`. */
export interface StreamEvents {
  onOpen(): void;
  /** The process that took the stream has named its run. */
  onAnswer(run: string): void;
  /** The peer has read all that was sent before the oldest open `askReceipt`. */
  onReceipt(): void;
  onEnd(end: StreamEnd): void;
}

/** A stream to a peer, on a connection of its own. */
export interface OutboundStream {
  readonly isOpen: boolean;
  /** Bytes that it has taken and not yet written. */
  readonly queuedBytes: number;
  send(frame: PeerFrame): void;
  /** Sends the bytes of `frame` from `from` to `end`. Whole frames may come between the pieces of one. */
  sendPiece(frame: PeerFrame, from: number, end: number): void;
  askReceipt(): void;
  /** Ends it after what is queued was written. */
  close(): void;
  /** Ends it at once, and loses what is queued. */
  abort(): void;
}

export interface PeerTransport {
  encode(header: Header, message: Message): PeerFrame;
  /** Finds the IP addresses of the host of `peer`. It may call `done` before it returns. */
  lookUp(peer: Address, done: (found: readonly string[] | Error) => void): void;
  open(dial: Dial, events: StreamEvents): OutboundStream;
}
