/**
 * Watches that begin "now", until a read has told which revision that is. No later call of the client may meet a state from before it.
 * A write therefore waits. A read need not: the first answer gives the start, and a read that turns out to be older is repeated.
 */
import { type Bounds, within } from "../waiting.js";
import { KV, type ResponseHeader } from "../wire/etcd.js";

type Send<O> = (bounds: Bounds) => Promise<O>;
type Answer = { readonly header: ResponseHeader };

export class WatchStarts {
  /** By the number of the watch, in their order. */
  private readonly open = new Map<number, (revision: number) => void>();
  private count = 0;
  private highest = 0;
  /** Resolves when all that are open now are over. */
  private allOver: Promise<unknown> = Promise.resolve();

  /** The revision of `read`, or of a later read that is answered first. */
  find(read: Promise<Answer>): Promise<number> {
    const id = ++this.count;
    const start = new Promise<number>((resolve, reject) => {
      this.open.set(id, resolve);
      read.then(({ header }) => this.fix(id, header.revision), reject).finally(() => this.open.delete(id));
    });
    this.allOver = Promise.allSettled([this.allOver, start]).then(() => undefined);
    return start;
  }

  /** `send` for a write that is called now. */
  beforeWrite<O>(send: Send<O>): Send<O> {
    const { allOver } = this;
    return this.open.size === 0 ? send : (bounds) => within(allOver, bounds, "the start of a watch").then(() => send(bounds));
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
