/** Reads etcd's Snapshot stream, whose last blob is the SHA-256 of all others. */
import type { Caller } from "../client/calls/caller.ts";
import type { Connection } from "../client/calls/connection.ts";
import { streamFromAny } from "../client/calls/read-stream.ts";
import { NEEDS_LEADER } from "../client/calls/session.ts";
import type { Bounds } from "../client/waiting.ts";
import { KV } from "../client/wire/etcd.ts";
import { FIRST_KEY } from "../client/wire/keys.ts";
import type { Metadata } from "../grpc/terms/metadata.ts";
import { CliError, EXIT } from "../terminal/errors.ts";
import { progressLine } from "../terminal/output/progress.ts";
import { Upkeep } from "./wire.ts";

export const ANY_READ = { key: FIRST_KEY, countOnly: true };
/**
 * A server without a quorum, or one that lags, would send what it has. After a linearizable read it has every acknowledged write.
 * The header is for a proxy, which may give the two calls to different servers.
 */
const CURRENT = {
  prelude: (connection: Connection, bounds: Bounds, login: Metadata) =>
    connection.unary(KV.range, KV.range.encode(ANY_READ), bounds, login),
  metadata: NEEDS_LEADER,
};

/** Passes the responses on. After the last one it throws what `failure` makes, unless their checksum holds. */
export async function* verified<Response extends { readonly blob: Uint8Array }>(
  responses: AsyncIterable<Response>,
  failure: (problem: string) => Error,
): AsyncGenerator<Response, void> {
  const checksum = process.getBuiltinModule("node:crypto").createHash("sha256");
  let last: Uint8Array = new Uint8Array();
  for await (const response of responses) {
    checksum.update(last);
    last = response.blob;
    yield response;
  }
  if (!checksum.digest().equals(last)) {
    throw failure("does not match its checksum");
  }
}

/** `onSize` learns the size before the first blob is given out. */
type BlobOptions = { readonly signal?: AbortSignal | undefined; readonly needsQuorum?: boolean; readonly onSize?: (bytes: number) => void };

/** The snapshot file of any server, with a line of progress. */
export async function* snapshotBlobs(caller: Caller, { signal, needsQuorum, onSize }: BlobOptions = {}): AsyncGenerator<Uint8Array> {
  const onProgress = progressLine("Saving");
  const limits = { silenceMs: caller.settings.timeoutMs, ...(signal && { signal }), ...(needsQuorum && CURRENT) };
  const failure = (problem: string) => new CliError(`the snapshot ${problem}`, { exitCode: EXIT.io, hint: "the same command again" });
  let bytes = 0;
  for await (const { blob, remainingBytes } of verified(streamFromAny(caller, Upkeep.snapshot, {}, limits), failure)) {
    if (bytes === 0) {
      onSize?.(blob.length + remainingBytes);
    }
    bytes += blob.length;
    onProgress(bytes, bytes + remainingBytes);
    yield blob;
  }
}
