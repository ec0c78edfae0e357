/** Which client got or renewed a lease at this server, so that the console can name the holder of a lock. It is not replicated. */

import type { MessageInitShape } from "@bufbuild/protobuf";
import { Queue } from "../../base/queue.ts";
import { MICROS_A_MILLI } from "../../base/time.ts";
import type { KvStore } from "../../core/kv/kv-store.ts";
import type { LeaseId } from "../../core/kv/model.ts";
import type { LeaseUserSchema } from "../gen/clients_pb.ts";
import { type Clocked, perServer } from "./per-server.ts";

/** Above this the oldest entry goes. Its next renewal brings it back. */
const USERS_MAX = 1000;

type User = { readonly client: string; readonly since: number };

/** `order` has the keys of `users`, oldest first. To find its first key, a Map passes the places of all that were deleted. */
const usersOf = perServer(() => ({ users: new Map<LeaseId, User>(), order: new Queue<LeaseId>() }));

/** Notes that `client` asked `server` to grant or renew `lease`. */
export function noteLeaseUser(server: Clocked, lease: LeaseId, client: string): void {
  const { users, order } = usersOf(server);
  const known = users.get(lease);
  if (known?.client === client) {
    return;
  }
  users.set(lease, { client, since: server.clock.nowMicros() });
  if (known === undefined) {
    order.push(lease);
  }
  if (users.size > USERS_MAX) {
    users.delete(order.shift() ?? lease);
  }
}

/** The users of the leases that exist. */
export function leaseUsers(server: Clocked & { readonly store: Pick<KvStore, "leases"> }): MessageInitShape<typeof LeaseUserSchema>[] {
  const agoMs = (since: number): bigint => BigInt(Math.round((server.clock.nowMicros() - since) / MICROS_A_MILLI));
  return [...usersOf(server).users].flatMap(([lease, { client, since }]) =>
    server.store.leases.get(lease) === undefined ? [] : [{ lease, client, agoMs: agoMs(since) }],
  );
}
