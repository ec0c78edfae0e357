/**
 * `etcd grpc-proxy` carries all watchers on one stream, under the token of its first client, and cannot log in. It hides the refusal of a
 * watcher from its clients, who then wait for ever. The only end of a watcher that it passes on is a compaction.
 */

import { type Metadata, metadataGet } from "../../../grpc/terms/metadata.ts";
import type { WatchCreateRequest } from "../../gen/etcd/rpc_pb.ts";

/**
 * The proxy always sets these two options, and lacks the header that etcd's Go client sends otherwise.
 * Anybody can look like that, so this may choose the wording of a refusal, and must never grant anything.
 */
export function isFromProxy({ prevKv, progressNotify }: WatchCreateRequest, metadata: Metadata): boolean {
  const isGo = String(metadataGet(metadata, "user-agent")).startsWith("grpc-go/");
  return prevKv && progressNotify && isGo && metadataGet(metadata, "client-api-version") === undefined;
}
