/**
 * The store as promises, for calls that take several steps, such as a lock. Each step has the server's request timeout, and rejects with a
 * Refusal. It must never be used on a hot path.
 */

import type { DescMessage, DescMethodUnary, MessageInitShape, MessageShape } from "@bufbuild/protobuf";
import { MICROS_A_MILLI } from "../../base/time.js";
import type { Caller } from "../../grpc/caller.js";
import { GRPC_STATUS } from "../../grpc/status.js";
import type { Found, HistoryEvent, RangeRequest, RangeResult } from "../../kv/model.js";
import type { Command } from "../../kv/operations/command.js";
import type { Reply } from "../../kv/operations/reply.js";
import { StoreError } from "../../server/requests/store-error.js";
import type { Server } from "../../server/server.js";
import type { Interest } from "../../server/watch/interest.js";
import type { WatchClient, Watcher } from "../../server/watch/watcher.js";
import { REQUEST_MS_MAX } from "../calls.js";
import { type Call, cold, type Door, type Rpc } from "../rpc.js";
import { SLICE_UNITS, turns } from "../turns.js";
import type { CallOptions } from "./calls.js";
import { ofKvError, ofStoreError, Refusal, stopped } from "./errors.js";

const CANCELLED = { status: GRPC_STATUS.CANCELLED, text: "etcdserver: request canceled", trailers: [] };

export type LocalOptions = CallOptions & {
  readonly server: Pick<Server, "submit" | "read" | "readStale" | "store" | "watches" | "identity">;
};

/** Declares a cold call that takes its steps through a LocalClient. */
export function inSteps(options: LocalOptions) {
  return <In extends DescMessage, Out extends DescMessage>(
    method: DescMethodUnary<In, Out>,
    door: Door,
    serve: (request: MessageShape<In>, client: LocalClient) => NoInfer<Promise<MessageInitShape<Out>>>,
  ): Rpc => cold(method, door, (request, call) => serve(request, clientOf(options, call)));
}

function clientOf(options: LocalOptions, { responder, stream }: Call): LocalClient {
  const client = new LocalClient(options, responder.caller);
  responder.onCancel(stream, () => client.cancel());
  return client;
}

/** Serves one call, one step at a time. */
export class LocalClient {
  private readonly options: LocalOptions;
  /** The connection of the call. Watchers count for it. */
  readonly caller: Caller;
  private isCancelled = false;
  private interrupt: (refusal: Refusal) => void = () => {};

  constructor(options: LocalOptions, caller: Caller) {
    this.options = options;
    this.caller = caller;
  }

  /** The call has ended. Reads and waits fail from now on; writes go on, so that the call can clean up. */
  cancel(): void {
    this.isCancelled = true;
    this.interrupt(new Refusal(CANCELLED));
  }

  /** A refusal by the state machine is a reply like any other. The command's bytes are copied before this returns. */
  write(command: Command): Promise<Reply> {
    return new Promise((done, reject) => {
      this.options.server.submit(command, { ...this.patience(), done, fail: (error) => reject(new Refusal(ofStoreError(error))) });
    });
  }

  /** Waits until this server has applied everything that was decided before. */
  catchUp(): Promise<void> {
    return this.wait((resolve, reject) => {
      const answer = (): number => {
        resolve();
        return 0;
      };
      this.options.server.read({ ...this.patience(), answer, fail: (error) => reject(new Refusal(ofStoreError(error))) });
    });
  }

  /** Reads a range in slices, linearizably unless it `isStale`. `onPair`: see `KvStore.openRange`. */
  range(request: RangeRequest & { readonly isStale?: boolean }, onPair?: (pair: Found) => void): Promise<RangeResult> {
    const { server } = this.options;
    return this.wait((resolve, reject) => {
      const answer = (): number => {
        const scan = server.store.openRange(request, onPair);
        turns.start(() => {
          if (this.isCancelled) {
            scan.close();
          } else if (scan.step(SLICE_UNITS)) {
            const result = scan.result();
            "kind" in result ? reject(new Refusal(ofKvError(result))) : resolve(result);
          } else {
            return false;
          }
          return true;
        });
        return 0;
      };
      server[request.isStale === true ? "readStale" : "read"]({
        ...this.patience(),
        answer,
        isGone: () => this.isCancelled,
        fail: (error) => reject(new Refusal(ofStoreError(error))),
      });
    });
  }

  /** Waits, without a timeout, for the first event above revision `after`. Undefined if that part of the history was compacted. */
  async nextEvent(interests: readonly Interest[], after: number): Promise<HistoryEvent | undefined> {
    const { watches } = this.options.server;
    const watchers: Watcher[] = [];
    try {
      return await this.wait((resolve, reject) => {
        const client: WatchClient = {
          onEvents: ([first]) => {
            resolve(first);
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
  wait<T>(begin: (resolve: (value: T) => void, reject: (refusal: Refusal) => void) => void): Promise<T> {
    return new Promise((resolve, reject) => {
      this.interrupt = reject;
      this.isCancelled ? this.cancel() : begin(resolve, reject);
    });
  }

  /** As for unary calls without a deadline. */
  private patience(): { readonly deadline: number; readonly needsCoordinator: true } {
    return { deadline: this.options.server.nowMicros() + REQUEST_MS_MAX * MICROS_A_MILLI, needsCoordinator: true };
  }
}
