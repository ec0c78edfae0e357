/** The operator of a client's seed: founds and fills the store, and causes the troubles that are not the servers' faults. */
import { AlarmRequest_AlarmAction as Action, AlarmType, Auth, KV, Lease, Maintenance } from "../../../src/api/gen/etcd/rpc_pb.ts";
import { KeyValueStore } from "../../../src/api/gen/keyvaluestore_pb.ts";
import { Quotas } from "../../../src/api/gen/quotas_pb.ts";
import { FENCE_ID } from "../../../src/base/fence.ts";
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
import { SESSIONS_MAX, SMALL_QUOTA_BYTES, type Stage } from "./stage.ts";

/** That of root, and of the user "app", who may use only the keys under ROOT. */
export const PASSWORD = "sesame";
/** More than the first page of a listing holds. */
export const LISTED = range(140).map((at) => `list/${100 + at}`);
/** No server listens before this time. */
export const FOUNDING_MS = 500;
const READ_WRITE = 2;
const BOUNDS = { deadlineMs: 1000 };

export async function setUp({ cluster, plan, site, small }: Stage): Promise<void> {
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
  if (small === "prefix") {
    await site.call(Quotas.method.set, { prefix: utf8Encode(ROOT), limitBytes: BigInt(SMALL_QUOTA_BYTES) });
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
  const toggle = TOGGLES[kind];
  if (toggle !== undefined) {
    await stage.during(kind, () => impose(stage, toggle, forMs));
  }
  for (; stage.now < at + forMs; await api.sleep(nextInt(stage.prng, 100, 2000))) {
    STRIKES[kind]?.(stage, trouble, nextInt(stage.prng, 0, SERVERS));
  }
}

/** Begins or ends a trouble through the server `via`. */
type Toggle = (stage: Stage, via: number, isOn: boolean) => Promise<{ readonly ok: boolean }>;

/** These troubles last until the operator ends them. */
const TOGGLES: Partial<Record<Trouble["kind"], Toggle>> = {
  deny: ({ site }, via, isOn) =>
    isOn
      ? site.api.call(via, Auth.method.userRevokeRole, { name: "app", role: "app" }, BOUNDS)
      : site.api.call(via, Auth.method.userGrantRole, { user: "app", role: "app" }, BOUNDS),
  fence: toggleAlarm(AlarmType.CORRUPT, FENCE_ID),
  alarm: toggleAlarm(AlarmType.NOSPACE, 1n),
};

function toggleAlarm(alarm: AlarmType, memberID: bigint): Toggle {
  return ({ site: { api } }, via, isOn) =>
    api.call(via, Maintenance.method.alarm, { action: isOn ? Action.ACTIVATE : Action.DEACTIVATE, alarm, memberID }, BOUNDS);
}

/** A call without an answer could begin the trouble at any later time, so the operator then goes on ending it. */
async function impose(stage: Stage, toggle: Toggle, forMs: number): Promise<void> {
  const { api } = stage.site;
  const via = (): number => nextInt(stage.prng, 0, SERVERS);
  const begun = await toggle(stage, via(), true);
  const end = begun.ok ? 0 : Math.max(...stage.plan.troubles.map((trouble) => trouble.at + trouble.forMs)) + 5000;
  await api.sleep(forMs);
  while (!(await toggle(stage, via(), false)).ok || stage.now < end) {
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
