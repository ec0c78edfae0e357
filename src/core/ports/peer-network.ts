/**
 * The streams to the other servers. Each server opens one stream to each peer and speaks only on its own, without duplicates. Messages keep
 * their order, except that those without data may pass data that waits for the link. A closed stream loses what was under way, and nothing
 * here sends again. Failing to send is silent: the core repeats.
 */
import type { Address } from "../../paxos/terms/ids.ts";
import type { Header, Message } from "../../paxos/terms/message.ts";

/** The network's callbacks. All calls come from the event loop, never from inside `send`. */
export interface PeerEvents {
  /** Our stream to `peer` is open and nothing was sent on it. */
  onConnected(peer: Address): void;
  /** A closed stream could not be opened again because the peer's machine refused it. Reported once per loss. */
  onGone(peer: Address): void;
  /** `peer` is the address that the stream's Hello named. */
  onMessage(peer: Address, header: Header, message: Message): void;
  /** Data that had to wait for the link is moving to or from `peer`. */
  onTransfer?(peer: Address): void;
  /** A peer speaks another version of the protocol, sent what cannot be read, or has another secret; its stream was closed. */
  onRefused(peer: Address | null, reason: string, hasOtherSecret?: boolean): void;
}

/** The data on our stream to one peer. */
export type LinkFlow = {
  /** Bytes that wait for room on the link. */
  readonly waitingBytes: number;
  /** Those, and the bytes that are under way. */
  readonly pendingBytes: number;
  /** Bytes that the peer has confirmed since the stream was opened. */
  readonly carriedBytes: number;
  /** Whether data waits for room on the link, or did a moment ago. */
  readonly isFull: boolean;
  /** Infinite unless the link has been full for so long that the overload counts as lasting. */
  readonly bytesASecond: number;
};

export interface PeerNetwork {
  /** Listens, dials every peer and keeps dialling. */
  start(peers: readonly Address[], events: PeerEvents): Promise<void>;
  /** Starts to dial one more peer. Does nothing if the peer is already dialled. */
  dial(peer: Address): void;
  /** Closes the stream to this peer and dials it no more. */
  forget(peer: Address): void;
  /** Encodes once and queues to each; drops where there is no stream, or where its queue is full. Until a Hello was sent on a stream everything else is dropped. */
  send(to: readonly Address[], header: Header, message: Message): void;
  /** The size of a batch that suits the link to `peer`: 0 while enough data waits for it, and infinite if its speed is not measured. */
  batchBytes(peer: Address): number;
  flow(peer: Address): LinkFlow;
  /** Closes all streams after what is queued was written. */
  stop(): Promise<void>;
}
