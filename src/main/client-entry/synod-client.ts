/** The first release's client, on today's connections and sessions. It speaks Synod's own service KeyValueStore, as it did then. */

import type { RequestOptions } from "../../client/api.js";
import { boundsOf, Caller } from "../../client/calls/caller.js";
import type { WriteAttempt } from "../../client/calls/numbered-write.js";
import { SessionWriter } from "../../client/calls/session.js";
import { invalid } from "../../client/checks.js";
import type { Outcome } from "../../client/error.js";
import { keepAlive } from "../../client/waiting.js";
import { type Init, message, method } from "../../client/wire/protobuf.js";
import { type Metadata, metadataGet } from "../../grpc/terms/metadata.js";
import { GRPC_STATUS } from "../../grpc/terms/status.js";
import type { AdminClient } from "./admin-client.js";
import { legacyError, statusOf } from "./errors.js";
import type { BackupPart, StatusResponse } from "./messages.js";

/** @deprecated The default of `timeoutMs`. */
export const DEFAULT_TIMEOUT_MS = 5000;
/** @deprecated The default of `dialTimeoutMs`. */
export const DEFAULT_DIAL_TIMEOUT_MS = 2000;
/** @deprecated The longest time that `SynodClient.end` waits for the store. */
export const END_MS = 1000;

/** @deprecated Use `ConnectOptions`. */
export type SynodClientOptions = {
  /** Servers of one cluster, each `host:port`. */
  readonly endpoints: readonly string[];
  /** For all attempts of a request together. */
  readonly timeoutMs?: number;
  /** For one connection, before the next server is tried. */
  readonly dialTimeoutMs?: number;
  /** `false` writes without a session, and so never repeats a write whose outcome is unknown. Default true. */
  readonly exactlyOnce?: boolean;
};

/** @deprecated The result of `SynodClient.compareAndSet`. If nothing was stored, `current` is the key's value, or undefined without one. */
export type Swap = { readonly swapped: boolean; readonly current: string | undefined };

/** @deprecated The argument of `SynodClient.changeMembers`. `replica` is the member's id. */
export type MemberChange = { readonly kind: "promote" | "remove" | "moveTieBreak"; readonly replica: number };

const SERVICE = "/keyvaluestore.KeyValueStore";
/** The three writes share their field numbers, so one message serves for all requests and one for all answers. */
const WriteRequest = message({
  key: [1, "string"],
  value: [2, "string"],
  session: [3, "bytes"],
  seq: [4, "number"],
  firstUnacked: [5, "number"],
  expected: [6, "string", "optional"],
});
const WriteResponse = message({ swapped: [1, "bool"], current: [2, "string", "optional"] });
const GET = method(`${SERVICE}/GetValue`, message({ key: [1, "string"] }), message({ value: [1, "string"] }));

/**
 * A client of one cluster. It connects when first used. Requests reject with a `StoreError`.
 * @deprecated Use `connect`, which also has ranges, watches, leases and transactions.
 */
export class SynodClient {
  /** The servers as they are dialled, in the order given. */
  readonly endpoints: readonly string[];
  private readonly caller: Caller;
  private readonly sessions: SessionWriter | undefined;
  /** One for each operator's call that is under way. */
  private readonly operators = new Set<AdminClient>();

  /** Throws a `StoreError` if an endpoint is not an address. */
  constructor({ endpoints, timeoutMs = DEFAULT_TIMEOUT_MS, dialTimeoutMs = DEFAULT_DIAL_TIMEOUT_MS, exactlyOnce }: SynodClientOptions) {
    try {
      this.caller = new Caller(endpoints, { timeoutMs: Math.max(1, timeoutMs), dialTimeoutMs: Math.max(1, dialTimeoutMs) });
    } catch (error) {
      throw legacyError(error, undefined, "not-applied");
    }
    this.endpoints = this.caller.endpoints;
    this.sessions = exactlyOnce === false ? undefined : new SessionWriter(this.caller.servers);
  }

  /** The server that the next request asks first. */
  get endpoint(): string {
    return this.caller.endpoint;
  }

  /** The newest value of `key`; undefined if it is absent. */
  get(key: string, options: RequestOptions = {}): Promise<string | undefined> {
    return request(options, "not-applied", async (bounds) => {
      checkTexts({ key });
      try {
        return (await this.caller.read(GET, { key }, bounds)).value;
      } catch (error) {
        if (statusOf(error) === GRPC_STATUS.NOT_FOUND) {
          return undefined;
        }
        throw error;
      }
    });
  }

  /** Resolves once a quorum has the value on disk. */
  async put(key: string, value: string, options: RequestOptions = {}): Promise<void> {
    await this.write("PutPair", { key, value }, options);
  }

  /** Also succeeds if `key` is absent. */
  async delete(key: string, options: RequestOptions = {}): Promise<void> {
    await this.write("DeletePair", { key }, options);
  }

  /** Stores `value` if the key has the value `expected`. Undefined stands for an absent key. */
  async compareAndSet(key: string, expected: string | undefined, value: string, options: RequestOptions = {}): Promise<Swap> {
    const texts = { key, value, ...(expected === undefined ? {} : { expected }) };
    const { swapped, current } = await this.write("CompareAndSet", texts, options);
    return { swapped, current };
  }

  /** One server's view of the cluster: that of `endpoint`, which need not be among the client's, or of the first that answers. */
  status(options: RequestOptions & { readonly endpoint?: string } = {}): Promise<StatusResponse> {
    return request(options, "not-applied", async (bounds) => {
      const { STATUS } = await import("./admin.js");
      return options.endpoint === undefined ? this.caller.read(STATUS, {}, bounds) : this.caller.at(options.endpoint, STATUS, {}, bounds);
    });
  }

  /** Resolves with the slot that decided the change, or 0 if nothing had to change. Needs the cluster's secret, as `synod member` does. */
  changeMembers(change: MemberChange, options: RequestOptions = {}): Promise<number> {
    return this.operate(options, (operator, bounds) => operator.changeMembers(change, bounds));
  }

  /** Makes the voter at the Paxos address `heir` the coordinator, or else the most up-to-date one. Resolves with its address. Needs the secret. */
  handover(heir: string | undefined, options: RequestOptions = {}): Promise<string> {
    return this.operate(options, (operator, bounds) => operator.handover(heir, bounds));
  }

  /** The whole store as of one slot: a head, chunks, an end. `timeoutMs` is for each part. Needs the secret. */
  async *backup(options: RequestOptions = {}): AsyncGenerator<BackupPart, void> {
    const operator = await request(options, "not-applied", () => this.openOperator());
    try {
      // With level 0, servers send only a head, chunks and an end.
      yield* operator.backup(boundsIn(options), 0) as AsyncGenerator<BackupPart, void>;
    } catch (error) {
      throw legacyError(error, options.signal, "not-applied");
    } finally {
      this.closeOperator(operator);
    }
  }

  /** Ends the session, so that the store can forget it, and closes. Never rejects. */
  async end(): Promise<void> {
    if (this.sessions !== undefined) {
      await keepAlive(this.sessions.end({ endsAt: performance.now() + END_MS })).catch(() => undefined);
    }
    this.close();
  }

  /** Drops all connections and fails their requests. The next request dials again, in the same session. */
  close(): void {
    this.caller.servers.disconnect();
    for (const operator of this.operators) {
      this.closeOperator(operator);
    }
  }

  [Symbol.dispose](): void {
    this.close();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.end();
  }

  private write(name: string, texts: Init<typeof WriteRequest>, options: RequestOptions): Promise<Swap> {
    const call = method(`${SERVICE}/${name}`, WriteRequest, WriteResponse);
    const attempt: WriteAttempt<Swap> = (connection, share, metadata) =>
      connection.unary(call, call.encode({ ...texts, ...numberIn(metadata) }), share);
    return request(options, "unknown", (bounds) => {
      checkTexts(texts);
      return this.sessions === undefined
        ? this.caller.writeOnce(call, texts, bounds)
        : keepAlive(this.sessions.write(attempt, this.caller.withDeadline(boundsOf(bounds))));
    });
  }

  private operate<T>(options: RequestOptions, work: (operator: AdminClient, bounds: RequestOptions) => Promise<T>): Promise<T> {
    return request(options, "unknown", async (bounds) => {
      const operator = await this.openOperator();
      return work(operator, bounds).finally(() => this.closeOperator(operator));
    });
  }

  private async openOperator(): Promise<AdminClient> {
    const { timeoutMs, dialTimeoutMs } = this.caller.settings;
    const operator = (await import("./admin.js")).operatorOf([this.endpoint, ...this.endpoints], { timeoutMs, dialTimeoutMs });
    this.operators.add(operator);
    return operator;
  }

  private closeOperator(operator: AdminClient): void {
    this.operators.delete(operator);
    operator.close();
  }
}

/** Runs one request, and words its failure. `ifAborted` is its outcome if the signal ends it midway. */
async function request<T>(options: RequestOptions, ifAborted: Outcome, work: (bounds: RequestOptions) => Promise<T>): Promise<T> {
  const wasAborted = options.signal?.aborted === true;
  try {
    options.signal?.throwIfAborted();
    return await work(boundsIn(options));
  } catch (error) {
    throw legacyError(error, options.signal, wasAborted ? "not-applied" : ifAborted);
  }
}

/** A timeout that has run out is not a wrong argument here: programs pass what is left of a deadline. */
function boundsIn({ timeoutMs, signal }: RequestOptions): RequestOptions {
  return { timeoutMs: timeoutMs === undefined ? undefined : Math.max(1, timeoutMs), signal };
}

/** This service takes the number of a write in the request, not in the metadata. */
function numberIn(metadata: Metadata): Init<typeof WriteRequest> {
  const read = (name: string): string => String(metadataGet(metadata, `synod-${name}`) ?? "");
  return { session: Buffer.from(read("session"), "base64"), seq: Number(read("seq")), firstUnacked: Number(read("first-unacked")) };
}

/** A missing value would be stored as an empty one, and half of a surrogate pair would come back as another character. */
function checkTexts(texts: Readonly<Record<string, unknown>>): void {
  for (const [name, text] of Object.entries(texts)) {
    if (typeof text !== "string" || /\p{Surrogate}/u.test(text)) {
      throw invalid(`the argument '${name}'`, text, "a string of valid Unicode");
    }
  }
}
