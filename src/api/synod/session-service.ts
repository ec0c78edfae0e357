/**
 * Sessions of clients: RegisterSession, CloseSession, and the number that a write carries. A wrong number is refused before
 * anything is written, so that this answer always means that the call did nothing.
 */

import { EMPTY_BYTES } from "../../base/bytes.ts";
import { SESSION_OUTSTANDING_MAX, SESSION_SECRET_BYTES } from "../../core/kv/limits.ts";
import type { Reply } from "../../core/kv/operations/reply.ts";
import type { Random } from "../../core/ports/random.ts";
import type { Server } from "../../core/server/server.ts";
import { CloseSessionRequestSchema, KeyValueStore, RegisterSessionResponseSchema } from "../gen/keyvaluestore_pb.ts";
import { type Call, type RawHandler, refuseWrite, WriteCall } from "../rpc/calls.ts";
import { decodeOr, encode } from "../rpc/messages.ts";
import { type Rpc, raw } from "../rpc/rpc.ts";
import { problemOf, SESSION_TOKEN_BYTES, SessionTokens } from "../rpc/session-token.ts";

/** The part of a server that the handlers use. */
export type SessionBackend = Pick<Server, "submit" | "read" | "store" | "identity">;

/** `random` must be unpredictable: sessions are as safe as it is. */
export function sessionService(server: SessionBackend, random: Random): readonly Rpc[] {
  const tokens = new SessionTokens(server);
  const register: RawHandler = (_message, call) => {
    const secret = random.bytes(SESSION_SECRET_BYTES);
    const encodeReply = (reply: Reply): Uint8Array => {
      const session = reply.kind === "registered" ? tokens.encode(reply.session, secret) : EMPTY_BYTES;
      return encode(RegisterSessionResponseSchema, { session, outstandingMax: SESSION_OUTSTANDING_MAX });
    };
    call.who.submit(server, { kind: "registerSession", nonce: 0n, secret }, new RegisterCall(server, call, encodeReply));
  };
  const close: RawHandler = (message, call) => {
    const session = tokens.decode(decodeOr(CloseSessionRequestSchema, message, null)?.session ?? EMPTY_BYTES);
    if (session === "foreign" || session === "orphaned") {
      call.responder.reply(call.stream, EMPTY_BYTES); // the session is already gone
    } else if (typeof session === "string") {
      refuseWrite(problemOf(session), call);
    } else {
      call.who.submit(server, { kind: "closeSession", session }, new WriteCall(call, () => EMPTY_BYTES));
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

  constructor(server: SessionBackend, call: Call, encode: (reply: Reply) => Uint8Array) {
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
