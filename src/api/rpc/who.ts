/**
 * The caller of one call, as its handler sees it. Every check is made on the state of that moment, so a read checks when it is answered.
 * A refusal comes back in etcd's words, and is in the audit log by then.
 */

import type { LogCode } from "../../base/log-codes.ts";
import { MICROS_A_MILLI } from "../../base/time.ts";
import type { Auth } from "../../core/kv/auth/auth-table.ts";
import { NOBODY, SERVER, STRANGER, type Caller as UserId } from "../../core/kv/auth/model.ts";
import type { Ranges } from "../../core/kv/auth/ranges.ts";
import { checkRange, checkUser, type Keys, readableBy } from "../../core/kv/auth/rights.ts";
import { type KvError, kvError } from "../../core/kv/error.ts";
import type { Command } from "../../core/kv/operations/command.ts";
import type { WriteNumber, WriteWaiter } from "../../core/server/requests/write.ts";
import type { Server } from "../../core/server/server.ts";
import type { WaitPolicy } from "../../core/server/terms/wait-policy.ts";
import type { Caller } from "../../grpc/terms/caller.ts";
import type { Metadata } from "../../grpc/terms/metadata.ts";
import type { GrpcStatus } from "../../grpc/terms/status.ts";
import type { Micros } from "../../paxos/terms/ids.ts";
import { type Audience, needsUser, type Rule, refusalOfOutsider, rightOf } from "./access.ts";
import type { Audit } from "./audit/audit.ts";
import { type About, audited } from "./audit/writes.ts";
import type { Logins } from "./auth/logins.ts";
import type { Asked, ClientLog } from "./client-log.ts";
import { policyOf } from "./client-policy.ts";
import { ofKvError } from "./terms/etcd-errors.ts";
import type { Failure } from "./terms/failure.ts";
import { ANONYMOUS, hasExpired, type Identity } from "./terms/identity.ts";

/** How long a refusal waits for a quorum to confirm that this server knows today's rights. After that it stands. */
const CONFIRM_MS_MAX = 1000;

/** A name that is no user may be one that was deleted, so it may not even do what any user may. */
const NO_USER = kvError("permission-denied");

/** What all calls of a port share. */
export type AuthContext = {
  readonly server: Pick<Server, "read" | "clock" | "nowMicros" | "coordinator"> & {
    readonly knowledge: Pick<Server["knowledge"], "has" | "await" | "isCutOff" | "outage">;
    readonly store: Pick<Server["store"], "auth">;
    readonly rights: Pick<Server["rights"], "onRightsChanged">;
  };
  readonly logins: Pick<Logins, "identify" | "lapseOf" | "hold">;
  readonly audit: Pick<Audit, "isOn" | "wantsWrites" | "within" | "record">;
  readonly clients?: ClientLog;
  /** Default: everybody. */
  readonly audience?: Audience;
};

/** What all calls of a method share. `refusalStatus` replaces the status of every refusal. */
export type MethodContext = {
  readonly guard: AuthContext;
  readonly path: string;
  readonly access: Rule;
  readonly refusalStatus?: GrpcStatus;
  readonly admitsStrangers?: true;
};

/** One of the checks of `kv/auth/rights.ts`. */
export type Right = (auth: Auth, id: UserId) => KvError | undefined;

export class Who {
  readonly caller: Caller;
  readonly policy: WaitPolicy;
  private readonly context: MethodContext;
  private readonly metadata: Metadata;
  private verdict: Identity | Failure;
  /** The auth revision at which `verdict` was found; 0 while users are off. */
  private foundAt: number;

  constructor(context: MethodContext, caller: Caller, metadata: Metadata, verdict: Identity | Failure) {
    const { auth } = context.guard.server.store;
    this.context = context;
    this.caller = caller;
    this.policy = policyOf(metadata);
    this.metadata = metadata;
    this.verdict = verdict;
    this.foundAt = auth.isEnabled ? auth.revision : 0;
  }

  /** Anonymous if the proof was refused. */
  get identity(): Identity {
    const verdict = this.current();
    return "status" in verdict ? ANONYMOUS : verdict;
  }

  /** The caller as people read it: `ann at 10.0.0.9:5012`, or the address alone if there is no user. */
  get label(): string {
    const { name } = this.identity;
    return name === "" ? this.caller.address : `${name} at ${this.caller.address}`;
  }

  /** An expired JWT starts nothing new. What it has started goes on, as in etcd. */
  get hasExpired(): boolean {
    return hasExpired(this.identity, this.context.guard.server.clock);
  }

  /** Nobody while users are off. */
  get id(): UserId {
    return this.auth.isEnabled ? this.identity.id : NOBODY;
  }

  /** The caller that its commands name. A certificate or the secret also counts while users are off: an enable may be decided first. */
  get signer(): UserId {
    const { id, proof } = this.identity;
    return (proof === "certificate" || proof === "secret") && this.signsCommands ? id : this.id;
  }

  /** The keys that the caller may read now. */
  get readable(): Ranges {
    return readableBy(this.auth, this.id);
  }

  /** Why the caller lacks `right`, or its proof holds no more. Unlike `check`, it records nothing. */
  lack(right: Right = rightOf(this.context.access)): Failure | undefined {
    const { auth } = this;
    if (!auth.isEnabled) {
      return this.lackWithoutUsers();
    }
    const verdict = this.current();
    if ("status" in verdict) {
      return verdict;
    }
    const error = right(auth, verdict.id) ?? (verdict.id === STRANGER && !this.context.admitsStrangers ? NO_USER : undefined);
    return this.context.guard.logins.lapseOf(verdict) ?? (error && ofKvError(error));
  }

  /** The refusal of a caller who lacks `right`: by default, that of the call's rule. `about` is for the audit log. */
  check(right?: Right, about?: Keys | (() => About)): Failure | undefined {
    const failure = this.lack(right);
    if (failure === undefined) {
      return undefined;
    }
    this.record(failure.text, typeof about === "function" ? about : { key: about?.key, rangeEnd: about?.rangeEnd });
    return { ...failure, status: this.context.refusalStatus ?? failure.status };
  }

  checkRead(keys: Keys): Failure | undefined {
    return this.auth.isEnabled || this.lackWithoutUsers() !== undefined ? this.check(toRead(keys), keys) : undefined;
  }

  /** Calls `then` once this server knows all changes of rights that were acknowledged before, or has failed to learn them. */
  confirmRights(then: (isConfirmed: boolean) => void): void {
    const { server } = this.context.guard;
    if (server.coordinator === null) {
      then(false);
    } else {
      server.read({ deadline: server.nowMicros() + CONFIRM_MS_MAX * MICROS_A_MILLI, answer: () => then(true), fail: () => then(false) });
    }
  }

  /**
   * For a call that waits. Keeps its token alive, and calls `listener` before any event that follows a change of rights.
   * Returns a function that unsubscribes.
   */
  follow(listener: () => void): () => void {
    const { server, logins } = this.context.guard;
    const release = logins.hold(this.identity);
    const unsubscribe = server.rights.onRightsChanged(listener);
    return () => {
      release();
      unsubscribe();
    };
  }

  /** Writes as the caller. The server checks the rights to keys, at its door and when it applies the command. */
  submit(server: Pick<Server, "submit">, command: Command, waiter: WriteWaiter, number?: WriteNumber): void {
    server.submit(command, this.audited(command, waiter, number), number, this.signer);
  }

  /** Undoes a write of this call, even if its caller has lost the right to. */
  cleanUp(server: Pick<Server, "submit">, command: Command, waiter: WriteWaiter): void {
    server.submit(command, this.audited(command, waiter), undefined, this.signsCommands ? SERVER : NOBODY);
  }

  /** Writes a line of the audit log. */
  record(result: string, about: About | (() => About) = {}): void {
    const { guard, path } = this.context;
    if (guard.audit.isOn) {
      const by = { who: this.identity, isStranger: this.lack(checkUser) !== undefined, caller: this.caller };
      guard.audit.record({ ...by, call: path, ...(typeof about === "function" ? about() : about), result });
    }
  }

  /** Logs the call if its answer has taken longer than slow_call_ms. */
  logIfSlow(begunAt: Micros, asked: Asked, responseBytes: number): void {
    const { guard, path } = this.context;
    if (guard.clients?.isSlow(begunAt) === true) {
      guard.clients.onSlow({ address: this.caller.address, user: this.identity.name, path, begunAt, asked, responseBytes });
    }
  }

  /** Logs that a limit has acted on the call, where its status does not show that. */
  logLimit(reason: string, code?: LogCode): void {
    this.context.guard.clients?.onLimit(this.caller.address, reason, undefined, code);
  }

  private lackWithoutUsers(): Failure | undefined {
    const { guard, access } = this.context;
    const { audience = "everybody", server } = guard;
    const refusal = audience !== "everybody" && needsUser(access) && refusalOfOutsider(this.caller, audience, server.knowledge.has("data"));
    return refusal ? { status: refusal.status, text: refusal.message, trailers: refusal.trailers } : undefined;
  }

  private audited(command: Command, waiter: WriteWaiter, number?: WriteNumber): WriteWaiter {
    const { isOn, wantsWrites, within } = this.context.guard.audit;
    return isOn ? audited(this, command, waiter, { wantsWrites, within, number }) : waiter;
  }

  /** An enable needs the user root, so a store without users saves the bytes. */
  private get signsCommands(): boolean {
    return this.auth.isEnabled || this.auth.users.size > 0;
  }

  private get auth(): Auth {
    return this.context.guard.server.store.auth;
  }

  /** A token names its user for good. Other callers are looked up again after a change: users may be on now, or a name may be a user. */
  private current(): Identity | Failure {
    const { auth, verdict } = this;
    if (auth.isEnabled && auth.revision !== this.foundAt && "proof" in verdict && verdict.proof !== "token" && verdict.proof !== "jwt") {
      const found = this.context.guard.logins.identify(this.metadata, this.caller);
      this.verdict = found instanceof Promise ? verdict : found;
      this.foundAt = auth.revision;
    }
    return this.verdict;
  }
}

export function toRead(keys: Keys): Right {
  return (auth, id) => checkRange(auth, id, "read", keys);
}
