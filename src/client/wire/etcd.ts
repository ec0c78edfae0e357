/** The messages and methods of etcd's v3 API that the client uses. proto/etcd explains each field, and a test compares the two. */
import { type Decoded, type Init, message, method, type Reader, ZERO } from "./protobuf.ts";

/** The values of `RangeRequest.sortOrder`. */
export const SORT_ORDER = { none: 0, ascend: 1, descend: 2 } as const;
/** The values of `RangeRequest.sortTarget`. */
export const SORT_TARGET = { key: 0, version: 1, create: 2, mod: 3, value: 4 } as const;
/** The values of `Compare.result`. */
export const COMPARE_RESULT = { equal: 0, greater: 1, less: 2, notEqual: 3 } as const;
/** The values of `Compare.target`. */
export const COMPARE_TARGET = { version: 0, create: 1, mod: 2, value: 3, lease: 4 } as const;
/** The values of `Event.type`. */
export const EVENT_TYPE = { put: 0, delete: 1 } as const;

export const ResponseHeader = message({
  clusterId: [1, "uint64"],
  memberId: [2, "uint64"],
  revision: [3, "number"],
  raftTerm: [4, "number"],
});
export type ResponseHeader = Decoded<typeof ResponseHeader>;
/** The first field of every response. */
export const header = [1, ResponseHeader] as const;
export const Empty = message({});

export const KeyValue = message(
  {
    key: [1, "bytes"],
    createRevision: [2, "number"],
    modRevision: [3, "number"],
    version: [4, "number"],
    value: [5, "bytes"],
    lease: [6, "int64"],
  },
  readKeyValue,
);
export type KeyValue = Decoded<typeof KeyValue>;

/** Long answers consist of pairs. A tag is eight times the field's number, and two more for bytes. */
function readKeyValue(reader: Reader, end: number) {
  const pair = { key: ZERO.bytes, createRevision: 0, modRevision: 0, version: 0, value: ZERO.bytes, lease: ZERO.int64 };
  while (reader.isBefore(end)) {
    const tag = reader.number();
    if (tag === 1 * 8 + 2) {
      pair.key = reader.delimited();
    } else if (tag === 2 * 8) {
      pair.createRevision = reader.number();
    } else if (tag === 3 * 8) {
      pair.modRevision = reader.number();
    } else if (tag === 4 * 8) {
      pair.version = reader.number();
    } else if (tag === 5 * 8 + 2) {
      pair.value = reader.delimited();
    } else if (tag === 6 * 8) {
      pair.lease = reader.value("int64") as bigint;
    } else {
      reader.skip(tag);
    }
  }
  return pair;
}

export const RangeRequest = message({
  key: [1, "bytes"],
  rangeEnd: [2, "bytes"],
  limit: [3, "number"],
  revision: [4, "number"],
  sortOrder: [5, "number"],
  sortTarget: [6, "number"],
  serializable: [7, "bool"],
  keysOnly: [8, "bool"],
  countOnly: [9, "bool"],
  minModRevision: [10, "number"],
  maxModRevision: [11, "number"],
  minCreateRevision: [12, "number"],
  maxCreateRevision: [13, "number"],
});
export type RangeRequest = Init<typeof RangeRequest>;
export const RangeResponse = message({ header, kvs: [2, KeyValue, "repeated"], more: [3, "bool"], count: [4, "number"] });
export type RangeResponse = Decoded<typeof RangeResponse>;

export const PutRequest = message({
  key: [1, "bytes"],
  value: [2, "bytes"],
  lease: [3, "int64"],
  prevKv: [4, "bool"],
  ignoreValue: [5, "bool"],
  ignoreLease: [6, "bool"],
});
export type PutRequest = Init<typeof PutRequest>;
export const PutResponse = message({ header, prevKv: [2, KeyValue, "optional"] });
export type PutResponse = Decoded<typeof PutResponse>;

export const DeleteRangeRequest = message({ key: [1, "bytes"], rangeEnd: [2, "bytes"], prevKv: [3, "bool"] });
export type DeleteRangeRequest = Init<typeof DeleteRangeRequest>;
export const DeleteRangeResponse = message({ header, deleted: [2, "number"], prevKvs: [3, KeyValue, "repeated"] });
export type DeleteRangeResponse = Decoded<typeof DeleteRangeResponse>;

export const Compare = message({
  result: [1, "number"],
  target: [2, "number"],
  key: [3, "bytes"],
  version: [4, "number", "optional"],
  createRevision: [5, "number", "optional"],
  modRevision: [6, "number", "optional"],
  value: [7, "bytes", "optional"],
  lease: [8, "int64", "optional"],
  rangeEnd: [64, "bytes"],
});
export type Compare = Init<typeof Compare>;
const FlatRequestOp = message({
  requestRange: [1, RangeRequest, "optional"],
  requestPut: [2, PutRequest, "optional"],
  requestDeleteRange: [3, DeleteRangeRequest, "optional"],
});
/** The client nests transactions one level deep, and gives the inner one no failure branch. */
const InnerTxnRequest = message({ compare: [1, Compare, "repeated"], success: [2, FlatRequestOp, "repeated"] });
export const RequestOp = message({ ...FlatRequestOp.fields, requestTxn: [4, InnerTxnRequest, "optional"] });
export type RequestOp = Init<typeof RequestOp>;
const FlatResponseOp = message({
  responseRange: [1, RangeResponse, "optional"],
  responsePut: [2, PutResponse, "optional"],
  responseDeleteRange: [3, DeleteRangeResponse, "optional"],
});
const InnerTxnResponse = message({ succeeded: [2, "bool"], responses: [3, FlatResponseOp, "repeated"] });
export const ResponseOp = message({ ...FlatResponseOp.fields, responseTxn: [4, InnerTxnResponse, "optional"] });
export type ResponseOp = Decoded<typeof FlatResponseOp> & Partial<Decoded<typeof ResponseOp>>;
export const TxnRequest = message({
  compare: [1, Compare, "repeated"],
  success: [2, RequestOp, "repeated"],
  failure: [3, RequestOp, "repeated"],
});
export type TxnRequest = Init<typeof TxnRequest>;
export const TxnResponse = message({ header, succeeded: [2, "bool"], responses: [3, ResponseOp, "repeated"] });
export type TxnResponse = Omit<Decoded<typeof TxnResponse>, "responses"> & { readonly responses: readonly ResponseOp[] };

export const KV = {
  range: method("/etcdserverpb.KV/Range", RangeRequest, RangeResponse),
  put: method("/etcdserverpb.KV/Put", PutRequest, PutResponse),
  deleteRange: method("/etcdserverpb.KV/DeleteRange", DeleteRangeRequest, DeleteRangeResponse),
  txn: method("/etcdserverpb.KV/Txn", TxnRequest, TxnResponse),
  compact: method("/etcdserverpb.KV/Compact", message({ revision: [1, "number"], physical: [2, "bool"] }), message({ header })),
};

export const Event = message({ type: [1, "number"], kv: [2, KeyValue], prevKv: [3, KeyValue, "optional"] });
export type Event = Decoded<typeof Event>;
export const WatchCreateRequest = message({
  key: [1, "bytes"],
  rangeEnd: [2, "bytes"],
  startRevision: [3, "number"],
  progressNotify: [4, "bool"],
  /** A packed list of `FilterType`, whose values take one byte each. */
  filters: [5, "bytes"],
  prevKv: [6, "bool"],
});
export type WatchCreateRequest = Init<typeof WatchCreateRequest>;
/** The `filters` of a watch that wants only deletions. */
export const NO_PUTS: Uint8Array = Uint8Array.of(0);
export const WatchRequest = message({
  createRequest: [1, WatchCreateRequest, "optional"],
  cancelRequest: [2, message({ watchId: [1, "number"] }), "optional"],
  progressRequest: [3, Empty, "optional"],
});
export type WatchRequest = Init<typeof WatchRequest>;
export const WatchResponse = message({
  header,
  watchId: [2, "number"],
  created: [3, "bool"],
  canceled: [4, "bool"],
  compactRevision: [5, "number"],
  cancelReason: [6, "string"],
  /** Another part of this response follows. */
  fragment: [7, "bool"],
  events: [11, Event, "repeated"],
});
export type WatchResponse = Decoded<typeof WatchResponse>;

export const Watch = { watch: method("/etcdserverpb.Watch/Watch", WatchRequest, WatchResponse) };
/** For a response that may have all keys of the store. */
export const longWatch = method(Watch.watch.path, WatchRequest, message({ ...WatchResponse.fields, events: [11, Event, "lazy"] }));

const OneLease = message({ id: [1, "int64"] });
const LeaseTime = message({ header, id: [2, "int64"], ttl: [3, "number"] });

export const Lease = {
  grant: method("/etcdserverpb.Lease/LeaseGrant", message({ ttl: [1, "number"], id: [2, "int64"] }), LeaseTime),
  revoke: method("/etcdserverpb.Lease/LeaseRevoke", OneLease, message({ header })),
  /** A stream on the wire. With one request and one response it works, and fails over, like any other call. */
  keepAlive: method("/etcdserverpb.Lease/LeaseKeepAlive", OneLease, LeaseTime),
  timeToLive: method(
    "/etcdserverpb.Lease/LeaseTimeToLive",
    message({ ...OneLease.fields, keys: [2, "bool"] }),
    message({ ...LeaseTime.fields, grantedTtl: [4, "number"], keys: [5, "bytes", "repeated"] }),
  ),
  leases: method("/etcdserverpb.Lease/LeaseLeases", Empty, message({ header, leases: [2, OneLease, "repeated"] })),
};

export const Member = message({
  id: [1, "uint64"],
  name: [2, "string"],
  peerUrls: [3, "string", "repeated"],
  clientUrls: [4, "string", "repeated"],
  isLearner: [5, "bool"],
});

export const MemberList = message({ header, members: [2, Member, "repeated"] });

export const Cluster = {
  memberList: method("/etcdserverpb.Cluster/MemberList", message({ linearizable: [1, "bool"] }), MemberList),
};

export const StatusResponse = message({
  header,
  version: [2, "string"],
  dbSize: [3, "number"],
  leader: [4, "uint64"],
  raftIndex: [5, "number"],
  raftTerm: [6, "number"],
  raftAppliedIndex: [7, "number"],
  errors: [8, "string", "repeated"],
  dbSizeInUse: [9, "number"],
  isLearner: [10, "bool"],
  storageVersion: [11, "string"],
  dbSizeQuota: [12, "number"],
  downgradeInfo: [13, message({ enabled: [1, "bool"], targetVersion: [2, "string"] }), "optional"],
});

export const Maintenance = { status: method("/etcdserverpb.Maintenance/Status", Empty, StatusResponse) };

export const Auth = {
  authenticate: method(
    "/etcdserverpb.Auth/Authenticate",
    message({ name: [1, "string"], password: [2, "string"] }),
    message({ header, token: [2, "string"] }),
  ),
};
