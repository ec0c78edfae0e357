/**
 * The watches of one client. They share one stream, which moves to the next server when its own dies, freezes or loses its quorum.
 * A watch must never fall silent: it goes on, or it throws.
 */
import { onAbort } from "../../grpc/abort.ts";
import { EMPTY_METADATA, type Metadata } from "../../grpc/terms/metadata.ts";
import { hasServerCode } from "../calls/call-error.ts";
import type { Caller } from "../calls/caller.ts";
import { withDenial } from "../calls/denial.ts";
import type { Repeat } from "../calls/watch-starts.ts";
import { hasCode, isPassing } from "../checks.ts";
import { StoreError } from "../error.ts";
import { mayPass, Patience } from "../outlast.ts";
import { runtime } from "../runtime.ts";
import { type Bounds, backOff, type Expiry, expiryIn, isPast, keepAlive, linkedTo, NEVER, timedOut, waitFor, within } from "../waiting.ts";
import { KV, Watch, type WatchCreateRequest, type WatchResponse } from "../wire/etcd.ts";
import { FIRST_KEY } from "../wire/keys.ts";
import { ClusterChanged, LastPut } from "./other-cluster.ts";
import { WatchStream } from "./watch-stream.ts";
import { Watcher } from "./watcher.ts";

export type FollowOptions = {
  readonly signal?: AbortSignal | undefined;
  /** The wait for changes does not keep the process alive. */
  readonly isBackground?: boolean;
  /** Yields a very long response in parts, which may end within a revision. All but the last are marked as `fragment`. */
  readonly inParts?: boolean;
  /** See `Watcher.isResumed`. */
  readonly isResumed?: boolean;
  /** See `Watcher.heardOf`. Default: the revision before the start. */
  readonly heardOf?: number;
  /** The cluster that the start was read from. Default: the first that takes the watch. */
  readonly clusterId?: bigint | undefined;
  /** Whether to yield a report of progress, which has no events. `isForAll`: it answers `askProgress`, not the server's timer. */
  readonly wantsProgress?: (isForAll: boolean) => boolean;
  /** Told how far the changes have arrived, which may be ahead of those that were yielded. */
  readonly onProgress?: (revision: number) => void;
  /** Told when the stream passes a check after `silenceMs` without one. The changes of that time may still be on their way. */
  readonly onGap?: () => void;
  /** A revision that the reader knows the store to have reached, perhaps from a read. A store below it went back. */
  readonly reached?: () => number;
};
/** Responses with events, in order, each event once. */
type Responses = AsyncGenerator<WatchResponse, never>;

const GRACE_MS_MAX = 300_000;
const ALWAYS: Expiry = { steady: NEVER, wall: NEVER };

export class Watches {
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
  /** `silenceMs` after the last time at which the server of the stream was known to have all. */
  private currentUntil = ALWAYS;
  /** As `currentUntil`, but the loss of a stream does not end it. */
  private checkedUntil = ALWAYS;
  /** Streams in a row that failed before their second check. */
  private failures = 0;
  /** Added to the wait for a probe. It grows while streams fall silent without any event. */
  private graceMs = 0;
  /** That of the newest stream. */
  private token: Metadata = EMPTY_METADATA;
  private readonly patience: Patience;

  /** `warn` is told of a refusal that the watches wait out, unless `onOutage` is set. */
  constructor(caller: Caller, closing: AbortSignal, warn?: (error: unknown) => void) {
    this.caller = caller;
    this.closing = closing;
    this.patience = new Patience({ warn: (error) => this.onOutage === undefined && warn?.(error) }, "the stream of watches");
  }

  /** True from the loss of a stream, or after `silenceMs` without a check that passed, until one passes. */
  get isInterrupted(): boolean {
    return isPast(this.currentUntil);
  }

  /** Watches from `startRevision`, or from now if that is 0. Throws if no server answers at the start, and waits for them later on. */
  follow(request: WatchCreateRequest, options: FollowOptions = {}): Responses {
    return this.prepare(request, options)(options);
  }

  /** As `follow` in two steps: "now" is the time of this call, and the server gets its watcher when the result is iterated. `repeat` gets the first read. */
  prepare(request: WatchCreateRequest, { signal }: FollowOptions, repeat?: Repeat): (options: FollowOptions) => Responses {
    // A linearizable read, because the server of the stream may lag behind.
    const count = { key: request.key?.length ? request.key : FIRST_KEY, countOnly: true };
    const now = this.caller.watchStarts.find((bounds) => this.caller.read(KV.range, count, bounds), signal, repeat);
    const from = this.acrossMoves.bind(this);
    return async function* (options) {
      const revision = await keepAlive(within(now, { endsAt: NEVER, signal: options.signal }, "the start of a watch"));
      return yield* from({ ...request, startRevision: request.startRevision || revision + 1 }, { ...options, heardOf: revision });
    };
  }

  /** Watches from a known revision, and waits for servers as long as it takes. Throws `compacted` if it meets another cluster. */
  async *from(request: WatchCreateRequest & { readonly startRevision: number }, options: FollowOptions): Responses {
    const watcher = new Watcher(request, options.isResumed === true, options.heardOf);
    watcher.clusterId = options.clusterId ?? 0n;
    watcher.inParts = options.inParts === true;
    watcher.wantsProgress = options.wantsProgress;
    watcher.onProgress = options.onProgress;
    watcher.onGap = options.onGap;
    watcher.reached = options.reached;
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

  /** As `from`, for a reader that cannot read again. It goes on in another cluster, unless that shows another history. */
  private async *acrossMoves(request: WatchCreateRequest & { readonly startRevision: number }, given: FollowOptions): Responses {
    const lastPut = new LastPut();
    for (let { startRevision } = request, options = given; ;) {
      try {
        for await (const response of this.from({ ...request, startRevision }, options)) {
          lastPut.take(response.events);
          yield response;
        }
      } catch (error) {
        if (
          !(error instanceof ClusterChanged) ||
          (await lastPut.isMissing(this.caller, error.position.next - 1, { signal: given.signal }))
        ) {
          throw error;
        }
        startRevision = error.position.next;
        options = { ...options, ...error.position, isResumed: true };
      }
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
    this.currentUntil = expiryIn(this.caller.settings.silenceMs);
    this.checkedUntil = this.currentUntil;
    while (this.watchers.size > 0) {
      try {
        await this.serve(await this.open().catch((error: unknown) => this.onNoServer(error)));
      } catch (error) {
        this.currentUntil = expiryIn(0);
        for (const watcher of this.watchers) {
          watcher.isResumed = true;
          if (!this.patience.waitsOut(error)) {
            this.onRefused(watcher, error);
          }
        }
        await backOff(this.failures++, { endsAt: NEVER, signal: this.closing });
      }
    }
    this.isRunning = false;
    this.currentUntil = ALWAYS;
    this.hasToldOutage = false;
  }

  private onNoServer(error: unknown): never {
    if (error instanceof StoreError && mayPass(error) && !this.hasToldOutage && this.watchers.size > 0) {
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
      const { silenceMs } = this.caller.settings;
      // After a loss the first check is due at once, but a new stream has all of its time.
      const keptUntil = runtime.steadyMs() + silenceMs;
      for (let dueAt = this.currentUntil.steady - silenceMs / 2, isFirst = true; ; isFirst = false) {
        await waitFor({ endsAt: dueAt, signal: stream.ended });
        stream.ended.throwIfAborted();
        this.failures = isFirst ? this.failures : 0;
        if (this.watchers.size === 0 || !stream.isUsable) {
          return;
        }
        dueAt = runtime.steadyMs() + silenceMs / 2;
        await this.check(stream, Math.max(dueAt, keptUntil));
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

  /**
   * The stream must show the revision of a linearizable read. The read alone proves nothing, because a proxy may give it to another server.
   * A stream that is still busy with earlier events is kept.
   */
  private async check(stream: WatchStream, endsAt: number): Promise<void> {
    const currentUntil = expiryIn(this.caller.settings.silenceMs);
    const bounds = { endsAt, signal: stream.ended };
    const { inflow } = stream;
    const [watcher] = this.watchers;
    const key = watcher?.request.key?.length ? watcher.request.key : FIRST_KEY; // one that this user may read
    try {
      let shown = stream.probe(key);
      const revision = await this.readRevision(stream.endpoint, key, bounds);
      for (let round = 0; (await this.answerTo(shown, bounds)) < revision; round++) {
        await backOff(round, bounds);
        if (runtime.steadyMs() >= bounds.endsAt) {
          throw timedOut("the watch stream");
        }
        shown = stream.probe(key);
      }
      if (isPast(this.checkedUntil)) {
        for (const { onGap } of this.watchers) {
          onGap?.();
        }
      }
      this.currentUntil = currentUntil;
      this.checkedUntil = currentUntil;
    } catch (error) {
      if (stream.inflow === inflow) {
        throw error;
      }
    }
    this.graceMs = stream.inflow > 0 ? 0 : this.graceMs;
    stream.askProgress();
  }

  /** A stream is silent while its server measures a very long response. Each new stream begins that work anew, so it gets more time. */
  private async answerTo(probe: Promise<number>, bounds: Bounds): Promise<number> {
    try {
      return await within(probe, { ...bounds, endsAt: bounds.endsAt + this.graceMs }, "the watch stream");
    } catch (error) {
      if (hasCode(error, "timeout") && this.watchers.values().some(({ inParts }) => inParts)) {
        this.graceMs = Math.min(2 * this.graceMs + this.caller.settings.silenceMs, GRACE_MS_MAX);
      }
      throw error;
    }
  }

  /** 0 if the store does not tell it. Fails the watchers that have seen a higher one, since the server would send them nothing. */
  private async readRevision(endpoint: string, key: Uint8Array, bounds: Bounds): Promise<number> {
    const before = Array.from(this.watchers, (watcher) => ({ watcher, heardOf: Math.max(watcher.heardOf, watcher.reached?.() ?? 0) }));
    try {
      const { revision } = (await this.caller.at(endpoint, KV.range, { key, countOnly: true }, { ...bounds, isBackground: true })).header;
      for (const { watcher, heardOf } of before.filter(({ heardOf }) => heardOf > revision)) {
        const message = `the store went back from revision ${heardOf} to ${revision}: it was wiped or restored from a backup`;
        this.fail(watcher, new StoreError(message, { code: "compacted", endpoint }));
      }
      return revision;
    } catch (error) {
      if (isPassing(error)) {
        throw error;
      }
      return 0;
    }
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
    this.patience.reset();
    this.silentSince.delete(watcher);
    watcher.isResumed = true;
    watcher.wasRefused = false;
  }

  /** A stream keeps the token that it was opened with. If it or a watcher is refused, one new stream with a new token is worth a try. */
  private onRefused(watcher: Watcher, error: unknown): void {
    const { login } = this.caller;
    // The new token can expire too, while its stream waits at a frozen server.
    const isWorthTry =
      !watcher.wasRefused || (login?.hasPassword === true && hasServerCode(error, "invalid-auth-token", "auth-revision-old"));
    if (login !== undefined && isWorthTry && hasCode(error, "unauthenticated", "permission-denied")) {
      watcher.wasRefused = true;
      login.token.forget(this.token);
      this.stream?.end(new StoreError("the token of the stream has expired", { code: "unavailable" }, error));
    } else {
      this.fail(watcher, withDenial(error, this.caller.proofs, Watch.watch.path, watcher.request));
    }
  }
}
