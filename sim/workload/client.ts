/**
 * One client, with one operation at a time, timeouts and retries. A write of unknown outcome is repeated only under its number in a
 * session. Without a session the retry is a new operation with a new value, so that no value is written twice.
 */
import { assert } from "../../src/base/assert.js";
import { nextChance, nextInt, type Prng } from "../../src/base/prng.js";
import type { KvErrorKind } from "../../src/kv/error.js";
import type { SessionId } from "../../src/kv/model.js";
import type { Input, Operation, Output } from "../../src/linearizability/operation.js";
import type { WriteNumber } from "../../src/server/requests/write.js";
import { MICROS_A_MILLI } from "../engine/engine.js";
import type { Workload } from "../scenario/scenario.js";
import { type Answer, attempt, type Request, register, type Servers, type Timeouts } from "./attempt.js";
import { textBytes } from "./texts.js";

/** How long a client waits beyond its timeout for the server to say that it is over, as a share of it and in microseconds. */
const GRACE_SHARE = 0.25;
const GRACE_MICROS = 60_000;
/** The pause before a try at another server: nobody hammers a server that is down. */
const RETRY_MICROS = 10_000;
/** One value in this many is large, up to this many bytes. */
const LARGE_EVERY = 50;
const LARGE_BYTES_MAX = 12_000;
const WEIGHED = ["get", "put", "delete", "cas"] as const;

/** A key of the workload. */
export type Key = { readonly name: string; readonly bytes: Uint8Array };

/** The state that all clients share. */
export type ClientContext = {
  readonly servers: Servers;
  readonly workload: Workload;
  readonly keys: readonly Key[];
  readonly asked: (client: number, server: number, key: string, input: Input) => void;
  readonly answered: (operation: Operation) => void;
  /** Called when a client gets an error that only servers should see. */
  readonly odd: (operation: Operation, what: KvErrorKind) => void;
};

/** An operation under way. */
type Open = {
  readonly key: Key;
  readonly request: Request;
  readonly start: number;
  server: number;
  triesLeft: number;
  /** Its number in the client's session; null before it has one, or where it shall have none. */
  number: WriteNumber | null;
  /** A try under this number ended unknown. */
  doubt: boolean;
  /** Receives the outcome; null in the client's own loop. */
  readonly onEnd: ((answer: Answer, operation: Operation) => void) | null;
};

/** A request outside the client's loop. */
export type OneRequest = { readonly server: number; readonly key: Key; readonly kind: "get" | "put"; readonly timeoutMs: number };

/** Runs its own loop, or single requests. */
export class Client {
  readonly id: number;
  private readonly context: ClientContext;
  private readonly prng: Prng;
  /** The value of each key as this client saw it last, with its bytes. */
  private readonly seen = new Map<string, { readonly label: string; readonly bytes: Uint8Array }>();
  private server: number;
  private values = 0;
  private stopped = true;
  private current: Open | null = null;
  private session: { readonly id: SessionId; next: number } | null = null;

  constructor(id: number, context: ClientContext, prng: Prng) {
    this.id = id;
    this.context = context;
    this.prng = prng;
    this.server = nextInt(prng, 0, context.servers.machines.length);
  }

  /** Whether nothing is under way. */
  get idle(): boolean {
    return this.current === null;
  }

  /** The operation under way, if any, with its outcome unknown. */
  get unfinished(): readonly Operation[] {
    if (this.current === null) {
      return [];
    }
    const { key, request, start, server } = this.current;
    return [{ client: this.id, server, key: key.name, input: request.input, start, end: null, outcome: "unknown", output: null }];
  }

  /** Starts the loop: an operation, a pause, the next operation. */
  start(): void {
    this.stopped = false;
    this.pause();
  }

  /** Starts no more operations or retries. An attempt under way still finishes. */
  stop(): void {
    this.stopped = true;
  }

  /** Asks one thing of one server, once, outside the round; the client must be idle. */
  once(ask: OneRequest, onEnd: (answer: Answer, operation: Operation) => void): void {
    assert(this.idle, "a client does one thing at a time");
    const { key, server } = ask;
    const open: Open = {
      key,
      request: this.requestOf(ask.kind, key),
      start: this.now,
      server,
      triesLeft: 0,
      number: null,
      doubt: false,
      onEnd,
    };
    this.current = open;
    this.ask(open, patienceOf(ask.timeoutMs));
  }

  private get now(): number {
    return this.context.servers.engine.now;
  }

  private pause(): void {
    const { servers, workload } = this.context;
    servers.engine.after(nextInt(this.prng, 0, 2 * workload.pauseMs * MICROS_A_MILLI + 1), () => {
      if (!this.stopped) {
        this.begin(this.pickKind(), this.pickKey(), workload.retries);
      }
    });
  }

  private begin(kind: Input["op"], key: Key, triesLeft: number): void {
    const { workload } = this.context;
    const server = nextChance(this.prng, workload.loyalty) ? this.server : this.anyServer();
    const open: Open = {
      key,
      request: this.requestOf(kind, key),
      start: this.now,
      server,
      triesLeft,
      number: null,
      doubt: false,
      onEnd: null,
    };
    this.current = open;
    this.ask(open, this.timeouts());
  }

  private ask(open: Open, timeouts: Timeouts): void {
    const { servers, workload } = this.context;
    const { server, request } = open;
    this.server = server;
    if (workload.sessions && open.onEnd === null && open.number === null && request.input.op !== "get") {
      if (this.session === null) {
        register(servers, { server, timeouts, number: null }, (id) => this.onSession(open, id));
        return;
      }
      const seq = this.session.next++;
      open.number = { session: this.session.id, seq, firstUnacked: seq };
    }
    this.context.asked(this.id, server, open.key.name, request.input);
    attempt(servers, request, { server, timeouts, number: open.number }, (answer) => this.onAnswer(open, answer));
  }

  /** Continues a write that waited for a session. Without one it was never sent. */
  private onSession(open: Open, id: SessionId | null): void {
    if (id === null) {
      this.onAnswer(open, { kind: "refused", final: false });
    } else {
      this.session = { id, next: 1 };
      this.ask(open, this.timeouts());
    }
  }

  private onAnswer(open: Open, answer: Answer): void {
    if (answer.kind === "ok") {
      this.note(open, answer.output);
      this.finish(open, answer);
      return;
    }
    const isOver = this.stopped || open.triesLeft === 0;
    if (open.number !== null && !(answer.kind === "unknown" && answer.odd !== undefined)) {
      this.onNumbered(open, answer, isOver);
    } else if (answer.kind === "unknown" && open.request.input.op !== "get") {
      this.finish(open, answer, isOver ? 0 : open.triesLeft);
    } else if (isOver || (answer.kind === "refused" && answer.final)) {
      this.finish(open, answer);
    } else {
      open.triesLeft--;
      open.server = this.anotherServer(open.server);
      this.context.servers.engine.after(RETRY_MICROS, () => this.ask(open, this.timeouts()));
    }
  }

  /** Handles the answer to a numbered write. An unknown outcome is retried, and a later refusal cannot remove the doubt. */
  private onNumbered(open: Open, answer: Answer, isOver: boolean): void {
    open.doubt ||= answer.kind === "unknown" || (answer.kind === "expired" && answer.doubtful);
    if (answer.kind === "expired") {
      this.session = null;
      open.number = null;
    }
    if (answer.kind === "refused" && answer.final) {
      this.finish(open, answer); // the reply to that number, whichever try it was that ran
    } else if (isOver || (open.number === null && open.doubt)) {
      this.finish(open, open.doubt ? { kind: "unknown" } : answer);
    } else {
      open.triesLeft--;
      open.server = this.anotherServer(open.server);
      this.context.servers.engine.after(RETRY_MICROS, () => this.ask(open, this.timeouts()));
    }
  }

  /** `again` counts the retries left after an unknown outcome; each is a new operation. */
  private finish(open: Open, answer: Answer, again = 0): void {
    const { key, request, start, server } = open;
    this.current = null;
    const outcome = answer.kind === "ok" || answer.kind === "unknown" ? answer.kind : "fail";
    const end = outcome === "unknown" ? null : this.now;
    const output = answer.kind === "ok" ? answer.output : null;
    const operation: Operation = { client: this.id, server, key: key.name, input: request.input, start, end, outcome, output };
    this.context.answered(operation);
    if (answer.kind === "unknown" && answer.odd !== undefined) {
      this.context.odd(operation, answer.odd);
    }
    if (open.onEnd !== null) {
      open.onEnd(answer, operation);
    } else if (again > 0) {
      this.server = this.anotherServer(server);
      this.context.servers.engine.after(RETRY_MICROS, () => {
        if (!this.stopped) {
          this.begin(request.input.op, key, again - 1);
        }
      });
    } else {
      this.pause();
    }
  }

  /** Remembers what the answer says about the key. */
  private note({ key, request }: Open, output: Output): void {
    const { input, value } = request;
    if (value !== null && input.op !== "get" && input.op !== "delete" && output.swapped !== false) {
      this.seen.set(key.name, { label: input.value, bytes: value });
    } else if (input.op === "delete" || (input.op === "get" && output.value === null)) {
      this.seen.delete(key.name);
    } else if (input.op === "get" && output.value !== null && output.value !== undefined) {
      this.seen.set(key.name, { label: output.value, bytes: textBytes(output.value, lengthOf(output.value, this.context.workload)) });
    }
  }

  private requestOf(kind: Input["op"], key: Key): Request {
    if (kind === "get" || kind === "delete") {
      return { key: key.bytes, input: { op: kind }, value: null, expected: null };
    }
    const label = `c${this.id}.${++this.values}`;
    const value = textBytes(label, lengthOf(label, this.context.workload));
    if (kind === "put") {
      return { key: key.bytes, input: { op: "put", value: label }, value, expected: null };
    }
    const seen = this.seen.get(key.name);
    const input: Input = { op: "cas", expected: seen?.label ?? null, value: label };
    return { key: key.bytes, input, value, expected: seen?.bytes ?? null };
  }

  private timeouts(): Timeouts {
    const { workload } = this.context;
    const timeouts = patienceOf(workload.timeoutMs);
    return nextChance(this.prng, workload.abandon) ? { server: timeouts.server, client: nextInt(this.prng, 0, timeouts.server) } : timeouts;
  }

  private pickKind(): Input["op"] {
    const { weights } = this.context.workload;
    let at = nextInt(this.prng, 0, Math.max(1, weights.get + weights.put + weights.delete + weights.cas));
    for (const kind of WEIGHED) {
      at -= weights[kind];
      if (at < 0) {
        return kind;
      }
    }
    return "get";
  }

  /** The first keys more often than the last. */
  private pickKey(): Key {
    const { keys } = this.context;
    const at = Math.min(nextInt(this.prng, 0, keys.length), nextInt(this.prng, 0, keys.length));
    return keys[at] as Key;
  }

  private anyServer(): number {
    return nextInt(this.prng, 0, this.context.servers.machines.length);
  }

  private anotherServer(than: number): number {
    const count = this.context.servers.machines.length;
    return count === 1 ? than : (than + nextInt(this.prng, 1, count)) % count;
  }
}

function patienceOf(timeoutMs: number): Timeouts {
  const server = timeoutMs * MICROS_A_MILLI;
  return { server, client: Math.ceil(server * (1 + GRACE_SHARE)) + GRACE_MICROS };
}

/** A value's length follows from its label, so that a reader can rebuild the bytes. A few values are large. */
function lengthOf(label: string, workload: Workload): number {
  let hash = 7;
  for (let at = 0; at < label.length; at++) {
    hash = (Math.imul(hash, 31) + label.charCodeAt(at)) >>> 0;
  }
  return hash % LARGE_EVERY === 0 ? workload.valueBytes + ((hash >>> 8) % LARGE_BYTES_MAX) : workload.valueBytes;
}
