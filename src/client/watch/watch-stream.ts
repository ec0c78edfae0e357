/** One Watch call at one server, which carries all watches of a client. It must never move a watcher past a change that it did not get. */
import type { Metadata } from "../../grpc/terms/metadata.ts";
import { codeOfText, fromCallStatus, isProofRefused } from "../calls/call-error.ts";
import type { Connection, OpenStream } from "../calls/connection.ts";
import { isOtherCluster } from "../calls/own-cluster.ts";
import { NEEDS_LEADER } from "../calls/session.ts";
import { hasCode } from "../checks.ts";
import { StoreError } from "../error.ts";
import { runtime } from "../runtime.ts";
import type { Bounds } from "../waiting.ts";
import { longWatch, Maintenance, Watch, type WatchRequest } from "../wire/etcd.ts";
import { ClusterChanged } from "./other-cluster.ts";
import type { Arrived, Watcher } from "./watcher.ts";

/** The id in a response that speaks for all watchers. */
const ALL_WATCHERS = -1;
/** The events of a longer response stay encoded until they are read. As objects, each takes about 400 bytes of the heap. */
const DECODED_BYTES_MAX = 4 * 1024 * 1024;

/** A watcher at this server. The server's answer to its creation fills in the rest. */
type Registration = { readonly watcher: Watcher; id?: number; createdAt?: number };

/** A stream's messages to its owner. */
export type StreamEvents = {
  readonly onCreated: (watcher: Watcher) => void;
  /** The server refused or ended the watcher. */
  readonly onCanceled: (watcher: Watcher, error: StoreError) => void;
};

/**
 * Whether this version of etcd has two fixes. Earlier ones may answer a progress request before events that it covers (etcd#15220), and
 * skip a deletion at the revision of a compaction (etcd#18089).
 */
export function hasSoundWatches(version: string): boolean {
  const [major = 0, minor = 0, patch = 0] = version.split(".").map((part) => Number.parseInt(part, 10));
  return major > 3 || (major === 3 && (minor > 5 || (minor === 5 && patch >= 16) || (minor === 4 && patch >= 34)));
}

export class WatchStream {
  readonly endpoint: string;
  /** The `steadyMs` of the last response. */
  heardAt = runtime.steadyMs();
  private readonly connection: Connection;
  private readonly events: StreamEvents;
  private readonly controller = new AbortController();
  private call: OpenStream | undefined;
  private isSound = false;
  private eventBytes = 0;
  private readonly registrations = new Map<Watcher, Registration>();
  private readonly byId = new Map<number, Registration>();
  /** The server answers creations in this order. */
  private readonly unanswered: Array<(response: Arrived) => void> = [];

  constructor(connection: Connection, events: StreamEvents) {
    this.endpoint = connection.endpoint;
    this.connection = connection;
    this.events = events;
  }

  /** Aborts with the reason when the stream is over. */
  get ended(): AbortSignal {
    return this.controller.signal;
  }

  /** Changes while events arrive, also within one long message. */
  get inflow(): number {
    return this.eventBytes + (this.call?.stream.partialBytes ?? 0);
  }

  /** False after the server's GOAWAY. */
  get isUsable(): boolean {
    return this.call?.channel.usable === true;
  }

  /** Asks for the server's version, which also shows that it is alive, and opens the call. */
  async open(token: Metadata, bounds: Bounds): Promise<this> {
    const { connection } = this;
    const metadata = [...token, ...NEEDS_LEADER];
    try {
      const { version } = await connection.unary(Maintenance.status, Maintenance.status.encode({}), bounds, metadata);
      this.isSound = hasSoundWatches(version);
    } catch (error) {
      if (isProofRefused(error) || !hasCode(error, "permission-denied", "unauthenticated", "unsupported", "internal")) {
        throw error;
      }
    }
    this.call = await connection.open(
      Watch.watch.path,
      { onMessage: (message) => this.onMessage(message), onEnd: (end) => this.end(fromCallStatus(end, this.endpoint)) },
      bounds,
      metadata,
    );
    return this;
  }

  /** Creates the watcher at the server, unless it is there or has no room for events. */
  add(watcher: Watcher): void {
    if (this.registrations.has(watcher) || watcher.isFull) {
      return;
    }
    const registration = { watcher };
    this.registrations.set(watcher, registration);
    this.unanswered.push((response) => this.onCreated(registration, response));
    // One revision earlier, an old etcd reports a compaction at `next` instead of skipping its deletions.
    const startRevision = watcher.isResumed && !this.isSound ? Math.max(1, watcher.next - 1) : watcher.next;
    this.send({ createRequest: { ...watcher.request, startRevision, progressNotify: true } });
  }

  remove(watcher: Watcher): void {
    const id = this.registrations.get(watcher)?.id;
    this.registrations.delete(watcher);
    if (id !== undefined) {
      this.byId.delete(id);
      this.send({ cancelRequest: { watchId: id } });
    }
  }

  /**
   * The revision of the server behind this stream; it stays pending if that is silent. It creates a watcher of `key` and drops it, because
   * every server answers that. One may leave `askProgress` unanswered, as it does while a watcher waits for a future revision.
   */
  probe(key: Uint8Array): Promise<number> {
    return new Promise((resolve) => {
      this.unanswered.push((response) => {
        this.onCreated(undefined, response);
        resolve(response.header.revision);
      });
      this.send({ createRequest: { key } });
    });
  }

  /** Asks how far the server has come, if its answer can be trusted. */
  askProgress(): void {
    if (this.isSound) {
      this.send({ progressRequest: {} });
    }
  }

  /** No watcher hears of this stream afterwards. */
  end(reason?: unknown): void {
    this.controller.abort(reason);
    this.call?.stream.cancel();
  }

  private send(request: WatchRequest): void {
    this.call?.stream.send(Watch.watch.encode(request));
  }

  private onMessage(message: Uint8Array): void {
    try {
      const method = message.length > DECODED_BYTES_MAX ? longWatch : Watch.watch;
      this.onResponse(this.connection.decode<Arrived>(method, message), message.length);
    } catch (error) {
      this.end(error);
    }
  }

  private onResponse(response: Arrived, bytes: number): void {
    this.heardAt = runtime.steadyMs();
    const hasEvents = response.events[Symbol.iterator]().next().done !== true;
    this.eventBytes += hasEvents ? bytes : 0;
    if (response.created) {
      return this.unanswered.shift()?.(response);
    }
    if (response.watchId === ALL_WATCHERS && !response.canceled) {
      return this.onProgress(response);
    }
    const watcher = this.byId.get(response.watchId)?.watcher;
    if (watcher === undefined) {
      return; // the response crossed our cancellation
    }
    if (response.canceled || response.compactRevision > 0) {
      this.onCanceled(watcher, response);
    } else if (!hasEvents) {
      watcher.progress(response.header.revision);
      watcher.report(response, false);
    } else {
      watcher.deliver(response, bytes);
      if (watcher.isFull) {
        this.remove(watcher);
      }
    }
  }

  private onCreated(registration: Registration | undefined, response: Arrived): void {
    const { watchId, canceled, header } = response;
    if (registration === undefined || this.registrations.get(registration.watcher) !== registration) {
      if (!canceled) {
        this.send({ cancelRequest: { watchId } });
      }
    } else if (canceled) {
      this.onCanceled(registration.watcher, response);
    } else if (isOtherCluster(registration.watcher.clusterId, header)) {
      const { watcher } = registration;
      registration.id = watchId;
      this.remove(watcher);
      this.events.onCanceled(watcher, new ClusterChanged(this.endpoint, header.clusterId, watcher));
    } else {
      registration.id = watchId;
      registration.createdAt = header.revision;
      this.byId.set(watchId, registration);
      const { watcher } = registration;
      watcher.clusterId ||= header.clusterId;
      const maySkip = !this.isSound && !watcher.isResumed && header.revision >= watcher.next;
      this.events.onCreated(watcher);
      if (maySkip) {
        // The store has reached `next` already, and may be compacted at it. The watcher counts as resumed now.
        this.remove(watcher);
        this.add(watcher);
      }
    }
  }

  private onProgress(response: Arrived): void {
    const { revision } = response.header;
    for (const { watcher, createdAt = revision } of this.byId.values()) {
      watcher.report(response, true);
      // A creation can overtake a progress response at etcd. Only a higher revision proves that the response came later.
      if (revision > createdAt) {
        watcher.progress(revision);
      }
    }
  }

  private onCanceled(watcher: Watcher, response: Arrived): void {
    const { compactRevision, cancelReason } = response;
    const { endpoint } = this;
    const [code, message] =
      compactRevision > 0
        ? (["compacted", `the watch needs revision ${watcher.next}, but the store was compacted at ${compactRevision}`] as const)
        : ([codeOfText(cancelReason) ?? "refused", `${endpoint} ended the watch: ${cancelReason}`] as const);
    this.remove(watcher);
    this.events.onCanceled(watcher, new StoreError(message, { code, endpoint }, response));
  }
}
