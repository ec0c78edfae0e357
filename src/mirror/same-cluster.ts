import type { Caller } from "../client/calls/caller.ts";
import { Lease } from "../client/wire/etcd.ts";

const PROBE_TTL_SECONDS = 60;

/** Looks for a new lease of the destination at the source. Cluster ids prove nothing: etcd clusters with equal flags have equal ids. */
export async function isSameCluster(source: Pick<Caller, "read">, destination: Pick<Caller, "write">): Promise<boolean> {
  const { id } = await destination.write(Lease.grant, { ttl: PROBE_TTL_SECONDS });
  const { grantedTtl } = await source.read(Lease.timeToLive, { id });
  await destination.write(Lease.revoke, { id });
  return grantedTtl > 0;
}
