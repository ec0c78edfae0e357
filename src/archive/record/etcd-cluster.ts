/** The archiver's view of a cluster, by etcd's API. */
import {
  type Caller,
  codeOfText,
  hasCode,
  header,
  KV,
  Lease,
  type Method,
  message,
  method,
  NEEDS_LEADER,
  readStream,
  StoreError,
} from "#client";
import { UNKNOWN_USERS, usersVersion } from "../format/object.js";
import { pairOf } from "../format/part.js";
import { type Cluster, Compacted, type Position, type RevisionEvents, type Source } from "./cluster.js";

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
const AUTH_STATUS = method(
  "/etcdserverpb.Auth/AuthStatus",
  message({}),
  message({ header, enabled: [2, "bool"], authRevision: [3, "number"] }),
);
const LOWEST_KEY = Uint8Array.of(0);
/** A snapshot is given up after this long without a message. */
const SILENCE_MS = 60_000;

export function etcdCluster(caller: Caller): Cluster {
  return {
    async find(signal) {
      await caller.read(KV.range, { key: LOWEST_KEY, countOnly: true }, { signal });
      return new EtcdSource(caller);
    },
    ttlOf: async (id) => (await caller.read(Lease.timeToLive, { id })).grantedTtl || undefined,
  };
}

class EtcdSource implements Source {
  readonly endpoint: string;
  private readonly caller: Caller;
  private readonly ending = new AbortController();
  private readonly signal = this.ending.signal;

  constructor(caller: Caller) {
    this.caller = caller;
    this.endpoint = caller.endpoint;
  }

  close(): void {
    this.ending.abort();
  }

  avoid(): void {
    this.caller.servers.avoid(this.endpoint);
  }

  async read(): Promise<Position> {
    return positionOf(await this.caller.at(this.endpoint, KV.range, { key: LOWEST_KEY, countOnly: true }, { signal: this.signal }));
  }

  async users(): Promise<Position & { readonly version: number }> {
    try {
      const answer = await this.caller.at(this.endpoint, AUTH_STATUS, {}, {});
      return { ...positionOf(answer), version: usersVersion(answer.authRevision, answer.enabled) };
    } catch (error) {
      if (hasCode(error, "unsupported")) {
        return { ...(await this.read()), version: UNKNOWN_USERS }; // etcd 3.4
      }
      throw error;
    }
  }

  async *changes(startRevision: number): AsyncGenerator<RevisionEvents, void> {
    const { endpoint } = this;
    const create = { key: LOWEST_KEY, rangeEnd: LOWEST_KEY, startRevision, fragment: true };
    let change: RevisionEvents | undefined;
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

  snapshot(): AsyncGenerator<{ readonly header: { readonly revision: number }; readonly blob: Uint8Array }, void> {
    return this.stream(SNAPSHOT, {}, SILENCE_MS);
  }

  /** It follows a read, which has renewed the token. */
  private stream<I, O>(called: Method<I, O>, request: I, silenceMs: number): AsyncGenerator<O, void> {
    const { caller, endpoint, signal } = this;
    const metadata = [...(caller.login?.token.value ?? []), ...NEEDS_LEADER];
    return readStream(caller.servers.connectionTo(endpoint), called, request, { silenceMs, signal, metadata });
  }
}

function positionOf({ header }: { readonly header: { readonly clusterId: bigint; readonly revision: number } }): Position {
  return { clusterId: header.clusterId.toString(16).padStart(16, "0"), revision: header.revision };
}
