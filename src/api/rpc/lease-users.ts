/** Which client got or renewed a lease at this server, so that the console can name the holder of a lock. It is not replicated. */

import type { MessageInitShape } from "@bufbuild/protobuf";
import { MICROS_A_MILLI } from "../../base/time.js";
import type { KvStore } from "../../core/kv/kv-store.js";
import type { LeaseId } from "../../core/kv/model.js";
import type { LeaseUserSchema } from "../gen/clients_pb.js";
import { type Clocked, perServer } from "./per-server.js";

/** Above this the oldest entry goes. Its next renewal brings it back. */
const USERS_MAX = 1000;

type User = { readonly client: string; readonly since: number };

const usersOf = perServer(() => new Map<LeaseId, User>());

/** Notes that the client at `address` asked `server` to grant or renew `lease`. */
export function noteLeaseUser(server: Clocked, lease: LeaseId, address: string): void {
  const users = usersOf(server);
  if (users.get(lease)?.client === address) {
    return;
  }
  if (users.set(lease, { client: address, since: server.clock.nowMicros() }).size > USERS_MAX) {
    const [oldest = lease] = users.keys();
    users.delete(oldest);
  }
}

/** The users of the leases that exist. */
export function leaseUsers(server: Clocked & { readonly store: Pick<KvStore, "leases"> }): MessageInitShape<typeof LeaseUserSchema>[] {
  const agoMs = (since: number): bigint => BigInt(Math.round((server.clock.nowMicros() - since) / MICROS_A_MILLI));
  return [...usersOf(server)].flatMap(([lease, { client, since }]) =>
    server.store.leases.get(lease) === undefined ? [] : [{ lease, client, agoMs: agoMs(since) }],
  );
}
