/** The methods of etcd's API that only the command line calls, such as users and upkeep. The library must never import this file. */
import {
  DeleteRangeResponse,
  Empty,
  header,
  KeyValue,
  KV,
  Lease,
  Member,
  RangeRequest,
  RangeResponse,
  ResponseOp,
  TxnResponse,
} from "../client/wire/etcd.ts";
import { type Decoded, type Message, message, method } from "../client/wire/protobuf.ts";

/** The names of `Permission.permType`, in the order of their numbers. */
export const PERMISSION_TYPES = ["read", "write", "readwrite"];
/** The names of an alarm's type, in the order of their numbers. */
export const ALARM_TYPES = ["NONE", "NOSPACE", "CORRUPT"];

const Permission = message({ permType: [1, "number"], key: [2, "bytes"], rangeEnd: [3, "bytes"] });
/** A role's right to one key or a range. */
export type Permission = Decoded<typeof Permission>;

const name = [1, "string"] as const;
const Named = message({ name });
const Credentials = message({ name, password: [2, "string"] });
const UserRole = message({ name, role: [2, "string"] });
const Done = message({ header });
const RoleNames = message({ header, roles: [2, "string", "repeated"] });

function auth<I extends Message, O extends Message>(call: string, request: I, response: O) {
  return method(`/etcdserverpb.Auth/${call}`, request, response);
}

/** Turns authentication on and off. */
export const Authentication = {
  enable: auth("AuthEnable", Empty, Done),
  disable: auth("AuthDisable", Empty, Done),
  status: auth("AuthStatus", Empty, message({ header, enabled: [2, "bool"], authRevision: [3, "number"] })),
};

/** In each request, `name` is the user. */
export const Users = {
  add: auth("UserAdd", message({ ...Credentials.fields, options: [3, message({ noPassword: [1, "bool"] })] }), Done),
  get: auth("UserGet", Named, RoleNames),
  list: auth("UserList", Empty, message({ header, users: [2, "string", "repeated"] })),
  delete: auth("UserDelete", Named, Done),
  changePassword: auth("UserChangePassword", Credentials, Done),
  grantRole: auth("UserGrantRole", UserRole, Done),
  revokeRole: auth("UserRevokeRole", UserRole, Done),
};

/** In each request, `name` is the role. */
export const Roles = {
  add: auth("RoleAdd", Named, Done),
  get: auth("RoleGet", Named, message({ header, perm: [2, Permission, "repeated"] })),
  list: auth("RoleList", Empty, RoleNames),
  delete: auth("RoleDelete", Named, Done),
  grantPermission: auth("RoleGrantPermission", message({ name, perm: [2, Permission] }), Done),
  revokePermission: auth("RoleRevokePermission", message({ name, key: [2, "bytes"], rangeEnd: [3, "bytes"] }), Done),
};

export const LazyRange = message({ ...RangeResponse.fields, kvs: [2, KeyValue, "lazy"] });
export type LazyRange = Decoded<typeof LazyRange>;
export const LazyDeletion = message({ ...DeleteRangeResponse.fields, prevKvs: [3, KeyValue, "lazy"] });
export type LazyDeletion = Decoded<typeof LazyDeletion>;
const LazyOp = message({
  ...ResponseOp.fields,
  responseRange: [1, LazyRange, "optional"],
  responseDeleteRange: [3, LazyDeletion, "optional"],
});
export const LazyTxn = message({ ...TxnResponse.fields, responses: [3, LazyOp, "repeated"] });
export type LazyTxn = Decoded<typeof LazyTxn>;

/** The calls of `KV` for answers that may have all keys of the store. Each pair is decoded when it is printed. */
export const LazyKV = {
  range: method(KV.range.path, KV.range.request, LazyRange),
  deleteRange: method(KV.deleteRange.path, KV.deleteRange.request, LazyDeletion),
  txn: method(KV.txn.path, KV.txn.request, LazyTxn),
};

/** The same for the keys of a lease. */
export const leaseKeys = method(
  Lease.timeToLive.path,
  Lease.timeToLive.request,
  message({ ...Lease.timeToLive.response.fields, keys: [5, "bytes", "lazy"] }),
);

/** A transaction whose responses are of no interest, and are not decoded. */
export const blindTxn = method(KV.txn.path, KV.txn.request, message({ header, succeeded: TxnResponse.fields.succeeded }));

/** A range in parts. Only the last has the header, `more` and `count`. */
export const rangeStream = method("/etcdserverpb.KV/RangeStream", RangeRequest, message({ rangeResponse: [1, LazyRange] }));

/** One member's alarm. */
export const Alarm = message({ memberID: [1, "uint64"], alarm: [2, "number"] });
/** The action that ends an alarm. A request without an action lists the alarms of all members. */
export const DEACTIVATE = 2;

const MAINTENANCE = "/etcdserverpb.Maintenance";

/** The calls of the Maintenance service that the library does not make. */
export const Upkeep = {
  alarm: method(
    `${MAINTENANCE}/Alarm`,
    message({ action: [1, "number"], memberID: [2, "uint64"], alarm: [3, "number"] }),
    message({ header, alarms: [2, Alarm, "repeated"] }),
  ),
  defragment: method(`${MAINTENANCE}/Defragment`, Empty, Empty),
  hashKv: method(
    `${MAINTENANCE}/HashKV`,
    message({ revision: [1, "number"] }),
    message({ header, hash: [2, "number"], compactRevision: [3, "number"], hashRevision: [4, "number"] }),
  ),
  snapshot: method(`${MAINTENANCE}/Snapshot`, Empty, message({ header, remainingBytes: [2, "number"], blob: [3, "bytes"] })),
};

const MemberId = message({ id: [1, "uint64"] });
const Members = message({ header, members: [2, Member, "repeated"] });

/** Changes of the members, and of the leader. */
export const Membership = {
  add: method(
    "/etcdserverpb.Cluster/MemberAdd",
    message({ peerUrls: [1, "string", "repeated"], isLearner: [2, "bool"] }),
    message({ header, member: [2, Member], members: [3, Member, "repeated"] }),
  ),
  remove: method("/etcdserverpb.Cluster/MemberRemove", MemberId, Members),
  update: method("/etcdserverpb.Cluster/MemberUpdate", message({ ...MemberId.fields, peerUrls: [2, "string", "repeated"] }), Members),
  promote: method("/etcdserverpb.Cluster/MemberPromote", MemberId, Members),
  moveLeader: method("/etcdserverpb.Maintenance/MoveLeader", MemberId, Done),
};
