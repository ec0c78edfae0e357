/**
 * Makes the calls of one client: bounds them, queues them, logs in, fails over and reports them. It knows methods but not their meaning.
 * It must never apply a write twice.
 */
import { parseAddress } from "../../base/address.ts";
import { EMPTY_METADATA, type Metadata } from "../../grpc/terms/metadata.ts";
import type { RequestOptions } from "../api.ts";
import { invalid, isPassing } from "../checks.ts";
import { StoreError } from "../error.ts";
import { runtime } from "../runtime.ts";
import { type Bounds, keepAlive, NEVER } from "../waiting.ts";
import { Cluster } from "../wire/etcd.ts";
import type { Method } from "../wire/protobuf.ts";
import { type Proofs, withDenial } from "./denial.ts";
import { Login } from "./login.ts";
import type { WriteAttempt } from "./numbered-write.ts";
import { withSize } from "./oversize.ts";
import { OwnCluster } from "./own-cluster.ts";
import { type RequestKind, Servers, type Steps } from "./servers.ts";
import { SessionWriter } from "./session.ts";
import { type CallerOptions, checkMs, dialled, type Settings, settingsOf } from "./settings.ts";
import { StartWait } from "./start-wait.ts";
import { Turnstile } from "./turnstile.ts";
import { WatchStarts } from "./watch-starts.ts";

/** The public options of a request, and more for requests that the client makes by itself. */
export type CallOptions = RequestOptions & {
  /** A deadline that several calls share, in place of `timeoutMs`; see `boundsOf`. */
  readonly endsAt?: number;
  /** The call does not keep the process alive, and does not queue behind the user's requests. */
  readonly isBackground?: boolean;
  /** A larger answer fails with `too-large` as soon as it begins. */
  readonly responseBytesMax?: number | undefined;
};

/** `recover` may make further requests after a failure. With the options that it gets, they share the call's deadline and turn. */
type Recovery<O> = CallOptions & { readonly recover?: (error: unknown, rest: Bounds & CallOptions) => Promise<O> };
/** `amend` gives the request anew before each attempt, for one that gets old while it waits or fails over. */
type WriteOptions<I, O> = Recovery<O> & { readonly amend?: (bounds: Bounds) => Promise<I> };

/** How a call finds its server: by failover, in a session, or at one address. */
type Route = RequestKind | "session" | { readonly endpoint: string };

/** The longest time that `close` waits for the store. Milliseconds. */
export const CLOSE_MS = 1000;
/** Enough to fill a server's batches, and well below the 5,000 at which etcd refuses. */
const IN_FLIGHT_MAX = 1024;
const DISCOVER_EVERY_MS = 30_000;
/** After no answer, or one from a server that has just started and lacks the addresses of some members. */
const DISCOVER_SOON_MS = 1000;

/** Checks the options and starts their clock. Without `timeoutMs` there is no common deadline: each call gets the client's timeout. */
export function boundsOf(options: CallOptions): Bounds {
  if (typeof options !== "object" || options === null || "aborted" in options) {
    throw invalid("options", options, "an object such as { signal } or { ttlSeconds }");
  }
  const { endsAt, timeoutMs, signal } = options;
  if (signal !== undefined && typeof signal?.throwIfAborted !== "function") {
    throw invalid("signal", signal, "an AbortSignal");
  }
  return { endsAt: endsAt ?? (timeoutMs === undefined ? NEVER : runtime.steadyMs() + checkMs("timeoutMs", timeoutMs)), signal };
}

/** Calls reject with a `StoreError`, or with the reason of their signal. */
export class Caller {
  readonly settings: Settings;
  readonly servers: Servers;
  readonly login: Login | undefined;
  readonly proofs: Proofs;
  readonly startWait: StartWait;
  readonly sessions: SessionWriter;
  readonly watchStarts = new WatchStarts();
  /** The client addresses of the members, as `learnMembers` last heard them. */
  members: readonly string[] = [];
  private readonly discovers: boolean;
  private readonly turnstile = new Turnstile(IN_FLIGHT_MAX);
  /** The calls of `write` that are under way. */
  private readonly writes = new Set<Promise<unknown>>();
  private discoverAt = 0;

  /** Throws a `StoreError` if an endpoint or option is wrong. Connects with the first call. */
  constructor(endpoints: string | readonly string[], options: CallerOptions = {}) {
    this.settings = settingsOf(endpoints, options);
    this.servers = new Servers(this.settings, options.follows && new OwnCluster(options.follows.clusterId));
    this.startWait = new StartWait(options);
    this.login = options.login === undefined ? undefined : new Login(this.servers, options.login);
    this.sessions = new SessionWriter(this.servers, this.login);
    this.proofs = { user: options.login?.user, security: this.settings.security };
    this.discovers = options.discover === true || options.follows !== undefined;
  }

  /** The server that the next call asks first. */
  get endpoint(): string {
    return this.servers.endpoint;
  }

  /** All servers, as they are dialled. */
  get endpoints(): readonly string[] {
    return this.servers.endpoints;
  }

  /** Whether writes go in a session now, which only Synod gives. */
  get hasSession(): boolean {
    return this.sessions.isOpen;
  }

  /** A call that changes no data. Any server may be asked, any number of times. */
  read<I, O>(method: Method<I, O>, request: I, options: Recovery<O> = {}): Promise<O> {
    return this.call("read", method, request, options);
  }

  /** A write that Synod applies once however often it is sent. etcd has no sessions, so there it is `writeOnce`. */
  write<I, O>(method: Method<I, O>, request: I, options: WriteOptions<I, O> = {}): Promise<O> {
    const result = this.call("session", method, request, options);
    this.writes.add(result);
    const drop = (): boolean => this.writes.delete(result);
    result.then(drop, drop);
    return result;
  }

  /** Resolves once no `write` that was called so far can be applied any more. If one is in doubt, that takes the given write. */
  async shutOut<I, O>(method: Method<I, O>, request: I, options: CallOptions): Promise<void> {
    const earlier = Promise.allSettled(this.writes);
    await this.schedule((bounds) => this.sessions.outlast(earlier, bounds), boundsOf(options), options.isBackground === true);
    await this.sessions.shutOut(() => this.write(method, request, options));
  }

  /** A write that goes to another server only if it provably had no effect. */
  writeOnce<I, O>(method: Method<I, O>, request: I, options: CallOptions = {}): Promise<O> {
    return this.call("once", method, request, options);
  }

  /** A write whose second arrival changes nothing, however late it comes. */
  writeIdempotent<I, O>(method: Method<I, O>, request: I, options: CallOptions = {}): Promise<O> {
    return this.call("repeatable", method, request, options);
  }

  /** One call to one server, which need not be among the client's. It does not wait for that server to start. */
  async at<I, O>(endpoint: string, method: Method<I, O>, request: I, options: CallOptions = {}): Promise<O> {
    return await this.call({ endpoint: dialled(endpoint) }, method, request, options);
  }

  /** Gives the client's timeout to bounds that have no deadline. */
  withDeadline(bounds: Bounds): Bounds {
    return bounds.endsAt === NEVER ? { ...bounds, endsAt: runtime.steadyMs() + this.settings.timeoutMs } : bounds;
  }

  /** Asks for the members in the background, if that is due. A client that discovers servers does so by itself after its calls. */
  learnMembers(): void {
    if (runtime.steadyMs() >= this.discoverAt) {
      this.discoverAt = NEVER;
      void this.discover()
        .catch((error: unknown) => !isPassing(error)) // `observe` has heard of it, and the known servers stay
        .then((isSettled) => {
          this.discoverAt = runtime.steadyMs() + (isSettled ? DISCOVER_EVERY_MS : DISCOVER_SOON_MS);
        });
    }
  }

  /** Ends the session and disconnects for good. Never rejects: a store that does not answer forgets the session by itself. */
  async close(endsAt: number = runtime.steadyMs() + CLOSE_MS): Promise<void> {
    await keepAlive(this.sessions.end({ endsAt })).catch(() => undefined);
    this.servers.close();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  private async call<I, O>(route: Route, method: Method<I, O>, request: I, options: WriteOptions<I, O>): Promise<O> {
    const given = boundsOf(options);
    given.signal?.throwIfAborted();
    let message = method.encode(request);
    const { amend, recover, responseBytesMax } = options;
    const prepare: Steps["prepare"] =
      amend &&
      (async (bounds) => {
        message = method.encode(await amend(bounds));
      });
    const trail = { calledAt: runtime.steadyMs(), endpoint: this.endpoint, attempts: 0 };
    const attempt: WriteAttempt<O> = (connection, share, metadata) => {
      trail.endpoint = connection.endpoint;
      trail.attempts++;
      return connection.unary(method, message, responseBytesMax === undefined ? share : { ...share, responseBytesMax }, metadata);
    };
    let send = (bounds: Bounds): Promise<O> => this.send(route, attempt, bounds, prepare);
    if (typeof route === "string") {
      send = route === "read" ? this.watchStarts.beforeRead(send, method.path, request) : this.watchStarts.beforeWrite(send);
    }
    if (recover !== undefined) {
      const first = send;
      send = (bounds) => first(bounds).catch((error: unknown) => recover(error, { ...bounds, responseBytesMax, isBackground: true }));
    }
    const isBackground = options.isBackground === true;
    try {
      const response = await (isBackground || typeof route === "object"
        ? this.schedule(send, given, isBackground)
        : this.startWait.run(() => this.schedule(send, given, false), given));
      this.report(method.path, trail);
      if (this.discovers) {
        this.learnMembers();
      }
      return response;
    } catch (error) {
      this.report(method.path, trail, error instanceof StoreError ? error : new StoreError("aborted", { code: "cancelled" }, error));
      given.signal?.throwIfAborted();
      throw withDenial(withSize(error, request, message.length), this.proofs, method.path, request);
    }
  }

  private schedule<O>(send: (bounds: Bounds) => Promise<O>, given: Bounds, isBackground: boolean): Promise<O> {
    return isBackground ? send(this.withDeadline(given)) : keepAlive(this.turnstile.run(send, given, this.settings.timeoutMs));
  }

  private send<O>(route: Route, attempt: WriteAttempt<O>, bounds: Bounds, prepare: Steps["prepare"]): Promise<O> {
    if (route === "session") {
      return this.sessions.write(attempt, bounds, prepare);
    }
    const { login } = this;
    if (typeof route === "string") {
      return this.servers.ask(route, attempt, bounds, { login });
    }
    const sendWith = (token: Metadata): Promise<O> =>
      attempt(this.servers.connectionTo(route.endpoint), { ...bounds, waitsForLookup: true }, token);
    return login?.run(sendWith, bounds, "once") ?? sendWith(EMPTY_METADATA);
  }

  private report(path: string, { calledAt, endpoint, attempts }: Trail, error?: StoreError): void {
    this.settings.observe?.({
      kind: "request",
      method: path.slice(path.lastIndexOf("/") + 1),
      endpoint,
      durationMs: runtime.steadyMs() - calledAt,
      attempts,
      ...(error === undefined ? {} : { error }),
    });
  }

  /** Resolves with whether the list was complete. */
  private async discover(): Promise<boolean> {
    const members = (await this.read(Cluster.memberList, {}, { isBackground: true })).members.filter(({ isLearner }) => !isLearner);
    const addresses = members.flatMap(({ clientUrls }) => clientUrls).map((url) => parseAddress(url, { allowScheme: true }));
    this.members = addresses.flatMap((address) => ("problem" in address ? [] : address.canonical));
    if (this.discovers) {
      this.servers.discovered(this.members);
    }
    return members.every(({ clientUrls }) => clientUrls.length > 0);
  }
}

/** Where a call has been, for `observe`. */
type Trail = { readonly calledAt: number; readonly endpoint: string; readonly attempts: number };
