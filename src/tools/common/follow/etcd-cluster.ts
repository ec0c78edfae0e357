/** A `SourceCluster` by etcd's API. */
import { codeOfText } from "../../../client/calls/call-error.js";
import type { Caller } from "../../../client/calls/caller.js";
import { readStream } from "../../../client/calls/read-stream.js";
import { NEEDS_LEADER } from "../../../client/calls/session.js";
import { hasCode } from "../../../client/checks.js";
import { StoreError } from "../../../client/error.js";
import { header, KeyValue, KV, Lease } from "../../../client/wire/etcd.js";
import { FIRST_KEY } from "../../../client/wire/keys.js";
import { decode, type Method, message, method } from "../../../client/wire/protobuf.js";
import { Authentication } from "../wire.js";
import { Compacted, type Position, type RevisionEvents, type Source, type SourceCluster, UNKNOWN_USERS, usersVersion } from "./cluster.js";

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
const EventHead = message({ kv: [2, message({ modRevision: KeyValue.fields.modRevision, lease: KeyValue.fields.lease })] });
/** A snapshot is given up after this long without a message. */
const SILENCE_MS = 60_000;

export function etcdCluster(caller: Caller): SourceCluster {
  return {
    async find(signal) {
      await caller.read(KV.range, { key: FIRST_KEY, countOnly: true }, { signal });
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
    return positionOf(await this.caller.at(this.endpoint, KV.range, { key: FIRST_KEY, countOnly: true }, { signal: this.signal }));
  }

  async users(): Promise<Position & { readonly version: number }> {
    try {
      const answer = await this.caller.at(this.endpoint, Authentication.status, {}, {});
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
    const create = { key: FIRST_KEY, rangeEnd: FIRST_KEY, startRevision, fragment: true };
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
        const { modRevision, lease } = decode(EventHead, event).kv;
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
