/**
 * The inputs and outputs of a replica. `step(state, event)` returns effects as plain values, and the caller must run them in order.
 * The types enforce the rule of durability: a pledge outside `thenSend` does not compile.
 */

import type { Hash64 } from "../../base/hash64.ts";
import type { LogCode } from "../../base/log-codes.ts";
import type { Ballot } from "./ballot.ts";
import type { Batch } from "./batch.ts";
import type { Address, Micros, Slot } from "./ids.ts";
import type { CatchUpReply, Header, MembershipChange, Message, Notice, Pledge, SnapshotMeta } from "./message.ts";
import type { Durable, WalRecord } from "./record.ts";

/** Where a message goes: the address a replica is listed under, so that a new server can be reached as well. */
export type Destination = Address;

export type Event =
  /** The first event. `durable` is the state recovered from the log, with the boot count already raised and synced. */
  | { readonly kind: "start"; readonly durable: Durable; readonly now: Micros }
  /** `address` is the one the connection's Hello named. */
  | { readonly kind: "receive"; readonly address: Address; readonly header: Header; readonly message: Message; readonly now: Micros }
  /** Comes a few times per pingMs, and drives all the replica's timeouts. */
  | { readonly kind: "tick"; readonly now: Micros }
  /** Everything persisted up to `lsn` is synced. Its thenSend was sent just before this event. */
  | { readonly kind: "persisted"; readonly lsn: number; readonly now: Micros }
  /** A batch of commands to decide; refused with an effect unless `canPropose`. `syncsFirst` needs LEVEL_SYNCED_PROPOSE. */
  | { readonly kind: "propose"; readonly batch: Batch; readonly syncsFirst?: boolean; readonly now: Micros }
  /** A linearizable read waits: one id may stand for many requests that came in the same turn. Ids are never reused in a life. */
  | { readonly kind: "read"; readonly id: number; readonly now: Micros }
  /** Nobody waits for that read any more. */
  | { readonly kind: "readCancel"; readonly id: number; readonly now: Micros }
  /** Our own stream to a peer is open: nothing was sent on it yet, the Hello comes first. */
  | { readonly kind: "connected"; readonly address: Address; readonly now: Micros }
  /** Its connection closed and a new one was refused: the process is gone. */
  | { readonly kind: "peerGone"; readonly address: Address; readonly now: Micros }
  /** One side refused the stream with a peer; null: with a caller that is not known. `reason` is for people. */
  | {
      readonly kind: "peerRefused";
      readonly address: Address | null;
      readonly reason: string;
      /** The caller is a server with another secret, and so holds up a founding (PROTOCOL §4.8). */
      readonly hasOtherSecret: boolean;
      readonly now: Micros;
    }
  /** Data that had to wait for the link is moving to or from the peer, so what is late may merely be under way. */
  | { readonly kind: "transfer"; readonly address: Address; readonly now: Micros }
  /** Free space on disk fell below the reserve (low), or is back: while low, Proposes are refused and promises still kept. */
  | { readonly kind: "space"; readonly low: boolean; readonly now: Micros }
  /** This server got its first watching client, or lost its last. */
  | { readonly kind: "eager"; readonly isEager: boolean; readonly now: Micros }
  /** The memory that this server announces has changed. */
  | { readonly kind: "memory"; readonly bytes: number; readonly now: Micros }
  /** The state machine has no memory for more values, or has some again. While it is full, none are proposed, accepted or fetched. */
  | { readonly kind: "memoryFull"; readonly isFull: boolean; readonly now: Micros }
  /** What was just applied must be applied again at the next start, even without a quorum. */
  | { readonly kind: "keepDecided"; readonly now: Micros }
  /** No more proposals follow for now, so send any pending Inform to servers with watching clients. */
  | { readonly kind: "inform"; readonly now: Micros }
  /** `address` is about to get replies to its clients' writes, and must apply them before it answers. */
  | { readonly kind: "informOne"; readonly address: Address; readonly now: Micros }
  /** The clocks disagree about the time that passed: the machine was suspended. */
  | { readonly kind: "clockGap"; readonly now: Micros }
  /** Give coordination up in favour of `successor` (an address), or of the best voter. No effect where this is not the coordinator. */
  | { readonly kind: "handover"; readonly successor: Address | null; readonly now: Micros }
  /** This server's priority does not count for this time. Without a time the server is stopping. */
  | { readonly kind: "withdraw"; readonly forMs?: number; readonly now: Micros }
  /** The server is stopping, and stays while `isNeeded` holds. It withdraws its priority too. */
  | { readonly kind: "stop"; readonly now: Micros }
  /** Stand for election at once (at an operator's request), unless a coordinator holds our grant. */
  | { readonly kind: "nominate"; readonly now: Micros }
  /** Change the membership (PROTOCOL §4.7). `changeDone` reports the outcome by `deadline`. Ids are never reused in a life. */
  | { readonly kind: "change"; readonly id: number; readonly change: MembershipChange; readonly deadline: Micros; readonly now: Micros }
  /** A snapshot of our own state is on disk and verified. Disk and memory have room for `roomSlots` of log; by default for any. */
  | { readonly kind: "snapshotTaken"; readonly meta: SnapshotMeta; readonly roomSlots?: number; readonly now: Micros }
  /** The log on disk is damaged: drop all that the snapshot covers, whoever lags. */
  | { readonly kind: "logDamaged"; readonly now: Micros }
  /** Chunk `chunk` of the snapshot being received is written. */
  | { readonly kind: "chunkStored"; readonly index: Slot; readonly chunk: number; readonly now: Micros }
  /** The received snapshot was verified, renamed into place and loaded into the state machine; or (ok = false) it did not verify. */
  | { readonly kind: "snapshotLoaded"; readonly meta: SnapshotMeta; readonly ok: boolean; readonly now: Micros }
  /** The state machine's hash after `slot`, a multiple of CHECKPOINT_SLOTS, for comparison with the others. */
  | { readonly kind: "checkpoint"; readonly slot: Slot; readonly stateHash: SnapshotMeta["stateHash"]; readonly now: Micros };

/** A pledge that waits for a sync. Its header and destinations are fixed in the step that emitted it. */
export type PledgeSend = { readonly to: readonly Destination[]; readonly header: Header; readonly message: Pledge };

export type Effect =
  /** One message to all of `to`: encode it once. */
  | { readonly kind: "send"; readonly to: readonly Destination[]; readonly header: Header; readonly message: Notice }
  /** Append, sync, then send, then report `persisted`. lsn counts the persist effects of a life from 1 on, without a gap. */
  | { readonly kind: "persist"; readonly lsn: number; readonly records: readonly WalRecord[]; readonly thenSend: readonly PledgeSend[] }
  /** Decided: hand it to the state machine, in this order. Slots come without a gap, after a restart from snapshot index + 1 on. */
  | { readonly kind: "apply"; readonly slot: Slot; readonly batch: Batch }
  /** These reads may be answered from any state that has applied `index`. */
  | { readonly kind: "readReady"; readonly ids: readonly number[]; readonly index: Slot }
  /** The batch was not and will not be proposed by this replica. */
  | { readonly kind: "refused"; readonly batch: Batch }
  /** The coordinator, as far as this replica knows. `active`: it is this replica, and it takes proposals. */
  | { readonly kind: "coordination"; readonly coordinator: Address | null; readonly ballot: Ballot; readonly active: boolean }
  /** The handover has finished or was abandoned. */
  | { readonly kind: "handoverDone"; readonly successor: Address | null }
  /**
   * The outcome of a change: decided at `slot` (0: nothing had to change), or refused with a reason for the operator.
   * `isOpen`: the outcome is unknown, so the change may have been made or may still be.
   */
  | { readonly kind: "changeDone"; readonly id: number; readonly slot: Slot; readonly refusal: string | null; readonly isOpen: boolean }
  /** A server not known before: open a stream to it. The peers that are known at the start are dialled anyway. */
  | { readonly kind: "dial"; readonly address: Address }
  /** Close the stream to a long-silent server that is not a member, and stop dialling it. */
  | { readonly kind: "forget"; readonly address: Address }
  /** Read the batches with these digests from the log, from slot `reply.from` on, and send them to `to` before the entries of `reply`. */
  | {
      readonly kind: "sendEvicted";
      readonly to: Destination;
      readonly header: Header;
      readonly reply: CatchUpReply;
      readonly digests: readonly Hash64[];
    }
  /** A server that joins needs a snapshot, and this one has none yet: take one now. */
  | { readonly kind: "takeSnapshot" }
  /** Send chunk `chunk` of our snapshot at `index` to `to` as a SnapshotChunk with this header. */
  | { readonly kind: "sendChunk"; readonly to: Destination; readonly header: Header; readonly index: Slot; readonly chunk: number }
  /** Start receiving a snapshot, and discard any other that is partly received. */
  | { readonly kind: "receiveSnapshot"; readonly meta: SnapshotMeta }
  /** Write this chunk, then report `chunkStored`. */
  | { readonly kind: "storeChunk"; readonly index: Slot; readonly chunk: number; readonly bytes: Uint8Array }
  /** All chunks are stored: verify, rename into place, load into the state machine, then report `snapshotLoaded`. */
  | { readonly kind: "loadSnapshot"; readonly meta: SnapshotMeta }
  /** Log entries up to `slot` are not needed any more (a trim record was persisted before). */
  | { readonly kind: "trim"; readonly slot: Slot }
  /** Deliver a tick at `at` or soon after, before the next regular one. It replaces the last wake; NOT_DUE only cancels that. */
  | { readonly kind: "wake"; readonly at: Micros }
  /** Something a person should read, once: founding progress, a refused peer, a wiped disk. `code` is stable, `text` a sentence. */
  | { readonly kind: "notice"; readonly level: "info" | "warn" | "error"; readonly code: LogCode; readonly text: string }
  /** This replica was removed for good: its clients should turn to others. A `halt` follows, once its last replies are sent. */
  | { readonly kind: "leaving" }
  /** This replica's disk cannot be trusted (PROTOCOL §6). The replica stops, and no client may be answered from its state. */
  | { readonly kind: "quarantined"; readonly text: string }
  /** This replica was removed for good: its server ends when the requests under way are answered. */
  | { readonly kind: "halt"; readonly text: string };
