/**
 * etcd's Lease service. Grants and revokes are writes like any other; renewals and questions go to the coordinator, whichever server was
 * asked. Ids have 64 bits and never pass through a number.
 */

import { MICROS_A_MILLI, MILLIS_A_SECOND } from "../../../base/time.ts";
import { isLogoutId } from "../../../core/kv/leases/logout-leases.ts";
import { LEASE_TTL_SECONDS_MAX } from "../../../core/kv/limits.ts";
import { type LeaseId, leaseId, NO_LEASE } from "../../../core/kv/model.ts";
import type { Reply } from "../../../core/kv/operations/reply.ts";
import type { Random } from "../../../core/ports/random.ts";
import type { WriteNumber } from "../../../core/server/requests/write.ts";
import type { Server } from "../../../core/server/server.ts";
import type { ServerConfig } from "../../../core/server/terms/config.ts";
import { drawNonce } from "../../../core/server/terms/draws.ts";
import * as wire from "../../gen/etcd/rpc_pb.ts";
import { type Call, ReadCall, WriteCall } from "../../rpc/calls.ts";
import { fail } from "../../rpc/handlers.ts";
import { noteLeaseUser } from "../../rpc/lease-users.ts";
import { decode, encode } from "../../rpc/messages.ts";
import { type Rpc, raw, streaming } from "../../rpc/rpc.ts";
import { SessionTokens } from "../../rpc/session-token.ts";
import { ofStoreError, refusal } from "../../rpc/terms/etcd-errors.ts";
import type { Failure } from "../../rpc/terms/failure.ts";
import { headerOf } from "../header.ts";
import { writeNumberOf } from "../kv/write-number.ts";
import { GrantCall } from "./grant-call.ts";
import { type KeepAliveOptions, keepAliveHandler, leaseWaitMs } from "./keep-alive.ts";
import { withKeys, withLeases } from "./lease-list.ts";
import { checkLeaseKeys } from "./lease-rights.ts";

/** The shortest lease, whatever the settings. It is etcd's minimum with etcd's defaults. */
const TTL_SECONDS_MIN = 2;
/** A lease outlives the loss of a coordinator: etcd's rule, the grant being our election timeout. */
const TTL_GRANTS_MIN = 1.5;
/** The time to live of a lease that is gone. */
const GONE = -1n;

/** The part of a server that the handlers use. */
export type LeaseBackend = Pick<Server, "submit" | "read" | "readStale" | "store" | "nowMicros" | "identity" | "term" | "clock"> & {
  readonly leases: Pick<Server["leases"], "renew" | "secondsLeft">;
  readonly knowledge: Pick<Server["knowledge"], "isCutOff">;
};
export type LeaseOptions = KeepAliveOptions & {
  readonly server: LeaseBackend;
  readonly config: Pick<ServerConfig, "grantMs">;
  readonly random: Random;
};

export function leaseService(options: LeaseOptions): readonly Rpc[] {
  const service = new LeaseService(options);
  const { leaseGrant, leaseRevoke, leaseTimeToLive, leaseLeases, leaseKeepAlive } = wire.Lease.method;
  // Older clients know three of the calls under kv.
  const twice = (name: string): readonly string[] => [`/v3/lease/${name}`, `/v3/kv/lease/${name}`];
  return [
    raw(leaseGrant, { access: "writer", needs: "caught-up", http: "/v3/lease/grant" }, service.grant.bind(service)),
    raw(leaseRevoke, { access: "writer", needs: "caught-up", http: twice("revoke") }, service.revoke.bind(service)),
    raw(leaseTimeToLive, { access: "reader", needs: "caught-up", http: twice("timetolive") }, service.timeToLive.bind(service)),
    raw(leaseLeases, { access: "reader", needs: "data", http: twice("leases") }, (_, call) => service.list(call)),
    streaming(leaseKeepAlive, { access: "writer", needs: "caught-up", http: "/v3/lease/keepalive" }, keepAliveHandler(options)),
  ];
}

class LeaseService {
  private readonly server: LeaseBackend;
  private readonly random: Random;
  private readonly ttlSecondsMin: number;
  private readonly waitMs: number;
  private readonly tokens: SessionTokens;

  constructor({ server, random, config }: LeaseOptions) {
    this.server = server;
    this.random = random;
    this.waitMs = leaseWaitMs(config);
    this.ttlSecondsMin = Math.max(TTL_SECONDS_MIN, Math.ceil((TTL_GRANTS_MIN * config.grantMs) / MILLIS_A_SECOND));
    this.tokens = new SessionTokens(server);
  }

  grant(message: Uint8Array, call: Call): void {
    const { ID, TTL } = decode(wire.LeaseGrantRequestSchema, message);
    if (TTL > LEASE_TTL_SECONDS_MAX) {
      throw refusal("lease-ttl-too-large", LEASE_TTL_SECONDS_MAX);
    }
    const lease = ID === NO_LEASE ? drawLeaseId(this.random) : leaseId(ID);
    if (isLogoutId(lease)) {
      throw refusal("lease-exists");
    }
    // The grant of a lease that exists is refused, and its holder stays.
    if (this.server.store.leases.get(lease) === undefined) {
      noteLeaseUser(this.server, lease, call.who.label);
    }
    const encodeReply = (reply: Reply): Uint8Array => {
      const granted = reply.kind === "leaseGranted" ? { ID: reply.lease, TTL: BigInt(reply.ttlSeconds) } : {};
      return encode(wire.LeaseGrantResponseSchema, { header: headerOf(this.server, reply.revision), ...granted });
    };
    const number = this.numberOf(call);
    const waiter = new GrantCall(this.server, call, encodeReply, { mayRepeat: number !== undefined, askBy: () => this.askBy(call) });
    call.who.submit(this.server, { kind: "grantLease", lease, ttlSeconds: Math.max(Number(TTL), this.ttlSecondsMin) }, waiter, number);
  }

  revoke(message: Uint8Array, call: Call): void {
    const lease = leaseId(decode(wire.LeaseRevokeRequestSchema, message).ID);
    if (isLogoutId(lease)) {
      throw refusal("lease-not-found");
    }
    const encodeReply = ({ revision }: Reply): Uint8Array =>
      encode(wire.LeaseRevokeResponseSchema, { header: headerOf(this.server, revision) });
    call.who.submit(this.server, { kind: "revokeLease", lease }, new WriteCall(call, encodeReply), this.numberOf(call));
  }

  timeToLive(message: Uint8Array, call: Call): void {
    const { ID, keys } = decode(wire.LeaseTimeToLiveRequestSchema, message);
    const lease = leaseId(ID);
    this.server.leases.secondsLeft(lease, {
      deadline: this.askBy(call),
      policy: call.policy,
      isGone: () => !call.responder.isOpen(call.stream),
      // The coordinator has the time; the keys are read here, by a read that began after its answer.
      done: (seconds) => this.server.read(new ReadCall(call, () => this.answerTimeToLive(call, { lease, keys, seconds }))),
      fail: (error) => fail(call, ofStoreError(error)),
    });
  }

  /** The deadline of a question to the coordinator, which answers from memory. */
  private askBy({ deadline }: Call): number {
    return Math.min(deadline, this.server.nowMicros() + this.waitMs * MICROS_A_MILLI);
  }

  /** A server that is cut off answers from its own state, as etcd always does. */
  list(call: Call): void {
    const { server } = this;
    const read = new ReadCall(call, () => {
      const head = encode(wire.LeaseLeasesResponseSchema, { header: headerOf(server, server.store.revision) });
      this.checkKeys(call, "all", (refused) =>
        refused === undefined ? withLeases(server, head).reply(call.responder, call.stream) : fail(call, refused),
      );
      return 0; // a long answer is sent later, in slices
    });
    if (server.knowledge.isCutOff) {
      server.readStale(read);
      return;
    }
    server.read({
      deadline: call.deadline,
      policy: call.policy === "needs-leader" ? call.policy : "fail-fast",
      isGone: () => read.isGone(),
      answer: () => read.answer(),
      fail: (error) => (server.knowledge.isCutOff ? server.readStale(read) : read.fail(error)),
    });
  }

  private answerTimeToLive(
    call: Call,
    { lease: id, keys, seconds }: { readonly lease: LeaseId; readonly keys: boolean; readonly seconds: number | null },
  ): number {
    const { store } = this.server;
    const header = headerOf(this.server, store.revision);
    const lease = seconds === null ? undefined : store.leases.get(id);
    const left = lease === undefined ? { TTL: GONE } : { TTL: BigInt(seconds ?? 0), grantedTTL: BigInt(lease.ttlSeconds) };
    const response = encode(wire.LeaseTimeToLiveResponseSchema, { header, ID: id, ...left });
    if (keys && lease !== undefined) {
      const attached = store.openLeaseKeys(lease);
      this.checkKeys(call, id, (refused) => {
        if (refused === undefined) {
          withKeys(this.server, response, attached).reply(call.responder, call.stream);
        } else {
          attached.close();
          fail(call, refused);
        }
      });
      return 0; // a long answer is sent later, in slices
    }
    const refused = call.who.check();
    if (refused !== undefined) {
      fail(call, refused);
      return 0;
    }
    call.responder.reply(call.stream, response);
    return response.length;
  }

  private checkKeys({ responder, stream, who }: Call, lease: LeaseId | "all", done: (refusal: Failure | undefined) => void): void {
    checkLeaseKeys({ server: this.server, who, access: "read", isGone: () => !responder.isOpen(stream) }, lease, done);
  }

  private numberOf({ responder, stream }: Call): WriteNumber | undefined {
    return writeNumberOf(responder.metadata(stream), this.tokens);
  }
}

/** A positive id of 63 random bits, as etcd's are. */
export function drawLeaseId(random: Random): LeaseId {
  return leaseId(BigInt.asUintN(63, drawNonce(random)) || 1n);
}
