/**
 * The client's side of exactly-once writes (PROTOCOL §5.1). Each write gets a number in a session, and is repeated under that number until
 * it is answered. A write must never get a second number unless the first provably had no effect.
 */
import type { Metadata } from "../../grpc/terms/metadata.ts";
import { hasCode } from "../checks.ts";
import { StoreError } from "../error.ts";
import { runtime } from "../runtime.ts";
import { type Bounds, halfwayTo, within } from "../waiting.ts";
import type { Method } from "../wire/protobuf.ts";
import { Sessions } from "../wire/sessions.ts";
import type { Login } from "./login.ts";
import { NumberedWrite, type Order, type WriteAttempt } from "./numbered-write.ts";
import type { Attempt, Servers, Steps } from "./servers.ts";
import { Shared } from "./shared.ts";
import { WriteNumbers } from "./write-numbers.ts";

/** A write gives up after this many new sessions that all expired before it was applied. */
export const RENEWALS_MAX = 3;
/** A server without a leader refuses such a call at once, so the call can safely go to the next server. */
export const NEEDS_LEADER: Metadata = [["hasleader", "true"]];

/** Sends the writes of one client so that none is applied twice. */
export class SessionWriter {
  private readonly servers: Servers;
  private readonly login: Login | undefined;
  /** "none": the servers have no sessions. This is how the client tells etcd from Synod. */
  private readonly session = new Shared<WriteNumbers | "none">("a session", (bounds) => this.register(bounds));

  /** A session belongs to the user who registered it. */
  constructor(servers: Servers, login?: Login) {
    this.servers = servers;
    this.login = login;
  }

  get isOpen(): boolean {
    return this.numbers !== undefined;
  }

  private get numbers(): WriteNumbers | undefined {
    return this.session.value === "none" ? undefined : this.session.value;
  }

  /** The first write registers the session. */
  async write<T>(attempt: WriteAttempt<T>, bounds: Bounds, prepare?: Steps["prepare"]): Promise<T> {
    const { servers, login } = this;
    const order = { attempt, prepare, servers, login };
    if (login !== undefined) {
      await login.token.get(bounds); // within the wait for a session, a frozen server would halve the time once more
    }
    for (let renewals = 0; ; renewals++) {
      // Always awaited: a write from a listener of an abort must come after the writes that this abort gives up.
      const session = await (this.session.value ?? this.session.get(bounds));
      if (session === "none") {
        return await this.writeOnce(order, bounds);
      }
      try {
        return await new NumberedWrite(order, session).send(bounds);
      } catch (error) {
        if (!(error instanceof StoreError && error.code === "session-expired")) {
          throw error;
        }
        this.session.forget(session);
        if (error.outcome === "unknown" || renewals === RENEWALS_MAX || runtime.steadyMs() >= bounds.endsAt) {
          throw error;
        }
      }
    }
  }

  /** Waits for writes, also for those without a number so far. They get half of the time, as in `WriteNumbers.pass`. */
  async outlast(writes: Promise<unknown>, bounds: Bounds): Promise<void> {
    if (this.session.value !== "none") {
      const timer = runtime.timerAt(halfwayTo(bounds.endsAt), () => this.numbers?.hurry(bounds.endsAt));
      await within(writes, bounds, "earlier writes of this client").finally(() => timer.cancel());
    }
  }

  /** Resolves once no write that was given up can be applied any more. If there is one, that takes a further `write`. */
  async shutOut(write: () => Promise<unknown>): Promise<void> {
    const session = this.numbers;
    if (session !== undefined && session.doubtful > session.shutOut) {
      const { doubtful } = session;
      await write();
      session.shutOut = doubtful;
    }
  }

  /** Tells the store that it may forget the session. Writes under way fail. */
  async end(bounds: Bounds): Promise<void> {
    const session = this.numbers;
    if (session !== undefined) {
      await this.ask(Sessions.close, { session: Buffer.from(session.token, "base64") }, bounds).finally(() => this.session.forget(session));
    }
  }

  private async writeOnce<T>(order: Order<T>, bounds: Bounds): Promise<T> {
    const attempt: Attempt<T> = (connection, share, token) => order.attempt(connection, share, token.concat(NEEDS_LEADER));
    try {
      return await this.servers.ask("once", attempt, bounds, order);
    } catch (error) {
      if (hasCode(error, "unsupported")) {
        this.session.forget("none"); // that was no etcd, but perhaps a proxy without its route
      }
      throw error;
    }
  }

  private async register(bounds: Bounds): Promise<WriteNumbers | "none"> {
    try {
      const answer = await this.ask(Sessions.register, {}, bounds);
      return new WriteNumbers(answer.session, answer.outstandingMax);
    } catch (error) {
      if (hasCode(error, "unsupported")) {
        return "none";
      }
      throw error;
    }
  }

  private ask<I, O>(method: Method<I, O>, request: I, bounds: Bounds): Promise<O> {
    const attempt: Attempt<O> = (connection, share, token) => connection.unary(method, method.encode(request), share, token);
    return this.servers.ask("read", attempt, bounds, { login: this.login });
  }
}
