/**
 * The line to one server: dials on demand, and lets calls wait until a connection has room for them. It must never make a call before the
 * server has spoken, so a call that fails here certainly had no effect.
 */
import { splitAddress } from "../../base/address.ts";
import type { Channel } from "../../grpc/channel.ts";
import { TOO_SLOW, UNREACHED } from "../../grpc/client.ts";
import { DIAL_AGAIN, type Security } from "../../grpc/tls/client.ts";
import { StoreError, type StoreErrorCode } from "../error.ts";
import { runtime } from "../runtime.ts";
import { type Bounds, redial, waitFor, within } from "../waiting.ts";
import { MESSAGE_BYTES_MAX, type Settings } from "./settings.ts";

/** The settings that concern one connection. */
export type LineSettings = Pick<Settings, "dialTimeoutMs" | "security" | "observe" | "requestBytesMax" | "responseBytesMax" | "dialAdvice">;

/** `waitsForLookup`: no other server can take the call, so the dial timeout does not end its wait for DNS. */
export type DialBounds = Bounds & { readonly waitsForLookup?: boolean };

/** The code of a wait that ended before DNS had answered. The dial goes on, so a later call may find its connection. */
export const LOOKING_UP = "ELOOKINGUP";

/** Plain words for the system's error codes. */
const REASONS: ReadonlyMap<string | undefined, string> = new Map([
  ["ENOTFOUND", "the host name is not known"],
  ["EAI_AGAIN", "the DNS lookup failed"],
  ["ENOENT", "the socket file does not exist"],
  ["ETIMEDOUT", "not reachable"],
  ["EHOSTUNREACH", "not reachable"],
  ["ENETUNREACH", "not reachable"],
]);

export class Line {
  private readonly endpoint: string;
  private readonly settings: LineSettings;
  /** The newest connection, which takes new calls. */
  private channel: Channel | undefined;
  private isConnected = false;
  /** The last wait for a connection failed. */
  private isUnreachable = false;
  /** All open connections. After a GOAWAY an older one stays open until its calls are answered. */
  private readonly channels = new Set<Channel>();
  /** The calls that wait, oldest first. Each is woken to look again, or with the reason why dialling failed. */
  private readonly waiting = new Set<(failure?: StoreError) => void>();
  /** The user's `tls` function at work. All calls that wait share its answer. */
  private loading: Promise<Security> | undefined;
  private closings = 0;

  constructor(endpoint: string, settings: LineSettings) {
    this.endpoint = endpoint;
    this.settings = settings;
  }

  /** The connection, if it can take a call now. */
  get ready(): Channel | undefined {
    return this.isConnected && this.channel?.usable === true && this.channel.hasRoom ? this.channel : undefined;
  }

  /** Resolves when it is worth looking at `ready` again. Rejects if there is no connection within `bounds`. */
  wait(bounds: DialBounds): Promise<void> {
    if (!this.isUnreachable) {
      return this.dialAndWait(bounds);
    }
    const { closings } = this;
    return redial(async () => {
      if (closings !== this.closings) {
        throw this.cancelled();
      }
      await (this.ready ?? this.dialAndWait(bounds));
    }, bounds);
  }

  /** Must follow each call: there is room for another. */
  release(): void {
    if (this.isConnected && this.waiting.size > 0) {
      this.waiting.values().next().value?.();
    }
  }

  /** Ends all connections and fails their calls. The next call dials again. */
  close(): void {
    this.closings++;
    for (const channel of this.channels) {
      channel.close();
    }
    this.channels.clear();
    this.forget(this.waiting.size > 0 ? this.cancelled() : undefined);
  }

  private get isLookingUp(): boolean {
    return this.channel?.isLookingUp === true;
  }

  private async dialAndWait(bounds: DialBounds): Promise<void> {
    if (this.channel?.usable !== true) {
      const { security } = this.settings;
      this.dial(typeof security === "function" ? await this.load(security, bounds) : security);
    }
    const waitMs = Math.max(1, Math.round(bounds.endsAt - runtime.steadyMs()));
    let result: StoreError | "woken" | undefined;
    let waiter: (failure?: StoreError) => void = () => {};
    const lookupTimer =
      this.isLookingUp && bounds.waitsForLookup !== true
        ? runtime.timerAt(runtime.steadyMs() + this.settings.dialTimeoutMs, () => this.isLookingUp && waiter(this.tooLate(waitMs)))
        : undefined;
    await waitFor(bounds, (wake) => {
      waiter = (failure) => {
        this.waiting.delete(waiter);
        result = failure ?? "woken";
        wake();
      };
      this.waiting.add(waiter);
    });
    lookupTimer?.cancel();
    if (result !== "woken") {
      this.waiting.delete(waiter);
      this.isUnreachable = !this.isConnected;
      const failure = result ?? (bounds.signal?.aborted === true ? this.cancelled() : this.tooLate(waitMs));
      this.hangUpIfUnwanted();
      throw failure;
    }
  }

  private async load(security: () => Promise<Security>, bounds: Bounds): Promise<Security> {
    const { closings } = this;
    this.loading ??= security();
    try {
      const loaded = await within(this.loading, bounds, "the tls function");
      if (closings !== this.closings) {
        throw this.cancelled();
      }
      return loaded;
    } finally {
      this.loading = undefined;
    }
  }

  private dial(security: Security | undefined): void {
    if (this.channel?.usable === true) {
      return; // another call dialled while this one waited for certificates
    }
    const limits = { messageBytesMax: this.settings.responseBytesMax, streamQueueBytesMax: MESSAGE_BYTES_MAX };
    const channel = runtime.dial(
      { ...splitAddress(this.endpoint), ...limits, security, connectTimeoutMs: this.settings.dialTimeoutMs, keepsProcessAlive: false },
      {
        // Deferred until the whole chunk is read: a GOAWAY may follow the server's first frame.
        onConnected: () => queueMicrotask(() => this.onConnected(channel)),
        onChange: () => {
          if (this.channel === channel && this.isConnected) {
            this.wakeAll();
          }
        },
        onRefused: () => this.onEnded(channel, "connection refused", "ECONNREFUSED"),
        onClosed: (reason, code) => this.onEnded(channel, REASONS.get(code) ?? reason, code),
      },
    );
    this.setConnected(false, "it takes no more requests");
    this.channel = channel;
    this.channels.add(channel);
  }

  private onConnected(channel: Channel): void {
    if (!channel.usable) {
      this.onEnded(channel, "it takes no requests");
    } else if (this.channel === channel) {
      this.isUnreachable = false;
      this.setConnected(true);
      this.wakeAll();
    }
  }

  private onEnded(channel: Channel, reason: string, code?: string): void {
    this.channels.delete(channel);
    if (this.channel === channel) {
      // Calls that only waited for room dial again.
      this.forget(this.isConnected || code === DIAL_AGAIN ? undefined : this.noConnection(reason, code), reason);
    }
  }

  private forget(failure: StoreError | undefined, reason?: string): void {
    this.channel = undefined;
    this.wakeAll(failure);
    this.setConnected(false, reason);
  }

  private setConnected(isConnected: boolean, reason?: string): void {
    if (isConnected !== this.isConnected) {
      this.isConnected = isConnected;
      const kind = isConnected ? "connected" : "disconnected";
      this.settings.observe?.({ kind, endpoint: this.endpoint, ...(reason === undefined ? {} : { reason }) });
    }
  }

  private wakeAll(failure?: StoreError): void {
    for (const wake of this.waiting) {
      wake(failure);
    }
  }

  private hangUpIfUnwanted(): void {
    const { channel } = this;
    if (channel !== undefined && !this.isConnected && !this.isLookingUp && this.waiting.size === 0) {
      this.channel = undefined;
      this.channels.delete(channel);
      channel.abort();
    }
  }

  private cancelled(): StoreError {
    return this.failure("cancelled", `the request to ${this.endpoint} was cancelled`);
  }

  /** `code`, that of the socket's error, is in the cause. */
  private noConnection(reason: string, code?: string): StoreError {
    const { endpoint } = this;
    const advice = this.settings.dialAdvice ?? "";
    return new StoreError(`no connection to ${endpoint} (${reason})${advice}`, { code: "connection", endpoint }, code && { code });
  }

  private tooLate(waitMs: number): StoreError {
    if (this.isLookingUp) {
      return this.noConnection("DNS has not answered yet", LOOKING_UP);
    }
    return this.isConnected
      ? this.failure("timeout", `${this.endpoint} had no room for another request within ${waitMs} ms`)
      : this.noConnection(`no answer within ${waitMs} ms`, this.channel?.isDialling === true ? UNREACHED : TOO_SLOW);
  }

  private failure(code: StoreErrorCode, message: string): StoreError {
    return new StoreError(message, { code, endpoint: this.endpoint });
  }
}
