/**
 * One client, with one request at a time, timeouts and retries. A write of unknown outcome is repeated only under its number in a
 * session. Without a session the retry is a new request with new values, so that no value is written twice.
 */
import { assert } from "../../src/base/assert.ts";
import { nextChance, nextInt, type Prng, splitPrng } from "../../src/base/prng.ts";
import type { Metadata } from "../../src/grpc/terms/metadata.ts";
import type { Input, Operation } from "../../src/linearizability/operation.ts";
import type { ApiClient, Options } from "../api/client.ts";
import type { Engine } from "../engine/engine.ts";
import { type Exchange, Violation } from "../observer.ts";
import type { Workload } from "../scenario/scenario.ts";
import { type Answer, attempt, operationsOf, register, type WriteNumber } from "./attempt.ts";
import type { Request } from "./kv-messages.ts";
import { type Key, type Part, partsAnswered, partsAsked } from "./parts.ts";
import { Requests } from "./requests.ts";

/** The pause before a try at another server: nobody hammers a server that is down. */
const RETRY_MS = 10;
/** The chance that a write is followed at once by a serializable read at the server that answered. */
const READ_BACK_CHANCE = 0.1;
const FIRST_PORT = 40_000;
const WEIGHED = ["get", "put", "delete", "cas"] as const;
/** A server that is cut off lets etcd's clients wait, and refuses Synod's at once. */
const ETCD_AGENT: Metadata = [["user-agent", "grpc-go"]];
const SYNOD_AGENT: Metadata = [["user-agent", "synod"]];

/** The state that all clients share. */
export type ClientContext = {
  readonly api: ApiClient;
  readonly engine: Engine;
  readonly servers: number;
  readonly workload: Workload;
  readonly keys: readonly Key[];
  /** See `RequestsOptions`. */
  readonly mayReadStale: boolean;
  readonly asked: (client: number, server: number, part: Part) => void;
  readonly answered: (operation: Operation) => void;
  readonly replied: (exchange: Exchange) => void;
};

/** A request under way. */
type Open = { readonly request: Request; readonly parts: readonly Part[]; readonly start: number; server: number };

/** A request outside the client's loop. */
export type OneRequest = { readonly server: number; readonly key: Key; readonly kind: Input["op"]; readonly timeoutMs: number };

/** Runs its own loop, or single requests. */
export class Client {
  readonly id: number;
  private readonly context: ClientContext;
  private readonly prng: Prng;
  private readonly requests: Requests;
  private readonly agent: Metadata;
  private server: number;
  private stopped = true;
  private current: Open | null = null;
  private session: { readonly id: string; next: number } | null = null;

  constructor(id: number, context: ClientContext, prng: Prng) {
    const { keys, workload, mayReadStale } = context;
    this.id = id;
    this.context = { ...context, api: context.api.fromPort(FIRST_PORT + id) };
    this.prng = prng;
    let values = 0;
    const newLabel = (): string => `c${id}.${++values}`;
    this.requests = new Requests({ newLabel, shape: workload.shape, keys, valueBytes: workload.valueBytes, mayReadStale }, splitPrng(prng));
    this.agent = nextChance(prng, 0.75) ? ETCD_AGENT : SYNOD_AGENT;
    this.server = this.anyServer();
  }

  /** Whether nothing is under way. */
  get idle(): boolean {
    return this.current === null;
  }

  /** The parts of the request under way, if any, with their outcome unknown. */
  get unfinished(): readonly Operation[] {
    const { current } = this;
    return current === null ? [] : operationsOf(current.parts, { kind: "unknown" }, { ...current, client: this.id, end: null });
  }

  /** Starts the loop: a pause, a request, the next pause. */
  start(): void {
    const { api, workload } = this.context;
    const pause = (): Promise<void> => api.sleep(nextInt(this.prng, 0, 2000 * workload.pauseMs + 1) / 1000);
    this.stopped = false;
    api.spawn(async () => {
      for (await pause(); !this.stopped; await pause()) {
        await this.operate(this.pickKind(), this.pickKey());
      }
    });
  }

  /** Starts no more requests or retries. An attempt under way still finishes. */
  stop(): void {
    this.stopped = true;
  }

  /** Asks one thing of one server, once, outside the loop; the client must be idle. */
  once({ server, key, kind, timeoutMs }: OneRequest, onEnd: (answer: Answer, operation: Operation) => void): void {
    assert(this.idle, "a client does one thing at a time");
    const open = this.begin(this.requests.plain(kind, key), server);
    this.context.api.spawn(async () => {
      const answer = await this.ask(open, { deadlineMs: timeoutMs, metadata: ETCD_AGENT }, null);
      onEnd(answer, this.finish(open, answer)[0] as Operation);
    });
  }

  /** One step of the loop. Each retry after an unknown outcome is a new request. */
  private async operate(kind: Input["op"], key: Key): Promise<void> {
    const { api, workload, mayReadStale } = this.context;
    const isNumbered = workload.sessions && kind !== "get";
    const tries = { left: workload.retries };
    for (;;) {
      const server = nextChance(this.prng, workload.loyalty) ? this.server : this.anyServer();
      const open = this.begin(this.requests.draw(kind, key), server);
      const answer = await (isNumbered ? this.askNumbered(open, tries) : this.askPlain(open, tries, kind === "get"));
      this.finish(open, answer);
      if (answer.kind === "ok" && kind !== "get" && mayReadStale && !this.stopped && nextChance(this.prng, READ_BACK_CHANCE)) {
        const read = this.begin({ ...this.requests.plain("get", key), isStale: true }, open.server);
        this.finish(read, await this.ask(read, this.options(), null));
      }
      if (answer.kind !== "unknown" || isNumbered || this.stopped || tries.left-- === 0) {
        return;
      }
      this.server = this.anotherServer(open.server);
      await api.sleep(RETRY_MS);
      if (this.stopped) {
        return;
      }
    }
  }

  /** Tries other servers while it is certain that nothing was changed. */
  private async askPlain(open: Open, tries: { left: number }, isRead: boolean): Promise<Answer> {
    for (;;) {
      const answer = await this.ask(open, this.options(), null);
      const mayRepeat = answer.kind === "refused" ? !answer.final : answer.kind === "unknown" && isRead;
      if (!mayRepeat || !(await this.moveOn(open, tries))) {
        return answer;
      }
    }
  }

  /** Repeats a write under its number. Once a try has ended unknown, only the reply to that number removes the doubt. */
  private async askNumbered(open: Open, tries: { left: number }): Promise<Answer> {
    let number: WriteNumber | null = null;
    let isInDoubt = false;
    for (;;) {
      number ??= await this.nextNumber(open.server);
      const answer: Answer = number === null ? { kind: "refused", final: false } : await this.ask(open, this.options(), number);
      if (answer.kind === "ok" || (answer.kind === "refused" && answer.final)) {
        return answer;
      }
      isInDoubt ||= answer.kind === "unknown" || (answer.kind === "expired" && answer.doubtful);
      if (answer.kind === "expired") {
        this.session = null;
        number = null;
      }
      if ((number === null && isInDoubt) || !(await this.moveOn(open, tries))) {
        return isInDoubt ? { kind: "unknown" } : answer;
      }
    }
  }

  /** Null if the client has no session, and `server` gives it none. */
  private async nextNumber(server: number): Promise<WriteNumber | null> {
    if (this.session === null) {
      const id = await register(this.context.api, server, this.options());
      this.session = id === null ? null : { id, next: 1 };
    }
    return this.session && { session: this.session.id, seq: this.session.next++ };
  }

  /** Turns to another server; false if no try is left. */
  private async moveOn(open: Open, tries: { left: number }): Promise<boolean> {
    if (this.stopped || tries.left === 0) {
      return false;
    }
    tries.left--;
    open.server = this.anotherServer(open.server);
    await this.context.api.sleep(RETRY_MS);
    return true;
  }

  private begin(request: Request, server: number): Open {
    this.current = { request, parts: partsAsked(request, this.context.keys), start: this.context.engine.now, server };
    return this.current;
  }

  private async ask({ request, parts, server }: Open, options: Options, number: WriteNumber | null): Promise<Answer> {
    this.server = server;
    for (const part of parts) {
      this.context.asked(this.id, server, part);
    }
    const answer = await attempt(this.context.api, request, { server, options, number });
    if (answer.kind === "unknown" && answer.odd !== undefined) {
      throw new Violation("20", `c${this.id} is told by n${server + 1}: "${answer.odd}"`);
    }
    return answer;
  }

  private finish({ request, parts: asked, start, server }: Open, answer: Answer): readonly Operation[] {
    const { context, id: client } = this;
    const parts = answer.kind === "ok" ? partsAnswered(request, asked, answer.result, context.keys) : asked;
    const operations = operationsOf(parts, answer, { client, server, start, end: context.engine.now });
    this.current = null;
    for (const operation of operations) {
      context.answered(operation);
    }
    if (answer.kind === "ok") {
      this.requests.note(parts, answer.result.revision);
    }
    if (answer.kind === "ok" || answer.kind === "compacted") {
      context.replied({ ...request, client, server, start, result: answer.kind === "ok" ? answer.result : "compacted" });
    }
    return operations;
  }

  private options(): Options {
    const { timeoutMs: deadlineMs, abandon } = this.context.workload;
    const options = { deadlineMs, metadata: this.agent };
    return nextChance(this.prng, abandon) ? { ...options, cancelAfterMs: nextInt(this.prng, 0, deadlineMs) } : options;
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
    return nextInt(this.prng, 0, this.context.servers);
  }

  private anotherServer(than: number): number {
    const count = this.context.servers;
    return count === 1 ? than : (than + nextInt(this.prng, 1, count)) % count;
  }
}
