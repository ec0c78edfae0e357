/**
 * Stands before every handler: waits until the server knows what the call needs, finds out who calls, and checks the call's rule. It does
 * so for each call, because a connection outlives tokens and rights. A server that is behind must not refuse what was just granted, nor
 * let a former root act: both wait for a read round.
 */

import type { Budget } from "../../base/budgets.ts";
import { MICROS_A_MILLI } from "../../base/time.ts";
import { NOBODY } from "../../core/kv/auth/model.ts";
import type { ReadWaiter } from "../../core/server/requests/reads.ts";
import type { ServerConfig } from "../../core/server/terms/config.ts";
import { StoreError } from "../../core/server/terms/store-error.ts";
import { lacksLeader } from "../../core/server/terms/wait-policy.ts";
import type { Caller } from "../../grpc/terms/caller.ts";
import type { Metadata } from "../../grpc/terms/metadata.ts";
import type { Handlers, ServerStream, StreamHandler, UnaryHandler } from "../../grpc/terms/service.ts";
import { GRPC_STATUS } from "../../grpc/terms/status.ts";
import { aboutRequest } from "./about-request.ts";
import { type AdminFrom, needsRoot, needsUser, refusalWithoutUsers } from "./access.ts";
import { deadlineOf } from "./calls.ts";
import { policyOf, type Redirect, redirectOf } from "./client-policy.ts";
import { fail, failStream, unaryStarter } from "./handlers.ts";
import type { Rpc } from "./rpc.ts";
import { NO_LEADER, ofStoreError } from "./terms/etcd-errors.ts";
import type { Failure } from "./terms/failure.ts";
import { ANONYMOUS, type Identity, SECRET_HOLDER } from "./terms/identity.ts";
import { OUTCOME_TRAILERS } from "./terms/synod-errors.ts";
import { Poller } from "./terms/timers.ts";
import { kindOfMethod } from "./traffic/requests.ts";
import type { Traffic } from "./traffic/traffic.ts";
import { type AuthContext, type MethodContext, Who } from "./who.ts";

/** Callers without any proof may use only this share of the budget for waiting calls, so that they cannot crowd out users. */
const STRANGERS_SHARE = 1 / 16;
/** The memory of a waiting call besides its request. */
const CALL_BYTES = 1024;
const TOO_MANY = ofStoreError(new StoreError("overloaded", "not-applied", "Too many calls wait for the check of their rights."));
const NOT_READY = "this server has not caught up";
/** How often streams that have ended let go of their tokens. */
const SWEEP_MS = 1000;

type Verdict = Identity | Failure;
type GatedMethod = MethodContext & Pick<Rpc, "checksEachRequest" | "needs" | "needsQuorum" | "method" | "about" | "isOwn">;
type GateConfig = Pick<ServerConfig, "adminFrom" | "requestTimeoutMs"> & {
  readonly openBudget: (usedBytes: () => number) => Budget;
};

/** A call that cannot begin at once. `then` gets its verdict, exactly once. */
type Held = {
  readonly door: GatedMethod;
  readonly caller: Caller;
  readonly metadata: Metadata;
  /** Of a unary call. */
  readonly message?: Uint8Array;
  readonly deadline: number;
  readonly isGone: () => boolean;
  readonly then: (verdict: Who | Failure) => void;
};

export class Gate {
  private readonly guard: AuthContext;
  private readonly adminFrom: AdminFrom;
  private readonly requestTimeoutMs: number;
  /** Requests that wait for their verdict are copies, and anybody can send them. One more may always wait, whatever its size. */
  private waitingBytes = 0;
  private readonly budget: Budget;
  private readonly holders: Poller;
  private readonly traffic: Traffic | undefined;

  /** `traffic` counts the calls, if it is given. */
  constructor(guard: AuthContext, { adminFrom, requestTimeoutMs, openBudget }: GateConfig, traffic?: Traffic) {
    this.budget = openBudget(() => this.waitingBytes);
    this.traffic = traffic;
    this.guard = guard;
    this.adminFrom = adminFrom;
    this.holders = new Poller(guard.server.clock, SWEEP_MS);
    this.requestTimeoutMs = requestTimeoutMs;
  }

  /** What is held for calls; all of it returns to zero when they have ended. */
  inUse(): Readonly<Record<string, number>> {
    return { heldTokens: this.holders.checks.size };
  }

  /** The handlers of `rpcs`, behind the gate. */
  handlersOf(rpcs: readonly Rpc[]): Handlers {
    return {
      unary: new Map(rpcs.flatMap((rpc) => (rpc.kind === "unary" ? [[rpc.path, this.unary(rpc)]] : []))),
      streaming: new Map(rpcs.flatMap((rpc) => (rpc.kind === "streaming" ? [[rpc.path, this.streaming(rpc)]] : []))),
    };
  }

  private unary(rpc: Rpc & { readonly kind: "unary" }): UnaryHandler {
    const door = { ...rpc, guard: this.guard };
    const handler = unaryStarter(rpc, this.guard.server, this.requestTimeoutMs);
    const count = this.traffic?.counterOf(kindOfMethod(rpc.method));
    return (message, responder, stream) => {
      const { caller } = responder;
      const metadata = responder.metadata(stream);
      const redirect = redirectOf(this.guard.server.knowledge, door, metadata, message);
      const found = redirect ? undefined : this.identify(door, caller, metadata);
      if (redirect?.drains) {
        responder.drain?.(NOT_READY);
      }
      count?.(message, responder, stream, userOf(found));
      if (found instanceof Who && this.isClear(door, found)) {
        handler(message, responder, stream, found);
      } else if (
        found instanceof Who &&
        found.id === NOBODY &&
        !this.budget.allows((this.waitingBytes + message.length) / STRANGERS_SHARE)
      ) {
        fail({ responder, stream }, this.refusalOf({ door, message }, found) ?? TOO_MANY);
      } else if (!this.budget.allows(this.waitingBytes) && redirect?.waitMs !== 0) {
        fail({ responder, stream }, TOO_MANY);
      } else {
        const kept = new Uint8Array(message);
        const isGone = (): boolean => !responder.isOpen(stream);
        const then = (verdict: Who | Failure): void => {
          this.waitingBytes -= kept.length + CALL_BYTES;
          if (!(verdict instanceof Who)) {
            fail({ responder, stream }, verdict);
          } else if (!isGone()) {
            handler(kept, responder, stream, verdict);
          }
        };
        this.waitingBytes += kept.length + CALL_BYTES;
        const deadline = this.deadlineAt(door, responder.deadlineMs(stream));
        const call = { door, caller, metadata, message: kept, deadline, isGone, then };
        redirect ? this.redirect(call, redirect) : this.decide(call, found);
      }
    };
  }

  private streaming(rpc: Rpc & { readonly kind: "streaming" }): StreamHandler {
    const door = { ...rpc, guard: this.guard };
    const serve = (stream: ServerStream, who: Who): void => {
      this.hold(stream, who.identity);
      rpc.handler(stream, who);
    };
    return (stream) => {
      const { caller, metadata } = stream;
      const redirect = redirectOf(this.guard.server.knowledge, door, metadata);
      const found = redirect ? undefined : this.identify(door, caller, metadata);
      if (redirect?.drains) {
        stream.drainConnection?.(NOT_READY);
      }
      const account = this.traffic?.countStream(kindOfMethod(rpc.method), stream, userOf(found));
      if (found instanceof Who && this.isClear(door, found)) {
        serve(stream, found);
        return;
      }
      const then = (verdict: Who | Failure): void => {
        if (!(verdict instanceof Who)) {
          account?.refuse();
          failStream(stream, verdict);
        } else if (!stream.closed) {
          this.traffic?.rename(stream, userOf(verdict));
          serve(stream, verdict);
          stream.resume();
        }
      };
      stream.pause();
      const deadline = this.deadlineAt(door, stream.deadlineMs());
      const call = { door, caller, metadata, deadline, isGone: () => stream.closed, then };
      redirect ? this.redirect(call, redirect) : this.decide(call, found);
    };
  }

  /**
   * Undefined while the server lacks what the call needs: a leader, or the stage below which it would judge by outdated users.
   * Calls that are open to everybody ignore tokens, so that a client with an ended one can log in again.
   */
  private identify(door: GatedMethod, caller: Caller, metadata: Metadata): Who | Promise<Who> | undefined {
    const { knowledge } = this.guard.server;
    if (!knowledge.has(door.needs) || (!door.isOwn && lacksLeader(policyOf(metadata), knowledge.outage))) {
      const isOwner = door.needs === "own-log" && caller.proof?.kind === "secret";
      return isOwner ? new Who(door, caller, metadata, SECRET_HOLDER) : undefined;
    }
    const found = door.access === "everybody" ? ANONYMOUS : this.guard.logins.identify(metadata, caller);
    return found instanceof Promise ? later(found, door, caller, metadata) : new Who(door, caller, metadata, found);
  }

  /** Whether the call may go on at once, as nearly all do. */
  private isClear(door: GatedMethod, who: Who): boolean {
    const { access } = door;
    if (!this.guard.server.store.auth.isEnabled || !needsUser(access)) {
      return refusalWithoutUsers(access, who.caller, this.adminFrom) === undefined && !this.isOutsider(who);
    }
    const lack = who.lack();
    if (lack === undefined) {
      return !needsRoot(access) || who.identity.proof === "secret" || this.goesOnCutOff(door);
    }
    // A token that could not be checked must end the stream: its client would take the refusal of a request as final.
    return door.checksEachRequest === true && lack.status !== GRPC_STATUS.UNAVAILABLE && lack.status !== GRPC_STATUS.RESOURCE_EXHAUSTED;
  }

  /** Whether users are off, and the caller is not among those whom this server then serves. */
  private isOutsider(who: Who): boolean {
    return !this.guard.server.store.auth.isEnabled && who.lack() !== undefined;
  }

  /** Whether the call only reads, and no quorum can be asked who is root: operators take snapshots to rescue such a cluster. */
  private goesOnCutOff({ needs }: GatedMethod): boolean {
    return needs === "data" && this.guard.server.knowledge.isCutOff;
  }

  /**
   * A call of root that goes on at the cut-off must last until then. The cut-off counts from when the server misses its coordinator,
   * which can be after the call came.
   */
  private deadlineAt({ access, needs }: GatedMethod, givenMs: number | undefined): number {
    const { server } = this.guard;
    const awaitsCutOff = needs === "data" && needsRoot(access) && server.store.auth.isEnabled;
    return deadlineOf(server, givenMs, this.requestTimeoutMs * (awaitsCutOff ? 2 : 1));
  }

  /** Refuses the call so that its client repeats it elsewhere, unless the server catches up in time. */
  private redirect(call: Held, { waitMs, code, words }: Redirect): void {
    const { door, caller, metadata, deadline, then } = call;
    const { server } = this.guard;
    server.knowledge.await("caught-up", {
      deadline: Math.min(deadline, server.nowMicros() + waitMs * MICROS_A_MILLI),
      answer: () => this.decide(call, this.identify(door, caller, metadata)),
      fail: ({ outcome, message }) => then({ ...worded(door, new StoreError(code, outcome, message)), ...words }),
    });
  }

  /** A held call goes through `wait`, `identify`, `confirm` and `authorize`. This takes the result of `identify` to its stage. */
  private decide(call: Held, found: Who | Promise<Who> | undefined): void {
    if (found === undefined) {
      this.wait(call);
    } else if (found instanceof Promise) {
      void found.then((who) => this.confirm(call, who));
    } else {
      this.confirm(call, found);
    }
  }

  /** Identifies the caller once the server knows what the call needs. */
  private wait(call: Held): void {
    const { door, caller, metadata, then } = call;
    const { knowledge } = this.guard.server;
    const answer = (): void => this.decide(call, this.identify(door, caller, metadata));
    lacksLeader(policyOf(metadata), knowledge.outage) ? then(NO_LEADER) : knowledge.await(door.needs, waiterOf(call, answer));
  }

  /** Waits for a read round if the verdict rests on rights that may have changed. */
  private confirm(call: Held, who: Who): void {
    const { door, then } = call;
    const { server } = this.guard;
    if (this.isClear(door, who)) {
      then(who);
    } else if (!server.store.auth.isEnabled && !this.isOutsider(who)) {
      then(this.authorize(call, who));
    } else if (who.lack() !== undefined || !needsUser(door.access)) {
      // The right may just have been granted, or users turned on. Without a quorum's word the refusal stands.
      who.confirmRights((isConfirmed) => {
        const verdict = this.authorize(call, who);
        verdict instanceof Who && !isConfirmed ? this.confirm(call, who) : then(verdict);
      });
    } else {
      // Root here, which it may no longer be.
      const waiter = waiterOf(call, () => then(this.authorize(call, who)));
      server.read({
        ...waiter,
        policy: waiter.policy ?? (door.needs === "data" ? "fail-fast" : undefined),
        fail: (error) => (this.isClear(door, who) ? then(who) : waiter.fail(error)),
      });
    }
  }

  /** The verdict by the rights of this moment. A refusal is written to the audit log. */
  private authorize(call: Held, who: Who): Who | Failure {
    return this.refusalOf(call, who) ?? who;
  }

  private refusalOf({ door, message }: Pick<Held, "door" | "message">, who: Who): Failure | undefined {
    const { access } = door;
    const about = () => (message === undefined ? {} : aboutRequest(door, message, who));
    if ((this.guard.server.store.auth.isEnabled && needsUser(access)) || this.isOutsider(who)) {
      const failure = who.check(undefined, about);
      return failure && { ...failure, trailers: failure.trailers.length > 0 ? failure.trailers : OUTCOME_TRAILERS["not-applied"] };
    }
    const refusal = refusalWithoutUsers(access, who.caller, this.adminFrom);
    if (refusal !== undefined) {
      who.record(refusal.message, about);
    }
    return refusal && { status: refusal.status, text: refusal.message, trailers: refusal.trailers };
  }

  /** An open stream counts as a use of its token. The handler owns the stream's callbacks, so its end is polled for. */
  private hold(stream: ServerStream, identity: Identity): void {
    if (identity.proof === "token") {
      const release = this.guard.logins.hold(identity);
      this.holders.add(() => {
        if (stream.closed) {
          release();
        }
        return stream.closed;
      });
    }
  }
}

/** If the wait fails, so does the call. A patient one waits until its deadline, as it does for an etcd that starts. */
function waiterOf({ door, metadata, deadline, isGone, then }: Held, answer: () => void): ReadWaiter {
  const policy = door.isOwn && policyOf(metadata) === "json" ? "fail-fast" : policyOf(metadata); // the console shows the reason
  return { deadline, isGone, policy: policy === "patient" ? undefined : policy, answer, fail: (error) => then(worded(door, error)) };
}

/** Empty also while the caller's proof cannot be checked yet. */
function userOf(found: Who | Promise<Who> | undefined): string {
  return found instanceof Who ? found.identity.name : "";
}

/** etcd's clients compare texts, and Synod's own show them. */
function worded({ isOwn }: GatedMethod, error: StoreError): Failure {
  const failure = ofStoreError(error);
  return isOwn ? { ...failure, text: error.message } : failure;
}

async function later(found: Promise<Verdict>, door: GatedMethod, caller: Caller, metadata: Metadata): Promise<Who> {
  return new Who(door, caller, metadata, await found);
}
