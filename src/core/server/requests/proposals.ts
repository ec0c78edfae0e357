/**
 * Turns queued writes into proposals. At the coordinator, the queue becomes one batch at the end of the event loop's turn, or when the log
 * commit in flight ends. Writes beyond the caps form further batches of the same commit. Other servers send the writes of a turn to the
 * coordinator as one Forward.
 *
 * When the coordinator changes, unanswered writes are resent under the same numbers.
 * No write waits longer than the take-over, and none is applied twice.
 */

import { MalformedBytes } from "../../../base/bytes.ts";
import { MICROS_A_MILLI } from "../../../base/time.ts";
import { commandsBatch } from "../../../paxos/terms/batch.ts";
import type { Address, Micros } from "../../../paxos/terms/ids.ts";
import type { Forward, ForwardReply } from "../../../paxos/terms/message.ts";
import { BatchBuilder } from "../../kv/operations/batch.ts";
import type { Clock } from "../../ports/clock.ts";
import type { Random } from "../../ports/random.ts";
import type { ReplicaDriver } from "../loop/replica-driver.ts";
import type { RequestMeter } from "../meters/request-meter.ts";
import type { Notices } from "../monitors/notices.ts";
import type { Recorder } from "../recording/recorder.ts";
import type { ServerConfig } from "../terms/config.ts";
import { drawNonce } from "../terms/draws.ts";
import type { Buffers } from "../terms/memory.ts";
import { ForwardQueries } from "./forward-queries.ts";
import { ForwardReplies, readForward, readForwardedReplies } from "./forwards.ts";
import type { ReadWaiter } from "./reads.ts";
import type { Sent } from "./write.ts";
import { type BatchCaps, WriteQueue } from "./write-queue.ts";

/** A Forward that nobody answered for this long is sent again. */
export const FORWARD_RETRY_MS = 1000;
/** A server repeats a forwarded write while its client waits. A write that was not repeated for this long is no longer proposed. */
const ABANDONED_MS = 3 * FORWARD_RETRY_MS;
/** On a full link a write takes about this many round trips: it waits in the queue, and both it and its answer behind a window. */
const FULL_LINK_TRIPS = 4;
/** Interval between checks for these timeouts. */
const RETRY_CHECK_MS = 100;
/** After a refusal nothing is forwarded for this long, unless another coordinator is named meanwhile. */
export const REFUSED_PAUSE_MS = 20;

/** A batch of more writes than this shows load, under which the next Propose soon carries the Inform anyway. */
const SYNC_FIRST_WRITES_MAX = 4;

/** Forward ids begin within this many bits; the bits above leave room to count for longer than a server lives. */
const FORWARD_ID_BITS = 48;

const NONE = [] as const;

export type ProposalsOptions = {
  readonly caps: BatchCaps;
  /** `PeerNetwork.batchBytes` of the link to a server, or (null) of the links to a quorum. */
  readonly batchBytes: (to: Address | null) => number;
  /** If the link to `to` is full, the longest recent round trip to a voter, with the wait behind data. Otherwise 0. */
  readonly delay: (to: Address) => Micros;
  readonly buffers: Buffers;
  readonly config?: Pick<ServerConfig, "windowBytes">;
  readonly clock: Pick<Clock, "nowMicros">;
  readonly random: Random;
  readonly notices: Pick<Notices, "unreadable">;
  readonly meter: RequestMeter;
  readonly recorder: Pick<Recorder, "proposing">;
  /** A linearizable read of this server. */
  readonly read: (waiter: ReadWaiter) => void;
  /** Ends the turn with `cut`, which sends the queue. */
  readonly driver: Pick<ReplicaDriver, "canPropose" | "paysToSyncFirst" | "deliver" | "send" | "wantTurn">;
};

export class Proposals {
  readonly writes: WriteQueue;
  /** Since the start. */
  forwardedBytes = 0;
  private readonly options: ProposalsOptions;
  private readonly replies: ForwardReplies;
  private readonly queries: ForwardQueries;
  private readonly builder = new BatchBuilder();
  private coordinator: Address | null = null;
  private active = false;
  private pauseUntil: Micros = 0;
  private nextCheck: Micros = 0;
  /** Starts at a random number, so that a reply from before a restart or a lost disk matches no current Forward. */
  private nextForward: number;
  /** Whether the last cut ended because a link had no room. */
  private isCutShort = false;
  private newest: Sent | null = null;

  constructor(options: ProposalsOptions) {
    this.options = options;
    this.replies = new ForwardReplies(options.driver);
    const { driver, meter, random, buffers } = options;
    const windowBytes = options.config?.windowBytes ?? 0;
    this.writes = new WriteQueue({ nonce: drawNonce(random), driver, replies: this.replies, meter, buffers, windowBytes });
    this.queries = new ForwardQueries(this.writes, driver);
    this.nextForward = Number(BigInt.asUintN(FORWARD_ID_BITS, drawNonce(options.random)));
  }

  /** Whether this server coordinates, as far as the replica said. */
  get coordinates(): boolean {
    return this.active;
  }

  /** The end of a turn, or of a commit. `mayCut`: the writes need not wait for a commit in flight. `isHeld`: they wait for memory or a level. */
  cut(mayCut: boolean, isHeld = false): void {
    this.replies.flush();
    if (!this.writes.hasWork || isHeld) {
      this.isCutShort = false;
    } else if (this.active) {
      if (mayCut || this.isCutShort) {
        this.proposeAll();
      }
    } else if (this.coordinator !== null && this.options.clock.nowMicros() >= this.pauseUntil) {
      this.forwardAll(this.coordinator);
    }
  }

  /** Another server coordinates, or none does. Writes that are out are sent again, to the new coordinator. */
  onCoordination(coordinator: Address | null, active: boolean): void {
    if (this.active) {
      for (const call of this.writes.dropForwarded()) {
        this.replies.refuse(call);
      }
    }
    this.coordinator = coordinator;
    this.active = active;
    this.pauseUntil = 0;
    if (coordinator !== null || active) {
      this.askAgain();
    }
  }

  /** Our stream to `peer` was opened anew: messages on the old one may be lost. */
  onConnected(peer: Address): void {
    if (peer === this.coordinator && !this.active) {
      this.pauseUntil = 0;
      this.askAgain();
    }
  }

  /** Writes that are out may never be answered, because the replica refused a batch or another one coordinates. They are sent again. */
  askAgain(): void {
    this.writes.requeue(() => true);
    this.options.driver.wantTurn();
  }

  /** Handles writes that another server forwards for its clients. */
  onForward(from: Address, { id, payload }: Forward): void {
    if (payload.length === 0) {
      return this.queries.onQuery(from, id, this.options.clock.nowMicros());
    }
    const commands = this.active ? this.read(from, () => readForward(payload)) : NONE;
    if (commands === null) {
      return;
    }
    const at = this.options.clock.nowMicros();
    const call = { from, id, at, askedAt: at, replies: null };
    if (!this.active || !this.writes.submitForwarded(commands, call)) {
      this.replies.refuse({ from, id });
    }
  }

  /**
   * Handles the coordinator's replies to our writes. A late reply is harmless: it names its session, and session ids are never reused.
   * A refusal names a Forward, and counts only while that Forward is unanswered.
   */
  onForwardReply(from: Address, { id, refused, payload }: ForwardReply): void {
    if (refused) {
      if (this.writes.requeue(({ sentIn }) => sentIn?.id === id)) {
        this.pauseUntil = this.options.clock.nowMicros() + REFUSED_PAUSE_MS * MICROS_A_MILLI;
      }
      return;
    }
    if (payload.length === 0) {
      return this.queries.onConfirmed(id, this.options.clock.nowMicros());
    }
    const replies = this.read(from, () => readForwardedReplies(payload)) ?? NONE;
    const unapplied = replies.flatMap((reply) => this.writes.onForwardedReply(reply) ?? NONE);
    if (unapplied.length > 0) {
      this.settleOnceApplied(unapplied);
    }
  }

  /**
   * A server shows a write from the moment that it answers it. The read round makes an observer fetch the slot, and ends the wait of a
   * write that was applied here before it arrived, or within a snapshot. If the round fails, the writes go on waiting for their slot.
   */
  private settleOnceApplied(settlers: ReadonlyArray<() => void>): void {
    const answer = (): number => {
      for (const settle of settlers) {
        settle();
      }
      this.options.meter.mark(this.writes.waiting);
      this.options.driver.wantTurn(); // other writes may have waited for their room
      return 0;
    };
    this.options.read({ deadline: Number.POSITIVE_INFINITY, policy: "fail-fast", answer, fail: () => {} });
  }

  /** Sends Forwards again that were not answered in time, drops those that nobody asks for any more, and ends a pause that is over. Called several times a second. */
  tick(now: Micros): void {
    if (now >= this.nextCheck) {
      this.nextCheck = now + RETRY_CHECK_MS * MICROS_A_MILLI;
      this.queries.reset();
      if (this.active) {
        this.writes.dropAbandoned(now - ABANDONED_MS * MICROS_A_MILLI);
      } else {
        this.queryLate(now);
        const linkTime = this.coordinator === null ? 0 : FULL_LINK_TRIPS * this.options.delay(this.coordinator);
        const overdue = now - Math.max(FORWARD_RETRY_MS * MICROS_A_MILLI, linkTime);
        this.writes.requeue(({ sentIn }) => sentIn !== null && sentIn.at <= overdue);
      }
    }
    if (this.writes.hasWork) {
      this.options.driver.wantTurn();
    }
  }

  private queryLate(now: Micros): void {
    const { coordinator, options, newest } = this;
    if (coordinator === null || options.batchBytes(coordinator) === Number.POSITIVE_INFINITY) {
      return;
    }
    if (newest !== null && options.batchBytes(coordinator) === 0) {
      newest.at = now; // it still waits for the link
    }
    this.queries.queryLate(coordinator, now);
  }

  /** Fills the builder with a batch for the link to `to`. False if there is no write, or no room on the link. */
  private fill(to: Address | null, sentIn: Sent | null): boolean {
    const { caps, batchBytes } = this.options;
    const bytes = this.writes.hasWork ? batchBytes(to) : 0;
    this.isCutShort = bytes === 0 && this.writes.hasWork;
    if (bytes > 0) {
      this.writes.fill(this.builder, bytes < caps.bytes ? { bytes, commands: caps.commands } : caps, sentIn);
    }
    return this.builder.count > 0;
  }

  /** Decodes a peer's message; null if it is unreadable. That is logged only once a minute, so that a faulty member cannot fill the log. */
  private read<T>(from: Address, read: () => T): T | null {
    try {
      return read();
    } catch (error) {
      if (!(error instanceof MalformedBytes)) {
        throw error;
      }
      this.options.notices.unreadable(from, this.options.clock.nowMicros());
      return null;
    }
  }

  private proposeAll(): void {
    const { options, builder, writes } = this;
    while (options.driver.canPropose) {
      const forwarded = writes.firstForwarded(SYNC_FIRST_WRITES_MAX);
      if (!this.fill(null, null)) {
        return;
      }
      const { count } = builder;
      const batch = commandsBatch(builder.finish());
      const senders = count === forwarded.length ? forwarded.flatMap(({ forwardedBy }) => forwardedBy?.from ?? NONE) : NONE;
      const syncsFirst = count <= SYNC_FIRST_WRITES_MAX && options.driver.paysToSyncFirst(batch, senders);
      if (syncsFirst && senders.length > 0) {
        writes.leaveToSenders(forwarded);
      }
      options.recorder.proposing(writes.filledSince, count);
      options.driver.deliver({ kind: "propose", batch, syncsFirst });
    }
  }

  private forwardAll(coordinator: Address): void {
    const { options, builder } = this;
    for (;;) {
      const id = this.nextForward;
      const sent = { id, at: options.clock.nowMicros() };
      if (!this.fill(coordinator, sent)) {
        return;
      }
      this.newest = sent;
      this.nextForward++;
      this.forwardedBytes += builder.byteLength;
      options.driver.send(coordinator, { kind: "forward", id, payload: builder.finish() });
    }
  }
}
