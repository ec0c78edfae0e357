/**
 * The requests of KeyValueStore that name a key: text in, text out, over the store of bytes. The hot path: few objects a call, key and
 * value copied once. It must answer every call exactly once, and never hold a view into a request after its handler returned.
 */

import { isUtf8 } from "node:buffer";
import { EMPTY_BYTES } from "../base/bytes.js";
import type { Responder } from "../grpc/service.js";
import { GRPC_STATUS } from "../grpc/status.js";
import { newFound } from "../kv/model.js";
import type { Command } from "../kv/operations/command.js";
import type { Reply } from "../kv/operations/reply.js";
import type { ReadWaiter } from "../server/requests/reads.js";
import type { StoreError } from "../server/requests/store-error.js";
import type { Server } from "../server/server.js";
import { deadlines, refuseWrite, WriteCall } from "./calls.js";
import { compareAndSetTxn, encodeCompareAndSet } from "./compare-and-set.js";
import { type ApiError, ofStoreError, tooLargeRequest } from "./errors.js";
import { decodeKeyValue, encodeSlice, type KeyValue } from "./key-value-codec.js";
import { valuesIn } from "./long/forms.js";
import { LongAnswer, SHORT_BYTES_MAX } from "./long/long-answer.js";
import { items, message } from "./long/parts.js";
import { readWriteNumber } from "./session-service.js";
import { SessionTokens } from "./session-token.js";
import type { CallBy, RawHandler, Who } from "./who.js";

export type KeyValueLimits = {
  readonly maxKeyBytes: number;
  readonly maxRequestBytes: number;
  /** For calls without a deadline of their own. Milliseconds. */
  readonly requestTimeoutMs: number;
};

/** The part of a server that the handlers use. */
export type KeyValueBackend = Pick<Server, "submit" | "read" | "store" | "nowMicros" | "identity">;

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
  const deadlineOf = deadlines(server, limits.requestTimeoutMs);
  const tokens = new SessionTokens(server);
  /** Submits the command of a valid write, and refuses any other. */
  const write =
    (hasValue: boolean, commandOf: (request: KeyValue) => Command | ApiError, encode: (reply: Reply) => Uint8Array): RawHandler =>
    (message, responder, stream, who) => {
      const request = parse(message, { limits, hasValue });
      if ("status" in request) {
        return refuseWrite(request, responder, stream);
      }
      const number = request.session.length === 0 && request.seq === 0 ? undefined : readWriteNumber(request, tokens);
      if (number !== undefined && "status" in number) {
        return refuseWrite(number, responder, stream);
      }
      const command = commandOf(request);
      if ("status" in command) {
        return refuseWrite(command, responder, stream);
      }
      who.submit(server, command, new WriteCall({ responder, stream, deadline: deadlineOf(responder, stream) }, encode), number);
    };
  return {
    get: (message, responder, stream, who) => {
      const request = parse(message, { limits, hasValue: false });
      if ("status" in request) {
        responder.fail(stream, request.status, request.text);
        return;
      }
      server.read(new GetCall(server, request.key.slice(), { responder, stream, who, deadline: deadlineOf(responder, stream) }));
    },
    put: write(true, ({ key, value }) => ({ kind: "put", key, value }), encodeNothing),
    del: write(false, ({ key }) => ({ kind: "deleteRange", key }), encodeNothing),
    compareAndSet: write(true, compareAndSet, encodeCompareAndSet),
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

class GetCall implements ReadWaiter {
  readonly deadline: number;
  private readonly server: KeyValueBackend;
  private readonly key: Uint8Array;
  private readonly responder: Responder;
  private readonly stream: number;
  private readonly who: Who;

  constructor(server: KeyValueBackend, key: Uint8Array, { responder, stream, who, deadline }: CallBy) {
    this.deadline = deadline;
    this.server = server;
    this.key = key;
    this.responder = responder;
    this.stream = stream;
    this.who = who;
  }

  answer(): number {
    const refused = this.who.checkRead({ key: this.key });
    if (refused !== undefined) {
      this.responder.fail(this.stream, refused.status, refused.text);
      return 0;
    }
    if (!this.server.store.find(this.key, found)) {
      this.responder.fail(this.stream, GRPC_STATUS.NOT_FOUND, KEY_NOT_FOUND);
      return 0;
    }
    const long = found.valueEnd - found.valueFrom > SHORT_BYTES_MAX ? this.server.store.pinRange({ key: this.key }) : undefined;
    if (long !== undefined && "pin" in long) {
      new LongAnswer(long, message([items(() => long.slices(), VALUE)])).reply(this.responder, this.stream);
      return 0;
    }
    this.responder.reply(this.stream, encodeSlice(found.bytes, found.valueFrom, found.valueEnd));
    return found.valueEnd - found.valueFrom;
  }

  isGone(): boolean {
    return !this.responder.isOpen(this.stream);
  }

  fail(error: StoreError): void {
    const { status, text } = ofStoreError(error);
    this.responder.fail(this.stream, status, text);
  }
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
