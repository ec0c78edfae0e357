/**
 * The servers that a client may ask, and the one loop that repeats a request: at the next server, or with a new token. It must never send
 * a write a second time unless that is safe: the write is repeatable, or the first attempt provably had no effect.
 */
import { EMPTY_METADATA, type Metadata } from "../../grpc/terms/metadata.ts";
import { isPassing, isRefusedByAll } from "../checks.ts";
import { type Outcome, StoreError } from "../error.ts";
import { runtime } from "../runtime.ts";
import { type Bounds, backOff } from "../waiting.ts";
import { combine, failedBy, isProofRefused, isSilent } from "./call-error.ts";
import { type AttemptBounds, Connection } from "./connection.ts";
import { LOOKING_UP } from "./line.ts";
import { OTHER_CLUSTER, type OwnCluster } from "./own-cluster.ts";
import type { Settings } from "./settings.ts";

/** One attempt of a request at one server. `isRepeat`: an earlier attempt may have applied the write. */
export type Attempt<T> = (connection: Connection, bounds: AttemptBounds, token: Metadata, isRepeat: boolean) => Promise<T>;
/** `read` has no effect. `repeatable` is a write that may arrive twice, such as one with a number in a session. `once` is any other write. */
export type RequestKind = "read" | "repeatable" | "once";

/** What `ask` uses of a `Login`, which itself asks the servers. */
type TokenSource = {
  readonly token: { get(bounds: Bounds): Promise<Metadata> };
  run<T>(send: (token: Metadata, isFirst: boolean) => Promise<T>, bounds: Bounds, kind: RequestKind): Promise<T>;
};

/** What has to succeed before each attempt, in this order. Both have the time of the whole request. */
export type Steps = {
  readonly login?: TokenSource | undefined;
  readonly prepare?: ((bounds: Bounds) => Promise<void>) | undefined;
};

/** The time left is not split further below this: a shorter attempt would fail at a healthy server too. Milliseconds. */
export const ATTEMPT_MS_MIN = 250;

/** No further attempt begins in the last milliseconds: it could only make a known outcome unknown. */
const LAST_MS = 20;

/** A command that has worked gives up once every server has refused its handshakes for this long. An address may lead to several servers. */
export const REFUSED_MS = 10_000;

export class Servers {
  private readonly settings: Settings;
  private readonly cluster: OwnCluster | undefined;
  private readonly connections = new Map<string, Connection>();
  /** In the order in which they are asked. A server that fails moves to the end. */
  private order: readonly string[];
  private isClosed = false;
  /** Since when every server has refused every handshake. Before the first answer that is for ever. */
  private refusedSince: number | undefined = Number.NEGATIVE_INFINITY;

  constructor(settings: Settings, cluster?: OwnCluster) {
    this.settings = settings;
    this.cluster = cluster;
    this.order = settings.endpoints;
  }

  /** The server that the next request asks first. */
  get endpoint(): string {
    return this.order[0] as string;
  }

  /** The given servers, then the discovered ones. */
  get endpoints(): readonly string[] {
    return [...new Set([...this.settings.endpoints, ...this.order.toSorted()])];
  }

  /** Uses `members` beside the given servers, in place of those that were discovered before. */
  discovered(members: readonly string[]): void {
    const wanted = [...this.settings.endpoints, ...members];
    this.order = [...new Set([...this.order.filter((endpoint) => wanted.includes(endpoint)), ...wanted])];
  }

  /** The connection to `endpoint`, which need not be one of the servers. */
  connectionTo(endpoint: string): Connection {
    if (this.isClosed) {
      throw new StoreError("the client is closed", { code: "cancelled" });
    }
    return this.connections.getOrInsertComputed(endpoint, () => new Connection(endpoint, this.settings, this.cluster));
  }

  /** Asks this server last from now on. */
  avoid(endpoint: string): void {
    this.order = this.order.toSorted((a, b) => Number(a === endpoint) - Number(b === endpoint));
  }

  /** Asks one server after another, and all again after a pause, until one answers or it is of no use to go on. */
  async ask<T>(kind: RequestKind, attempt: Attempt<T>, bounds: Bounds, { login, prepare }: Steps = {}): Promise<T> {
    // These come before the order is read, which their own failover may change.
    let preparedWith: Metadata | undefined = login === undefined ? EMPTY_METADATA : await login.token.get(bounds);
    if (prepare !== undefined) {
      await prepare(bounds);
    }
    let failures: readonly StoreError[] = [];
    let outcome: Outcome = "not-applied";
    const attemptAt = async (endpoint: string, token: Metadata): Promise<T> => {
      if (prepare !== undefined && token !== preparedWith) {
        await prepare(bounds);
      }
      preparedWith = undefined; // each further attempt is prepared anew
      const { endsAt, signal } = kind === "once" ? bounds : this.shareOf(bounds);
      const hasOthers = failures.length + 1 < this.order.length && !this.settings.failsFast;
      return await attempt(this.connectionTo(endpoint), { endsAt, signal, hasOthers }, token, outcome === "unknown");
    };
    const spareMs = Math.min(ATTEMPT_MS_MIN, (bounds.endsAt - runtime.steadyMs()) / 4);
    for (let round = 0; ; round++) {
      // A server answers just ahead of the deadline. In the time that is left then, a second refusal might not get back.
      const lastMs = kind === "once" && round > 0 ? Math.max(LAST_MS, spareMs) : LAST_MS;
      for (let endpoint of this.order) {
        if (failures.length > 0 && (runtime.steadyMs() + lastMs >= bounds.endsAt || bounds.signal?.aborted === true)) {
          throw combine(failures, outcome);
        }
        const send = (token: Metadata, isFirst = true): Promise<T> => {
          endpoint = isFirst ? endpoint : this.endpoint; // the new login may have found this server silent
          return attemptAt(endpoint, token);
        };
        try {
          const answer = await (login?.run(send, bounds, kind) ?? send(EMPTY_METADATA));
          this.refusedSince = undefined;
          return answer;
        } catch (error) {
          if (!(error instanceof StoreError) || error === bounds.signal?.reason) {
            throw error;
          }
          failures = noted(failures, error);
          outcome = kind !== "read" && error.outcome === "unknown" ? "unknown" : outcome;
          // While a CA is replaced, the next server may accept a certificate that this one refuses.
          const isOfThisServer = isPassing(error) || (isProofRefused(error) && !isRefusedByAll(error));
          if (isOfThisServer) {
            this.avoid(endpoint);
          }
          if (!isOfThisServer || (kind === "once" && outcome === "unknown")) {
            throw combine(failures, outcome);
          }
        }
      }
      if (outcome === "not-applied" && this.givesUp(kind, failures)) {
        throw this.isRefusedByAll(failures) ? refusalOfAll(failures) : lastWord(failures);
      }
      await backOff(round, bounds);
    }
  }

  /** Drops all connections and their calls. The next call dials again. */
  disconnect(): void {
    for (const connection of this.connections.values()) {
      connection.close();
    }
  }

  /** Disconnects for good. */
  close(): void {
    this.isClosed = true;
    this.disconnect();
  }

  /** After a round without effect. A wrong address should not take the whole timeout to show, but a slow lookup may still find a server. */
  private givesUp(kind: RequestKind, failures: readonly StoreError[]): boolean {
    const isShut = (failure: StoreError): boolean => failure.code === "connection" || isProofRefused(failure);
    const isNobodyThere = failures.every((failure) => isShut(failure) && failure.outcome === "not-applied");
    const isLookingUp = failures.some((failure) => failedBy(failure, LOOKING_UP));
    return !isLookingUp && (isNobodyThere || (this.settings.failsFast && kind !== "repeatable"));
  }

  /** One server with a wrong certificate must not end a command that the others may take again. */
  private isRefusedByAll(failures: readonly StoreError[]): boolean {
    const now = runtime.steadyMs();
    const isRefused = this.settings.endsIfRefused && failures.every(isProofRefused);
    this.refusedSince = isRefused ? (this.refusedSince ?? now) : undefined;
    return now - (this.refusedSince ?? now) >= REFUSED_MS;
  }

  /** A server may be frozen, so it gets half of the time left and the next one still has some. */
  private shareOf(bounds: Bounds): Bounds {
    const now = runtime.steadyMs();
    const halfMs = (bounds.endsAt - now) / 2;
    return this.order.length === 1 || halfMs < ATTEMPT_MS_MIN ? bounds : { endsAt: now + halfMs, signal: bounds.signal };
  }
}

function refusalOfAll(failures: readonly StoreError[]): StoreError {
  const error = combine(failures, "not-applied");
  return new StoreError(error.message, error, { ...Object(error.cause), isByAll: true });
}

/** If no server of ours is left and another cluster has one of their addresses, ours was replaced: nothing should wait for it. */
function lastWord(failures: readonly StoreError[]): StoreError {
  const error = combine(failures, "not-applied");
  const foreign = failures.find((failure) => failedBy(failure, OTHER_CLUSTER));
  const isReplaced = foreign !== undefined && failures.every(({ code }) => code === "connection");
  return isReplaced ? new StoreError(error.message, { code: "refused", endpoint: foreign.endpoint }, foreign.cause) : error;
}

/** Keeps one failure for each server, the newest last. The last attempt often runs out of time, which must not hide an earlier answer. */
function noted(failures: readonly StoreError[], error: StoreError): readonly StoreError[] {
  const earlier = failures.find(({ endpoint }) => endpoint === error.endpoint);
  const isLessTelling = earlier !== undefined && !isSilent(earlier) && error.code === "timeout";
  return isLessTelling ? failures : [...failures.filter((failure) => failure !== earlier), error];
}
