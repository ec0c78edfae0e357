/**
 * Sessions as clients hold them: a mark of the store, the number of the session in it, and the session's secret. The mark covers
 * cluster and lineage, so that the session of a store that was wiped, restored or recovered is never taken for one of the store that
 * is here now. The secret is random and replicated: knowing a number must never be enough to write, or to hear replies, as its client.
 */

import { equalBytes } from "../../base/bytes.ts";
import { equalInConstantTime } from "../../base/native.ts";
import { FIRST_USER } from "../../core/kv/auth/model.ts";
import { SESSION_OUTSTANDING_MAX, SESSION_SECRET_BYTES } from "../../core/kv/limits.ts";
import { type SessionId, sessionId } from "../../core/kv/model.ts";
import type { WriteNumber } from "../../core/server/requests/write.ts";
import type { Identity, Server } from "../../core/server/server.ts";
import { GRPC_STATUS } from "../../grpc/terms/status.ts";
import { type ApiError, SESSION_EXPIRED } from "./terms/synod-errors.ts";

const MARK_BYTES = 8;
const SECRET_FROM = 2 * MARK_BYTES;
export const SESSION_TOKEN_BYTES = SECRET_FROM + SESSION_SECRET_BYTES;

/**
 * `foreign`: of another store, of this one before it was recovered, or without its secret. `homeless`: this server does not belong to a
 * store yet. `unseen`: this server has not applied its registration yet. `orphaned`: its user was deleted. That is final, because a
 * new user of the same name has another id.
 */
export type TokenProblem = "malformed" | "foreign" | "orphaned" | "homeless" | "unseen";

/** Makes and reads the tokens of the store that a server belongs to. */
export class SessionTokens {
  private readonly server: Pick<Server, "identity" | "store">;
  private of: Pick<Identity, "clusterId" | "lineage"> | null = null;
  private readonly mark = new Uint8Array(MARK_BYTES);

  constructor(server: SessionTokens["server"]) {
    this.server = server;
  }

  /** The token of a session of this store; a server that answers for a session belongs to one. */
  encode(session: SessionId, secret: Uint8Array): Uint8Array {
    this.refresh();
    const token = new Uint8Array(SESSION_TOKEN_BYTES);
    token.set(this.mark);
    new DataView(token.buffer).setBigUint64(MARK_BYTES, BigInt(session));
    token.set(secret, SECRET_FROM);
    return token;
  }

  decode(token: Uint8Array): SessionId | TokenProblem {
    if (token.length !== SESSION_TOKEN_BYTES) {
      return "malformed";
    }
    if (!this.refresh()) {
      return "homeless";
    }
    // These are copies: a view would move a small array out of the heap, which takes longer than all the rest.
    if (!equalBytes(this.mark, token.slice(0, MARK_BYTES))) {
      return "foreign";
    }
    const number = token.slice(MARK_BYTES, SECRET_FROM).reduce((sum, byte) => sum * 256 + byte, 0);
    return number > 0 && Number.isSafeInteger(number) ? this.prove(sessionId(number), token) : "malformed";
  }

  private prove(session: SessionId, token: Uint8Array): SessionId | TokenProblem {
    const { store } = this.server;
    const secret = store.sessionSecret(session);
    if (secret === "unseen") {
      return secret;
    }
    // A session that is gone has no secret any more. The state machine refuses its writes, and says whether an earlier call may have been applied.
    if (secret === "gone") {
      return session;
    }
    if (secret.length === 0 || !equalInConstantTime(secret, token.slice(SECRET_FROM))) {
      return "foreign";
    }
    const owner = store.sessionOwner(session);
    return store.auth.isEnabled && owner >= FIRST_USER && store.auth.userOf(owner) === undefined ? "orphaned" : session;
  }

  /** Brings the mark up to date; false where the server belongs to no store. */
  private refresh(): boolean {
    const { identity } = this.server;
    if (identity === null) {
      return false;
    }
    if (identity.clusterId !== this.of?.clusterId || identity.lineage !== this.of.lineage) {
      const { clusterId, lineage } = identity;
      this.of = { clusterId, lineage };
      const mixed = clusterId ^ lineage.random ^ BigInt(lineage.number);
      new DataView(this.mark.buffer).setBigUint64(0, BigInt.asUintN(64, mixed));
    }
    return true;
  }
}

/** The number of a write, as a request has it. */
export type NumberFields = { readonly session: Uint8Array; readonly seq: number; readonly firstUnacked: number };

export function problemOf(problem: TokenProblem): ApiError {
  switch (problem) {
    case "malformed":
      return invalid(`session is not one of ${SESSION_TOKEN_BYTES} bytes that RegisterSession returned: pass it unchanged.`);
    case "foreign":
      return expired("The session does not belong to this store.");
    case "orphaned":
      return expired("The user who registered the session was deleted.");
    case "unseen":
      return { status: GRPC_STATUS.UNAVAILABLE, text: "This server has not heard of the session yet: ask again. Nothing was written." };
    case "homeless":
      return { status: GRPC_STATUS.UNAVAILABLE, text: "This server belongs to no cluster yet. Nothing was written." };
  }
}

function expired(why: string): ApiError {
  const remedy = "Register a new one; read first if an earlier call with this seq had no answer. Nothing was written.";
  return { status: GRPC_STATUS.FAILED_PRECONDITION, code: "session-expired", text: `${SESSION_EXPIRED}: ${why} ${remedy}` };
}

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
