/** The versions of one key for an answer: bounded by their number and by their bytes, so that a key with large values takes several answers. */
import { EMPTY_BYTES } from "../../../base/bytes.ts";
import type { KvStore } from "../../../core/kv/kv-store.ts";
import type { HistoryResponse, KeyVersion } from "../../gen/keyspace_pb.ts";
import type { RevisionTimes } from "./revision-times.ts";

const VERSIONS_MAX = 100;
/** Above it an answer ends, with one version at least: clients of gRPC take 4 MiB unless told otherwise. */
const VALUE_BYTES_MAX = 2 * 1024 * 1024;

type Version = Omit<KeyVersion, "$typeName" | "$unknown">;
type Asked = { readonly key: Uint8Array /** 0: all. */; readonly before: number /** 0: VERSIONS_MAX. */; readonly limit: number };

export function readVersions(
  store: KvStore,
  times: Pick<RevisionTimes, "spanOf">,
  { key, before, limit }: Asked,
): Pick<HistoryResponse, "more"> & { readonly versions: Version[] } {
  const versions: Version[] = [];
  const countMax = limit === 0 ? VERSIONS_MAX : Math.min(limit, VERSIONS_MAX);
  let bytes = 0;
  for (const version of store.versionsOf(key, before === 0 ? Number.MAX_SAFE_INTEGER : before)) {
    const value = version.kind === "put" ? version.pair.value : EMPTY_BYTES;
    bytes += value.length;
    if (versions.length === countMax || (bytes > VALUE_BYTES_MAX && versions.length > 0)) {
      return { versions, more: true };
    }
    const revision = version.kind === "put" ? version.pair.modRevision : version.modRevision;
    const { afterMs, beforeMs } = times.spanOf(revision);
    versions.push({
      revision: BigInt(revision),
      value: value.slice(), // the answer is encoded later, when a write may have reused the store's bytes
      deleted: version.kind === "delete",
      lease: version.kind === "put" ? version.pair.lease : 0n,
      version: BigInt(version.kind === "put" ? version.pair.version : 0),
      afterMs: BigInt(afterMs),
      beforeMs: BigInt(beforeMs),
    });
  }
  return { versions, more: false };
}
