/** Which client got or renewed a lease at this server, so that the console can name the holder of a lock. It is not replicated. */
import type { MessageInitShape } from "@bufbuild/protobuf";
import type { LeaseUserSchema } from "../../gen/clients_pb.js";
import type { KvStore } from "../../kv/kv-store.js";
import type { LeaseId } from "../../kv/model.js";

/** Above this the oldest entry goes. Its next renewal brings it back. */
const USERS_MAX = 1000;

type Store = Pick<KvStore, "leases">;
type User = { readonly client: string; readonly sinceMs: number };

/** By server, since a process may run several. */
const usersOf = new WeakMap<object, Map<LeaseId, User>>();

/** Notes that the client at `address` asked `server` to grant or renew `lease`. */
export function noteLeaseUser(server: { readonly store: Store }, lease: LeaseId, address: string): void {
  const users = usersOf.get(server) ?? new Map<LeaseId, User>();
  if (users.get(lease)?.client === address) {
    return;
  }
  usersOf.set(server, users);
  if (users.set(lease, { client: address, sinceMs: performance.now() }).size > USERS_MAX) {
    const [oldest = lease] = users.keys();
    users.delete(oldest);
  }
}

/** The users of the leases that exist. */
export function leaseUsers(server: { readonly store: Store }): MessageInitShape<typeof LeaseUserSchema>[] {
  return [...(usersOf.get(server) ?? [])].flatMap(([lease, { client, sinceMs }]) =>
    server.store.leases.get(lease) === undefined ? [] : [{ lease, client, agoMs: BigInt(Math.round(performance.now() - sinceMs)) }],
  );
}
