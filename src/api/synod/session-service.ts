/**
 * Sessions of clients: RegisterSession, CloseSession, and the number that a write carries. A wrong number is refused before
 * anything is written, so that this answer always means that the call did nothing.
 */

import { EMPTY_BYTES } from "../../base/bytes.js";
import { CloseSessionRequestSchema, KeyValueStore, RegisterSessionResponseSchema } from "../../gen/keyvaluestore_pb.js";
import { SESSION_OUTSTANDING_MAX, SESSION_SECRET_BYTES } from "../../kv/limits.js";
import type { Reply } from "../../kv/operations/reply.js";
import type { Random } from "../../ports/random.js";
import type { Server } from "../../server/server.js";
import { type CallOf, deadlines, refuseWrite, WriteCall } from "../rpc/calls.js";
import { decodeOr, encode } from "../rpc/messages.js";
import { type Rpc, raw } from "../rpc/rpc.js";
import { problemOf, SESSION_TOKEN_BYTES, SessionTokens } from "../rpc/session-token.js";
import type { RawHandler } from "../rpc/who.js";

/** The part of a server that the handlers use. */
export type SessionBackend = Pick<Server, "submit" | "read" | "store" | "nowMicros" | "identity">;

export type SessionOptions = {
  /** For calls without a deadline of their own. Milliseconds. */
  readonly requestTimeoutMs: number;
  /** Unpredictable: sessions are as safe as this. */
  readonly random: Random;
};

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
  return [
    raw(registerSession, { access: "writer", needs: "caught-up" }, register),
    raw(closeSession, { access: "writer", needs: "caught-up" }, close),
  ];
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
