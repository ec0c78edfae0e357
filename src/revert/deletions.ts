/**
 * Watches for deletions while a revert is planned and written. A key that was created and deleted again compares like one that was never
 * touched, so no guard of a transaction can notice it.
 */
import { byteString } from "../base/byte-string.ts";
import { messageOf } from "../base/errors.ts";
import type { Room, Span, StorePort } from "./port.ts";

/** Without the watch, no key can be restored safely. A new plan gets a new watch. */
export class WatchLost extends Error {
  override readonly name = "WatchLost";

  constructor(cause: unknown) {
    super(`the watch for other clients' deletions is lost: ${messageOf(cause)}`, { cause });
  }
}

/** Every write after `revisionLast` is a later write, which a revert keeps. `revisionNow` must have been read before the plan. */
export type Revisions = { readonly revisionLast: number; readonly revisionNow: number };

/** Ends when its port is closed. */
export class Deletions {
  readonly revisionLast: number;
  private readonly revisionNow: number;
  private readonly port: StorePort;
  /** The revision of each key's first deletion after `revisionLast`. */
  private readonly revisions = new Map<string, number>();
  private heardRevision: number;
  private failure: { readonly error: unknown } | undefined;
  private readonly waiting: Array<() => void> = [];

  constructor(port: StorePort, span: Span, { revisionLast, revisionNow }: Revisions, room?: Room) {
    this.port = port;
    this.revisionLast = revisionLast;
    this.revisionNow = revisionNow;
    this.heardRevision = revisionLast;
    this.follow(span, room).catch((error: unknown) => {
      this.failure = { error };
      this.wake();
    });
  }

  /** Whether a deletion of `key` below `revisionEnd` has been heard of. */
  has(key: Uint8Array, revisionEnd = Number.POSITIVE_INFINITY): boolean {
    return this.revisions.size > 0 && (this.revisions.get(byteString(key)) ?? revisionEnd) < revisionEnd;
  }

  /** Waits for the deletions from before the plan, where the store can say that all have come. */
  async catchUp(): Promise<void> {
    if (this.heardRevision < this.revisionNow && (await this.port.reportsProgress())) {
      await this.hearUpTo(this.revisionNow);
    }
  }

  /** Waits for all deletions up to `revision`, at which a key of the span was written. Throws `WatchLost`. */
  async hearUpTo(revision: number): Promise<void> {
    while (this.heardRevision < revision) {
      this.throwIfLost();
      const woken = new Promise<void>((resolve) => this.waiting.push(resolve));
      await this.port.inTime(woken).catch((error: unknown) => {
        this.failure = { error };
      });
    }
  }

  throwIfLost(): void {
    if (this.failure !== undefined) {
      throw new WatchLost(this.failure.error);
    }
  }

  private wake(): void {
    for (const resolve of this.waiting.splice(0)) {
      resolve();
    }
  }

  private async follow(span: Span, room: Room | undefined): Promise<void> {
    const request = { ...span, revisionFrom: this.revisionLast + 1, progressTo: this.revisionNow, isForHistory: false };
    for await (const heard of this.port.watch(request)) {
      for (const { key, revision } of heard.deletions) {
        if (!this.has(key)) {
          room?.take(key.length);
          this.revisions.set(byteString(key), revision);
        }
      }
      this.heardRevision = Math.max(this.heardRevision, heard.revision);
      this.wake();
    }
  }
}
