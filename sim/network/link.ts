/**
 * One direction between two servers, which outlives their processes. Without `trouble` it delivers everything in order. This is the hot
 * path of a run: it must not allocate a closure for an ordinary message.
 */
import { present } from "../../src/base/assert.ts";
import { nextChance, nextInt, type Prng } from "../../src/base/prng.ts";
import type { InboundStream } from "../../src/core/links/peer-links.ts";
import type { Refusal, StreamEnd } from "../../src/core/ports/peer-transport.ts";
import { decodeEnvelope } from "../../src/paxos/codec/message-codec.ts";
import type { Message } from "../../src/paxos/terms/message.ts";
import type { Engine } from "../engine/engine.ts";
import type { Tally } from "../engine/tally.ts";
import type { Speeds } from "../scenario/scenario.ts";
import type { Connection, Receiver } from "./connection.ts";
import type { Names } from "./names.ts";
import { Pipe, type PipeEnd } from "./pipe.ts";
import { Trouble } from "./trouble.ts";

/** The time after which a lost dial is repeated. */
const KNOCK_AGAIN_MICROS = 1_000_000;
/** The longest delay of a duplicate. */
const COPY_MICROS_MAX = 5000;

/** The parts that all links of a network share. */
export interface Fabric {
  readonly engine: Engine;
  readonly speeds: Speeds;
  readonly tally: Tally;
  readonly names: Names;
  readonly onLost: ((from: number, to: number, message: Message) => void) | null;
  /** The life of a server that can be dialled now. */
  listener(index: number): Receiver | null;
  link(from: number, to: number): Link;
}

/** Carries the messages and dials from one server to another. */
export class Link implements PipeEnd {
  readonly trouble = new Trouble();
  /** Messages handed to the link, and messages that the receiver took. */
  sent = 0;
  delivered = 0;
  /** The extra time of each message and dial. */
  lagMicros = 0;
  /** Bytes leave one after the other at this speed, from a buffer without a limit. */
  bytesASecond = Number.POSITIVE_INFINITY;
  /** A lower speed until `end`, at which all that still waits for it leaves. */
  dip = { bytesASecond: Number.POSITIVE_INFINITY, end: 0 };
  carriedBytes = 0;
  /** When all bytes so far will have left. */
  private freeAt = 0;
  private readonly from: number;
  private readonly to: number;
  private readonly fabric: Fabric;
  private readonly prng: Prng;
  /** The open connections, as `from` sees them. At most one is meant for `to`. */
  private readonly open = new Set<Connection>();
  private readonly pipe: Pipe;

  constructor(fabric: Fabric, prng: Prng, ends: { readonly from: number; readonly to: number }) {
    this.fabric = fabric;
    this.prng = prng;
    this.from = ends.from;
    this.to = ends.to;
    this.pipe = new Pipe(fabric.engine, this);
  }

  get isClogged(): boolean {
    return this.trouble.isClogged;
  }

  /** Whether bytes wait for the link's speed, or a fault may hold them up. */
  get isStrained(): boolean {
    return this.freeAt > this.fabric.engine.now || !this.trouble.calm;
  }

  /** Dials the peer. The stream learns the result unless the dial or its answer is lost. */
  dial(connection: Connection): void {
    this.fabric.engine.after(this.travel(), () => this.knock(connection));
  }

  /** Carries `length` bytes of a message, which is sent after its last piece. Faults act on that message alone. */
  sendPiece(connection: Connection, length: number): void {
    this.occupy(length);
    this.fabric.tally.add("net paced");
    this.signal(connection, () => this.trouble.isCut || connection.inbound?.onPiece());
  }

  /** Calls `then` in the sender once the receiver has read all earlier bytes. Only the end of the connection loses a receipt. */
  askReceipt(connection: Connection, then: () => void): void {
    this.signal(connection, () => this.reply(connection, then));
  }

  /** Runs `work` in the sender, as if a few bytes came back on its stream. */
  private reply(connection: Connection, work: () => void): void {
    this.fabric.engine.after(this.back.leastLatency, () => connection.host.enter(work));
  }

  private signal(connection: Connection, work: () => unknown): void {
    const read = (): void => {
      connection.receiver?.host.enter(() => connection.isBroken || connection.inbound === null || work());
    };
    this.pipe.push(connection, read, this.occupy(0) + this.leastLatency);
  }

  /** When `length` more bytes will have left. */
  private occupy(length: number): number {
    this.carriedBytes += length;
    const from = Math.max(this.freeAt, this.fabric.engine.now);
    const inDip = Math.min(from + Math.round((length * 1e6) / this.dip.bytesASecond), this.dip.end);
    this.freeAt = Math.max(from + Math.round((length * 1e6) / this.bytesASecond), inDip);
    return this.freeAt;
  }

  private get leastLatency(): number {
    return this.fabric.speeds.linkMin + this.lagMicros;
  }

  /** Queues `bytes` on `connection`. `length`: those of them that no piece has carried. */
  send(connection: Connection, bytes: Uint8Array, length = bytes.length): void {
    this.sent++;
    const isFirst = !connection.hasSpoken;
    connection.hasSpoken = true;
    if (connection.isBroken) {
      this.lose(bytes, "net closed");
      this.reportBroken(connection);
      return;
    }
    this.occupy(length);
    if (this.trouble.calm || connection.isMisdirected) {
      this.enqueue(connection, bytes, this.freeAt + this.latency());
    } else {
      this.sendInTrouble(connection, bytes, isFirst);
    }
  }

  /** The dialler closes the connection; messages under way still arrive. */
  close(connection: Connection): void {
    connection.isBroken = true;
    this.open.delete(connection);
  }

  /** The dialler gives up a connection that it has closed; messages under way are lost. */
  abort(connection: Connection): void {
    this.fabric.tally.add("net given up");
    this.discard(connection, 0);
  }

  /** The sender's process ended. Its machine still delivers all or the first of the messages under way. */
  senderLeft(): void {
    for (const connection of this.open) {
      connection.close();
      this.breakOff(connection);
    }
  }

  /** The process of `to` ended. */
  receiverLeft(): void {
    for (const connection of this.open) {
      connection.isBroken = true;
      this.discard(connection, 0);
      this.reportBroken(connection);
    }
  }

  /** Ends the connections in the middle of what they were carrying; `from` learns of it. False: there was none. */
  reset(): boolean {
    const whole = [...this.open].filter(({ isBroken }) => !isBroken);
    for (const connection of whole) {
      connection.isBroken = true;
      this.breakOff(connection);
      this.reportBroken(connection);
    }
    return whole.length > 0;
  }

  clog(): void {
    if (!this.trouble.isClogged && this.pipe.length > 0) {
      this.fabric.tally.add("net clog", this.pipe.length);
    }
    this.trouble.clog(1);
  }

  unclog(): void {
    this.trouble.clog(-1);
    this.pipe.resume();
  }

  private sendInTrouble(connection: Connection, bytes: Uint8Array, isFirst: boolean): void {
    const { trouble, prng } = this;
    const { tally, engine } = this.fabric;
    for (const overhear of trouble.eavesdroppers) {
      overhear(bytes);
    }
    if (trouble.isCut) {
      this.loseToCut(bytes);
      return;
    }
    let due = this.freeAt + this.latency();
    for (const { chance, byMicros } of trouble.replays) {
      if (nextChance(prng, chance)) {
        engine.schedule(due + nextInt(prng, 0, byMicros + 1), () => this.replay(bytes));
      }
    }
    if (isFirst ? false : this.isUnlucky(bytes)) {
      return;
    }
    for (const byMicros of trouble.delays) {
      due += nextInt(prng, 0, byMicros + 1);
      tally.add("net delay");
    }
    if (isFirst ? false : this.isStray(connection, bytes, due)) {
      return;
    }
    if (trouble.isClogged) {
      tally.add("net clog");
    }
    this.enqueue(connection, bytes, due);
  }

  /** Draws whether a message is lost by itself. */
  private isUnlucky(bytes: Uint8Array): boolean {
    const { trouble, prng } = this;
    if (trouble.large.some((limit) => bytes.length > limit)) {
      this.lose(bytes, "net large");
      return true;
    }
    for (const chance of trouble.drops) {
      if (nextChance(prng, chance)) {
        this.lose(bytes, "net drop");
        return true;
      }
    }
    return false;
  }

  /** Draws a second copy, and whether the first leaves the order of the stream. */
  private isStray(connection: Connection, bytes: Uint8Array, due: number): boolean {
    const { trouble, prng } = this;
    const { tally } = this.fabric;
    for (const chance of trouble.duplicates) {
      if (nextChance(prng, chance)) {
        tally.add("net duplicate");
        this.stray(connection, bytes, due + nextInt(prng, 1, COPY_MICROS_MAX + 1));
      }
    }
    let late = -1;
    for (const { chance, byMicros } of trouble.reorders) {
      if (nextChance(prng, chance)) {
        tally.add("net reorder");
        late = Math.max(late, 0) + nextInt(prng, 0, byMicros + 1);
      }
    }
    if (late < 0) {
      return false;
    }
    this.stray(connection, bytes, due + late);
    return true;
  }

  /** Delivers a copy out of order. */
  private stray(connection: Connection, bytes: Uint8Array, at: number): void {
    connection.queuedBytes += bytes.length;
    this.fabric.engine.schedule(at, () => {
      if (this.trouble.isClogged) {
        connection.queuedBytes -= bytes.length;
        this.enqueue(connection, bytes, this.fabric.engine.now);
      } else {
        this.arrive(connection, bytes);
      }
    });
  }

  /** Delivers an old message on the current stream, if there is one. */
  private replay(bytes: Uint8Array): void {
    const current = [...this.open].find(({ isMisdirected }) => !isMisdirected);
    if (current !== undefined && current.inbound !== null && !current.isBroken) {
      this.fabric.tally.add("net replay");
      this.stray(current, bytes, this.fabric.engine.now);
    }
  }

  private enqueue(connection: Connection, bytes: Uint8Array, due: number): void {
    connection.queuedBytes += bytes.length;
    this.pipe.push(connection, bytes, due);
  }

  /** A copy is at the other machine. */
  arrive(connection: Connection, bytes: Uint8Array): void {
    if (this.trouble.isCut) {
      connection.queuedBytes -= bytes.length;
      this.loseToCut(bytes);
      return;
    }
    const { receiver } = connection;
    if (receiver === null || !receiver.host.alive || this.fabric.listener(this.to) !== receiver) {
      this.lose(bytes, "net closed");
      connection.isBroken = true;
      this.reportBroken(connection);
      return;
    }
    if (receiver.host.isPaused) {
      receiver.host.enter(() => this.hand(connection, receiver, bytes));
    } else {
      this.hand(connection, receiver, bytes);
    }
  }

  /** The receiver reads `bytes`. They are read again for each receiver, so that no two share an object. */
  private hand(connection: Connection, receiver: Receiver, bytes: Uint8Array): void {
    connection.queuedBytes -= bytes.length;
    if (connection.isTurnedAway) {
      this.lose(bytes, "net closed");
    } else if (connection.inbound === null && decodeEnvelope(bytes).message.kind !== "hello") {
      // A cut has taken the Hello, as TCP never would: the connection breaks instead.
      this.lose(bytes, "net unnamed");
      connection.isBroken = true;
      this.reportBroken(connection);
    } else {
      connection.inbound ??= this.accept(connection, receiver);
      this.delivered++;
      connection.inbound.receive(bytes, bytes.length);
    }
  }

  private accept(connection: Connection, receiver: Receiver): InboundStream {
    const end = (refusal: Refusal): void => {
      this.fabric.tally.add(`net ${refusal.kind}`);
      connection.isTurnedAway = true;
      connection.isBroken = true;
      this.reportBroken(connection, refusal);
    };
    const answer = (run: string): void => this.reply(connection, () => connection.onAnswer(run));
    const { peer, run } = connection.dial;
    const { build, token } = connection.hello() ?? {};
    return receiver.accept({ from: `n${this.from + 1}:0`, to: peer, run, build, token, answer, end });
  }

  /** The dial reaches the other machine. A lost one is repeated while the dialler waits. */
  private knock(connection: Connection): void {
    if (connection.isGivenUp || !connection.host.alive) {
      return;
    }
    const { trouble, fabric } = this;
    const listener = fabric.listener(this.to);
    const isLost = trouble.isBlocked || (listener === null && (trouble.isSilent || this.back.trouble.isBlocked));
    if (isLost) {
      if (!trouble.isBlocked && trouble.isSilent) {
        fabric.tally.add("net unnoticed");
      }
      fabric.engine.after(KNOCK_AGAIN_MICROS, () => this.knock(connection));
    } else if (listener === null || trouble.isRefused) {
      if (listener !== null) {
        fabric.tally.add("net refuse");
      }
      this.answer(connection, () => connection.onEnd({ kind: "refused" }));
    } else {
      connection.hasReached = true;
      // The connection counts as open with the first words of the process, which may be paused.
      listener.host.enter(() => {
        connection.receiver = listener;
        this.answer(connection, () => this.opened(connection));
      });
    }
  }

  /** The answer to a dial arrives. It ignores a cut on the way back, so one-way links can last, which is harsher than TCP. */
  private opened(connection: Connection): void {
    if (connection.isGivenUp) {
      return;
    }
    if (this.fabric.listener(this.to) !== connection.receiver || this.trouble.isRefused) {
      connection.onEnd({ kind: "lost" });
      return;
    }
    this.open.add(connection);
    connection.onOpen();
  }

  private answer(connection: Connection, work: () => void): void {
    this.fabric.engine.after(this.latency(), () => connection.host.enter(work));
  }

  /** Tells the sender once that its connection is broken, unless a fault hides that. */
  private reportBroken(connection: Connection, end: StreamEnd = { kind: "lost" }): void {
    const { trouble, fabric } = this;
    if (connection.isReported || connection.isGivenUp || trouble.isBlocked || this.back.trouble.isBlocked) {
      return;
    }
    if (trouble.isSilent && fabric.listener(this.to) === null) {
      fabric.tally.add("net unnoticed");
      return;
    }
    connection.isReported = true;
    this.answer(connection, () => connection.onEnd(end));
  }

  /** Half of the time all messages under way arrive, otherwise only the first ones. */
  private breakOff(connection: Connection): void {
    const underWay = this.pipe.countOf(connection);
    this.discard(connection, nextChance(this.prng, 0.5) ? underWay : nextInt(this.prng, 0, underWay + 1));
  }

  /** Loses the messages under way on `connection`, except the first `kept`. */
  private discard(connection: Connection, kept: number): void {
    for (const bytes of this.pipe.discard(connection, kept)) {
      connection.queuedBytes -= bytes.length;
      this.lose(bytes, "net under way");
    }
    this.freeAt = this.pipe.length === 0 ? 0 : this.freeAt;
  }

  private loseToCut(bytes: Uint8Array): void {
    const { cuts } = this.trouble;
    for (let i = 1; i < cuts.length; i++) {
      this.fabric.tally.add(present(cuts[i], "the list has no gaps"));
    }
    this.lose(bytes, cuts[0] ?? "net cut");
  }

  private lose(bytes: Uint8Array, why: string): void {
    const { tally, onLost } = this.fabric;
    tally.add(why);
    if (onLost !== null) {
      onLost(this.from, this.to, decodeEnvelope(bytes).message);
    }
  }

  private get back(): Link {
    return this.fabric.link(this.to, this.from);
  }

  private latency(): number {
    const { linkMin, linkMax } = this.fabric.speeds;
    return nextInt(this.prng, linkMin, linkMax + 1) + this.lagMicros;
  }

  /** The travel time of a dial, including delay faults. */
  private travel(): number {
    let micros = this.latency();
    for (const byMicros of this.trouble.delays) {
      micros += nextInt(this.prng, 0, byMicros + 1);
    }
    return micros;
  }
}
