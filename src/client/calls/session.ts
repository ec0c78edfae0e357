/**
 * The client's side of exactly-once writes (PROTOCOL §5.1). Each write gets a number in a session, and is repeated under that number until
 * it is answered. A write must never get a second number unless the first provably had no effect.
 */
import type { Metadata } from "../../grpc/terms/metadata.js";
import { hasCode } from "../checks.js";
import { StoreError } from "../error.js";
import { runtime } from "../runtime.js";
import type { Bounds } from "../waiting.js";
import { timedOut } from "../waiting.js";
import type { Method } from "../wire/protobuf.js";
import { Sessions } from "../wire/sessions.js";
import type { AttemptBounds, Connection } from "./connection.js";
import type { Login } from "./login.js";
import type { Attempt, Servers, Steps } from "./servers.js";
import { Shared } from "./shared.js";
import { type OpenWrite, WriteNumbers } from "./write-numbers.js";

/** One attempt of a write, with the metadata that it has to carry. */
export type WriteAttempt<T> = (connection: Connection, bounds: AttemptBounds, metadata: Metadata) => Promise<T>;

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
    return this.session.value instanceof WriteNumbers;
  }

  /** The first write registers the session. */
  async write<T>(attempt: WriteAttempt<T>, bounds: Bounds, prepare?: Steps["prepare"]): Promise<T> {
    for (let renewals = 0; ; renewals++) {
      const session = this.session.value ?? (await this.session.get(bounds));
      if (session === "none") {
        return await this.servers.ask("once", (connection, share) => attempt(connection, share, NEEDS_LEADER), bounds, { prepare });
      }
      const write = session.take() ?? (await session.takeLater(bounds));
      const send: Attempt<T> = (connection, share) =>
        hurriable(write, attempt(connection, share, session.metadataOf(write.seq)), connection.endpoint);
      let isInDoubt = false;
      try {
        return await this.servers.ask("repeatable", send, bounds, { prepare, beforeRepeat: this.requireSessions });
      } catch (error) {
        isInDoubt = !(error instanceof StoreError) || error.outcome === "unknown" || error === bounds.signal?.reason;
        if (!(error instanceof StoreError && error.code === "session-expired")) {
          throw error;
        }
        this.session.forget(session);
        if (error.outcome === "unknown" || renewals === RENEWALS_MAX || runtime.steadyMs() >= bounds.endsAt) {
          throw error;
        }
      } finally {
        session.drop(write.seq, isInDoubt);
      }
    }
  }

  /** Resolves once no write that was sent so far can be applied any more. If one is in doubt, that takes a further `write`. */
  async shutOut(write: () => Promise<unknown>, bounds: Bounds): Promise<void> {
    const session = this.session.value;
    if (session instanceof WriteNumbers) {
      if (!(await session.pass(session.last, bounds))) {
        throw timedOut("earlier writes of this client");
      }
      const { doubtful } = session;
      if (doubtful > session.shutOut) {
        await write();
        session.shutOut = doubtful;
      }
    }
  }

  /** Tells the store that it may forget the session. Writes under way fail. */
  async end(bounds: Bounds): Promise<void> {
    const session = this.session.value;
    if (session instanceof WriteNumbers) {
      const request = Sessions.close.encode({ session: Buffer.from(session.token, "base64") });
      await this.servers.ask("read", this.attemptOf(Sessions.close, request), bounds).finally(() => this.session.forget(session));
    }
  }

  /** An etcd may have taken over Synod's address, and would apply a repeated write again. Closing no session tells the two apart. */
  private readonly requireSessions: Attempt<void> = async (connection, bounds) => {
    try {
      await this.attemptOf(Sessions.close, Sessions.close.encode({}))(connection, bounds);
    } catch (error) {
      if (hasCode(error, "unsupported")) {
        const { endpoint } = connection;
        throw new StoreError(`${endpoint} no longer has sessions, so the write was not repeated`, { code: "session-expired", endpoint });
      }
      if (!hasCode(error, "invalid-argument")) {
        throw error;
      }
    }
  };

  private attemptOf<O>(method: Method<never, O>, request: Uint8Array): Attempt<O> {
    return (connection, bounds) => {
      const send = (token?: Metadata): Promise<O> => connection.unary(method, request, bounds, token);
      return this.login?.run(send, bounds) ?? send();
    };
  }

  private async register(bounds: Bounds): Promise<WriteNumbers | "none"> {
    const request = Sessions.register.encode({});
    try {
      const answer = await this.servers.ask("read", this.attemptOf(Sessions.register, request), bounds);
      return new WriteNumbers(answer.session, answer.outstandingMax);
    } catch (error) {
      if (hasCode(error, "unsupported")) {
        return "none";
      }
      throw error;
    }
  }
}

/** The attempt goes on after a hurry, which does no harm under its number. */
function hurriable<T>(write: OpenWrite, attempt: Promise<T>, endpoint: string): Promise<T> {
  return new Promise((resolve, reject) => {
    attempt.then(resolve, reject);
    write.hurry = () => reject(new StoreError(`${endpoint} did not answer in time`, { code: "timeout", outcome: "unknown", endpoint }));
  });
}
