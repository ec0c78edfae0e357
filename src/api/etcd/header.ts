/** The header of etcd's responses: the answering cluster and member, and the revision. */

import { FIELD_BYTES_MAX, FieldWriter } from "../../base/field-writer.ts";
import type { Server } from "../../core/server/server.ts";
import type { ClusterId, ReplicaId } from "../../paxos/terms/ids.ts";

/** The fields of a ResponseHeader. */
export type Header = {
  readonly clusterId: bigint;
  readonly memberId: bigint;
  readonly revision: bigint;
  readonly raftTerm: bigint;
};

/** Odd, so that multiplying by it maps different ReplicaIds to different 64-bit numbers. It is 2^64 divided by the golden ratio. */
const ID_SPREAD = 0x9e3779b97f4a7c15n;

/**
 * A member's id in etcd's API. It depends on the cluster, so that a command sent to the wrong cluster finds no member.
 * Users keep these ids: the formula must never change.
 */
export function memberIdOf(cluster: ClusterId, replica: ReplicaId): bigint {
  return BigInt.asUintN(64, cluster + BigInt(replica) * ID_SPREAD);
}

/** The header of an answer as of `revision`; 0 where the call does not read the store. */
export function headerOf(server: Pick<Server, "identity" | "term">, revision: number): Header {
  const { identity } = server;
  return {
    clusterId: identity?.clusterId ?? 0n,
    memberId: identity === null ? 0n : memberIdOf(identity.clusterId, identity.replica),
    revision: BigInt(revision),
    raftTerm: BigInt(server.term),
  };
}

/** The fields of a ResponseHeader; names and numbers are those of proto/etcd/rpc.proto. */
const CLUSTER_ID = 1;
const MEMBER_ID = 2;
const REVISION = 3;
const RAFT_TERM = 4;

/** The ids of cluster and member, which are slow to encode. A server's identity never changes, but one process may hold several servers. */
const encodedIds = new WeakMap<object, Uint8Array>();

/** The header is the first field of every response. */
const HEADER = 1;
/** An upper bound on that field. */
export const HEADER_BYTES_MAX = 5 * FIELD_BYTES_MAX;

/** Writes the same header by hand, as the field of a response. */
export function writeHeader(writer: FieldWriter, server: Pick<Server, "identity" | "term">, revision: number): FieldWriter {
  const { identity } = server;
  const mark = writer.open(HEADER, HEADER_BYTES_MAX);
  if (identity !== null) {
    let ids = encodedIds.get(server);
    if (ids === undefined) {
      const { clusterId, memberId } = headerOf(server, revision);
      ids = new FieldWriter()
        .begin(new Uint8Array(2 * FIELD_BYTES_MAX))
        .int64(CLUSTER_ID, clusterId)
        .int64(MEMBER_ID, memberId)
        .written();
      encodedIds.set(server, ids);
    }
    writer.copy(ids);
  }
  return writer.number(REVISION, revision).number(RAFT_TERM, server.term).close(mark);
}
