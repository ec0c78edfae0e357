/** Sends one write under its number until it is answered or given up. Nothing of it may be sent after that. */
import { onAbort } from "../../grpc/abort.ts";
import type { Metadata } from "../../grpc/terms/metadata.ts";
import { hasCode, isPassing } from "../checks.ts";
import { StoreError } from "../error.ts";
import type { Bounds } from "../waiting.ts";
import { Sessions } from "../wire/sessions.ts";
import { combine } from "./call-error.ts";
import type { AttemptBounds, Connection } from "./connection.ts";
import type { Attempt, Servers, Steps } from "./servers.ts";
import type { OpenWrite, WriteNumbers } from "./write-numbers.ts";

/** One attempt of a write, with the metadata that it has to carry. */
export type WriteAttempt<T> = (connection: Connection, bounds: AttemptBounds, metadata: Metadata) => Promise<T>;
/** A write, and the means to send it. */
export type Order<T> = Steps & { readonly attempt: WriteAttempt<T>; readonly servers: Servers };

export class NumberedWrite<T> {
  private readonly order: Order<T>;
  private readonly numbers: WriteNumbers;
  /** Undefined until the write has a number, and again after a refused token has used that up. */
  private open: OpenWrite | undefined;
  /** Where it was last sent. */
  private endpoint: string | undefined;
  /** It may have been applied, whatever its last failure says. */
  private isInDoubt = false;
  private isHurried = false;
  private isOver = false;

  constructor(order: Order<T>, numbers: WriteNumbers) {
    this.order = order;
    this.numbers = numbers;
  }

  async send(bounds: Bounds): Promise<T> {
    const { servers, login } = this.order;
    // The program may abort, and write again before this call has rejected.
    const stopListening = onAbort(bounds.signal, () => this.end(true));
    try {
      const answer = await new Promise<T>((resolve, reject) => {
        const prepare = async (): Promise<void> => {
          this.open ??= this.numbers.take() ?? (await this.numbers.takeLater(bounds));
          this.open.hurry = (endsAt) => this.hurry(endsAt, resolve, reject);
          await this.order.prepare?.(bounds);
        };
        servers.ask("repeatable", this.attempt.bind(this), bounds, { login, prepare }).then(resolve, reject);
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
    if (this.open !== undefined) {
      this.numbers.drop(this.open.seq, isInDoubt);
    }
  }

  private async attempt(connection: Connection, share: AttemptBounds, token: Metadata, isRepeat: boolean): Promise<T> {
    if (isRepeat) {
      await requireSessions(connection, share, token);
    }
    const { open } = this;
    if (this.isOver || open === undefined) {
      throw new StoreError("the write is over", { code: "cancelled" });
    }
    this.isInDoubt ||= isRepeat;
    this.endpoint = connection.endpoint;
    try {
      return await this.order.attempt(connection, share, token.concat(this.numbers.metadataOf(open.seq)));
    } catch (error) {
      // If a new password overtakes the write in the log, the session keeps the refusal as the reply to this number (PROTOCOL §5.5).
      if (!this.isInDoubt && error instanceof StoreError && error.code === "unauthenticated" && error.outcome === "not-applied") {
        this.numbers.drop(open.seq, false);
        this.open = undefined;
      }
      throw error;
    }
  }

  /** Asks another server too. The attempt under way goes on, since its server may only be slow. */
  private hurry(endsAt: number, resolve: (answer: T) => void, reject: (error: unknown) => void): void {
    if (!this.isHurried) {
      const { servers } = this.order;
      const repeat: Attempt<T> = (connection, share, token) => this.attempt(connection, share, token, true);
      this.isHurried = true;
      servers.avoid(this.endpoint ?? "");
      servers.ask("repeatable", repeat, { endsAt }, this.order).then(resolve, (error: unknown) => {
        this.isHurried = false;
        if (this.isInDoubt && !isPassing(error) && !hasCode(error, "unauthenticated")) {
          reject(error);
        }
      });
    }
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
