/**
 * A pending LeaseGrant. Clients of etcd count the lease's time from the answer, but a stalled server may learn of the grant long after the
 * coordinator began counting. A late answer therefore renews the lease first, and reports the time left from that. So does a call that may
 * be a retry, because the time of its grant is unknown. Like any renewal, this needs the right to write the lease's keys.
 */
import type { Reply } from "../../../core/kv/operations/reply.ts";
import type { Server } from "../../../core/server/server.ts";
import { StoreError } from "../../../core/server/terms/store-error.ts";
import { type Call, WriteCall } from "../../rpc/calls.ts";
import { fail } from "../../rpc/handlers.ts";
import { OUTCOME_TRAILERS } from "../../rpc/terms/synod-errors.ts";
import { checkLeaseKeys } from "./lease-rights.ts";
import { isLate, secondsToName } from "./time-left.ts";

export type GrantBackend = Pick<Server, "nowMicros" | "store" | "clock"> & { readonly leases: Pick<Server["leases"], "renew"> };

/** `askBy`: the deadline of a renewal that begins now. */
type GrantOptions = { readonly mayRepeat: boolean; readonly askBy: () => number };

export class GrantCall extends WriteCall {
  private readonly server: GrantBackend;
  private readonly arrivedAt: number;
  private readonly askBy: () => number;

  constructor(server: GrantBackend, call: Call, encode: (reply: Reply) => Uint8Array, { mayRepeat, askBy }: GrantOptions) {
    super(call, encode);
    this.server = server;
    this.askBy = askBy;
    this.arrivedAt = mayRepeat ? Number.NEGATIVE_INFINITY : server.nowMicros();
  }

  override done(reply: Reply, isDoubtful = false): void {
    const { server, call } = this;
    if (reply.kind !== "leaseGranted" || !isLate(server.nowMicros() - this.arrivedAt)) {
      super.done(reply, isDoubtful);
    } else if ((server.store.leases.get(reply.lease)?.keyCount ?? 0) === 0) {
      this.renew(reply);
    } else {
      checkLeaseKeys({ server, who: call.who, access: "write", isGone: () => this.isGone() }, reply.lease, (refusal) =>
        refusal === undefined ? this.renew(reply) : fail(call, { ...refusal, trailers: OUTCOME_TRAILERS.unknown }),
      );
    }
  }

  private renew(reply: Extract<Reply, { readonly kind: "leaseGranted" }>): void {
    const { server } = this;
    const askedAt = server.nowMicros();
    const settle = (granted: number | null): void => {
      const ttlSeconds = secondsToName(granted ?? 0, server.nowMicros() - askedAt);
      if (ttlSeconds > 0) {
        super.done({ ...reply, ttlSeconds });
      } else {
        this.fail(new StoreError("unavailable", "unknown", "The lease was granted, but the answer comes too late to count on."));
      }
    };
    server.leases.renew(reply.lease, { deadline: this.askBy(), done: settle, fail: () => settle(null) });
  }
}
