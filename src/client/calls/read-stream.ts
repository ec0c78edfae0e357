/** A call with one request and many responses, such as a backup. Responses that nobody has asked for yet stay with the server. */
import type { CallStatus } from "../../grpc/channel.ts";
import type { Metadata } from "../../grpc/terms/metadata.ts";
import { GRPC_STATUS } from "../../grpc/terms/status.ts";
import { StoreError } from "../error.ts";
import { runtime } from "../runtime.ts";
import { type Bounds, keepAlive, waitFor } from "../waiting.ts";
import type { Method } from "../wire/protobuf.ts";
import { fromCallStatus } from "./call-error.ts";
import { boundsOf, type Caller, type CallOptions } from "./caller.ts";
import type { Connection } from "./connection.ts";

/** `silenceMs`: how long the server may send no byte. */
type Limits = { readonly silenceMs: number; readonly signal?: AbortSignal | undefined };
/** `onProgress` is told of each byte that arrives, also while the reader is busy. */
export type StreamOptions = Limits & { readonly metadata?: Metadata | undefined; readonly onProgress?: (bytes: number) => void };

/** `prelude` makes a call of its own to each server before that is asked. */
type FromAny = CallOptions &
  Pick<StreamOptions, "silenceMs" | "signal" | "metadata"> & {
    readonly prelude?: (connection: Connection, bounds: Bounds, login: Metadata) => Promise<unknown>;
  };

/** The responses of the first server that sends one. A later failure ends the loop: another server's responses would not fit. */
export async function* streamFromAny<I, O>(caller: Caller, method: Method<I, O>, request: I, options: FromAny): AsyncGenerator<O, void> {
  const given = boundsOf(options);
  const begin = async (connection: Connection, bounds: Bounds, login: Metadata) => {
    await options.prelude?.(connection, bounds, login);
    const rest = readStream(connection, method, request, { ...options, metadata: [...login, ...(options.metadata ?? [])] });
    return { first: await rest.next(), rest };
  };
  const ask = () => caller.servers.ask("read", begin, caller.withDeadline(given), { login: caller.login });
  const { first, rest } = await keepAlive(caller.startWait.run(ask, given));
  try {
    if (first.done !== true) {
      yield first.value;
      yield* rest;
    }
  } finally {
    await rest.return(); // a reader may stop at the first, and nothing else ends the call then
  }
}

/** Yields the responses. Leaving the loop ends the call. */
export async function* readStream<I, O>(
  connection: Connection,
  method: Method<I, O>,
  request: I,
  options: StreamOptions,
): AsyncGenerator<O, void> {
  for await (const message of readUndecoded(connection, method, request, options)) {
    yield connection.decode(method, message);
  }
}

/** Yields the bytes of each response, or with `isRaw` those of the stream as they arrive, prefixes included. */
export async function* readUndecoded<I>(
  connection: Connection,
  method: Method<I, unknown>,
  request: I,
  { silenceMs, signal, metadata, onProgress, isRaw = false }: StreamOptions & { readonly isRaw?: boolean },
): AsyncGenerator<Uint8Array, void> {
  const { endpoint } = connection;
  const message = method.encode(request);
  connection.checkSize(message);
  const bounds = (): Bounds => ({ endsAt: runtime.steadyMs() + silenceMs, signal });
  const arrived: Array<Uint8Array | CallStatus> = [];
  let wake = (): void => {};
  const arrive = (item: Uint8Array | CallStatus): void => {
    arrived.push(item);
    wake();
  };
  const onArrival = (listener: () => void): void => {
    wake = listener;
  };
  const onBytes = (bytes: Uint8Array): void => {
    onProgress?.(bytes.length);
    if (isRaw) {
      arrive(bytes);
    }
  };
  const events = { onBytes, onEnd: arrive, ...(!isRaw && { onMessage: arrive }) };
  const { stream } = await keepAlive(connection.open(method.path, events, bounds(), metadata));
  try {
    stream.send(message);
    stream.halfClose();
    for (;;) {
      // On a thin link a response may take longer than the silence.
      for (let seenBytes = -1; arrived.length === 0 && stream.partialBytes > seenBytes && signal?.aborted !== true;) {
        seenBytes = stream.partialBytes;
        stream.resume();
        await keepAlive(waitFor(bounds(), onArrival));
        stream.pause();
      }
      signal?.throwIfAborted();
      const item = arrived.shift();
      if (item === undefined) {
        throw new StoreError(`${endpoint} sent nothing for ${silenceMs} ms`, { code: "timeout", endpoint });
      }
      if (item instanceof Uint8Array) {
        yield item;
      } else if (item.status === GRPC_STATUS.OK) {
        return;
      } else {
        throw fromCallStatus(item, endpoint);
      }
    }
  } finally {
    stream.cancel();
  }
}
