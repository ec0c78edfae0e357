/**
 * A pending LeaseGrant. Clients of etcd count the lease's time from the answer, but a stalled server may learn of the grant long after the
 * coordinator began counting. A late answer therefore renews the lease first, and reports the time left from that. So does a call that may
 * be a retry, because the time of its grant is unknown.
 */
import type { Reply } from "../../../kv/operations/reply.js";
import { StoreError } from "../../../server/requests/store-error.js";
import type { Server } from "../../../server/server.js";
import { type CallOf, WriteCall } from "../../calls.js";
import { ETCD_WORDING } from "../errors.js";
import { isLate, secondsToName } from "./time-left.js";

export type GrantBackend = Pick<Server, "nowMicros"> & { readonly leases: Pick<Server["leases"], "renew"> };

/** `askBy`: the deadline of a renewal that begins now. */
type GrantOptions = { readonly mayRepeat: boolean; readonly askBy: () => number };

export class GrantCall extends WriteCall {
  private readonly server: GrantBackend;
  private readonly arrivedAt: number;
  private readonly askBy: () => number;

  constructor(server: GrantBackend, call: CallOf, encode: (reply: Reply) => Uint8Array, { mayRepeat, askBy }: GrantOptions) {
    super(call, encode, ETCD_WORDING);
    this.server = server;
    this.askBy = askBy;
    this.arrivedAt = mayRepeat ? Number.NEGATIVE_INFINITY : server.nowMicros();
  }

  override done(reply: Reply, isDoubtful = false): void {
    const { server } = this;
    const askedAt = server.nowMicros();
    if (reply.kind !== "leaseGranted" || !isLate(askedAt - this.arrivedAt)) {
      super.done(reply, isDoubtful);
      return;
    }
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
