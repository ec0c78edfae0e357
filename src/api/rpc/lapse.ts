/**
 * The end of a stream or a waiting call whose proof was good when it began. A lost right is final, but a client whose proof has lapsed may
 * have a password. It logs in and resumes only after UNAVAILABLE; the text stays that of the refusal, by which clients drop their token.
 */

import { NOBODY } from "../../core/kv/auth/model.ts";
import { checkUser } from "../../core/kv/auth/rights.ts";
import { GRPC_STATUS } from "../../grpc/terms/status.ts";
import { refusal } from "./terms/etcd-errors.ts";
import type { Failure } from "./terms/failure.ts";
import type { Who } from "./who.ts";

const EXPIRED = refusal("invalid-auth-token").failure;

/** Whether the caller needs no proof, or has one that holds. */
export function isProved(who: Who): boolean {
  return who.lack(checkUser) === undefined;
}

/** How the call ends, if it has to. It is in the audit log by then. An expired JWT may `continue` a wait or a stream of watchers. */
export function checkLapse(who: Who, wants: "continue" | "start"): Failure | undefined {
  const lapse = who.lack(checkUser) ?? (wants === "start" && who.id !== NOBODY && who.hasExpired ? EXPIRED : undefined);
  if (lapse === undefined) {
    return undefined;
  }
  who.record(lapse.text);
  return { ...lapse, status: GRPC_STATUS.UNAVAILABLE };
}
