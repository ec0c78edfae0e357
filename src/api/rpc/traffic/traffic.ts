/** Who loads this server: the gate reports each call, and the connection reports its answer. Nothing here is replicated. */

import type { Clock } from "../../../core/ports/clock.ts";
import type { Responder, ServerStream } from "../../../grpc/terms/service.ts";
import { perServer } from "../per-server.ts";
import { Account } from "./account.ts";
import { Ledger } from "./ledger.ts";
import { Prefixes, Sampled } from "./prefixes.ts";
import { kindOfTxn, type MethodKind } from "./requests.ts";

/** The unary calls of one method. `user` is empty for a caller without one. */
export type CountCall = (message: Uint8Array, responder: Responder, stream: number, user: string) => void;

export class Traffic {
  readonly callers: Ledger;
  readonly prefixes: Prefixes;
  /** By the wall clock. It tells one run of a server from the next. */
  readonly startedMs: number;

  constructor(clock: Clock) {
    this.callers = new Ledger(clock.nowMicros());
    this.prefixes = new Prefixes(clock);
    this.startedMs = clock.wallMillis();
  }

  counterOf(method: MethodKind): CountCall {
    return (message, responder, stream, user) => {
      if (responder.charge !== undefined) {
        const account = this.accountOf(responder, user);
        const kind = method === "txn" ? kindOfTxn(message) : method;
        account.begin(kind, message.length);
        responder.charge(stream, this.prefixes.isOn && kind !== "other" ? this.prefixes.count(account, method, kind, message) : account);
      }
    };
  }

  /** A stream counts as one call, and with all that is sent on it. */
  countStream(method: MethodKind, stream: ServerStream, user: string): Account {
    const account = new Account(this.callers, user, stream.caller.address);
    account.call(method === "read" ? method : "other", 0);
    stream.tally = account;
    return account;
  }

  /** For a stream whose user became known only after it began. */
  rename(stream: ServerStream, user: string): void {
    stream.tally = new Account(this.callers, user, stream.caller.address);
  }

  private accountOf({ tally, caller }: Responder, user: string): Account {
    const last = tally instanceof Sampled ? tally.account : tally;
    return last instanceof Account && last.user === user ? last : new Account(this.callers, user, caller.address);
  }
}

export const trafficOf = perServer((clock) => new Traffic(clock));
