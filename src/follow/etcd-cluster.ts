/** A `SourceCluster` by etcd's API. */
import { codeOfText } from "../client/calls/call-error.ts";
import type { Caller } from "../client/calls/caller.ts";
import type { Connection } from "../client/calls/connection.ts";
import { readStream, readUndecoded, type StreamOptions } from "../client/calls/read-stream.ts";
import { NEEDS_LEADER } from "../client/calls/session.ts";
import { Turnstile } from "../client/calls/turnstile.ts";
import { hasCode } from "../client/checks.ts";
import { StoreError } from "../client/error.ts";
import { NEVER } from "../client/waiting.ts";
import { KeyValue, KV, Lease } from "../client/wire/etcd.ts";
import { FIRST_KEY } from "../client/wire/keys.ts";
import { type Decoded, decode, type Init, message, method } from "../client/wire/protobuf.ts";
import { Authentication, Upkeep } from "../connect/wire.ts";
import {
  Compacted,
  LEASE_CALLS_MAX,
  type Position,
  type RevisionSlice,
  type Source,
  type SourceCluster,
  UNKNOWN_USERS,
  usersVersion,
} from "./cluster.ts";
import { ResponseSlicer } from "./response-slices.ts";

/** Its events stay encoded. With `fragment`, a server splits a large response into several messages. */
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
const EventHead = message({ kv: [2, message({ modRevision: KeyValue.fields.modRevision, lease: KeyValue.fields.lease })] });
/** A snapshot is given up after this long without a byte. */
const SILENCE_MS = 60_000;

/** `endsRevision`: no more events of the last revision follow. */
type WatchSlice = Decoded<typeof WATCH.response> & { readonly endsRevision: boolean };

export function etcdCluster(caller: Caller): SourceCluster {
  const leaseCalls = new Turnstile(LEASE_CALLS_MAX);
  return {
    async find(signal) {
      await caller.read(KV.range, { key: FIRST_KEY, countOnly: true }, { signal });
      return new EtcdSource(caller);
    },
    async ttlOf(id) {
      const ask = () => caller.read(Lease.timeToLive, { id });
      return (await leaseCalls.run(ask, { endsAt: NEVER }, caller.settings.timeoutMs)).grantedTtl || undefined;
    },
  };
}

class EtcdSource implements Source {
  readonly endpoint: string;
  receivedBytes = 0;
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

  /**
   * It asks for fragments only after a response was too large for one message. etcd measures a fragment again for each event that it
   * adds, so fragments of small events cost it minutes.
   */
  async *changes(startRevision: number): AsyncGenerator<RevisionSlice, void> {
    let from = startRevision;
    try {
      for await (const slice of this.watch(from, false)) {
        from = slice.revision + 1;
        yield slice;
      }
    } catch (error) {
      if (!hasCode(error, "too-large")) {
        throw error;
      }
      yield* this.watch(from, true);
    }
  }

  snapshot(): AsyncGenerator<{ readonly header: { readonly revision: number }; readonly blob: Uint8Array }, void> {
    return readStream(this.connection, Upkeep.snapshot, {}, this.streamOptions(SILENCE_MS));
  }

  private async *watch(startRevision: number, fragment: boolean): AsyncGenerator<RevisionSlice, void> {
    const { endpoint } = this;
    // Only what follows it tells whether a slice is the last of its revision.
    let held: { readonly revision: number; readonly events: Uint8Array[]; readonly leases: bigint[] } | undefined;
    for await (const response of this.responses({ key: FIRST_KEY, rangeEnd: FIRST_KEY, startRevision, fragment })) {
      if (response.compactRevision > 0) {
        throw new Compacted(Math.max(response.compactRevision, startRevision + 1));
      }
      if (response.canceled) {
        const code = codeOfText(response.cancelReason) ?? "unavailable";
        throw new StoreError(`${endpoint} ended the watch: ${response.cancelReason}`, { code, endpoint });
      }
      for (const event of response.events) {
        const { modRevision, lease } = decode(EventHead, event).kv;
        if (held !== undefined && (held.revision !== modRevision || event === response.events[0])) {
          yield { ...held, isLast: held.revision !== modRevision };
          held = undefined;
        }
        held ??= { revision: modRevision, events: [], leases: [] };
        held.events.push(event);
        if (lease !== 0n) {
          held.leases.push(lease);
        }
      }
      if (held !== undefined && response.endsRevision) {
        yield { ...held, isLast: true };
        held = undefined;
      }
    }
  }

  /** The responses of a watch in slices, since etcd puts up to 1,000 revisions into one. */
  private async *responses(create: Init<typeof WATCH.request>["create"]): AsyncGenerator<WatchSlice, void> {
    const { connection } = this;
    const slicer = new ResponseSlicer();
    const options = { ...this.streamOptions(Number.POSITIVE_INFINITY), isRaw: true };
    let [hasEvents, isFragment] = [false, false];
    for await (const bytes of readUndecoded(connection, WATCH, { create }, options)) {
      for (const slice of slicer.push(bytes)) {
        const response = connection.decode(WATCH, slice.bytes);
        hasEvents ||= response.events.length > 0;
        isFragment ||= response.fragment;
        yield { ...response, endsRevision: slice.isLast && hasEvents && !isFragment };
        if (slice.isLast) {
          [hasEvents, isFragment] = [false, false];
        }
      }
    }
  }

  private get connection(): Connection {
    return this.caller.servers.connectionTo(this.endpoint);
  }

  /** A stream follows a read, which has renewed the token. */
  private streamOptions(silenceMs: number): StreamOptions {
    const metadata = [...(this.caller.login?.token.value ?? []), ...NEEDS_LEADER];
    const onProgress = (bytes: number): void => {
      this.receivedBytes += bytes;
    };
    return { silenceMs, signal: this.signal, metadata, onProgress };
  }
}

function positionOf({ header }: { readonly header: { readonly clusterId: bigint; readonly revision: number } }): Position {
  return { clusterId: header.clusterId.toString(16).padStart(16, "0"), revision: header.revision };
}
