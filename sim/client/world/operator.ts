/** The operator of a client's seed: founds and fills the store, and causes the troubles that are not the servers' faults. */
import { Auth, KV, Lease } from "../../../src/api/gen/etcd/rpc_pb.ts";
import { KeyValueStore } from "../../../src/api/gen/keyvaluestore_pb.ts";
import { nextChance, nextInt } from "../../../src/base/prng.ts";
import { utf8Encode } from "../../../src/base/utf8.ts";
import { prefixEnd } from "../../../src/core/kv/model.ts";
import { simPasswordHash } from "../../engine/crypto.ts";
import { found } from "../../operator/runbooks.ts";
import { pick, range } from "../../scenario/random.ts";
import { SERVERS, type Trouble } from "../plan.ts";
import { ROOT } from "./history.ts";
import { hits } from "./network.ts";
import type { Side } from "./process.ts";
import { SESSIONS_MAX, type Stage } from "./stage.ts";

/** That of root, and of the user "app", who may use only the keys under ROOT. */
export const PASSWORD = "sesame";
/** More than the first page of a listing holds. */
export const LISTED = range(140).map((at) => `list/${100 + at}`);
/** No server listens before this time. */
export const FOUNDING_MS = 500;
const READ_WRITE = 2;
const BOUNDS = { deadlineMs: 1000 };

export async function setUp({ cluster, plan, site }: Stage): Promise<void> {
  for (const machine of cluster.machines) {
    machine.clock.synchronizeWall(); // signed tokens need that
    machine.rootPasswordHash = plan.tokens && utf8Encode(simPasswordHash(PASSWORD));
  }
  await site.sleep(FOUNDING_MS);
  await found(site);
  if (plan.tokens !== undefined) {
    const key = utf8Encode(ROOT);
    await site.call(Auth.method.roleAdd, { name: "app" });
    await site.call(Auth.method.roleGrantPermission, { name: "app", perm: { permType: READ_WRITE, key, rangeEnd: prefixEnd(key) } });
    await site.call(Auth.method.userAdd, { name: "app", password: PASSWORD });
    await site.call(Auth.method.userGrantRole, { user: "app", role: "app" });
  }
  const puts = LISTED.map(
    (key) => ({ request: { case: "requestPut", value: { key: utf8Encode(ROOT + key), value: utf8Encode("0") } } }) as const,
  );
  await site.call(KV.method.txn, { success: puts.slice(0, 100) });
  await site.call(KV.method.txn, { success: puts.slice(100) });
}

/** Runs beside everything else, from time 0. `process` is that of the trouble's client. */
export async function cause(stage: Stage, trouble: Trouble, process: Side | undefined): Promise<void> {
  const { kind, at, forMs } = trouble;
  const { api } = stage.site;
  await api.sleep(at);
  stage.say(`TROUBLE ${JSON.stringify(trouble)}`);
  stage.cluster.tally.add(kind);
  if (kind === "pause" || kind === "suspend") {
    const clock = kind === "suspend" ? process?.clock : undefined;
    clock?.suspend();
    process?.host.pause();
    await api.sleep(forMs);
    clock?.wake();
    process?.host.resume();
  }
  if (kind === "deny") {
    await stage.during(kind, () => deny(stage, forMs));
  }
  for (; stage.now < at + forMs; await api.sleep(nextInt(stage.prng, 100, 2000))) {
    STRIKES[kind]?.(stage, trouble, nextInt(stage.prng, 0, SERVERS));
  }
}

/** A revoke without an answer could take effect at any later time, so the operator then goes on granting. */
async function deny(stage: Stage, forMs: number): Promise<void> {
  const { api } = stage.site;
  const via = (): number => nextInt(stage.prng, 0, SERVERS);
  const revoked = await api.call(via(), Auth.method.userRevokeRole, { name: "app", role: "app" }, BOUNDS);
  const end = revoked.ok ? 0 : Math.max(...stage.plan.troubles.map((trouble) => trouble.at + trouble.forMs)) + 5000;
  await api.sleep(forMs);
  while (!(await api.call(via(), Auth.method.userGrantRole, { user: "app", role: "app" }, BOUNDS)).ok || stage.now < end) {
    await api.sleep(BOUNDS.deadlineMs);
  }
}

/** These troubles strike again and again while they last. The operator calls the server `via`, and waits for no answer. */
const STRIKES: Partial<Record<Trouble["kind"], (stage: Stage, trouble: Trouble, via: number) => void>> = {
  forgotten: breakConnections,
  reset: breakConnections,
  goaway: breakConnections,
  compact({ site, history }, _, via) {
    void site.api.call(via, KV.method.compact, { revision: BigInt(history.revision) }, BOUNDS);
  },
  revoke(stage, _, via) {
    const { site, history, prng } = stage;
    for (const { key, lease } of history.entries("")) {
      if (lease !== undefined && nextChance(prng, 0.4)) {
        stage.say(`the operator removes ${key}`);
        stage.revoked.add(lease);
        void (nextChance(prng, 0.5)
          ? site.api.call(via, Lease.method.leaseRevoke, { ID: BigInt.asIntN(64, BigInt(`0x${lease}`)) }, BOUNDS)
          : site.api.call(via, KV.method.deleteRange, { key: utf8Encode(ROOT + key) }, BOUNDS));
      }
    }
  },
  evict({ site }, _, via) {
    for (const _ of range(SESSIONS_MAX)) {
      void site.api.call(via, KeyValueStore.method.registerSession, {}, BOUNDS);
    }
  },
  logout({ site, prng }, _, via) {
    void site.api.call(via, Auth.method.userChangePassword, { name: pick(prng, ["root", "app"]), password: PASSWORD }, BOUNDS);
  },
};

function breakConnections({ network }: Stage, trouble: Trouble): void {
  for (const wire of network.wires.filter((one) => hits(trouble, one) && !one.far.isClosed)) {
    if (trouble.kind === "goaway") {
      wire.far.defer(() => wire.connection.drain());
    } else if (trouble.kind === "reset") {
      wire.near.close();
    } else {
      wire.isForgotten = true;
    }
  }
}
