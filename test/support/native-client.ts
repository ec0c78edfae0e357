/** A client of Synod's own service KeyValueStore, on the npm client's connections and sessions. */
import { KeyValueStore } from "../../src/api/gen/keyvaluestore_pb.ts";
import { boundsOf, Caller } from "../../src/client/calls/caller.ts";
import type { WriteAttempt } from "../../src/client/calls/numbered-write.ts";
import { SessionWriter } from "../../src/client/calls/session.ts";
import { StoreError } from "../../src/client/error.ts";
import { keepAlive } from "../../src/client/waiting.ts";
import type { Method } from "../../src/client/wire/protobuf.ts";
import { methodOf } from "../../src/connect/admin-client.ts";
import type { CallStatus } from "../../src/grpc/channel.ts";
import { type Metadata, metadataGet } from "../../src/grpc/terms/metadata.ts";
import { GRPC_STATUS } from "../../src/grpc/terms/status.ts";

export type NativeOptions = {
  readonly endpoints: readonly string[];
  readonly timeoutMs: number;
  /** `false` writes without a session. */
  readonly exactlyOnce?: boolean;
};

const { getValue, putPair, compareAndSet } = KeyValueStore.method;

export class NativeClient {
  private readonly caller: Caller;
  private readonly sessions: SessionWriter | undefined;

  constructor({ endpoints, timeoutMs, exactlyOnce = true }: NativeOptions) {
    this.caller = new Caller(endpoints, { timeoutMs });
    this.sessions = exactlyOnce ? new SessionWriter(this.caller.servers) : undefined;
  }

  async get(key: string): Promise<string | undefined> {
    try {
      return (await this.caller.read(methodOf(getValue), { key })).value;
    } catch (error) {
      if (error instanceof StoreError && (error.cause as CallStatus | undefined)?.status === GRPC_STATUS.NOT_FOUND) {
        return undefined;
      }
      throw error;
    }
  }

  async put(key: string, value: string): Promise<void> {
    await this.write(methodOf(putPair), { key, value });
  }

  /** Resolves with whether `value` was stored. If `expected` is undefined, the key must be absent. */
  async compareAndSet(key: string, expected: string | undefined, value: string): Promise<boolean> {
    return (await this.write(methodOf(compareAndSet), { key, value, ...(expected === undefined ? {} : { expected }) })).swapped;
  }

  close(): void {
    this.caller.servers.disconnect();
  }

  private write<Request, Response>(method: Method<Request, Response>, request: Request): Promise<Response> {
    if (this.sessions === undefined) {
      return this.caller.writeOnce(method, request);
    }
    const attempt: WriteAttempt<Response> = (connection, share, metadata) =>
      connection.unary(method, method.encode({ ...request, ...sessionFieldsOf(metadata) }), share);
    return keepAlive(this.sessions.write(attempt, this.caller.withDeadline(boundsOf({}))));
  }
}

/** This service takes the session and the number of a write in the request, not in the metadata. */
function sessionFieldsOf(metadata: Metadata): { session: Uint8Array; seq: bigint; firstUnacked: bigint } {
  const read = (name: string): string => String(metadataGet(metadata, `synod-${name}`) ?? "");
  return { session: Buffer.from(read("session"), "base64"), seq: BigInt(read("seq")), firstUnacked: BigInt(read("first-unacked")) };
}
