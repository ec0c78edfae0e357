/**
 * Watches that begin "now", until a read has told which revision that is. No later call of the client may meet a state from before it.
 * A write therefore waits. A read need not: the first answer gives the start, and a read that turns out to be older is repeated.
 */

import { isPassing } from "../checks.ts";
import { runtime } from "../runtime.ts";
import { type Bounds, NEVER, within } from "../waiting.ts";
import { KV, type ResponseHeader } from "../wire/etcd.ts";
import { ATTEMPT_MS_MIN } from "./servers.ts";

type Send<O> = (bounds: Bounds) => Promise<O>;
type Answer = { readonly header: ResponseHeader };
type Read = (bounds: Bounds & { readonly isBackground?: boolean }) => Promise<Answer>;
export type Repeat = <T>(ask: () => Promise<T>) => Promise<T>;

export class WatchStarts {
  /** By the number of the watch, in their order. */
  private readonly open = new Map<number, (revision: number) => void>();
  private count = 0;
  private highest = 0;
  /** Resolves when all that are open now are over. */
  private allOver: Promise<unknown> = Promise.resolve();
  /** That of the newest watch. */
  private read: Read | undefined;

  /** The revision of `read`, or of a later read that is answered first. `repeat` may try `read` several times. */
  find(read: Read, signal: AbortSignal | undefined, repeat: Repeat = (ask) => ask()): Promise<number> {
    const answer = repeat(() => read({ endsAt: NEVER, signal }));
    this.read = read;
    const id = ++this.count;
    const start = new Promise<number>((resolve, reject) => {
      this.open.set(id, resolve);
      answer.then(({ header }) => this.fix(id, header.revision), reject).finally(() => this.open.delete(id));
    });
    this.allOver = Promise.allSettled([this.allOver, start]).then(() => undefined);
    return start;
  }

  /** `send` for a write that is called now. A watch's read may be at a frozen server, or queued behind the write, which then reads too. */
  beforeWrite<O>(send: Send<O>): Send<O> {
    const { allOver, read } = this;
    if (this.open.size === 0 || read === undefined) {
      return send;
    }
    return async (bounds) => {
      const started = new Promise((resolve, reject) => {
        const readToo = (): unknown => read({ ...bounds, isBackground: true }).catch((error: unknown) => isPassing(error) && reject(error));
        const soon = runtime.steadyMs() + ATTEMPT_MS_MIN;
        const timer = runtime.timerAt(soon < bounds.endsAt ? soon : NEVER, readToo);
        void allOver.then(() => resolve(timer.cancel()));
      });
      await within(started, bounds, "the start of a watch");
      return await send(bounds);
    };
  }

  /** `send` for a read that is called now. A stale one may see any state. */
  beforeRead<O>(send: Send<O>, path: string, request: unknown): Send<O> {
    if (this.open.size === 0 || (path !== KV.range.path && path !== KV.txn.path) || Object(request).serializable === true) {
      return send;
    }
    const { count } = this;
    return async (bounds) => {
      const answer = await send(bounds);
      const { revision } = (answer as Answer).header;
      this.fix(count, revision);
      return revision < this.highest ? await send(bounds) : answer;
    };
  }

  private fix(idLast: number, revision: number): void {
    for (const [id, resolve] of this.open) {
      if (id > idLast) {
        return;
      }
      this.open.delete(id);
      this.highest = Math.max(this.highest, revision);
      resolve(revision);
    }
  }
}
