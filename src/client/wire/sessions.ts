/** Synod's methods for exactly-once sessions, from proto/keyvaluestore.proto. etcd answers them with UNIMPLEMENTED. */
import { Empty } from "./etcd.ts";
import { message, method } from "./protobuf.ts";

export const Sessions = {
  register: method(
    "/keyvaluestore.KeyValueStore/RegisterSession",
    Empty,
    message({ session: [1, "bytes"], outstandingMax: [2, "number"] }),
  ),
  close: method("/keyvaluestore.KeyValueStore/CloseSession", message({ session: [1, "bytes"] }), Empty),
};
