/**
 * Holds every write from its arrival to its answer: those of our own clients and, at the coordinator, those that other servers forward.
 * Each has a number (session, seq) under which the state machine executes it once, however often it is proposed.
 * A write whose answer may have been lost is therefore simply sent again.
 *
 * A call must never be answered twice. Once its write was sent, it must never be told "not applied", unless the state machine refused it.
 */
import type { Budget } from "../../../base/budgets.ts";
import { EMPTY_BYTES } from "../../../base/bytes.ts";
import type { Micros } from "../../../paxos/terms/ids.ts";
import type { Caller } from "../../kv/auth/model.ts";
import type { KvErrorKind } from "../../kv/error.ts";
import { NO_SESSION, type SessionId } from "../../kv/model.ts";
import type { BatchBuilder } from "../../kv/operations/batch.ts";
import { encodeCommand } from "../../kv/operations/command.ts";
import type { Execution, Reply, ReplySink } from "../../kv/operations/reply.ts";
import type { ReplicaDriver } from "../loop/replica-driver.ts";
import type { RequestMeter } from "../meters/request-meter.ts";
import type { Buffers } from "../terms/memory.ts";
import { numberTaken, StoreError, type StoreErrorCode } from "../terms/store-error.ts";
import type { Outage } from "../terms/wait-policy.ts";
import { Waiters } from "../terms/waiters.ts";
import { ARENA_BYTES } from "./arena.ts";
import type { ForwardedCommand, ForwardedReply, ForwardReplies } from "./forwards.ts";
import { HeldWrites } from "./held-writes.ts";
import { OwnSession } from "./own-session.ts";
import { isReplyTo, isSameSort } from "./reply-fit.ts";
import { Witnesses } from "./witnesses.ts";
import { type ForwardedCall, isWaiting, type Load, type Sent, type Write, type WriteNumber, type WriteWaiter } from "./write.ts";

/** The limit on waiting writes. It applies separately to our own clients and to other servers. */
export const WRITES_WAITING_MAX = 65_536;
/** Calls that repeat a waiting write take no room in the queue, and are refused once this many calls wait. */
const CALLS_MAX = 2 * WRITES_WAITING_MAX;

/** A batch is full when it reaches either cap. */
export type BatchCaps = { readonly bytes: number; readonly commands: number };

export type WriteQueueOptions = {
  /** 64 unpredictable bits, by which this server knows the reply to its registration. */
  readonly nonce: bigint;
  readonly buffers: Buffers;
  /** The replica's window. More than WRITES_UNDER_WAY_BYTES_MAX may be under way if it is wider. */
  readonly windowBytes?: number;
  /** Calls for the end of the turn, in which the queue is sent. */
  readonly driver: Pick<ReplicaDriver, "wantTurn">;
  /** For other servers, whose writes are applied here. */
  readonly replies: Pick<ForwardReplies, "add">;
  readonly meter: Pick<RequestMeter, "arrive" | "answer" | "fail">;
};

/** Replies to a repeat that say less than our own execution of the first command will. */
const INDEFINITE: ReadonlySet<KvErrorKind> = new Set(["session-expired", "stale-sequence", "reply-dropped"]);
const NOBODY: readonly WriteWaiter[] = [];
const UNNUMBERED: WriteNumber = { session: NO_SESSION, seq: 0, firstUnacked: 0 };

export class WriteQueue implements ReplySink {
  readonly witnesses: Witnesses;
  private readonly options: WriteQueueOptions;
  /** The write that crosses its limit is still taken, so that one of any size gets through. */
  private readonly forwarded: Budget;
  private readonly held: HeldWrites;
  /** Writes to be sent, in this order; those that were settled meanwhile are skipped. */
  private queue: Write[] = [];
  /** Writes of clients without a session that wait for a number: ours is not registered, or has no number free. */
  private unnumbered: Write[] = [];
  private readonly own = new OwnSession();
  /** Registers our session; settled while there is one. */
  private registration: Write;
  /** Unanswered writes under all other sessions. */
  private readonly others = new Map<SessionId, Map<number, Write>>();
  private readonly calls = new Waiters(CALLS_MAX);
  /** Writes for this server's clients and for other servers have separate limits, so that neither can keep the other out. */
  private readonly ofClients: Load = { writes: 0, bytes: 0 };
  private readonly ofServers: Load = { writes: 0, bytes: 0 };
  /** The arrival time of the earliest request in the last `fill`; infinite if that took no client's write. */
  filledSince: Micros = Number.POSITIVE_INFINITY;

  constructor(options: WriteQueueOptions) {
    this.options = options;
    const { buffers } = options;
    this.witnesses = new Witnesses(buffers);
    this.forwarded = buffers.open("forwarded_writes", () => this.ofServers.bytes);
    this.held = new HeldWrites({
      writesMax: WRITES_WAITING_MAX,
      buffers,
      windowBytes: options.windowBytes ?? 0,
      underWay: this.ofClients,
      onShed: (write, why) => this.onShed(write, why),
    });
    this.registration = this.register();
  }

  /** Calls of clients that wait for an answer. */
  get waiting(): number {
    return this.calls.count;
  }

  inUse(): Readonly<Record<string, number>> {
    const { held, ofClients, ofServers } = this;
    return {
      ...{ writeCalls: this.calls.count, heldWrites: held.size },
      ...{ clientWrites: ofClients.writes, serverWrites: ofServers.writes },
      ...{ queuedWrites: this.queue.length + this.unnumbered.length, writingSessions: this.others.size },
    };
  }

  /** Whether `fill` may find something. */
  get hasWork(): boolean {
    return this.queue.length > 0 || (this.unnumbered.length > 0 && this.own.hasRoom) || (this.held.size > 0 && this.held.hasRoom);
  }

  /** Queues a client's write, or attaches the call to the same write if it is already in progress. `encoded` is kept. */
  submit(encoded: Uint8Array, waiter: WriteWaiter, number?: WriteNumber, user?: Caller): void {
    const mustWait = this.held.size > 0 || !this.held.hasRoom;
    // A held write may outlast its neighbours in the arena, and would keep all their memory.
    const command = mustWait && encoded.length <= ARENA_BYTES / 4 ? new Uint8Array(encoded) : encoded;
    const known = number === undefined ? undefined : this.others.get(number.session)?.get(number.seq);
    if (known !== undefined && this.calls.isFull) {
      waiter.fail(new StoreError("overloaded", "not-applied", `${CALLS_MAX} calls wait for writes already. Nothing was written.`));
      return;
    }
    if (known !== undefined && !isSameSort(known.command, command)) {
      waiter.fail(numberTaken());
      return;
    }
    this.calls.add(waiter);
    if (waiter.witness !== undefined) {
      this.witnesses.note(waiter, command);
    }
    const write = known ?? this.index(newWrite(command, number ?? UNNUMBERED));
    write.waiters = known === undefined ? [waiter] : [...known.waiters, waiter];
    write.arrival ??= this.options.meter.arrive();
    if (known === undefined) {
      mustWait ? this.held.hold(write, waiter, user) : this.start(write, this.ofClients);
    }
    this.options.driver.wantTurn();
  }

  /** Queues a command of the server itself, without a number. It must be harmless if it runs twice or never. */
  submitOwn(command: Uint8Array): Write {
    const write = this.start(newWrite(command, UNNUMBERED), this.ofServers);
    this.options.driver.wantTurn();
    return write;
  }

  /**
   * Takes the writes of a Forward, or none of them and returns false if they are too many.
   * A write that is on its way already is not proposed again: otherwise retries would add work when this server is already behind.
   */
  submitForwarded(asked: readonly ForwardedCommand[], call: ForwardedCall): boolean {
    const fresh = asked.filter(({ session, seq }) => this.find(session, seq) === undefined);
    if (
      this.ofServers.writes + fresh.length > WRITES_WAITING_MAX ||
      (fresh.length > 0 && !this.forwarded.allows(this.ofServers.bytes + 1))
    ) {
      return false;
    }
    const isPart = fresh.length < asked.length; // do not keep the whole message alive for a part of it
    for (const number of asked) {
      const { session, seq, command } = number;
      const write = this.find(session, seq) ?? this.start(this.index(newWrite(isPart ? command.slice() : command, number)), this.ofServers);
      write.forwardedBy = call;
    }
    this.options.driver.wantTurn();
    return true;
  }

  /**
   * Moves writes into `builder` until the batch is full, skipping cancelled ones. `sentIn`: the Forward that takes them to the coordinator.
   */
  fill(builder: BatchBuilder, caps: BatchCaps, sentIn: Sent | null): void {
    this.giveTurns();
    this.giveNumbers();
    this.filledSince = Number.POSITIVE_INFINITY;
    let taken = 0;
    for (const write of this.queue) {
      if (isTakenBack(write)) {
        this.release(write);
      }
      if (write.state === "queued") {
        if (!fits(builder, write.command.length, caps)) {
          break;
        }
        const { session, seq } = write;
        write.state = "out";
        write.wasSent = true;
        write.sentIn = sentIn;
        this.filledSince = Math.min(this.filledSince, (write.arrival ?? write.forwardedBy)?.at ?? this.filledSince);
        builder.add(session, seq, session === this.own.id ? this.own.firstUnacked : write.firstUnacked, write.command);
        if (session === NO_SESSION && write !== this.registration) {
          this.release(write); // nobody needs its reply
        }
      }
      taken++;
    }
    this.queue = this.queue.slice(taken); // the queue may never become empty, and must not keep writes that were sent
  }

  /** The writes at the head of the queue that only other servers wait for, `countMax` at most. The next `fill` takes them first. */
  firstForwarded(countMax: number): readonly Write[] {
    const head = this.queue.slice(0, countMax);
    const end = head.findIndex(({ state, forwardedBy, waiters }) => state !== "queued" || forwardedBy === null || waiters.length > 0);
    return end < 0 ? head : head.slice(0, end);
  }

  /** The senders of these writes will apply them before we do, and get no reply unless they ask again. */
  leaveToSenders(writes: readonly Write[]): void {
    for (const write of writes) {
      write.forwardedBy = null;
    }
  }

  /** Puts the sent writes for which `isLost` holds back at the front of the queue. Returns whether there were any. */
  requeue(isLost: (write: Write) => boolean): boolean {
    const lost = this.numbered().filter((write) => write.state === "out" && isLost(write));
    for (const write of lost) {
      write.state = "queued";
    }
    if (lost.length > 0) {
      this.queue = [...lost, ...this.queue];
    }
    return lost.length > 0;
  }

  /** Called for every command applied here, whichever server submitted it. This is the hot path. */
  onReply(session: SessionId, seq: number, reply: Reply, execution?: Execution | "repeat"): void {
    if (this.witnesses.isUsed && execution !== undefined) {
      this.witnesses.tell({ session, seq }, this.find(session, seq), reply, execution);
    }
    if (session === NO_SESSION) {
      this.onRegistered(reply);
    } else if (session === this.own.id && reply.kind === "error" && reply.error.kind === "session-expired") {
      this.onExpired();
    } else {
      this.settle(session, seq, reply);
    }
  }

  /**
   * Notes the coordinator's reply. If it is definite and its write still waits, that write is not sent again, and the result settles it:
   * to be called once this server has applied what the coordinator had.
   */
  onForwardedReply({ session, seq, reply }: ForwardedReply): (() => void) | undefined {
    const write = this.find(session, seq);
    if (write === undefined || (reply.kind === "error" && INDEFINITE.has(reply.error.kind))) {
      return undefined;
    }
    write.sentIn = null;
    return () => this.settle(session, seq, reply);
  }

  /** A snapshot skipped slots. Writes that were out may have been applied in them, and are sent again under their numbers. */
  onGap(): void {
    for (const write of this.unanswered()) {
      write.isDoubtful = write.wasSent;
    }
    this.requeue(() => true);
    this.options.driver.wantTurn();
  }

  /**
   * Drops forwarded writes when this server stops coordinating; their senders retry. Returns the Forwards that still had unproposed writes.
   */
  dropForwarded(): ReadonlySet<ForwardedCall> {
    const refused = new Set<ForwardedCall>();
    for (const write of [...this.unanswered(), ...this.queue]) {
      if (write.forwardedBy !== null && write.state === "queued") {
        refused.add(write.forwardedBy);
      }
      write.forwardedBy = null;
      if (write.waiters.length === 0 && write !== this.registration) {
        this.release(write);
      }
    }
    this.dropSettled();
    return refused;
  }

  /**
   * Forgets the writes of other servers that were not proposed yet, and were asked for last at `before` or earlier. Their calls have ended,
   * and they would take the slots of those that clients still wait for.
   */
  dropAbandoned(before: Micros): void {
    const abandoned = this.queue.filter(
      ({ state, waiters, forwardedBy }) =>
        state === "queued" && waiters.length === 0 && forwardedBy !== null && forwardedBy.askedAt <= before,
    );
    for (const write of abandoned) {
      this.release(write);
    }
    this.queue = abandoned.length > 0 ? this.queue.filter(isWaiting) : this.queue;
  }

  /** Fails the calls that wait in vain, with the text of `reason`. */
  expire(now: Micros, reason: () => string, outage?: Outage, areDisksFull = false): void {
    const situation = { now, outage };
    if (!this.calls.beginScan(situation)) {
      return;
    }
    const why = reason();
    for (const write of this.unanswered()) {
      const verdicts = write.waiters.map((waiter) => this.calls.judge(waiter, situation, write.wasSent ? "sent-write" : "unsent-write"));
      const over = write.waiters.filter((_, at) => verdicts[at] !== "wait");
      const code = verdicts.findLast((verdict) => verdict !== "wait"); // earlier calls were given up for the last
      this.fail(write, over, why, areDisksFull ? "no-space" : code);
    }
    this.dropSettled();
  }

  /** No write can be stored: fails the calls whose write was never sent anywhere. */
  refuseUnsent(why: string): void {
    if (this.calls.count === 0) {
      return;
    }
    for (const write of this.unanswered()) {
      if (!write.wasSent) {
        this.fail(write, write.waiters, why, "no-space");
      }
    }
    this.dropSettled();
  }

  /** The bytes that leave before a write that another server forwards now. */
  get queuedBytes(): number {
    return this.queue.reduce((sum, { state, command }) => sum + (state === "queued" ? command.length : 0), 0);
  }

  /**
   * Refuses each unsent write that `isLate`, given its bytes and those ahead of it. Otherwise a full link would carry only writes that
   * expire on the way. Held writes can be very many, so those that `fill` cannot reach are judged only `withAllHeld`.
   */
  refuseLate(isLate: (write: Write, bytes: number) => boolean, withAllHeld: boolean): void {
    let bytes = 0;
    const stays = (write: Write): boolean => {
      const { state, wasSent, forwardedBy, waiters, command } = write;
      if (state === "queued" && !wasSent && forwardedBy === null && isLate(write, bytes + command.length)) {
        this.fail(write, waiters, "More is written than the servers replicate in time.", "overloaded");
      }
      bytes += write.state === "queued" ? command.length : 0;
      return isWaiting(write);
    };
    this.queue.concat(this.unnumbered).forEach(stays);
    this.giveTurns(stays);
    if (withAllHeld) {
      this.held.inOrder().forEach(stays);
      this.dropSettled();
    }
  }

  /** Fails every call: the server stops. */
  failAll(why: string): void {
    for (const write of this.unanswered()) {
      this.fail(write, write.waiters, why);
    }
    this.dropSettled();
  }

  private register(): Write {
    return this.submitOwn(encodeCommand({ kind: "registerSession", nonce: this.options.nonce, secret: EMPTY_BYTES }));
  }

  private onRegistered(reply: Reply): void {
    if (reply.kind === "registered" && reply.nonce === this.options.nonce && this.own.id === null) {
      this.own.id = reply.session;
      this.release(this.registration);
      this.options.driver.wantTurn();
    }
  }

  /**
   * Our session has expired. Its commands before this slot were answered and none runs after it, so unanswered writes were not applied.
   * They are resent under a new session, unless a snapshot skipped slots: then their outcome is unknown.
   */
  private onExpired(): void {
    const lost = this.own.end();
    this.queue = this.queue.filter((write) => !lost.has(write));
    for (const write of lost) {
      if (write.isDoubtful) {
        this.fail(write, write.waiters, "This server's session expired while it was away.");
      } else {
        Object.assign(write, { ...UNNUMBERED, state: "queued", wasSent: false });
      }
    }
    this.unnumbered = [...lost, ...this.unnumbered].filter(isWaiting);
    this.registration = this.register();
  }

  /** Assigns free numbers of our own session to writes that have no session, skipping cancelled ones. */
  private giveNumbers(): void {
    let given = 0;
    for (const write of this.unnumbered) {
      if (!isWaiting(write) || isTakenBack(write)) {
        this.release(write);
      } else if (this.own.hasRoom) {
        this.own.add(write);
        this.queue.push(write);
      } else {
        break;
      }
      given++;
    }
    this.unnumbered = given > 0 ? this.unnumbered.slice(given) : this.unnumbered;
  }

  private onShed(write: Write, why: string): void {
    if (write.forwardedBy === null) {
      this.fail(write, write.waiters, why, "overloaded");
    } else {
      this.start(write, this.ofServers); // another server asks for it too
    }
  }

  /** Starts held writes while there is room, skipping cancelled ones. */
  private giveTurns(stays = isWaiting): void {
    for (let write = this.held.next(); write !== undefined; write = this.held.next()) {
      isTakenBack(write) || !stays(write) ? this.release(write) : this.start(write, this.ofClients);
    }
  }

  /** The write is under way from now on, and counts towards `load`. */
  private start(write: Write, load: Load): Write {
    write.load = load;
    load.writes++;
    load.bytes += write.command.length;
    (write.session === NO_SESSION && load === this.ofClients ? this.unnumbered : this.queue).push(write);
    return write;
  }

  /** Lets `find` find the write, if it came with a number. */
  private index(write: Write): Write {
    const { session, seq } = write;
    if (session === NO_SESSION) {
      return write;
    }
    let ofSession = this.others.get(session);
    if (ofSession === undefined) {
      ofSession = new Map();
      this.others.set(session, ofSession);
    }
    ofSession.set(seq, write);
    return write;
  }

  private find(session: SessionId, seq: number): Write | undefined {
    return session === this.own.id ? this.own.find(seq) : this.others.get(session)?.get(seq);
  }

  private settle(session: SessionId, seq: number, reply: Reply): void {
    const write = this.find(session, seq);
    if (write === undefined) {
      return;
    }
    this.release(write);
    if (this.held.size > 0) {
      this.options.driver.wantTurn(); // a held write may take its place
    }
    if (write.arrival !== null && write.waiters.length > 0) {
      this.options.meter.answer(write.arrival, write.waiters.length);
    }
    const fits = isReplyTo(write.command, reply);
    for (const waiter of write.waiters) {
      if (fits) {
        waiter.done(reply, write.isDoubtful, write.command);
      } else {
        waiter.fail(numberTaken());
      }
    }
    if (write.forwardedBy !== null) {
      this.options.replies.add(write.forwardedBy, { session, seq, reply });
    }
  }

  /** Fails some of the calls that wait for a write, and forgets it with the last of them. */
  private fail(write: Write, over: readonly WriteWaiter[], why: string, code: StoreErrorCode = "unavailable"): void {
    if (over.length === 0) {
      return;
    }
    const goesOn = write.wasSent || write.forwardedBy !== null || over.length < write.waiters.length;
    const [outcome, consequence] = goesOn
      ? (["unknown", "The write may still be applied."] as const)
      : (["not-applied", "Nothing was written."] as const);
    this.calls.count -= over.length;
    this.options.meter.fail(over.length);
    write.waiters = write.waiters.filter((waiter) => !over.includes(waiter));
    if (write.waiters.length === 0 && write.forwardedBy === null) {
      this.release(write);
    }
    for (const waiter of over) {
      if (goesOn) {
        this.witnesses.follow(write, waiter);
      }
      waiter.fail(
        new StoreError(goesOn ? "unavailable" : code, outcome, `${why} ${consequence}`, code === "no-space" ? "disk-full" : undefined),
      );
    }
  }

  /** Nobody waits for the write from now on. */
  private release(write: Write): void {
    if (write.state === "settled") {
      return;
    }
    const { session, seq, load } = write;
    write.state = "settled";
    this.calls.count -= write.waiters.length;
    if (load !== null) {
      load.writes--;
      load.bytes -= write.command.length;
    }
    if (session === this.own.id) {
      this.own.remove(seq);
    } else if (this.others.get(session)?.delete(seq) === true && this.others.get(session)?.size === 0) {
      this.others.delete(session);
    }
  }

  private dropSettled(): void {
    this.queue = this.queue.filter(isWaiting);
    this.unnumbered = this.unnumbered.filter(isWaiting);
    this.held.prune();
  }

  /** Every write that somebody waits for. */
  private unanswered(): readonly Write[] {
    const held = this.held.prune().filter(({ session }) => session === NO_SESSION);
    return this.numbered().concat(this.unnumbered, held);
  }

  /** Those of them that have a number, and the registration: no others were sent. */
  numbered(): readonly Write[] {
    const others = [...this.others.values()].flatMap((ofSession) => [...ofSession.values()]);
    const registration = this.registration.state === "settled" ? [] : [this.registration];
    return [...registration, ...this.own.writes(), ...others];
  }
}

/** Whether nobody waits any more for a write that was never sent. A client may open calls and reset them faster than the log takes writes. */
function isTakenBack({ wasSent, forwardedBy, waiters }: Write): boolean {
  return !wasSent && forwardedBy === null && waiters.length > 0 && waiters.every(isGone);
}

const isGone = (waiter: WriteWaiter): boolean => waiter.isGone?.() === true;

/** Whether the next command, of `bytes`, goes into this batch; the first one always does. */
function fits(builder: BatchBuilder, bytes: number, caps: BatchCaps): boolean {
  return builder.count === 0 || (builder.count < caps.commands && builder.byteLength + bytes <= caps.bytes);
}

function newWrite(command: Uint8Array, { session, seq, firstUnacked }: WriteNumber): Write {
  return {
    command,
    session,
    seq,
    firstUnacked,
    load: null,
    state: "queued",
    wasSent: false,
    isDoubtful: false,
    waiters: NOBODY,
    arrival: null,
    forwardedBy: null,
    sentIn: null,
  };
}
