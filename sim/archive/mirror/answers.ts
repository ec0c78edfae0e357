/** The calls of etcd's API that the mirror makes, answered from a simulated cluster. */
import { readTxnRequest } from "../../../src/api/etcd/kv/kv-requests.ts";
import { FENCE_ID } from "../../../src/base/fence.ts";
import { FieldReader } from "../../../src/base/field-reader.ts";
import { StoreError } from "../../../src/client/error.ts";
import { errorText } from "../../../src/core/kv/error.ts";
import { leaseId, type OperationResult, type TxnResult } from "../../../src/core/kv/model.ts";
import { checkTxn } from "../../../src/core/kv/operations/txn-check.ts";
import type { SimCluster } from "./cluster.ts";
import { FENCED, refusal, type SimStore } from "./store.ts";

const CORRUPT = 2;

/** The fields of all those requests. */
export type Request = Parameters<SimStore["range"]>[0] & { readonly id: bigint; readonly ttl: number; readonly revision: number };
type Answer = (cluster: SimCluster, request: Request, encoded: () => Uint8Array) => object;

/** By the name of the method. The caller adds the header. */
export const ANSWERS: Readonly<Record<string, Answer>> = {
  Range({ store }, { key, rangeEnd, revision = 0, limit = 0, countOnly = false }) {
    const { pairs, more, count } = store.range({ key, ...(rangeEnd?.length && { rangeEnd }), revision, limit, countOnly });
    return { kvs: pairs, more, count };
  },
  Txn({ store }, _, encoded) {
    const { txn } = readTxnRequest(new FieldReader().begin(encoded()));
    const flaw = checkTxn(txn);
    if (flaw !== undefined) {
      throw refusal(errorText(flaw.kind));
    }
    return responseOf(store.apply(txn, "mirror") as TxnResult);
  },
  Compact({ store }, { revision }) {
    if (revision <= store.compacted) {
      throw refusal("etcdserver: mvcc: required revision has been compacted");
    }
    store.compacted = revision;
    return {};
  },
  LeaseGrant({ store, world }, { id = BigInt(world.int(2 ** 20, 2 ** 30)), ttl }) {
    store.apply({ kind: "grantLease", lease: leaseId(id), ttlSeconds: Math.max(ttl, store.ttlMin) }, "mirror");
    return { id, ttl: Math.max(ttl, store.ttlMin) };
  },
  LeaseRevoke({ store }, { id }) {
    if (id === 0n) {
      throw refusal(store.isFenced ? FENCED : "etcdserver: requested lease not found");
    }
    return store.apply({ kind: "revokeLease", lease: leaseId(id) }, "mirror");
  },
  LeaseKeepAlive: ({ store }, { id }) => ({ id, ttl: store.renew(id) }),
  LeaseTimeToLive({ store, world }, { id }) {
    const lease = store.leases.get(id);
    return lease
      ? { id, grantedTtl: lease.ttl, ttl: Math.floor((lease.endsAtMs - world.nowMs) / 1000), keys: store.keysOf(id) }
      : { ttl: -1 };
  },
  LeaseLeases: ({ store }) => ({ leases: [...store.leases.keys()].map((id) => ({ id })) }),
  Alarm: ({ store }) => ({
    alarms: [
      ...(store.isFenced ? [{ memberID: FENCE_ID, alarm: CORRUPT }] : []),
      ...(store.alarm ? [{ memberID: 1n, alarm: store.alarm }] : []),
    ],
  }),
  Status: ({ store }) => ({ errors: store.isFenced ? ["alarm:CORRUPT"] : [] }),
  Check: () => ({}),
  MemberList: ({ members }) => ({
    members: members.map(({ id, name, address, peer }) => ({ id, name, clientUrls: [`http://${address}`], peerUrls: [`http://${peer}`] })),
  }),
  UserList: ({ store }) => ({ users: store.userNames }),
  UserGet: () => ({}),
  RoleList: () => ({}),
  List() {
    throw new StoreError("unknown service synod.Quotas", { code: "unsupported" });
  },
};

/** A member answers these without a quorum. */
export const LOCAL = ["Status", "Check", "MemberList"];

function responseOf({ succeeded, results }: TxnResult): object {
  const operationOf = (result: OperationResult): object =>
    result.kind === "txn"
      ? { responseTxn: responseOf(result) }
      : result.kind === "deleteRange"
        ? { responseDeleteRange: { deleted: result.deleted } }
        : { responsePut: {} };
  return { succeeded, responses: results.map(operationOf) };
}
