/**
 * One client's connection by HTTP/1, under the bounds that hold for all connections of a port. A client may pipeline requests, but only one
 * runs at a time: a request queued after a watch would never be answered, and Node does not report when its client is gone.
 */
import type { ServerResponse } from "node:http";
import type { Socket } from "node:net";
import type { Conversation } from "../../grpc/connections.ts";
import type { Newcomer } from "../../grpc/server.ts";
import type { Caller } from "../../grpc/terms/caller.ts";
import type { GrpcServices } from "../../grpc/terms/service.ts";

/** Requests that may wait for the one that runs. */
const AHEAD_MAX = 100;
/** The kernel checks whether a silent client is still there after this long: a watch may be silent for hours. */
const KEEP_ALIVE_MS = 30_000;

type Turn = { readonly response: ServerResponse; readonly answer: () => void };

export class HttpConnection implements Conversation {
  readonly caller: Caller;
  lastCall = 0;
  /** Bytes of requests that are under way, or wait. */
  private requestBytes = 0;
  /** The memory of the last long answer. */
  private flowBytes = (): number => 0;
  readonly isTight: () => boolean;
  readonly hasSpare: (bytes: number) => boolean;
  private readonly socket: Socket;
  private readonly grew: (bytes: number) => void;
  private readonly onLimit: GrpcServices["onLimit"];
  private readonly waiting: Turn[] = [];
  private running: ServerResponse | undefined;
  private isLeaving = false;
  /** Whether the call that has taken the connection over is at work; undefined without such a call. */
  private isAtWork: (() => boolean) | undefined;
  private unanswered = 0;

  constructor({ socket, caller, grew, shareBytes, hasSpare }: Newcomer, onLimit?: GrpcServices["onLimit"]) {
    this.onLimit = onLimit;
    this.isTight = () => Number.isFinite(shareBytes());
    this.hasSpare = hasSpare;
    this.socket = socket;
    this.caller = caller;
    this.grew = grew;
    socket.setNoDelay(true);
    socket.setKeepAlive(true, KEEP_ALIVE_MS);
  }

  get held(): number {
    return this.requestBytes + this.flowBytes();
  }

  get unsent(): number {
    return this.flowBytes();
  }

  get busy(): boolean {
    return this.running !== undefined || this.isAtWork?.() === true;
  }

  /** Whether every request that has begun is answered, those included whose bodies are still on their way. */
  get isQuiet(): boolean {
    return this.unanswered === 0;
  }

  get awaitsCalls(): boolean {
    return this.running === undefined ? !this.isQuiet : !this.running.headersSent;
  }

  /** A request has begun, which `response` will answer. */
  begin(response: ServerResponse): void {
    this.unanswered++;
    response.once("close", () => {
      this.unanswered--;
      this.leaveIfIdle();
    });
  }

  /** A call has the whole connection from now on, until both end. */
  takeOver(isAtWork: () => boolean): void {
    this.isAtWork = isAtWork;
    this.lastCall++;
  }

  hold(bytes: number): void {
    this.requestBytes += bytes;
    this.grew(bytes);
  }

  release(bytes: number): void {
    this.requestBytes -= bytes;
  }

  /** A long answer begins. */
  pours(heldBytes: () => number): void {
    this.flowBytes = heldBytes;
    this.grew(heldBytes());
  }

  /** The long answer has ended. */
  poured(): void {
    this.flowBytes = () => 0;
  }

  /** Records that `bytes` of an answer wait on the socket. */
  answered(bytes: number): void {
    this.grew(bytes);
  }

  /** Runs `answer` once the requests before this one are answered. A client that sends too many ahead is cut off. */
  inTurn(response: ServerResponse, answer: () => void): void {
    if (this.waiting.length >= AHEAD_MAX) {
      this.onLimit?.(this.caller.address, `Its connection was ended: it sent more than ${AHEAD_MAX} requests ahead of their answers.`);
      this.socket.destroy();
      return;
    }
    this.waiting.push({ response, answer });
    if (!this.busy) {
      this.next();
    }
  }

  drain(): void {
    this.isLeaving = true;
    if (this.running !== undefined) {
      announceEnd(this.running);
    }
    this.leaveIfIdle();
  }

  /** As in HTTP/2, only a request that no handler has seen is refused: a client may take that as a reason to repeat it. */
  shutDown(): void {
    if (!this.busy && !this.isQuiet && this.socket.writable) {
      this.socket.write("HTTP/1.1 503 Service Unavailable\r\nConnection: close\r\nContent-Length: 0\r\n\r\n");
    }
    this.socket.destroy();
  }

  /** HTTP/1 has no GOAWAY. */
  close(): void {}

  /** HTTP/1 calls cannot be reset, so a flood costs the client as much as it costs us. */
  distrust(): void {}

  private next(): void {
    const turn = this.socket.writable ? this.waiting.shift() : undefined;
    this.running = turn?.response;
    if (turn !== undefined) {
      this.lastCall++;
      turn.response.once("close", () => this.next());
      if (this.isLeaving) {
        announceEnd(turn.response);
      }
      turn.answer();
    }
    this.leaveIfIdle();
  }

  private leaveIfIdle(): void {
    if (this.isLeaving && this.isQuiet && !this.busy) {
      this.socket.destroySoon();
    }
  }
}

/** So that the client sends its next request elsewhere. */
function announceEnd(response: ServerResponse): void {
  if (!response.headersSent) {
    response.setHeader("connection", "close");
  }
}
