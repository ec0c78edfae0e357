/**
 * Stands before every handler: finds out who calls, and checks the call's rule. It does so for each call, because a connection outlives
 * tokens and rights. A server that is behind must not refuse what was just granted, nor let a former root act: both wait for a read round.
 */

import type { Caller } from "../grpc/caller.js";
import type { Metadata } from "../grpc/metadata.js";
import type { Handlers, ServerStream, StreamHandler, UnaryHandler } from "../grpc/service.js";
import { GRPC_STATUS } from "../grpc/status.js";
import type { Auth } from "../kv/auth/auth-table.js";
import { NOBODY } from "../kv/auth/model.js";
import { StoreError } from "../server/requests/store-error.js";
import { type AdminFrom, needsRoot, needsUser, refusalWithoutUsers } from "./access.js";
import { ANONYMOUS, type Identity } from "./auth/identity.js";
import type { Failure } from "./calls.js";
import { OUTCOME_TRAILERS } from "./errors.js";
import { fail } from "./etcd/calls.js";
import { ofStoreError } from "./etcd/errors.js";
import type { Rpc } from "./rpc.js";
import { type Entrance, type Guard, Who } from "./who.js";

/** Requests that wait for their verdict are copies, and anybody can send them. One more may always wait, whatever its size. */
const WAITING_BYTES_MAX = 16 * 1024 * 1024;
/** Callers without any proof may use only this much of it, so that they cannot crowd out users. */
const STRANGERS_BYTES_MAX = WAITING_BYTES_MAX / 16;
/** The memory of a waiting call besides its request. */
const CALL_BYTES = 1024;
const TOO_MANY = ofStoreError(new StoreError("overloaded", "not-applied", "Too many calls wait for the check of their rights."));
/** How often streams that have ended let go of their tokens. */
const SWEEP_MS = 1000;

type Verdict = Identity | Failure;
type Door = Entrance & Pick<Rpc, "checksEachRequest" | "kind">;

export class Gate {
  private readonly guard: Guard;
  private readonly adminFrom: AdminFrom;
  private waitingBytes = 0;
  /** The users of this store, once a read round has shown that it is the cluster's. A new or restarted server may lack the switch. */
  private confirmed: Auth | undefined;
  /** Open streams, each with what releases its token. */
  private readonly holders = new Map<ServerStream, () => void>();
  private timer: NodeJS.Timeout | undefined;

  constructor(guard: Guard, adminFrom: AdminFrom) {
    this.guard = guard;
    this.adminFrom = adminFrom;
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
    const { handler } = rpc;
    return (message, responder, stream) => {
      const found = this.identify(door, responder.caller, responder.metadata(stream));
      if (found instanceof Who && this.isClear(door, found)) {
        handler(message, responder, stream, found);
      } else if (found instanceof Who && this.waitingBytes + message.length > STRANGERS_BYTES_MAX && found.id === NOBODY) {
        const refusal = this.refusalOf(door, found);
        refusal === undefined ? handler(message, responder, stream, found) : fail({ responder, stream }, refusal);
      } else if (this.waitingBytes > WAITING_BYTES_MAX) {
        fail({ responder, stream }, TOO_MANY);
      } else {
        const kept = new Uint8Array(message);
        this.waitingBytes += kept.length + CALL_BYTES;
        this.decide(door, found, (verdict) => {
          this.waitingBytes -= kept.length + CALL_BYTES;
          if (!(verdict instanceof Who)) {
            fail({ responder, stream }, verdict);
          } else if (responder.isOpen(stream)) {
            handler(kept, responder, stream, verdict);
          }
        });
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
      const found = this.identify(door, stream.caller, stream.metadata);
      if (found instanceof Who && this.isClear(door, found)) {
        serve(stream, found);
        return;
      }
      stream.pause();
      this.decide(door, found, (verdict) => {
        if (!(verdict instanceof Who)) {
          stream.end(verdict.status, verdict.text, verdict.trailers);
        } else if (!stream.closed) {
          serve(stream, verdict);
          stream.resume();
        }
      });
    };
  }

  /** Calls that are open to everybody ignore tokens, so that a client with an ended one can log in again. */
  private identify(door: Door, caller: Caller, metadata: Metadata): Who | Promise<Who> {
    const found = door.access === "everybody" ? ANONYMOUS : this.guard.logins.identify(metadata, caller);
    return found instanceof Promise ? later(found, door, caller, metadata) : new Who(door, caller, metadata, found);
  }

  /** Whether the call may go on at once, as nearly all do. */
  private isClear(door: Door, who: Who): boolean {
    const { access } = door;
    if (!this.guard.server.store.auth.isEnabled || !needsUser(access)) {
      return refusalWithoutUsers(access, who.caller, this.adminFrom) === undefined && !this.doubtsSwitch(door, who);
    }
    const lack = who.lack();
    if (lack === undefined) {
      return !needsRoot(access) || who.identity.proof === "secret";
    }
    // A token that could not be checked must end the stream: its client would take the refusal of a request as final.
    return door.checksEachRequest === true && lack.status !== GRPC_STATUS.UNAVAILABLE && lack.status !== GRPC_STATUS.RESOURCE_EXHAUSTED;
  }

  /**
   * Whether users may be on without this server knowing it, and nothing later would put that right: renewals and the list of clients
   * take no read round, and the write of a caller with a certificate or the secret would name nobody.
   */
  private doubtsSwitch({ access, kind }: Door, { caller }: Who): boolean {
    if (this.confirmed === this.guard.server.store.auth || caller.isSelf === true) {
      return false;
    }
    return access === "inspector" || (access === "writer" && (kind === "streaming" || caller.proof !== null || caller.token !== undefined));
  }

  private decide(door: Door, found: Who | Promise<Who>, then: (verdict: Who | Failure) => void): void {
    const { server } = this.guard;
    if (found instanceof Promise) {
      void found.then((who) => (this.isClear(door, who) ? then(who) : this.decide(door, who, then)));
    } else if (server.store.auth.isEnabled || this.doubtsSwitch(door, found)) {
      found.confirmRights((isConfirmed) => {
        this.confirmed = isConfirmed ? server.store.auth : this.confirmed;
        then(this.refusalOf(door, found) ?? found);
      });
    } else {
      then(this.refusalOf(door, found) ?? found);
    }
  }

  private refusalOf({ access }: Door, who: Who): Failure | undefined {
    if (this.guard.server.store.auth.isEnabled && needsUser(access)) {
      const failure = who.check();
      return failure && { ...failure, trailers: failure.trailers.length > 0 ? failure.trailers : OUTCOME_TRAILERS["not-applied"] };
    }
    const refusal = refusalWithoutUsers(access, who.caller, this.adminFrom);
    if (refusal !== undefined) {
      who.record(refusal.message);
    }
    return refusal && { status: refusal.status, text: refusal.message, trailers: OUTCOME_TRAILERS["not-applied"] };
  }

  /** An open stream counts as a use of its token. Its end has no callback to spare, so a timer looks for it. */
  private hold(stream: ServerStream, identity: Identity): void {
    if (identity.proof === "token") {
      this.holders.set(stream, this.guard.logins.hold(identity));
      this.timer ??= setInterval(() => this.sweep(), SWEEP_MS).unref();
    }
  }

  private sweep(): void {
    for (const [stream, release] of this.holders) {
      if (stream.closed) {
        release();
        this.holders.delete(stream);
      }
    }
    if (this.holders.size === 0) {
      clearInterval(this.timer);
      this.timer = undefined;
    }
  }
}

async function later(found: Promise<Verdict>, door: Door, caller: Caller, metadata: Metadata): Promise<Who> {
  return new Who(door, caller, metadata, await found);
}
