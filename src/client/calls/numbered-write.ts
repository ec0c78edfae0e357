/** Sends one write under its number until it is answered or given up. Nothing of it may be sent after that. */
import { onAbort } from "../../grpc/abort.js";
import { EMPTY_METADATA, type Metadata } from "../../grpc/terms/metadata.js";
import { hasCode, isPassing } from "../checks.js";
import { StoreError } from "../error.js";
import type { Bounds } from "../waiting.js";
import { Sessions } from "../wire/sessions.js";
import { combine } from "./call-error.js";
import type { AttemptBounds, Connection } from "./connection.js";
import type { Login } from "./login.js";
import type { Attempt, Servers, Steps } from "./servers.js";
import type { OpenWrite, WriteNumbers } from "./write-numbers.js";

/** One attempt of a write, with the metadata that it has to carry. */
export type WriteAttempt<T> = (connection: Connection, bounds: AttemptBounds, metadata: Metadata) => Promise<T>;
/** A write, and the means to send it. */
export type Order<T> = Pick<Steps, "prepare"> & {
  readonly attempt: WriteAttempt<T>;
  readonly servers: Servers;
  readonly login: Login | undefined;
};

export class NumberedWrite<T> {
  private readonly order: Order<T>;
  private readonly numbers: WriteNumbers;
  private readonly open: OpenWrite;
  /** Where it was last sent. */
  private endpoint: string | undefined;
  /** It may have been applied, whatever its last failure says. */
  private isInDoubt = false;
  private isHurried = false;
  private isOver = false;

  constructor(order: Order<T>, numbers: WriteNumbers, open: OpenWrite) {
    this.order = order;
    this.numbers = numbers;
    this.open = open;
  }

  async send(token: Metadata, bounds: Bounds): Promise<T> {
    const { servers, prepare } = this.order;
    // The program may abort, and write again before this call has rejected.
    const stopListening = onAbort(bounds.signal, () => this.end(true));
    try {
      const answer = await new Promise<T>((resolve, reject) => {
        this.open.hurry = (endsAt) => this.hurry(endsAt, resolve, reject);
        const beforeRepeat: Attempt<void> = (connection, share) => requireSessions(connection, share, token);
        servers
          .ask("repeatable", (connection, share) => this.attempt(connection, share, token), bounds, { prepare, beforeRepeat })
          .then(resolve, (error: unknown) => this.logInAgain(error, token, bounds).then(resolve, reject));
      });
      this.end(false);
      return answer;
    } catch (thrown) {
      const error = this.isInDoubt && thrown instanceof StoreError ? combine([thrown], "unknown") : thrown;
      this.end(!(error instanceof StoreError) || error.outcome === "unknown");
      throw error;
    } finally {
      stopListening();
    }
  }

  private end(isInDoubt: boolean): void {
    this.isOver = true;
    this.numbers.drop(this.open.seq, isInDoubt);
  }

  private attempt(connection: Connection, share: AttemptBounds, token: Metadata): Promise<T> {
    if (this.isOver) {
      throw new StoreError("the write is over", { code: "cancelled" });
    }
    this.endpoint = connection.endpoint;
    return this.order.attempt(connection, share, token.concat(this.numbers.metadataOf(this.open.seq)));
  }

  /** A token can expire during a failover. A write that is in doubt must then keep its number. */
  private async logInAgain(error: unknown, token: Metadata, bounds: Bounds): Promise<T> {
    const { login } = this.order;
    if (
      login === undefined ||
      !(error instanceof StoreError && error.code === "unauthenticated" && (error.outcome === "unknown" || this.isInDoubt))
    ) {
      throw error;
    }
    this.isInDoubt = true;
    login.token.forget(token);
    return await this.repeat(bounds);
  }

  /** Asks another server too. The attempt under way goes on, since its server may only be slow. */
  private hurry(endsAt: number, resolve: (answer: T) => void, reject: (error: unknown) => void): void {
    if (!this.isHurried) {
      this.isHurried = true;
      this.order.servers.avoid(this.endpoint ?? "");
      this.repeat({ endsAt }).then(resolve, (error: unknown) => {
        this.isHurried = false;
        if (this.isInDoubt && !isPassing(error) && !hasCode(error, "unauthenticated")) {
          reject(error);
        }
      });
    }
  }

  private repeat(bounds: Bounds): Promise<T> {
    const { servers, login, prepare } = this.order;
    const again = async (connection: Connection, share: AttemptBounds, token: Metadata): Promise<T> => {
      await requireSessions(connection, share, token);
      this.isInDoubt = true;
      return await this.attempt(connection, share, token);
    };
    const send = (token: Metadata): Promise<T> =>
      servers.ask("repeatable", (connection, share) => again(connection, share, token), bounds, { prepare });
    return login?.runRepeatable(send, bounds) ?? send(EMPTY_METADATA);
  }
}

/** An etcd may have taken over Synod's address, and would apply a repeated write again. Closing no session tells the two apart. */
async function requireSessions(connection: Connection, bounds: AttemptBounds, token: Metadata): Promise<void> {
  try {
    await connection.unary(Sessions.close, Sessions.close.encode({}), bounds, token);
  } catch (error) {
    if (hasCode(error, "unsupported")) {
      const { endpoint } = connection;
      throw new StoreError(`${endpoint} no longer has sessions, so the write was not repeated`, { code: "session-expired", endpoint });
    }
    if (!hasCode(error, "invalid-argument")) {
      throw error;
    }
  }
}
