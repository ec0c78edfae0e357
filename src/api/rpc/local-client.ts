/**
 * The store as promises, for calls that take several steps, such as a lock. Each step waits by its caller's policy, and rejects with a
 * Refusal. It must never be used on a hot path.
 */

import type { DescMessage, DescMethodUnary, MessageInitShape, MessageShape } from "@bufbuild/protobuf";
import { SHORT_SLICE_UNITS } from "../../base/slices.ts";
import { MICROS_A_MILLI } from "../../base/time.ts";
import type { Keys } from "../../core/kv/auth/rights.ts";
import type { Found, HistoryEvent, RangeRequest, RangeResult } from "../../core/kv/model.ts";
import type { Command } from "../../core/kv/operations/command.ts";
import type { Reply } from "../../core/kv/operations/reply.ts";
import type { WriteWaiter } from "../../core/server/requests/write.ts";
import type { Server } from "../../core/server/server.ts";
import { StoreError } from "../../core/server/terms/store-error.ts";
import type { Interest } from "../../core/server/watch/interest.ts";
import type { WatchClient, Watcher } from "../../core/server/watch/watcher.ts";
import type { Caller } from "../../grpc/terms/caller.ts";
import { GRPC_STATUS } from "../../grpc/terms/status.ts";
import { type Call, REQUEST_MS_MAX } from "./calls.ts";
import type { CallOptions } from "./handlers.ts";
import { checkLapse } from "./lapse.ts";
import type { LongAnswer } from "./long/long-answer.ts";
import { type ColdOptions, cold, type Rpc } from "./rpc.ts";
import { ofKvError, ofStoreError, Refusal, stopped } from "./terms/etcd-errors.ts";
import type { Failure } from "./terms/failure.ts";
import { turnsOf } from "./turns.ts";
import type { Right, Who } from "./who.ts";

const CANCELLED = { status: GRPC_STATUS.CANCELLED, text: "etcdserver: request canceled", trailers: [] };

export type LocalOptions = CallOptions & {
  readonly server: Pick<Server, "submit" | "read" | "readStale" | "store" | "watches" | "identity" | "term" | "clock">;
};

/** Declares a cold call that takes its steps through a LocalClient. */
export function inSteps(options: LocalOptions) {
  return <In extends DescMessage, Out extends DescMessage>(
    method: DescMethodUnary<In, Out>,
    door: ColdOptions<NoInfer<In>>,
    serve: (request: MessageShape<In>, client: LocalClient) => NoInfer<Promise<MessageInitShape<Out> | LongAnswer>>,
  ): Rpc => cold(method, door, (request, call) => serve(request, clientOf(options, call)));
}

function clientOf(options: LocalOptions, { responder, stream, who }: Call): LocalClient {
  const client = new LocalClient(options, who);
  responder.onCancel(stream, () => client.cancel());
  return client;
}

type Begin<T> = (resolve: (value: T) => void, reject: (refusal: Refusal) => void) => void;

/** Serves one call, one step at a time. Each step checks the caller's rights again, and a lost right ends a wait at once. */
export class LocalClient {
  private readonly options: LocalOptions;
  /** The connection of the call. Watchers count for it. */
  readonly caller: Caller;
  readonly who: Who;
  /** What the call needs, if that is more than its rule says. */
  private need: { readonly right: Right; readonly keys: Keys } | undefined;
  private isCancelled = false;
  private interrupt: (refusal: Refusal) => void = () => {};

  constructor(options: LocalOptions, who: Who) {
    this.options = options;
    this.who = who;
    this.caller = who.caller;
  }

  /** The call has ended. Reads and waits fail from now on; writes go on, so that the call can clean up. */
  cancel(): void {
    this.isCancelled = true;
    this.interrupt(new Refusal(CANCELLED));
  }

  /** Rejects unless the caller has `right` to `keys`, as do all later steps. */
  async require(right: Right, keys: Keys): Promise<void> {
    this.need = { right, keys };
    if (this.who.lack(right) !== undefined) {
      await this.catchUp();
    }
  }

  /** A refusal by the state machine is a reply like any other. The command's bytes are copied before this returns. */
  write(command: Command): Promise<Reply> {
    return new Promise((done, reject) => {
      if (this.mayGoOn(reject)) {
        this.who.submit(this.options.server, command, { ...this.waiterOf(reject), done });
      }
    });
  }

  /** The same for a write that undoes one of this call. It needs no right, and outlasts an election whatever the caller asked for. */
  cleanUp(command: Command): Promise<Reply> {
    const { server } = this.options;
    return new Promise((done, reject) => this.who.cleanUp(server, command, { ...this.waiterOf(reject), policy: "fail-fast", done }));
  }

  /** Waits until this server has applied everything that was decided before. */
  catchUp(): Promise<void> {
    return this.wait((resolve, reject) => {
      const answer = () => this.mayGoOn(reject) && resolve();
      this.options.server.read({ ...this.waiterOf(reject), answer });
    });
  }

  /**
   * Reads a range in slices, linearizably unless it `isStale`. `onPair`: see `KvStore.openRange`. Without it, a read of the newest revision
   * starts again if a compaction overtakes it.
   */
  range(request: RangeRequest & { readonly isStale?: boolean }, onPair?: (pair: Found) => void): Promise<RangeResult> {
    const { server } = this.options;
    const mayRepeat = (request.revision ?? 0) === 0 && onPair === undefined;
    return this.wait((resolve, reject) => {
      const answer = (): void => {
        if (!this.mayGoOn(reject)) {
          return;
        }
        const scan = server.store.openRange(request, onPair);
        turnsOf(server).start(() => {
          if (this.isCancelled) {
            scan.close();
          } else if (scan.step(SHORT_SLICE_UNITS)) {
            const result = scan.result();
            if (!("kind" in result)) {
              resolve(result);
            } else if (result.kind === "compacted" && mayRepeat) {
              answer();
            } else {
              reject(new Refusal(ofKvError(result)));
            }
          } else {
            return false;
          }
          return true;
        });
      };
      server[request.isStale === true ? "readStale" : "read"]({ ...this.waiterOf(reject), answer, isGone: () => this.isCancelled });
    });
  }

  /** Waits, without a timeout, for the first event above revision `after`. Undefined if that part of the history was compacted. */
  async nextEvent(interests: readonly Interest[], after: number): Promise<HistoryEvent | undefined> {
    const { watches } = this.options.server;
    const watchers: Watcher[] = [];
    try {
      return await this.waitLong((resolve, reject) => {
        const client: WatchClient = {
          onEvents: (events) => {
            resolve(events.first());
            return false;
          },
          onCompacted: () => resolve(undefined),
          onEnd: ({ message }) => reject(new Refusal(stopped(message))),
        };
        for (const interest of interests) {
          const watcher = watches.watch(interest, after + 1, client, this.caller);
          watcher instanceof StoreError ? reject(new Refusal(ofStoreError(watcher))) : watchers.push(watcher);
        }
      });
    } finally {
      for (const watcher of watchers) {
        watches.end(watcher);
      }
    }
  }

  /** A promise that also rejects when the call ends. */
  private wait<T>(begin: Begin<T>): Promise<T> {
    return new Promise((resolve, reject) => {
      this.interrupt = reject;
      this.isCancelled ? this.cancel() : begin(resolve, reject);
    });
  }

  /** The same for a wait without a timeout, which also rejects when the caller loses its right or its proof. */
  async waitLong<T>(begin: Begin<T>): Promise<T> {
    const mayWait = (reject: (refusal: Refusal) => void): boolean => this.mayGoOn(reject, checkLapse(this.who, "continue"));
    const unfollow = this.who.follow(() => void mayWait(this.interrupt));
    try {
      return await this.wait<T>((resolve, reject) => mayWait(reject) && begin(resolve, reject));
    } finally {
      unfollow();
    }
  }

  private mayGoOn(reject: (refusal: Refusal) => void, lapse?: Failure): boolean {
    const refused = lapse ?? this.who.check(this.need?.right, this.need?.keys);
    if (refused !== undefined) {
      reject(new Refusal(refused));
    }
    return refused === undefined;
  }

  /** As for unary calls without a deadline. */
  private waiterOf(reject: (refusal: Refusal) => void): Omit<WriteWaiter, "done"> {
    const deadline = this.options.server.nowMicros() + REQUEST_MS_MAX * MICROS_A_MILLI;
    const fail = (error: StoreError): void => reject(new Refusal(ofStoreError(error)));
    return { deadline, policy: this.who.policy, connection: this.caller.address, fail };
  }
}
