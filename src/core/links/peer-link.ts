/**
 * Our stream to one peer, which is redialled when it breaks. It starts with a Hello, and loses the messages in flight when it closes. A
 * peer counts as gone, not just unreachable, if its connection closed and a new one is refused.
 *
 * The stream to a silent peer is replaced, because after an outage TCP would back off for about as long again. The link must never repeat a
 * message: the protocol does that.
 *
 * An address may have passed to another server. So the peer's name is looked up again until the process that answers our stream is the one
 * that we hear on the peer's.
 *
 * Slow is not dead: each timeout makes the next one longer, and they shrink again while the peer is heard.
 */
import type { Header, Message } from "../../paxos/terms/message.ts";
import type { Clock, TimerHandle } from "../ports/clock.ts";
import type { LinkFlow } from "../ports/peer-network.ts";
import type { OutboundStream, PeerFrame, PeerTransport, StreamEnd } from "../ports/peer-transport.ts";
import { Pacer } from "./pacer.ts";
import { PeerName, type PeerNameOptions } from "./peer-name.ts";

/** The wait before a redial doubles from the first value to the last. It starts short, so a restarted peer is found at once. */
export const REDIAL_MS_FIRST = 20;
export const REDIAL_MS_LAST = 500;
/**
 * A peer's stream is replaced after a silence of SUSPECTS_SILENT × suspectMs, which spans two Pings or more, but at least this long.
 * A connection gets the same time from dialling to an answer.
 */
export const SILENCE_MS_MIN = 2000;
export const SUSPECTS_SILENT = 3;
/** The greatest factor on these times. */
export const PATIENCE_MAX = 32;
/** The same while the peer's machine does not answer at all: TCP would dial ever more rarely, and miss the end of a partition. */
export const PATIENCE_UNREACHED = 2;
/** The factor is halved after this many checks in a row have heard the peer. */
export const CALM_CHECKS = 8;
/** The silence limit is divided into this many checks. A stream that is silent for all of them is dropped. */
export const SILENCE_CHECKS = 4;
/** So many checks may pass between two Pings of a quiet follower. */
const QUIET_CHECKS = 2;
/** If the peer opens a new stream after this many silent checks, our own stream is presumed dead. */
export const DEAF_CHECKS = QUIET_CHECKS + 1;
/** Bytes queued to one peer above which messages to it are dropped: it gets them by catch-up. */
export const PEER_QUEUE_BYTES_MAX = 32 * 1024 * 1024;

export type PeerLinkOptions = Pick<PeerNameOptions, "peer" | "log"> & {
  /** Tells this process from every other. */
  readonly run: string;
  readonly transport: PeerTransport;
  /** Less than PEER_QUEUE_BYTES_MAX while memory is short. */
  readonly queueBytesMax?: () => number;
  readonly clock: Pick<Clock, "nowMicros" | "after">;
  /** How long a server may be silent before the protocol suspects it. Milliseconds. */
  readonly suspectMs: number;
  readonly onConnected: () => void;
  readonly onGone: () => void;
  readonly onTransfer?: () => void;
  /** The peer ended our stream and said why. */
  readonly onRefused: (reason: string) => void;
};

export class PeerLink {
  private readonly options: PeerLinkOptions;
  /** Dialled or open. */
  private stream: OutboundStream | null = null;
  private pacer: Pacer | null = null;
  private helloSent = false;
  /** The peer has a `fail_rate`, and discards Proposes that have arrived. Each gets a receipt then, so that its resend is not dropped. */
  private isFailing = false;
  private stopped = false;
  private wasConnected = false;
  private redialMs = REDIAL_MS_FIRST;
  /** The wait before dialling again. */
  private timer: TimerHandle | null = null;
  private readonly name: PeerName;
  /** The run that answered our stream, and the one that last greeted us as the peer. */
  private answeredRun: string | undefined;
  private heardRun: string | undefined;
  /** The last complaint of a wrong server that was logged. */
  private misdirection = "";
  private patience = 1;
  private calmChecks = 0;
  /** Checks since our stream was opened. */
  private age = 0;
  /** The last two runs of the peer that were admitted. */
  private lives: readonly string[] = [];
  private watch: TimerHandle | null = null;
  /** Checks since the peer was last heard. They are counted, not timed, so that our own pause does not look like the peer's silence. */
  private silentChecks = 0;
  /** Messages that found a full queue, over the life of the link. */
  dropped = 0;
  /** Messages that found no stream, over the life of the link. The sender counts them, because it does not even encode them. */
  unsent = 0;
  /** How often one side has turned the other away, over the life of the link. */
  refusals = 0;
  /** Bytes of messages, over the life of the link. */
  sentBytes = 0;
  receivedBytes = 0;

  constructor(options: PeerLinkOptions) {
    this.options = options;
    const onMoved = (): void => {
      this.renew();
      this.dial();
    };
    this.name = new PeerName({ ...options, onMoved, isRight: () => this.isRight });
  }

  private get timeoutMs(): number {
    return this.patience * Math.max(SILENCE_MS_MIN, SUSPECTS_SILENT * this.options.suspectMs);
  }

  private get isRight(): boolean {
    return this.answeredRun !== undefined && this.answeredRun === this.heardRun;
  }

  get flow(): LinkFlow | null {
    return this.pacer;
  }

  get connected(): boolean {
    return this.stream?.isOpen === true;
  }

  dial(): void {
    if (this.stopped || this.stream !== null) {
      return;
    }
    this.timer?.cancel();
    this.timer = null;
    this.name.refresh(); // which may dial
    const { ips } = this.name;
    if (ips.length === 0 || this.stream !== null) {
      return;
    }
    const { transport, peer, run } = this.options;
    const stream = transport.open(
      { peer, run, ips, timeoutMs: this.timeoutMs, refusals: this.refusals },
      {
        onOpen: () => this.onOpen(stream),
        onAnswer: (answered) => {
          this.answeredRun = answered;
        },
        onReceipt: () => this.pacer?.onReceipt(),
        onEnd: (end) => this.onEnd(end),
      },
    );
    this.stream = stream;
  }

  /**
   * Whether a run of a server may speak as this peer. A new one may not while our connection stands and the peer is heard: the process at
   * the address has not changed then, so the new one runs elsewhere, on a copy of its disk or settings.
   */
  admits(life: string): boolean {
    if (!this.lives.includes(life)) {
      if (this.lives.length > 0 && this.connected && this.age >= SILENCE_CHECKS && this.silentChecks < DEAF_CHECKS) {
        this.name.refresh(); // our connection may be the one that ends at the wrong server
        return false;
      }
      this.lives = [...this.lives.slice(-1), life];
    }
    return true;
  }

  /** A message of the peer came, on its own stream. */
  heard(bytes: number, message?: Message): void {
    this.isFailing ||= message?.kind === "nack" && message.reason === "failing";
    this.receivedBytes += bytes;
    this.silentChecks = 0;
  }

  /**
   * The peer sent a Hello, so it is up and can be dialled at once. `isNewStream`: it has redialled us.
   * If it was silent before that, our own stream predates the outage and is dead. A pending dial can be dead too, if a hung process
   * took it and its machine was then reset. Only the timeout would end that dial, so one with a long timeout is replaced.
   */
  greeted(isNewStream: boolean, run?: string): void {
    this.heardRun = run;
    this.misdirection = this.isRight ? "" : this.misdirection;
    if (!this.isRight) {
      this.name.refresh();
    }
    if (this.stream === null) {
      this.redialMs = REDIAL_MS_FIRST;
      this.dial();
    } else if (isNewStream && this.silentChecks >= DEAF_CHECKS) {
      this.beMorePatient(PATIENCE_MAX); // or two slow servers would replace each other's streams for ever
      this.giveUp();
    } else if (isNewStream && !this.connected && this.timeoutMs > PATIENCE_UNREACHED * SILENCE_MS_MIN) {
      this.giveUp();
    }
  }

  /** Reopens the stream, so that the peer authenticates again. */
  renew(): void {
    if (this.stream !== null) {
      this.giveUp();
    }
  }

  /** Takes a message that must wait for the link. False: it is for `send`. */
  paces(header: Header, message: Message): boolean {
    return (this.helloSent || message.kind === "hello") && this.pacer?.take(header, message) === true;
  }

  get batchBytes(): number | undefined {
    return this.pacer?.batchBytes;
  }

  /** Queues a frame. Drops it without an open stream, before the Hello on it, or if the queue is full. */
  send(frame: PeerFrame, isHello: boolean): void {
    if (this.stream?.isOpen !== true || !(this.helloSent || isHello)) {
      return;
    }
    this.helloSent = true;
    if (this.stream.queuedBytes <= PEER_QUEUE_BYTES_MAX) {
      this.stream.send(frame);
      this.sentBytes += frame[0].length + frame[1].length;
      if (this.isFailing) {
        this.pacer?.askReceipt();
      }
    } else {
      this.dropped++;
    }
  }

  stop(): void {
    this.stopped = true;
    this.name.stop();
    this.timer?.cancel();
    this.watch?.cancel();
    this.stream?.close();
    this.stream = null;
  }

  private onOpen(stream: OutboundStream): void {
    this.wasConnected = true;
    this.redialMs = REDIAL_MS_FIRST;
    this.helloSent = false;
    this.isFailing = false;
    this.pacer = this.pacerFor(stream);
    this.age = 0;
    this.look(0);
    this.options.onConnected();
  }

  private pacerFor(stream: OutboundStream): Pacer {
    const { clock, transport, onTransfer = () => {} } = this.options;
    return new Pacer({
      clock,
      bytesMax: () => Math.min(PEER_QUEUE_BYTES_MAX, this.options.queueBytesMax?.() ?? PEER_QUEUE_BYTES_MAX),
      encode: (header, message) => {
        const frame = transport.encode(header, message);
        const send = (from: number, end: number): void => {
          stream.sendPiece(frame, from, end);
          this.sentBytes += end - from;
        };
        return { length: frame[0].length + frame[1].length, send };
      },
      askReceipt: () => stream.askReceipt(),
      onTransfer,
      onDropped: () => this.dropped++,
    });
  }

  private onEnd(end: StreamEnd): void {
    if (end.kind === "slow" || end.kind === "unreached") {
      this.beMorePatient(end.kind === "slow" ? PATIENCE_MAX : PATIENCE_UNREACHED);
    } else if (end.kind === "turned-away") {
      this.refusals++;
      this.options.onRefused(end.reason);
    } else if (end.kind === "misdirected" && end.reason !== this.misdirection) {
      this.misdirection = end.reason;
      const advice = "If DNS is not just late, correct it, or spell each address in the same way on every server";
      this.options.log("warn", "wrong-server", `${this.options.peer} leads to another server: ${end.reason}. ${advice}.`);
    }
    if ("reason" in end || end.kind === "reset") {
      this.redialMs = REDIAL_MS_LAST; // somebody is there, and would do the same again
    }
    this.onLost(end.kind === "refused");
  }

  private beMorePatient(max: number): void {
    this.patience = Math.min(2 * this.patience, max);
    this.calmChecks = 0;
  }

  /** Drops a connection whose other end is gone, and dials again at once. */
  private giveUp(): void {
    this.stream?.abort(); // the queued messages are stale by now
    this.redialMs = REDIAL_MS_FIRST;
    this.onLost(false);
  }

  private look(silentChecks: number): void {
    this.silentChecks = silentChecks;
    this.watch = this.options.clock.after(this.timeoutMs / SILENCE_CHECKS, () => this.checkSilence(), "poll");
  }

  private checkSilence(): void {
    this.age++;
    this.calmChecks = this.silentChecks < QUIET_CHECKS ? this.calmChecks + 1 : 0;
    if (this.calmChecks >= CALM_CHECKS) {
      this.calmChecks = 0;
      this.patience = Math.max(1, this.patience / 2);
    }
    if (this.silentChecks >= SILENCE_CHECKS) {
      this.beMorePatient(PATIENCE_MAX);
      this.giveUp();
    } else {
      this.look(this.silentChecks + 1);
    }
  }

  private onLost(refused: boolean): void {
    this.stream = null;
    this.pacer = null;
    this.answeredRun = undefined;
    this.timer?.cancel();
    this.watch?.cancel();
    this.silentChecks = 0;
    if (this.stopped) {
      return;
    }
    if (refused && this.wasConnected) {
      this.wasConnected = false; // once per loss
      this.options.onGone();
    }
    // A stream that just broke is dialled at once: whether that is refused tells a dead process from a broken connection.
    const wait = this.wasConnected && !refused && this.redialMs === REDIAL_MS_FIRST ? 0 : this.redialMs;
    this.redialMs = Math.min(REDIAL_MS_LAST, this.redialMs * 2);
    this.timer = this.options.clock.after(wait, () => this.dial());
  }
}
