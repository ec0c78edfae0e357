/** The fence goes up amid puts and expiring leases, stays through crashes and elections, and is lifted. No revision may follow it. */

import { AlarmRequest_AlarmAction as Action, AlarmType, KV, Lease, Maintenance } from "../../src/api/gen/etcd/rpc_pb.ts";
import { FENCE_ID } from "../../src/base/fence.ts";
import { nextInt } from "../../src/base/prng.ts";
import { utf8Encode } from "../../src/base/utf8.ts";
import { revisionOf } from "../api/client.ts";
import { Violation } from "../observer.ts";
import { pick, shuffled } from "../scenario/random.ts";
import type { Site } from "./site.ts";
import { KEYS } from "./visitors.ts";

/** Each id is also the lease's seconds. Some run out before the fence, and some behind it. */
const LEASES = [1n, 2n, 3n, 4n];
const LEASED = { key: utf8Encode("leased/"), rangeEnd: utf8Encode("leased0") };
const REST_MS_MAX = 4000;

export async function fence(site: Site): Promise<void> {
  const { prng, visitors } = site;
  for (const id of LEASES) {
    await site.call(Lease.method.leaseGrant, { ID: id, TTL: id });
    await site.call(KV.method.put, { key: utf8Encode(`leased/${id}`), lease: id });
  }
  await site.sleep(nextInt(prng, 0, REST_MS_MAX));
  await site.until("the fence is raised", () => set(site, Action.ACTIVATE));
  await site.read(pick(prng, site.members), KEYS[0]);
  const last = visitors.history.revision;
  site.say(`the store is fenced at ${last}`);
  for (const index of shuffled(prng, site.members)) {
    await demandRefusals(site, last);
    await site.stop(index);
    await site.sleep(nextInt(prng, 0, REST_MS_MAX));
    site.start(index);
    await site.read(index, KEYS[0]);
    if (visitors.history.revision !== last) {
      throw new Violation("fence", `revision ${visitors.history.revision} follows the fence at ${last}`);
    }
  }
  site.say("the fence is lifted");
  await site.until("the fence is lifted", () => set(site, Action.DEACTIVATE));
  await site.until("puts work again, and the leases have ended", async () => {
    await site.finish(visitors.put(pick(prng, site.members), KEYS[0]));
    const left = await site.call(KV.method.range, LEASED);
    return left.ok && left.response.count === 0n && revisionOf(left.response) > last ? null : "not yet";
  });
}

async function set(site: Site, action: Action): Promise<string | null> {
  const result = await site.call(Maintenance.method.alarm, { action, memberID: FENCE_ID, alarm: AlarmType.CORRUPT });
  return result.ok ? null : result.text;
}

async function demandRefusals(site: Site, last: number): Promise<void> {
  const results = {
    delete: await site.call(KV.method.deleteRange, LEASED),
    transaction: await site.call(KV.method.txn, { success: [{ request: { case: "requestDeleteRange", value: LEASED } }] }),
    grant: await site.call(Lease.method.leaseGrant, { TTL: 1n }),
    revoke: await site.call(Lease.method.leaseRevoke, { ID: pick(site.prng, LEASES) }),
    compaction: await site.call(KV.method.compact, { revision: BigInt(last) }),
  };
  for (const [name, { ok }] of Object.entries(results)) {
    if (ok) {
      throw new Violation("fence", `a ${name} is acknowledged behind the fence at ${last}`);
    }
  }
}
