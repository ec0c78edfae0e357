/**
 * Hash and HashKV of etcd's Maintenance service: a checksum of the pairs at one revision, by which operators compare servers.
 * It must be computed from the stored bytes, never taken from the running state hash, or damaged memory would go unseen.
 */

import { crc32 } from "../../../base/native.js";
import { FIRST_KEY, type Found, OPEN_END, REVISION_NOW } from "../../../core/kv/model.js";
import { HASH_SEED, ItemHasher } from "../../../core/kv/versions/state-hash.js";
import { Maintenance } from "../../gen/etcd/rpc_pb.js";
import { numberOf } from "../../rpc/messages.js";
import type { Rpc } from "../../rpc/rpc.js";
import { headerOf } from "../header.js";
import { inSteps, type LocalClient, type LocalOptions } from "../local-client.js";

const NEVER_COMPACTED = -1n;

/** Both calls answer from this server's own state, without a quorum. */
export function hashService(options: LocalOptions): readonly Rpc[] {
  const { server } = options;
  const hashAt = async (revision: number, client: LocalClient) => {
    const hasher = new ItemHasher().begin(HASH_SEED.state);
    const { compactedRevision } = server.store;
    const read = await client.range({ key: FIRST_KEY, rangeEnd: OPEN_END, revision, isStale: true }, (pair) => addPair(hasher, pair));
    return {
      header: headerOf(server, read.revision),
      hash: hasher.end().low >>> 0,
      hashRevision: BigInt(revision > 0 ? revision : read.revision),
      // etcd names the first revision that is kept, and the store the last one that is gone.
      compactRevision: compactedRevision === 0 ? NEVER_COMPACTED : BigInt(compactedRevision + 1),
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

function addPair(hasher: ItemHasher, { bytes, keyFrom, valueFrom, valueEnd, createRevision, modRevision, version, lease }: Found): void {
  hasher.word(crc32(bytes.subarray(keyFrom, valueEnd))).word(valueFrom - keyFrom);
  hasher.number(createRevision).number(modRevision).number(version);
  hasher.word(Number(lease >> 32n)).word(Number(BigInt.asIntN(32, lease)));
}
