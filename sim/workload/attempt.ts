/** One attempt of one request at one server, through etcd's API. It must never call a write failed unless the server has ruled it out. */
import { base64Encode } from "@bufbuild/protobuf/wire";
import { KeyValueStore } from "../../src/api/gen/keyvaluestore_pb.ts";
import { errorText } from "../../src/core/kv/error.ts";
import type { OperationResult } from "../../src/core/kv/model.ts";
import { type Metadata, metadataGet } from "../../src/grpc/terms/metadata.ts";
import { GRPC_STATUS } from "../../src/grpc/terms/status.ts";
import type { Operation } from "../../src/linearizability/operation.ts";
import type { ApiClient, Failure, Options } from "../api/client.ts";
import { callKv, type Request } from "./kv-messages.ts";
import type { Part } from "./parts.ts";

/**
 * The outcome of an attempt.
 * - refused: this attempt had no effect and never will. It is `final` if the state machine said so, or would to every attempt.
 * - compacted: a read asked for a revision that the server no longer has.
 * - unknown: it may have an effect. `odd` holds an error that clients should never get.
 * - expired: the client's session is gone. The attempt had no effect, unless it is `doubtful`.
 */
export type Answer =
  | { readonly kind: "ok"; readonly result: OperationResult }
  | { readonly kind: "refused"; readonly final: boolean }
  | { readonly kind: "compacted" }
  | { readonly kind: "unknown"; readonly odd?: string }
  | { readonly kind: "expired"; readonly doubtful: boolean };

/** The number of a write in a session of its client. */
export type WriteNumber = { readonly session: string; readonly seq: number };

/** The server to ask, the limits of the call, and the write's number if the client has a session. */
export type Ask = { readonly server: number; readonly options: Options; readonly number: WriteNumber | null };

/** The statuses of a server that is busy, cut off or gone. */
const PASSING: readonly number[] = [
  GRPC_STATUS.UNAVAILABLE,
  GRPC_STATUS.DEADLINE_EXCEEDED,
  GRPC_STATUS.CANCELLED,
  GRPC_STATUS.RESOURCE_EXHAUSTED,
];
/** A request is too large, or users were turned on while it was under way. */
const FINAL: readonly string[] = [errorText("value-too-large"), errorText("user-empty")];

export async function attempt(api: ApiClient, request: Request, { server, options, number }: Ask): Promise<Answer> {
  const metadata = number === null ? [] : numberHeaders(number);
  const result = await callKv(api, server, request, { ...options, metadata: [...(options.metadata ?? []), ...metadata] });
  return result.ok ? { kind: "ok", result: result.response } : answerOf(result, number !== null);
}

/** Registers a session. The result is null if no answer names one. */
export async function register(api: ApiClient, server: number, options: Options): Promise<string | null> {
  const result = await api.call(server, KeyValueStore.method.registerSession, {}, options);
  return result.ok ? base64Encode(result.response.session) : null;
}

/** The parts of a request that has ended, as operations of the history. */
export function operationsOf(
  parts: readonly Part[],
  { kind }: Pick<Answer, "kind">,
  { client, server, start, end }: Pick<Operation, "client" | "server" | "start" | "end">,
): readonly Operation[] {
  const outcome = kind === "ok" || kind === "unknown" ? kind : "fail";
  return parts.map(({ key, input, output }) => ({
    client,
    server,
    key,
    input,
    start,
    end: kind === "unknown" ? null : end,
    outcome,
    output,
  }));
}

/** The server's words if it has refused a write for the quota of a prefix. */
export function detailOfFullPrefix(trailers: Metadata): string | undefined {
  const detail = String(metadataGet(trailers, "synod-detail"));
  return /^(The|A) prefix /.test(detail) ? detail : undefined;
}

/** A client has one write at a time, so all earlier ones are acknowledged. */
function numberHeaders({ session, seq }: WriteNumber): Metadata {
  return [
    ["synod-session", session],
    ["synod-seq", String(seq)],
    ["synod-first-unacked", String(seq)],
  ];
}

function answerOf({ status, text, trailers, outcome }: Failure, hasSession: boolean): Answer {
  if (hasSession && text.startsWith("SESSION_EXPIRED")) {
    return { kind: "expired", doubtful: outcome === "unknown" };
  }
  if (text === errorText("compacted")) {
    return { kind: "compacted" };
  }
  // A full disk gets the same text as a full store, but another server may have room.
  const isStoreFull = String(metadataGet(trailers, "synod-detail")).startsWith("The store is full");
  const final = FINAL.includes(text) || isStoreFull || detailOfFullPrefix(trailers) !== undefined;
  if ((!final && !PASSING.includes(status)) || text.startsWith("Too many writes of this session")) {
    return { kind: "unknown", odd: text };
  }
  return outcome === "not-applied" ? { kind: "refused", final } : { kind: "unknown" };
}
