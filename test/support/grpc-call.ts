/** Calls by path and bytes through @grpc/grpc-js: what no typed client would send, and the bare status that comes back. */
import { create, fromBinary, toBinary } from "@bufbuild/protobuf";
import { type ChannelCredentials, Client, credentials, Metadata, type ServiceError, status } from "@grpc/grpc-js";
import {
  ElectCoordinatorRequestSchema,
  EmptyMessageSchema,
  GetCoordinatorResponseSchema,
  GetRequestSchema,
  GetResponseSchema,
  PutRequestSchema,
} from "../../src/api/gen/keyvaluestore_pb.ts";
import { splitAddress } from "../../src/base/address.ts";
import type { Channel } from "../../src/grpc/channel.ts";
import { connect } from "../../src/grpc/client.ts";
import { metadataGet } from "../../src/grpc/terms/metadata.ts";
import { secretOf } from "../../src/grpc/tls/secret.ts";
import { SECRET } from "./processes.ts";

const PATIENCE_MS = 10_000;

/** `code` is the name of the gRPC status. */
export type CallResult = { readonly code: string; readonly details: string; readonly outcome: string; readonly bytes: Uint8Array };

/** A channel to one server. */
export class RawChannel {
  /** The token of a login, sent with each call; "" for none. */
  token = "";
  private readonly client: Client;

  /** With TLS, an IP address needs a `serverName`: grpc-js would send the address as the name, which Node 26 refuses. */
  constructor(address: string, security: ChannelCredentials = credentials.createInsecure(), serverName?: string) {
    this.client = new Client(address, security, {
      ...(serverName && { "grpc.ssl_target_name_override": serverName }),
      "grpc.enable_retries": 0,
      "grpc.use_local_subchannel_pool": 1,
      "grpc.max_receive_message_length": 64 * 1024 * 1024,
    });
  }

  /** One unary call; never rejects. */
  call(path: string, message: Uint8Array, timeoutMs: number = PATIENCE_MS): Promise<CallResult> {
    return new Promise((resolve) => {
      const done = (failure: ServiceError | null, bytes?: Buffer): void => {
        const outcome = String(failure?.metadata?.get("synod-outcome")[0] ?? "");
        resolve(
          failure === null
            ? { code: "OK", details: "", outcome, bytes: bytes ?? new Uint8Array() }
            : { code: status[failure.code] ?? String(failure.code), details: failure.details, outcome, bytes: new Uint8Array() },
        );
      };
      const same = (bytes: Buffer): Buffer => bytes;
      const metadata = new Metadata();
      if (this.token !== "") {
        metadata.set("token", this.token);
      }
      this.client.makeUnaryRequest(path, same, same, Buffer.from(message), metadata, { deadline: Date.now() + timeoutMs }, done);
    });
  }

  put(key: string, value: string, timeoutMs?: number): Promise<CallResult> {
    return this.call(PUT, putMessage(key, value), timeoutMs);
  }

  get(key: string, timeoutMs?: number): Promise<CallResult> {
    return this.call(GET, getMessage(key), timeoutMs);
  }

  /** `MultiPaxos/GetCoordinator`: the address, or the failure. */
  async coordinator(): Promise<string> {
    const answer = await this.call("/keyvaluestore.MultiPaxos/GetCoordinator", toBinary(EmptyMessageSchema, create(EmptyMessageSchema)));
    return answer.code === "OK" ? fromBinary(GetCoordinatorResponseSchema, answer.bytes).coordinator : `${answer.code} ${answer.details}`;
  }

  close(): void {
    this.client.close();
  }
}

/** A channel of our own client, which proves that it knows the secret of the tests' clusters: no foreign stack can. */
export class TrustedChannel {
  private readonly channel: Channel;

  constructor(serverAddress: string) {
    const nothing = (): void => {};
    const security = { kind: "secret", secrets: [secretOf(Buffer.from(SECRET, "hex"))] } as const;
    const events = { onConnected: nothing, onRefused: nothing, onClosed: nothing };
    this.channel = connect({ ...splitAddress(serverAddress), security }, events);
  }

  /** One unary call; never rejects. */
  async call(path: string, message: Uint8Array, timeoutMs: number = PATIENCE_MS): Promise<CallResult> {
    const { status: code, statusMessage, trailers, message: bytes } = await this.channel.unary(path, message, { timeoutMs });
    const outcome = String(metadataGet(trailers, "synod-outcome") ?? "");
    return { code: status[code] ?? String(code), details: statusMessage, outcome, bytes: bytes ?? new Uint8Array() };
  }

  /** `MultiPaxos/ElectCoordinator`. */
  elect(coordinator: string): Promise<CallResult> {
    const message = toBinary(ElectCoordinatorRequestSchema, create(ElectCoordinatorRequestSchema, { coordinator }));
    return this.call(ELECT, message);
  }

  close(): void {
    this.channel.close();
  }
}

export const ELECT = "/keyvaluestore.MultiPaxos/ElectCoordinator";
export const PUT = "/keyvaluestore.KeyValueStore/PutPair";
export const GET = "/keyvaluestore.KeyValueStore/GetValue";
export const DELETE = "/keyvaluestore.KeyValueStore/DeletePair";
export const STATUS = "/synod.Admin/Status";

export function putMessage(key: string, value: string): Uint8Array {
  return toBinary(PutRequestSchema, create(PutRequestSchema, { key, value }));
}

/** Also a DeleteRequest: both hold the key in field 1. */
export function getMessage(key: string): Uint8Array {
  return toBinary(GetRequestSchema, create(GetRequestSchema, { key }));
}

/** The value in a GetResponse. */
export function replyValue(bytes: Uint8Array): string {
  return fromBinary(GetResponseSchema, bytes).value;
}
