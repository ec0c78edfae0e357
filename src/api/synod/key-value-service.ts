/**
 * The requests of KeyValueStore that name a key: text in, text out, over the store of bytes. The hot path: few objects a call, key and
 * value copied once. It must answer every call exactly once, and never hold a view into a request after its handler returned.
 */

import { EMPTY_BYTES } from "../../base/bytes.ts";
import { isUtf8 } from "../../base/native.ts";
import { newFound } from "../../core/kv/model.ts";
import type { Command } from "../../core/kv/operations/command.ts";
import type { Reply } from "../../core/kv/operations/reply.ts";
import type { Server } from "../../core/server/server.ts";
import { GRPC_STATUS } from "../../grpc/terms/status.ts";
import { type Call, type RawHandler, ReadCall, refuseWrite, WriteCall } from "../rpc/calls.ts";
import { valuesIn } from "../rpc/long/forms.ts";
import { copyBytesMax, LongAnswer } from "../rpc/long/long-answer.ts";
import { items, message } from "../rpc/long/parts.ts";
import { readWriteNumber, SessionTokens } from "../rpc/session-token.ts";
import { type ApiError, tooLargeRequest } from "../rpc/terms/synod-errors.ts";
import { compareAndSetTxn, encodeCompareAndSet } from "./compare-and-set.ts";
import { decodeKeyValue, encodeSlice, type KeyValue } from "./key-value-codec.ts";

export type KeyValueLimits = {
  readonly maxKeyBytes: number;
  readonly maxRequestBytes: number;
};

/** The part of a server that the handlers use. */
export type KeyValueBackend = Pick<Server, "submit" | "read" | "store" | "identity" | "clock">;

/** The text for an absent key; clients built elsewhere compare it. */
export const KEY_NOT_FOUND = "Key not found.";

/** The handlers of the requests that name a key; the same for clients and for other servers. */
export type KeyValueHandlers = {
  readonly get: RawHandler;
  readonly put: RawHandler;
  readonly del: RawHandler;
  readonly compareAndSet: RawHandler;
};

export function keyValueHandlers(server: KeyValueBackend, limits: KeyValueLimits): KeyValueHandlers {
  const tokens = new SessionTokens(server);
  /** Submits the command of a valid write, and refuses any other. */
  const write =
    (
      hasValue: boolean,
      commandOf: (request: KeyValue) => Command | ApiError,
      encode: (reply: Reply, call: Call) => Uint8Array | LongAnswer,
    ): RawHandler =>
    (message, call) => {
      const request = parse(message, { limits, hasValue });
      if ("status" in request) {
        return refuseWrite(request, call);
      }
      const number = request.session.length === 0 && request.seq === 0 ? undefined : readWriteNumber(request, tokens);
      if (number !== undefined && "status" in number) {
        return refuseWrite(number, call);
      }
      const command = commandOf(request);
      if ("status" in command) {
        return refuseWrite(command, call);
      }
      call.who.submit(server, command, new WriteCall(call, encode), number);
    };
  return {
    get: (message, call) => {
      const request = parse(message, { limits, hasValue: false });
      if ("status" in request) {
        call.responder.fail(call.stream, request.status, request.text);
        return;
      }
      const key = request.key.slice();
      server.read(new ReadCall(call, () => answerGet(server, key, call), { key }));
    },
    put: write(true, ({ key, value }) => ({ kind: "put", key, value }), encodeNothing),
    del: write(false, ({ key }) => ({ kind: "deleteRange", key }), encodeNothing),
    compareAndSet: write(true, compareAndSet, (reply, { responder }) => encodeCompareAndSet(reply, server, copyBytesMax(responder))),
  };
}

function compareAndSet({ key, value, expected }: KeyValue): Command | ApiError {
  return expected !== undefined && !isUtf8(expected)
    ? invalid("The expected value is not valid UTF-8.")
    : { kind: "txn", ...compareAndSetTxn(key, expected, value) };
}

function encodeNothing(): Uint8Array {
  return EMPTY_BYTES;
}

/** Filled by each read in turn: reading and answering happen in one go. */
const found = newFound();
/** The field of a GetResponse. */
const VALUE = valuesIn(1);

/** Returns the bytes that were queued. */
function answerGet(server: KeyValueBackend, key: Uint8Array, { responder, stream, who }: Call): number {
  const refused = who.checkRead({ key });
  if (refused !== undefined || !server.store.find(key, found)) {
    responder.fail(stream, refused?.status ?? GRPC_STATUS.NOT_FOUND, refused?.text ?? KEY_NOT_FOUND);
    return 0;
  }
  const long = found.valueEnd - found.valueFrom > copyBytesMax(responder) ? server.store.pinRange({ key }) : undefined;
  if (long !== undefined && "pin" in long) {
    new LongAnswer(server, long, message([items(() => long.slices(), VALUE)])).reply(responder, stream);
    return 0;
  }
  responder.reply(stream, encodeSlice(found.bytes, found.valueFrom, found.valueEnd));
  return found.valueEnd - found.valueFrom;
}

function invalid(text: string): ApiError {
  return { status: GRPC_STATUS.INVALID_ARGUMENT, text };
}

/** The request as views into `message`, or what is wrong with it. */
function parse(message: Uint8Array, { limits, hasValue }: { limits: KeyValueLimits; hasValue: boolean }): KeyValue | ApiError {
  if (message.length > limits.maxRequestBytes) {
    return tooLargeRequest(message.length, limits.maxRequestBytes);
  }
  const request = decodeKeyValue(message, hasValue);
  if (request === undefined) {
    return invalid("The request is not a valid protobuf message of its type.");
  }
  const { key, value } = request;
  if (key.length === 0) {
    return invalid("The key is empty. A key has at least one character.");
  }
  if (key.length > limits.maxKeyBytes) {
    return invalid(`The key has ${key.length} bytes, at most ${limits.maxKeyBytes} are allowed (max_key_bytes).`);
  }
  if (!isUtf8(key)) {
    return invalid("The key is not valid UTF-8.");
  }
  if (value.length > 0 && !isUtf8(value)) {
    return invalid("The value is not valid UTF-8.");
  }
  return request;
}
