/** etcd's Lock service. The server queues on its client's behalf; it must never renew the client's lease. */

import { EMPTY_BYTES } from "../../../base/bytes.ts";
import { type LeaseId, leaseId, NO_LEASE } from "../../../core/kv/model.ts";
import type { Random } from "../../../core/ports/random.ts";
import { Lock } from "../../gen/etcd/lock_pb.ts";
import { inSteps, type LocalClient, type LocalOptions } from "../../rpc/local-client.ts";
import type { Rpc } from "../../rpc/rpc.ts";
import { headerOf } from "../header.ts";
import { drawLeaseId } from "../lease/lease-service.ts";
import { applied, LockQueue, lockDoor } from "./lock-queue.ts";

/** The lease of a call that names none, as in etcd. */
const TTL_SECONDS = 60;

/** `random` draws the ids of leases. */
export type LockOptions = LocalOptions & { readonly random: Random };

/** Lock and Unlock. */
export function lockService(options: LockOptions): readonly Rpc[] {
  const { server, random } = options;
  const declare = inSteps(options);
  const lock = declare(Lock.method.lock, lockDoor("lock/lock"), ({ name, lease }, client) => {
    const queue = new LockQueue(client, name);
    return queue
      .admit("contender")
      .then(() => leaseOrNew(client, lease, random))
      .then((id) => queue.enter(id, EMPTY_BYTES))
      .then(async (place) => ({ header: headerOf(server, await queue.awaitTurn(place)), key: place.key }));
  });
  const unlock = declare(Lock.method.unlock, lockDoor("lock/unlock"), async ({ key }, client) => {
    const { revision } = await applied(client, { kind: "deleteRange", key });
    return { header: headerOf(server, revision) };
  });
  return [lock, unlock];
}

/** The lease that a request names, or a new one if it names none. */
export async function leaseOrNew(client: LocalClient, named: bigint, random: Random): Promise<LeaseId> {
  if (named !== NO_LEASE) {
    return leaseId(named);
  }
  const lease = drawLeaseId(random);
  await applied(client, { kind: "grantLease", lease, ttlSeconds: TTL_SECONDS });
  return lease;
}
