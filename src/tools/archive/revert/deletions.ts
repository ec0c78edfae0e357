/**
 * Watches for deletions while a revert is planned and written. A key that was created and deleted again compares like one that was never
 * touched, so no guard of a transaction can notice it.
 */
import type { Caller } from "../../../client/calls/caller.js";
import { messageOf } from "../../../client/checks.js";
import { within } from "../../../client/waiting.js";
import { Watches } from "../../../client/watch/watches.js";
import { EVENT_TYPE } from "../../../client/wire/etcd.js";
import type { Span } from "../../../client/wire/keys.js";
import { CliError, EXIT } from "../../../terminal/errors.js";
import { textOf } from "../../../terminal/output/text.js";

/** A watch that stays behind an answered write for this long is taken for lost. */
const BEHIND_MS_MAX = 60_000;

export class Deletions {
  /** The revision of each key's first deletion. */
  private readonly revisions = new Map<string, number>();
  private readonly closing = new AbortController();
  private heardRevision: number;
  private failure: { readonly error: unknown } | undefined;
  private wake = (): void => {};

  /** Notes the deletions after `revision`, which must have been read before the plan. */
  constructor(caller: Caller, span: Required<Span>, revision: number) {
    this.heardRevision = revision;
    this.follow(caller, span).catch((error: unknown) => {
      this.failure = { error };
      this.wake();
    });
  }

  /** Whether a deletion of `key` below `revisionEnd` has been heard of. */
  has(key: string, revisionEnd = Number.POSITIVE_INFINITY): boolean {
    return (this.revisions.get(key) ?? revisionEnd) < revisionEnd;
  }

  /** Waits for all deletions up to `revision`, at which a key of the span was written. Throws a `CliError` if the watch is lost. */
  async hearUpTo(revision: number): Promise<void> {
    const bounds = { endsAt: performance.now() + BEHIND_MS_MAX };
    while (this.heardRevision < revision) {
      this.throwIfLost();
      const woken = new Promise<void>((resolve) => {
        this.wake = resolve;
      });
      await within(woken, bounds, `revision ${revision}`).catch((error: unknown) => {
        this.failure = { error };
      });
    }
  }

  throwIfLost(): void {
    if (this.failure !== undefined) {
      throw new CliError(`the watch for other clients' deletions is lost: ${messageOf(this.failure.error)}`, {
        exitCode: EXIT.error,
        hint: "the same command again, which makes a new plan",
        cause: this.failure.error,
      });
    }
  }

  [Symbol.dispose](): void {
    this.closing.abort();
  }

  private async follow(caller: Caller, span: Required<Span>): Promise<void> {
    for await (const { events } of new Watches(caller, this.closing.signal).from({ ...span, startRevision: this.heardRevision + 1 }, {})) {
      for (const { type, kv } of events) {
        if (type === EVENT_TYPE.delete && !this.has(textOf(kv.key))) {
          this.revisions.set(textOf(kv.key), kv.modRevision);
        }
        this.heardRevision = kv.modRevision;
      }
      this.wake();
    }
  }
}
