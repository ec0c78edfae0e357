/**
 * A client of Synod's own service KeyValueStore, with the npm client's failover and sessions. The npm client speaks etcd's API, so the tests
 * of whole clusters use this one to keep the original service under the same faults.
 */
import { boundsOf, CLOSE_MS } from "../../packages/client/src/calls/caller.js";
import { SessionWriter, type WriteAttempt } from "../../packages/client/src/calls/session.js";
import { type RequestOptions, StoreError } from "../../packages/client/src/index.js";
import { numberOf } from "../../packages/client/src/testing/write-number.js";
import { keepAlive } from "../../packages/client/src/waiting.js";
import type { Method } from "../../packages/client/src/wire/protobuf.js";
import { AdminClient, type AdminOptions, methodOf } from "../../src/cli/admin-client.js";
import { KeyValueStore } from "../../src/gen/keyvaluestore_pb.js";
import type { CallStatus } from "../../src/grpc/channel.js";
import { GRPC_STATUS } from "../../src/grpc/status.js";

/** `exactlyOnce: false` writes without a session, and so never repeats a write. */
export type NativeOptions = AdminOptions & { readonly exactlyOnce?: boolean };

const { getValue, putPair, deletePair, compareAndSet } = KeyValueStore.method;

export class NativeClient extends AdminClient {
  private readonly sessions: SessionWriter | undefined;

  constructor(options: NativeOptions) {
    super(options);
    this.sessions = options.exactlyOnce === false ? undefined : new SessionWriter(this.caller.servers);
  }

  /** The server that the next request asks first. */
  get endpoint(): string {
    return this.caller.endpoint;
  }

  get endpoints(): readonly string[] {
    return this.caller.endpoints;
  }

  async get(key: string, options: RequestOptions = {}): Promise<string | undefined> {
    try {
      return (await this.caller.read(methodOf(getValue), { key }, options)).value;
    } catch (error) {
      if (error instanceof StoreError && (error.cause as CallStatus | undefined)?.status === GRPC_STATUS.NOT_FOUND) {
        return undefined;
      }
      throw error;
    }
  }

  async put(key: string, value: string, options: RequestOptions = {}): Promise<void> {
    await this.write(methodOf(putPair), { key, value }, options);
  }

  async delete(key: string, options: RequestOptions = {}): Promise<void> {
    await this.write(methodOf(deletePair), { key }, options);
  }

  /** An undefined `expected` stands for an absent key. */
  async compareAndSet(key: string, expected: string | undefined, value: string): Promise<{ readonly swapped: boolean }> {
    return await this.write(methodOf(compareAndSet), { key, value, ...(expected === undefined ? {} : { expected }) }, {});
  }

  async [Symbol.asyncDispose](): Promise<void> {
    if (this.sessions !== undefined) {
      await keepAlive(this.sessions.end({ endsAt: performance.now() + CLOSE_MS })).catch(() => undefined);
    }
    this.close();
  }

  /** This service has the number of a write in the request, not in the metadata. */
  private write<I, O>(method: Method<I, O>, request: NoInfer<I>, options: RequestOptions): Promise<O> {
    if (this.sessions === undefined) {
      return this.caller.writeOnce(method, request, options);
    }
    const attempt: WriteAttempt<O> = (connection, bounds, metadata) =>
      connection.unary(method, method.encode({ ...request, ...numberOf(metadata) }), bounds);
    return keepAlive(this.sessions.write(attempt, this.caller.withDeadline(boundsOf(options))));
  }
}
