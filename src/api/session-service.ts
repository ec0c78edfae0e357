/**
 * Sessions of clients: RegisterSession, CloseSession, and the number that a write carries. A wrong number is refused before
 * anything is written, so that this answer always means that the call did nothing.
 */

import { EMPTY_BYTES } from "../base/bytes.js";
import { CloseSessionRequestSchema, KeyValueStore, RegisterSessionResponseSchema } from "../gen/keyvaluestore_pb.js";
import { GRPC_STATUS } from "../grpc/status.js";
import { SESSION_OUTSTANDING_MAX, SESSION_SECRET_BYTES } from "../kv/limits.js";
import type { Reply } from "../kv/operations/reply.js";
import type { Random } from "../ports/random.js";
import type { WriteNumber } from "../server/requests/write.js";
import type { Server } from "../server/server.js";
import { type CallOf, deadlines, refuseWrite, WriteCall } from "./calls.js";
import { type ApiError, SESSION_EXPIRED } from "./errors.js";
import { decodeOr, encode } from "./messages.js";
import { type Rpc, raw } from "./rpc.js";
import { SESSION_TOKEN_BYTES, SessionTokens, type TokenProblem } from "./session-token.js";
import type { RawHandler } from "./who.js";

/** The part of a server that the handlers use. */
export type SessionBackend = Pick<Server, "submit" | "read" | "store" | "nowMicros" | "identity">;

export type SessionOptions = {
  /** For calls without a deadline of their own. Milliseconds. */
  readonly requestTimeoutMs: number;
  /** Unpredictable: sessions are as safe as this. */
  readonly random: Random;
};

/** The number of a write, as a request has it. */
export type NumberFields = { readonly session: Uint8Array; readonly seq: number; readonly firstUnacked: number };

export function sessionService(server: SessionBackend, { requestTimeoutMs, random }: SessionOptions): readonly Rpc[] {
  const deadlineOf = deadlines(server, requestTimeoutMs);
  const tokens = new SessionTokens(server);
  const register: RawHandler = (_message, responder, stream, who) => {
    const secret = random.bytes(SESSION_SECRET_BYTES);
    const encodeReply = (reply: Reply): Uint8Array => {
      const session = reply.kind === "registered" ? tokens.encode(reply.session, secret) : EMPTY_BYTES;
      return encode(RegisterSessionResponseSchema, { session, outstandingMax: SESSION_OUTSTANDING_MAX });
    };
    const call = new RegisterCall(server, { responder, stream, deadline: deadlineOf(responder, stream) }, encodeReply);
    who.submit(server, { kind: "registerSession", nonce: 0n, secret }, call);
  };
  const close: RawHandler = (message, responder, stream, who) => {
    const session = tokens.decode(decodeOr(CloseSessionRequestSchema, message, null)?.session ?? EMPTY_BYTES);
    if (session === "foreign") {
      responder.reply(stream, EMPTY_BYTES); // the session is already gone
    } else if (typeof session === "string") {
      refuseWrite(problemOf(session), responder, stream);
    } else {
      const call = new WriteCall({ responder, stream, deadline: deadlineOf(responder, stream) }, () => EMPTY_BYTES);
      who.submit(server, { kind: "closeSession", session }, call);
    }
  };
  const { registerSession, closeSession } = KeyValueStore.method;
  return [raw(registerSession, { access: "writer" }, register), raw(closeSession, { access: "writer" }, close)];
}

/**
 * Answers once this server has applied the registration.
 * The coordinator's reply comes earlier, and the first write would find no session here.
 */
class RegisterCall extends WriteCall {
  private readonly server: SessionBackend;

  constructor(server: SessionBackend, call: CallOf, encode: (reply: Reply) => Uint8Array) {
    super(call, encode);
    this.server = server;
  }

  override done(reply: Reply, isDoubtful?: boolean): void {
    if (reply.kind === "registered" && this.server.store.sessionSecret(reply.session) === "unseen") {
      const { deadline } = this;
      const answer = (): number => {
        super.done(reply, isDoubtful);
        return SESSION_TOKEN_BYTES;
      };
      this.server.read({ deadline, answer, fail: (error) => this.fail(error) });
    } else {
      super.done(reply, isDoubtful);
    }
  }
}

function problemOf(problem: TokenProblem): ApiError {
  switch (problem) {
    case "malformed":
      return invalid(`session is not one of ${SESSION_TOKEN_BYTES} bytes that RegisterSession returned: pass it unchanged.`);
    case "foreign":
      return {
        status: GRPC_STATUS.FAILED_PRECONDITION,
        text: `${SESSION_EXPIRED}: The session does not belong to this store. ${REGISTER_ANEW}`,
      };
    case "unseen":
      return { status: GRPC_STATUS.UNAVAILABLE, text: "This server has not heard of the session yet: ask again. Nothing was written." };
    case "homeless":
      return { status: GRPC_STATUS.UNAVAILABLE, text: "This server belongs to no cluster yet. Nothing was written." };
  }
}

const REGISTER_ANEW = "Register a new one; read first if an earlier call with this seq had no answer. Nothing was written.";

/** The number of a write that names a session, or what is wrong with it. */
export function readWriteNumber({ session, seq, firstUnacked }: NumberFields, tokens: SessionTokens): WriteNumber | ApiError {
  if (session.length === 0) {
    return invalid("seq is given without a session: get one by RegisterSession, or leave seq out.");
  }
  if (seq < 1 || !Number.isSafeInteger(seq + 1)) {
    // A batch also counts the number after the last one.
    return invalid("seq is not a number from 1 to 2^53 - 2: each write of a session has one of its own.");
  }
  if (firstUnacked > seq) {
    return invalid("first_unacked is above seq: it is the lowest number that may still be asked for, this one included.");
  }
  if (seq - firstUnacked >= SESSION_OUTSTANDING_MAX) {
    const text = `seq is ${seq - firstUnacked} above first_unacked, and less than ${SESSION_OUTSTANDING_MAX} is allowed: wait for answers first. Nothing was written.`;
    return { status: GRPC_STATUS.RESOURCE_EXHAUSTED, text };
  }
  const id = tokens.decode(session);
  return typeof id === "string" ? problemOf(id) : { session: id, seq, firstUnacked };
}

function invalid(text: string): ApiError {
  return { status: GRPC_STATUS.INVALID_ARGUMENT, text: `${text} Nothing was written.` };
}
