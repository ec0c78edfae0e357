/** Whoever keeps a lease alive, or lists it, needs a right to each of its keys. There may be a million, so they are walked in turns. */

import { SHORT_SLICE_UNITS } from "../../../base/slices.ts";
import type { Access } from "../../../core/kv/auth/model.ts";
import { checkRange, hasAllKeys } from "../../../core/kv/auth/rights.ts";
import type { KvStore, LeaseKeys } from "../../../core/kv/kv-store.ts";
import type { LeaseId } from "../../../core/kv/model.ts";
import type { Server } from "../../../core/server/server.ts";
import { GRPC_STATUS } from "../../../grpc/terms/status.ts";
import type { Failure } from "../../rpc/terms/failure.ts";
import { turnsOf } from "../../rpc/turns.ts";
import type { Right, Who } from "../../rpc/who.ts";

const GONE: Failure = { status: GRPC_STATUS.CANCELLED, text: "etcdserver: request canceled", trailers: [] };

export type LeaseCheck = {
  readonly server: Pick<Server, "store" | "clock">;
  readonly who: Who;
  readonly access: Access;
  /** A check that nobody waits for is given up, and counts as refused. */
  readonly isGone: () => boolean;
  /** A refusal leads to a second check, and only that one goes into the audit log. */
  readonly isTentative?: boolean;
};

/** Calls `done` once, with the refusal if there is one: at once for a caller who has `access` to all keys. */
export function checkLeaseKeys(check: LeaseCheck, lease: LeaseId | "all", done: (refusal: Failure | undefined) => void): void {
  const { server, who, access, isGone, isTentative = false } = check;
  const { store } = server;
  const lapse = isTentative ? who.lack() : who.check();
  if (lapse !== undefined || hasAllKeys(store.auth, who.id, access)) {
    done(lapse);
    return;
  }
  const keys = lease === "all" ? allKeys(store) : keysOf(store, lease);
  let next = keys.next(); // opens the scan on the state of this moment
  turnsOf(server).start(() => {
    let refusal: Failure | undefined;
    for (let left = SHORT_SLICE_UNITS; left > 0 && next.done !== true && refusal === undefined; left--, next = keys.next()) {
      const key = next.value;
      if (key !== undefined) {
        const right: Right = (auth, id) => checkRange(auth, id, access, { key });
        refusal = isTentative ? who.lack(right) : who.check(right, { key });
      }
    }
    if (next.done !== true && refusal === undefined && !isGone()) {
      return false;
    }
    keys.return();
    done(refusal ?? (isGone() ? GONE : undefined));
    return true;
  });
}

/** Undefined stands for a step that found no key. */
type Keys = Generator<Uint8Array | undefined, void, undefined>;

function* keysOf(store: KvStore, id: LeaseId): Keys {
  const lease = store.leases.get(id);
  const keys: LeaseKeys | undefined = lease && store.openLeaseKeys(lease);
  try {
    for (let key = keys?.next(); key !== undefined; key = keys?.next()) {
      yield key;
    }
  } finally {
    keys?.close();
  }
}

function* allKeys(store: KvStore): Keys {
  const image = store.leases.openImage();
  try {
    while (!image.done) {
      const lease = image.next();
      yield* lease === undefined ? [] : keysOf(store, lease.id);
      yield undefined;
    }
  } finally {
    image.close();
  }
}
