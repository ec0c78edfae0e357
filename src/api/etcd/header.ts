/** The header of etcd's responses: the answering cluster and member, and the revision. */
import { EMPTY_BYTES } from "../../base/bytes.js";
import type { Server } from "../../server/server.js";
import { FIELD_BYTES_MAX, FieldWriter } from "../field-writer.js";

/** The fields of a ResponseHeader. */
export type Header = {
  readonly clusterId: bigint;
  readonly memberId: bigint;
  readonly revision: bigint;
  readonly raftTerm: bigint;
};

/** The header of an answer as of `revision`; 0 where the call does not read the store. */
export function headerOf(server: Pick<Server, "identity">, revision: number): Header {
  const { identity } = server;
  return {
    clusterId: identity?.clusterId ?? 0n,
    memberId: BigInt(identity?.replica ?? 0),
    revision: BigInt(revision),
    raftTerm: BigInt(identity?.round ?? 0),
  };
}

/** The fields of a ResponseHeader; names and numbers are those of proto/etcd/rpc.proto. */
const CLUSTER_ID = 1;
const MEMBER_ID = 2;
const REVISION = 3;
const RAFT_TERM = 4;

/** Caches the encoded cluster id, which hardly ever changes and is slow to encode. */
const cluster: { id: bigint; field: Uint8Array } = { id: 0n, field: EMPTY_BYTES };

/** Writes the same header by hand. */
export function writeHeader(writer: FieldWriter, { identity }: Pick<Server, "identity">, revision: number): void {
  if (identity !== null) {
    if (identity.clusterId !== cluster.id) {
      cluster.id = identity.clusterId;
      cluster.field = new FieldWriter().begin(new Uint8Array(FIELD_BYTES_MAX)).int64(CLUSTER_ID, cluster.id).written();
    }
    writer.copy(cluster.field).number(MEMBER_ID, identity.replica);
  }
  writer.number(REVISION, revision).number(RAFT_TERM, identity?.round ?? 0);
}
