/** What the archiver asks of one server. All of it is in etcd's API, and none of it writes. */
import {
  Authentication,
  type Caller,
  codeOfText,
  hasCode,
  header,
  KV,
  type Method,
  message,
  method,
  NEEDS_LEADER,
  readStream,
  StoreError,
} from "#client";
import type { LeaseId } from "../../kv/model.js";
import { pairOf } from "../format/part.js";

/** Its events stay encoded. With `fragment`, a server splits what would be too large for one message. */
const WATCH = method(
  "/etcdserverpb.Watch/Watch",
  message({ create: [1, message({ key: [1, "bytes"], rangeEnd: [2, "bytes"], startRevision: [3, "number"], fragment: [8, "bool"] })] }),
  message({
    canceled: [4, "bool"],
    compactRevision: [5, "number"],
    cancelReason: [6, "string"],
    fragment: [7, "bool"],
    events: [11, "bytes", "repeated"],
  }),
);
const SNAPSHOT = method("/etcdserverpb.Maintenance/Snapshot", message({}), message({ header, blob: [3, "bytes"] }));
const LOWEST_KEY = Uint8Array.of(0);
/** A snapshot is given up after this long without a message. */
const SILENCE_MS = 60_000;

/** The cluster was at `revision` at some moment after `askedMs`. */
export type Reading = { readonly clusterId: string; readonly revision: number; readonly askedMs: number };
/** All that one revision wrote, and the leases that it names. */
export type Change = { readonly revision: number; readonly events: Uint8Array[]; readonly leases: LeaseId[] };
export type Users = { readonly authRevision: number; readonly hasAuth: boolean };

/** The cluster has no events before `oldest` any more. */
export class Compacted extends Error {
  override readonly name = "Compacted";
  readonly oldest: number;

  constructor(oldest: number) {
    super(`the cluster was compacted at revision ${oldest}`);
    this.oldest = oldest;
  }
}

/** It never fails over: only an unbroken watch shows that its answers are about one history. */
export class Source {
  readonly endpoint: string;
  private readonly caller: Caller;
  private readonly ending = new AbortController();
  /** Aborts at `close`. */
  readonly signal = this.ending.signal;

  private constructor(caller: Caller) {
    this.caller = caller;
    this.endpoint = caller.endpoint;
  }

  /** A server that has a quorum. `signal` ends only the search. */
  static async find(caller: Caller, signal: AbortSignal): Promise<Source> {
    await caller.read(KV.range, { key: LOWEST_KEY, countOnly: true }, { signal });
    return new Source(caller);
  }

  /** Ends all its calls. */
  close(): void {
    this.ending.abort();
  }

  async read(): Promise<Reading> {
    const askedMs = Date.now();
    const { clusterId, revision } = (await this.call(KV.range, { key: LOWEST_KEY, countOnly: true })).header;
    return { clusterId: clusterId.toString(16).padStart(16, "0"), revision, askedMs };
  }

  async users(): Promise<Users> {
    try {
      const { authRevision, enabled } = await this.call(Authentication.status, {});
      return { authRevision, hasAuth: enabled };
    } catch (error) {
      if (hasCode(error, "unsupported")) {
        return { authRevision: 0, hasAuth: false }; // etcd 3.4
      }
      throw error;
    }
  }

  /** Whole revisions from `startRevision` on. Throws `Compacted` if the cluster does not have them. */
  async *changes(startRevision: number): AsyncGenerator<Change, void> {
    const { endpoint } = this;
    const create = { key: LOWEST_KEY, rangeEnd: LOWEST_KEY, startRevision, fragment: true };
    let change: Change | undefined;
    for await (const response of this.stream(WATCH, { create }, Number.POSITIVE_INFINITY)) {
      if (response.compactRevision > 0) {
        throw new Compacted(Math.max(response.compactRevision, startRevision + 1));
      }
      if (response.canceled) {
        const code = codeOfText(response.cancelReason) ?? "unavailable";
        throw new StoreError(`${endpoint} ended the watch: ${response.cancelReason}`, { code, endpoint });
      }
      for (const event of response.events) {
        const { modRevision, lease } = pairOf(event);
        if (change !== undefined && change.revision !== modRevision) {
          yield change;
          change = undefined;
        }
        change ??= { revision: modRevision, events: [], leases: [] };
        change.events.push(event);
        if (lease !== 0n) {
          change.leases.push(lease);
        }
      }
      if (change !== undefined && response.events.length > 0 && !response.fragment) {
        yield change;
        change = undefined;
      }
    }
  }

  /** The last blob is the SHA-256 of the others. Only Synod tells the revision; etcd's is 0. */
  snapshot(): AsyncGenerator<{ readonly header: { readonly revision: number }; readonly blob: Uint8Array }, void> {
    return this.stream(SNAPSHOT, {}, SILENCE_MS);
  }

  private call<I, O>(called: Method<I, O>, request: I): Promise<O> {
    return this.caller.at(this.endpoint, called, request, { signal: this.signal });
  }

  /** It follows a read, which has renewed the token. */
  private stream<I, O>(called: Method<I, O>, request: I, silenceMs: number): AsyncGenerator<O, void> {
    const { caller, endpoint, signal } = this;
    const metadata = [...(caller.login?.token.value ?? []), ...NEEDS_LEADER];
    return readStream(caller.servers.connectionTo(endpoint), called, request, { silenceMs, signal, metadata });
  }
}
