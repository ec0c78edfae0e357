/**
 * The watches of one client. They share one stream, which moves to the next server when its own dies, freezes or loses its quorum.
 * A watch must never fall silent: it goes on, or it throws.
 */
import { onAbort } from "../../grpc/abort.js";
import { EMPTY_METADATA, type Metadata } from "../../grpc/terms/metadata.js";
import type { Caller } from "../calls/caller.js";
import { withDenial } from "../calls/denial.js";
import { hasCode, isPassing } from "../checks.js";
import { StoreError } from "../error.js";
import { runtime } from "../runtime.js";
import { backOff, insist, keepAlive, linkedTo, NEVER, waitFor, within } from "../waiting.js";
import { EVENT_TYPE, KV, Watch, type WatchCreateRequest, type WatchResponse } from "../wire/etcd.js";
import { FIRST_KEY } from "../wire/keys.js";
import { WatchStream } from "./watch-stream.js";
import { Watcher } from "./watcher.js";

export type FollowOptions = {
  readonly signal?: AbortSignal | undefined;
  /** The wait for changes does not keep the process alive. */
  readonly isBackground?: boolean;
  /** See `Watcher.isResumed`. */
  readonly isResumed?: boolean;
  /** See `Watcher.heardOf`. Default: the revision before the start. */
  readonly heardOf?: number;
  /** Whether to yield a report of progress, which has no events. `isForAll`: it answers `askProgress`, not the server's timer. */
  readonly wantsProgress?: (isForAll: boolean) => boolean;
};
/** Responses with events, in order, each event once. */
type Responses = AsyncGenerator<WatchResponse, never>;

export class Watches {
  /** True from the loss of a stream until a server has taken the watches again. */
  isInterrupted = false;
  /** Told once when no server takes the watches, and without an error when one has taken them again. */
  onOutage: ((error?: StoreError) => void) | undefined;
  private hasToldOutage = false;
  private readonly caller: Caller;
  private readonly closing: AbortSignal;
  private readonly watchers = new Set<Watcher>();
  /** The watchers whose stream broke, with the time when it was last heard. */
  private readonly silentSince = new WeakMap<Watcher, number>();
  private stream: WatchStream | undefined;
  private isRunning = false;
  /** Streams in a row that failed before their first check. */
  private failures = 0;
  /** That of the newest stream. */
  private token: Metadata = EMPTY_METADATA;

  constructor(caller: Caller, closing: AbortSignal) {
    this.caller = caller;
    this.closing = closing;
  }

  /** Watches from `startRevision`, or from now if that is 0. Throws if no server answers at the start, and waits for them later on. */
  follow(request: WatchCreateRequest, options: FollowOptions = {}): Responses {
    return this.prepare(request, options)(options);
  }

  /** As `follow` in two steps: "now" is the time of this call, and the server gets its watcher when the result is iterated. */
  prepare(request: WatchCreateRequest, { signal }: FollowOptions): (options: FollowOptions) => Responses {
    // A linearizable read, because the server of the stream may lag behind.
    const now = this.caller.read(KV.range, { key: request.key?.length ? request.key : FIRST_KEY, countOnly: true }, { signal });
    this.caller.holdWritesFor(now);
    const from = this.from.bind(this);
    return async function* (options) {
      const { header } = await within(now, { endsAt: NEVER, signal: options.signal }, "the start of a watch");
      return yield* from(
        { ...request, startRevision: request.startRevision || header.revision + 1 },
        { ...options, heardOf: header.revision },
      );
    };
  }

  /** Watches from a known revision, and waits for servers as long as it takes. */
  async *from(request: WatchCreateRequest & { readonly startRevision: number }, options: FollowOptions): Responses {
    const watcher = new Watcher(request, options.isResumed === true, options.heardOf);
    watcher.wantsProgress = options.wantsProgress;
    const stop = linkedTo(options.signal, this.closing);
    onAbort(stop.signal, () => this.fail(watcher, stop.signal.reason));
    try {
      for (;;) {
        this.add(watcher); // again each time: a watcher that was full has left its server
        for (const response of await (options.isBackground === true ? watcher.take() : keepAlive(watcher.take()))) {
          stop.signal.throwIfAborted();
          yield response;
        }
      }
    } finally {
      stop.abort(null);
    }
  }

  /** Asks now, and not only with the next check of the stream. */
  askProgress(): void {
    this.stream?.askProgress();
  }

  /** Resolves when a key that existed at `revision` is deleted. Works in the background. */
  async untilDeleted(key: Uint8Array, revision: number, signal: AbortSignal): Promise<void> {
    const options = { signal, isBackground: true };
    for (let seenAt = revision; ; ) {
      try {
        for await (const { events } of this.from({ key, startRevision: seenAt + 1 }, options)) {
          if (events.some(({ type }) => type === EVENT_TYPE.delete)) {
            return;
          }
        }
      } catch (error) {
        if (!hasCode(error, "compacted")) {
          throw error;
        }
      }
      const { kvs, header } = await insist(() => this.caller.read(KV.range, { key, keysOnly: true }, options), { endsAt: NEVER, signal });
      if (kvs[0] === undefined || kvs[0].createRevision > revision) {
        return;
      }
      seenAt = header.revision;
    }
  }

  private add(watcher: Watcher): void {
    if (watcher.failure === undefined) {
      this.watchers.add(watcher);
      this.stream?.add(watcher);
      if (!this.isRunning) {
        void this.run();
      }
    }
  }

  private fail(watcher: Watcher, error: unknown): void {
    this.watchers.delete(watcher);
    this.stream?.remove(watcher);
    watcher.fail(error);
  }

  /** Keeps a stream open for as long as there are watchers. Never rejects. */
  private async run(): Promise<void> {
    this.isRunning = true;
    while (this.watchers.size > 0) {
      try {
        await this.serve(await this.open().catch((error: unknown) => this.onNoServer(error)));
      } catch (error) {
        this.isInterrupted = true;
        for (const watcher of this.watchers) {
          watcher.isResumed = true;
          if (!isPassing(error) && !hasCode(error, "internal")) {
            this.onRefused(watcher, error); // proxies reset streams, which reads as `internal`
          }
        }
        await backOff(this.failures++, { endsAt: NEVER, signal: this.closing });
      }
    }
    this.isRunning = false;
    this.isInterrupted = false;
    this.hasToldOutage = false;
  }

  private onNoServer(error: unknown): never {
    if (error instanceof StoreError && isPassing(error) && !this.hasToldOutage && this.watchers.size > 0) {
      this.hasToldOutage = true;
      this.onOutage?.(error);
    }
    throw error;
  }

  private async open(): Promise<WatchStream> {
    const { login, servers, settings } = this.caller;
    const bounds = { endsAt: runtime.steadyMs() + Math.min(settings.timeoutMs, settings.silenceMs), signal: this.closing };
    const token = (await login?.token.get(bounds)) ?? EMPTY_METADATA;
    this.token = token;
    const events = {
      onCreated: (watcher: Watcher) => this.onCreated(watcher),
      onCanceled: (watcher: Watcher, error: StoreError) => this.onRefused(watcher, error),
    };
    return await servers.ask("read", (connection, share) => new WatchStream(connection, events).open(token, share), bounds);
  }

  /** Resolves when a check finds no watchers or a retired connection. Rejects when the stream breaks. */
  private async serve(stream: WatchStream): Promise<void> {
    this.stream = stream;
    try {
      for (const watcher of this.watchers) {
        stream.add(watcher);
      }
      for (;;) {
        await waitFor({ endsAt: runtime.steadyMs() + this.caller.settings.silenceMs / 2, signal: stream.ended });
        stream.ended.throwIfAborted();
        this.failures = 0;
        if (this.watchers.size === 0 || !stream.isUsable) {
          return;
        }
        await this.check(stream);
      }
    } catch (error) {
      this.caller.servers.avoid(stream.endpoint);
      for (const watcher of this.watchers) {
        this.silentSince.set(watcher, this.silentSince.get(watcher) ?? stream.heardAt);
      }
      throw error;
    } finally {
      this.stream = undefined;
      stream.end();
    }
  }

  /** A linearizable read shows more than a PING: that the server has a quorum, and applies what is decided. */
  private async check(stream: WatchStream): Promise<void> {
    const askedAt = runtime.steadyMs();
    const options = { timeoutMs: this.caller.settings.silenceMs / 2, signal: stream.ended, isBackground: true };
    const before = Array.from(this.watchers, (watcher) => ({ watcher, heardOf: watcher.heardOf }));
    const watched = before[0]?.watcher.request.key; // a key that this user may read
    try {
      const { revision } = (
        await this.caller.at(stream.endpoint, KV.range, { key: watched?.length ? watched : FIRST_KEY, countOnly: true }, options)
      ).header;
      // The server would take these for watches of the future, and send them nothing.
      for (const { watcher, heardOf } of before.filter(({ heardOf }) => heardOf > revision)) {
        const message = `the store went back from revision ${heardOf} to ${revision}: it was wiped or restored from a backup`;
        this.fail(watcher, new StoreError(message, { code: "compacted", endpoint: stream.endpoint }));
      }
    } catch (error) {
      if (isPassing(error) && stream.heardAt < askedAt) {
        throw error;
      }
    }
    stream.askProgress();
  }

  private onCreated(watcher: Watcher): void {
    const since = this.silentSince.get(watcher);
    if (since !== undefined && this.stream !== undefined) {
      const { endpoint } = this.stream;
      this.caller.settings.observe?.({ kind: "watch-resumed", endpoint, after: watcher.next - 1, silentForMs: runtime.steadyMs() - since });
    }
    if (this.hasToldOutage) {
      this.hasToldOutage = false;
      this.onOutage?.();
    }
    this.silentSince.delete(watcher);
    this.isInterrupted = false;
    watcher.isResumed = true;
    watcher.wasRefused = false;
  }

  /** A stream keeps the token that it was opened with. If it or a watcher is refused, one new stream with a new token is worth a try. */
  private onRefused(watcher: Watcher, error: unknown): void {
    const { login } = this.caller;
    if (login !== undefined && !watcher.wasRefused && hasCode(error, "unauthenticated", "permission-denied")) {
      watcher.wasRefused = true;
      login.token.forget(this.token);
      this.stream?.end(new StoreError("the token of the stream has expired", { code: "unavailable" }, error));
    } else {
      this.fail(watcher, withDenial(error, this.caller.proofs, Watch.watch.path, watcher.request));
    }
  }
}
