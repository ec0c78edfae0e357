/** Ends the start of a second store before its first Hello, on which a lone founder that serves would stop too (paxos/membership/rivals.ts). */
import { MultiPaxos } from "../api/gen/keyvaluestore_pb.js";
import type { ServicesOptions } from "../api/services.js";
import { EMPTY_BYTES } from "../base/bytes.js";
import { awaitsMembers } from "../core/server/start/directory-checks.js";
import type { ServerConfig } from "../core/server/terms/config.js";
import { StorageFailure } from "../core/storage/storage-failure.js";
import { pathOf } from "../grpc/terms/path.js";
import { GRPC_STATUS } from "../grpc/terms/status.js";
import { address } from "../paxos/terms/ids.js";
import type { Disk } from "./directory/disk.js";

/** Rejects with a StorageFailure if this is a lone founder, and a server in its `join` serves without it. */
export async function refuseSecondStore(config: ServerConfig, { storage }: Disk, call: ServicesOptions["call"]): Promise<void> {
  const listed = awaitsMembers(storage.durable, config) ? config.join : [];
  const replies = await Promise.all(listed.map((peer) => call(address(peer), pathOf(MultiPaxos.method.getCoordinator), EMPTY_BYTES, [])));
  const rival = listed.find((_, at) => replies[at]?.status === GRPC_STATUS.OK);
  if (rival !== undefined) {
    throw new StorageFailure("foreign", `this directory holds a cluster of one server, but the listed ${rival} has a store of its own`, {
      path: config.dataDir,
      remedy:
        "To join that store, set this directory aside, and start with an empty one. To keep this one instead, stop that store's servers, and list only this one.",
    });
  }
}
