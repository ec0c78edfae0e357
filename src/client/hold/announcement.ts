/** `Store.announce`: a key under a lease, put again whenever the lease or the key is gone. It must never come back after `withdraw`. */
import type { Announcement, HoldOptions, Key } from "../api.ts";
import { boundsOf, type CallOptions } from "../calls/caller.ts";
import { Turnstile } from "../calls/turnstile.ts";
import { hasCode } from "../checks.ts";
import type { Core } from "../core.ts";
import { StoreError } from "../error.ts";
import { despiteSlowStart, Patience } from "../outlast.ts";
import { leaseText, type Scope } from "../scope.ts";
import { GuardLost, type Writer } from "../store/commit.ts";
import { put } from "../store/writes.ts";
import { backOff, keepAlive, linkedTo, NEVER } from "../waiting.ts";
import { asBuffer } from "../wire/keys.ts";
import { untilLost } from "./deletion.ts";
import { grantLease, type HeldLease } from "./lease.ts";

/** A put that was answered. */
type Published = { readonly lease: HeldLease; readonly revision: number };

/** The options bound only the first put. */
export async function announce<V>(scope: Scope<V>, name: Key, value: V, options: HoldOptions): Promise<Announcement<V>> {
  const pair = scope.pair(name, value);
  const bounds = boundsOf(options);
  const announcer = new Announcer(scope, pair, options.ttlSeconds);
  const withdraw = (): Promise<void> => announcer.withdraw();
  try {
    void announcer.keep(await despiteSlowStart(scope.core.caller, () => announcer.publish(bounds), bounds));
  } catch (error) {
    void withdraw();
    throw error;
  }
  const update = async (next: V): Promise<void> => void (await keepAlive(announcer.publish({}, scope.encode(pair.key, next))));
  return { update, withdraw, [Symbol.asyncDispose]: withdraw };
}

class Announcer {
  private readonly writer: Writer;
  private readonly core: Core;
  private readonly key: Uint8Array;
  private readonly ttlSeconds: number | undefined;
  private readonly stop: AbortController;
  /** One put at a time, so that a repair cannot overwrite an update. */
  private readonly turns = new Turnstile(1);
  private value: Uint8Array;
  /** The revision that wrote `value`. */
  private writtenAt = 0;
  private lease: HeldLease | undefined;
  /** Lost leases that may still hold the key at the store. They are revoked once it has another, so it does not blink. */
  private readonly lost: HeldLease[] = [];

  constructor(writer: Writer, { key, value }: { readonly key: Uint8Array; readonly value: Uint8Array }, ttlSeconds: number | undefined) {
    this.writer = writer;
    this.core = writer.core;
    this.key = key;
    this.value = value;
    this.ttlSeconds = ttlSeconds;
    this.stop = linkedTo(writer.core.closing);
  }

  /** Puts the key, with a new value or the last one, and with a new lease if the old one is gone. */
  publish(options: CallOptions, value?: Uint8Array): Promise<Published> {
    const put = (): Promise<Published> => this.put(value ?? this.value, options);
    const work = (): Promise<Published> => put().catch((error) => (isLeaseLost(error) ? put() : Promise.reject(error)));
    return this.turns.run(work, boundsOf(options), this.core.caller.settings.timeoutMs);
  }

  /** Repairs the key until it is withdrawn. Never rejects. */
  async keep(first: Published): Promise<void> {
    for (let last: Published | undefined = first; last !== undefined; last = await this.repair()) {
      const seen = { key: this.key, revision: last.revision, writtenAt: () => this.writtenAt };
      await untilLost(this.core, seen, last.lease.signal).catch(() => undefined); // the lease is lost then
    }
  }

  async withdraw(): Promise<void> {
    this.stop.abort(new StoreError("the announcement was withdrawn", { code: "cancelled" }));
    await Promise.all([this.lease, ...this.lost].map((lease) => lease?.release()));
  }

  private async repair(): Promise<Published | undefined> {
    const { signal } = this.stop;
    const patience = new Patience(this.core, `the announcement of '${asBuffer(this.key)}'`);
    for (let failures = 0; !signal.aborted; failures++) {
      try {
        return await this.publish({ signal, isBackground: true });
      } catch (error) {
        if (signal.aborted) {
          break;
        }
        if (error instanceof GuardLost) {
          this.core.warn(error);
          await this.withdraw();
        } else {
          patience.endure(error);
        }
        await backOff(failures, { endsAt: NEVER, signal });
      }
    }
    return undefined;
  }

  private async put(value: Uint8Array, options: CallOptions): Promise<Published> {
    const lease = await this.liveLease(options);
    try {
      const revision = await put(this.writer, { key: this.key, value }, { ...options, lease: leaseText(lease.id) });
      this.value = value;
      this.writtenAt = revision;
      for (const old of this.lost.splice(0)) {
        void old.release({ isBackground: true });
      }
      return { lease, revision };
    } catch (error) {
      if (isLeaseLost(error)) {
        lease.lose("the store does not have it any more");
      }
      throw error;
    }
  }

  private async liveLease(options: CallOptions): Promise<HeldLease> {
    this.stop.signal.throwIfAborted();
    if (this.lease === undefined || this.lease.signal.aborted) {
      const fresh = await grantLease(this.core, this.key, { ...options, ttlSeconds: this.ttlSeconds });
      if (this.stop.signal.aborted) {
        void fresh.release();
        throw this.stop.signal.reason;
      }
      this.lost.push(...(this.lease === undefined ? [] : [this.lease]));
      this.lease = fresh;
    }
    return this.lease;
  }
}

function isLeaseLost(error: unknown): boolean {
  return hasCode(error, "lost") && !(error instanceof GuardLost);
}
