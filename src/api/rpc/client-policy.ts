/** Tells the kind of a client from its headers, and so whether its calls wait, fail, or are sent to another server (PROTOCOL §5.6). */

import type { DescMethod } from "@bufbuild/protobuf";
import { MalformedBytes } from "../../base/bytes.ts";
import type { Knowledge, Stage } from "../../core/server/knowledge.ts";
import type { StoreErrorCode } from "../../core/server/terms/store-error.ts";
import type { WaitPolicy } from "../../core/server/terms/wait-policy.ts";
import { HAS_OTHER_SERVERS, type Metadata, metadataGet } from "../../grpc/terms/metadata.ts";
import { Auth } from "../gen/etcd/rpc_pb.ts";
import { Refusal, TRY_AGAIN } from "./terms/etcd-errors.ts";
import type { Failure } from "./terms/failure.ts";

/** Every release of Synod's client names itself so. It retries until its deadline, and relies on a prompt refusal to fail over. */
export const OWN_AGENT = "synod";
/** The gateway gives this name to each call by JSON. */
export const GATEWAY_AGENT = "synod-gateway";

/** Calls with the same headers share their metadata, and come in runs. */
const last: { metadata?: Metadata; policy: WaitPolicy } = { policy: "patient" };

/** Go's `clientv3.WithRequireLeader` sets `hasleader`. */
export function policyOf(metadata: Metadata): WaitPolicy {
  if (metadata !== last.metadata) {
    const agent = metadataGet(metadata, "user-agent");
    const ofAgent = agent === OWN_AGENT ? "fail-fast" : agent === GATEWAY_AGENT ? "json" : "patient";
    last.metadata = metadata;
    last.policy = metadataGet(metadata, "hasleader") === "true" ? "needs-leader" : ofAgent;
  }
  return last.policy;
}

export type Redirect = {
  /** How long the call waits for this server to catch up. */
  readonly waitMs: number;
  /** The error after which its client tries again. */
  readonly code: StoreErrorCode;
  /** Replaces the usual status and text of `code`. */
  readonly words?: Pick<Failure, "status" | "text">;
  /** Whether the client is told to dial again. Its next handshake is held, which takes this server out of its rotation. */
  readonly drains: boolean;
};

/** REFUSED_STREAM would not do, because gRPC repeats such a call only once. Go's etcd client repeats one with this error, even a write. */
const GO_CALL: Redirect = { waitMs: 0, code: "cut-off", drains: true };
/** Also for a login, with which each stream of a client that has a password begins. */
const GO_STREAM: Redirect = { waitMs: 0, code: "unavailable", words: TRY_AGAIN, drains: true };
/** Synod's client stays with the next server, so it does not leave one that is a round trip from ready. */
const OWN_CALL: Redirect = { waitMs: 250, code: "unavailable", drains: false };

/** Set by the interceptor of Go's etcd client that also repeats its calls. */
export const GO_HEADER = "client-api-version";

type Door = { readonly method: DescMethod; readonly needs: Stage; readonly needsQuorum?: (message: Uint8Array) => boolean };

/**
 * Sends a call on while this server has not caught up; undefined if it stays here. It must only refuse calls that their client repeats by
 * itself, and never those that rescue the data of a lone server. `message` is that of a unary call.
 */
export function redirectOf(knowledge: Pick<Knowledge, "has">, door: Door, metadata: Metadata, message?: Uint8Array): Redirect | undefined {
  // Snapshots and `synod status` are asked of one particular server.
  if (knowledge.has("caught-up") || door.needs === "nothing" || door.needs === "own-log" || door.method.methodKind === "server_streaming") {
    return undefined;
  }
  const ofGo = message === undefined || door.method === Auth.method.authenticate ? GO_STREAM : GO_CALL;
  const has = (header: string): boolean => metadataGet(metadata, header) !== undefined;
  const redirect = has(GO_HEADER) ? ofGo : has(HAS_OTHER_SERVERS) ? OWN_CALL : undefined;
  const needsLeader = policyOf(metadata) === "needs-leader";
  return redirect && (!knowledge.has(door.needs) || needsLeader || needsQuorum(door, message)) ? redirect : undefined;
}

function needsQuorum(door: Door, message: Uint8Array | undefined): boolean {
  try {
    return message !== undefined && door.needsQuorum?.(message) === true;
  } catch (error) {
    if (error instanceof MalformedBytes || error instanceof Refusal) {
      return true; // the next server says what is wrong with it
    }
    throw error;
  }
}
