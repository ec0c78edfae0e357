/**
 * Sessions as clients hold them: a mark of the store, the number of the session in it, and the session's secret. The mark covers
 * cluster and lineage, so that the session of a store that was wiped, restored or recovered is never taken for one of the store that
 * is here now. The secret is random and replicated: knowing a number must never be enough to write, or to hear replies, as its client.
 */
import { SESSION_SECRET_BYTES } from "../kv/limits.js";
import { type SessionId, sessionId } from "../kv/model.js";
import type { Server } from "../server/server.js";

const MARK_BYTES = 8;
const SECRET_FROM = 2 * MARK_BYTES;
export const SESSION_TOKEN_BYTES = SECRET_FROM + SESSION_SECRET_BYTES;

/**
 * `foreign`: of another store, of this one before it was recovered, or without its secret. `homeless`: this server does not belong to a
 * store yet. `unseen`: this server has not applied its registration yet.
 */
export type TokenProblem = "malformed" | "foreign" | "homeless" | "unseen";

/** Makes and reads the tokens of the store that a server belongs to. */
export class SessionTokens {
  private readonly server: Pick<Server, "identity" | "store">;
  private of: Server["identity"] = null;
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
    if (token.length === SECRET_FROM) {
      return "foreign"; // given before sessions had secrets
    }
    if (token.length !== SESSION_TOKEN_BYTES) {
      return "malformed";
    }
    if (!this.refresh()) {
      return "homeless";
    }
    if (!holds(token, 0, this.mark)) {
      return "foreign";
    }
    const view = new DataView(token.buffer, token.byteOffset + MARK_BYTES);
    const number = view.getUint32(0) * 2 ** 32 + view.getUint32(4);
    return number > 0 && Number.isSafeInteger(number) ? this.prove(sessionId(number), token) : "malformed";
  }

  private prove(session: SessionId, token: Uint8Array): SessionId | TokenProblem {
    const secret = this.server.store.sessionSecret(session);
    if (secret === "unseen") {
      return secret;
    }
    // A session that is gone has no secret any more. The state machine refuses its writes, and says whether an earlier call may have been applied.
    return secret === "gone" || (secret.length > 0 && holds(token, SECRET_FROM, secret)) ? session : "foreign";
  }

  /** Brings the mark up to date; false where the server belongs to no store. */
  private refresh(): boolean {
    const { identity } = this.server;
    if (identity === null) {
      return false;
    }
    if (identity.clusterId !== this.of?.clusterId || identity.lineage !== this.of.lineage) {
      this.of = identity;
      const { clusterId, lineage } = identity;
      const mixed = clusterId ^ lineage.random ^ BigInt(lineage.number);
      new DataView(this.mark.buffer).setBigUint64(0, BigInt.asUintN(64, mixed));
    }
    return true;
  }
}

/** Whether `token` contains `part` at `from`. It compares in constant time. */
function holds(token: Uint8Array, from: number, part: Uint8Array): boolean {
  let difference = 0;
  for (let at = 0; at < part.length; at++) {
    difference |= (token[from + at] as number) ^ (part[at] as number);
  }
  return difference === 0;
}
