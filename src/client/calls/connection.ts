/** Calls to one server. It must never choose another server, nor repeat a call that the server may have seen. */
import type { CallOptions, CallStatus, Channel, ClientStream, ClientStreamEvents } from "../../grpc/channel.ts";
import { EMPTY_METADATA, HAS_OTHER_SERVERS, type Metadata } from "../../grpc/terms/metadata.ts";
import { GRPC_STATUS } from "../../grpc/terms/status.ts";
import { StoreError } from "../error.ts";
import { runtime } from "../runtime.ts";
import type { Method } from "../wire/protobuf.ts";
import { fromCallStatus, isProofRefused, REQUEST_TOO_LARGE } from "./call-error.ts";
import { type DialBounds, Line, type LineSettings } from "./line.ts";
import type { OwnCluster } from "./own-cluster.ts";

/** A streaming call, and the connection that carries it. */
export type OpenStream = { readonly stream: ClientStream; readonly channel: Pick<Channel, "usable"> };

/** The bounds of one attempt. `hasOthers`: a server that has not been asked yet comes next. */
export type AttemptBounds = DialBounds & Pick<CallOptions, "responseBytesMax"> & { readonly hasOthers?: boolean };

function withOthers(metadata: Metadata, { hasOthers }: AttemptBounds): Metadata {
  return hasOthers === true ? [...metadata, [HAS_OTHER_SERVERS, "true"]] : metadata;
}

function optionsOf(bounds: AttemptBounds, metadata: Metadata): CallOptions {
  const timeoutMs = Math.max(1, Math.round(bounds.endsAt - runtime.steadyMs()));
  return { timeoutMs, signal: bounds.signal, responseBytesMax: bounds.responseBytesMax, metadata: withOthers(metadata, bounds) };
}

/** A connection to `endpoint`, made by its first call. */
export class Connection {
  readonly endpoint: string;
  private readonly line: Line;
  private readonly requestBytesMax: number;
  private readonly cluster: OwnCluster | undefined;

  /** With `cluster`, it calls only a server of that cluster. */
  constructor(endpoint: string, settings: LineSettings, cluster?: OwnCluster) {
    this.cluster = cluster;
    this.endpoint = endpoint;
    this.line = new Line(endpoint, settings);
    this.requestBytesMax = settings.requestBytesMax;
  }

  /** Sends one encoded request and reads its response. Rejects with a `StoreError`. */
  async unary<O>(method: Method<never, O>, request: Uint8Array, bounds: AttemptBounds, metadata: Metadata = EMPTY_METADATA): Promise<O> {
    this.checkSize(request);
    for (let isFirst = true; ; isFirst = false) {
      while (this.ready === undefined) {
        await this.wait(bounds);
      }
      const channel = this.ready;
      const reply = await channel.unary(method.path, request, optionsOf(bounds, metadata));
      this.line.release();
      if (reply.message !== undefined) {
        return this.read(channel, method, reply.message);
      }
      // Servers and proxies retire old connections while calls are on their way. The next connection takes those.
      if (!isFirst || reply.ending !== "untouched" || reply.status !== GRPC_STATUS.UNAVAILABLE) {
        const error = fromCallStatus(reply, this.endpoint);
        if (isProofRefused(error)) {
          channel.retire?.("it does not accept our certificate"); // only a new connection can show a renewed one
        }
        throw error;
      }
    }
  }

  /** Opens a streaming call. The deadline is for the connection only; the signal also ends the call. */
  async open(path: string, events: ClientStreamEvents, bounds: AttemptBounds, metadata: Metadata = EMPTY_METADATA): Promise<OpenStream> {
    while (this.ready === undefined) {
      await this.wait(bounds);
    }
    const channel = this.ready;
    const onEnd = (end: CallStatus): void => {
      this.line.release();
      events.onEnd(end);
    };
    return { channel, stream: channel.open(path, { ...events, onEnd }, { signal: bounds.signal, metadata: withOthers(metadata, bounds) }) };
  }

  /** Throws a `StoreError` if this client may not send so much. */
  checkSize({ length }: Uint8Array): void {
    if (length > this.requestBytesMax) {
      const text = `the request of ${length} bytes was not sent: this client's limit is ${this.requestBytesMax} bytes`;
      throw new StoreError(text, { code: "too-large", outcome: "not-applied" }, { code: REQUEST_TOO_LARGE });
    }
  }

  /** Reads a response of this server. Throws a `StoreError` if it is malformed. */
  decode<O>(method: Method<never, O>, message: Uint8Array): O {
    try {
      return method.decode(message);
    } catch (error) {
      const facts = { code: "internal", outcome: "unknown", endpoint: this.endpoint } as const;
      throw new StoreError(`${this.endpoint} answered with a message that cannot be read`, facts, error);
    }
  }

  /** Drops the connection and its calls. The next call dials again. */
  close(): void {
    this.line.close();
  }

  private get ready(): Channel | undefined {
    const channel = this.line.ready;
    return channel === undefined || this.cluster?.admits(channel) === false ? undefined : channel;
  }

  /** Resolves when it is worth looking at `ready` again. */
  private wait(bounds: AttemptBounds): Promise<void> {
    const channel = this.line.ready;
    if (channel === undefined || this.cluster === undefined) {
      return this.line.wait(bounds);
    }
    return this.cluster.check(this.endpoint, async (question) => {
      const reply = await channel.unary(question.path, new Uint8Array(0), optionsOf(bounds, EMPTY_METADATA));
      this.line.release();
      if (reply.message === undefined) {
        throw fromCallStatus(reply, this.endpoint);
      }
      return this.read(channel, question, reply.message);
    });
  }

  private read<O>(channel: Channel, method: Method<never, O>, message: Uint8Array): O {
    const response = this.decode(method, message);
    this.cluster?.heard(channel, response);
    return response;
  }
}
