/**
 * Hash and HashKV of etcd's Maintenance service: a checksum of the pairs at one revision, by which operators compare servers.
 * It must be computed from the stored bytes, never taken from the running state hash, or damaged memory would go unseen.
 */

import { FIRST_KEY, OPEN_END, REVISION_NOW } from "../../../core/kv/model.ts";
import { compactRevisionOf, PairsHash } from "../../../core/kv/versions/pairs-hash.ts";
import { Maintenance } from "../../gen/etcd/rpc_pb.ts";
import { inSteps, type LocalClient, type LocalOptions } from "../../rpc/local-client.ts";
import { numberOf } from "../../rpc/messages.ts";
import type { Rpc } from "../../rpc/rpc.ts";
import { headerOf } from "../header.ts";

/** Both calls answer from this server's own state, without a quorum. */
export function hashService(options: LocalOptions): readonly Rpc[] {
  const { server } = options;
  const hashAt = async (revision: number, client: LocalClient) => {
    const hasher = new PairsHash();
    const { compactedRevision } = server.store;
    const read = await client.range({ key: FIRST_KEY, rangeEnd: OPEN_END, revision, isStale: true }, (pair) => hasher.add(pair));
    return {
      header: headerOf(server, read.revision),
      hash: hasher.end(),
      hashRevision: BigInt(revision > 0 ? revision : read.revision),
      compactRevision: BigInt(compactRevisionOf(compactedRevision)),
    };
  };
  const declare = inSteps(options);
  const { hash, hashKV } = Maintenance.method;
  return [
    declare(hash, { access: "root", needs: "data", http: "/v3/maintenance/hash" }, (_, client) => hashAt(REVISION_NOW, client)),
    declare(hashKV, { access: "root", needs: "data", http: "/v3/maintenance/hashkv" }, ({ revision }, client) =>
      hashAt(numberOf(revision), client),
    ),
  ];
}
