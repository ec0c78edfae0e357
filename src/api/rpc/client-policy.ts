/**
 * Sends calls on to other servers while this one has not caught up (PROTOCOL §5.6). It must only refuse calls that their client repeats
 * by itself, and never those that rescue the data of a lone server.
 */
import { MalformedBytes } from "../../base/bytes.js";
import { HAS_OTHER_SERVERS, type Metadata, metadataGet } from "../../grpc/terms/metadata.js";
import type { Knowledge } from "../../server/knowledge.js";
import type { StoreErrorCode } from "../../server/requests/store-error.js";
import { needsLeader } from "./require-leader.js";
import type { Rpc } from "./rpc.js";
import { Refusal } from "./terms/etcd-errors.js";

export type Redirect = {
  /** How long the call waits for this server to catch up. */
  readonly waitMs: number;
  /** The error after which its client tries again. */
  readonly code: StoreErrorCode;
  /** Whether the client is told to dial again. Its next handshake is held, which takes this server out of its rotation. */
  readonly drains: boolean;
};

const GO_CALL: Redirect = { waitMs: 0, code: "cut-off", drains: true };
const GO_STREAM: Redirect = { waitMs: 0, code: "unavailable", drains: true };
/** Synod's client stays with the next server, so it does not leave one that is a round trip from ready. */
const OWN_CALL: Redirect = { waitMs: 250, code: "unavailable", drains: false };

/** Set by the interceptor of Go's etcd client that also repeats its calls. */
const GO_HEADER = "client-api-version";

type Door = Pick<Rpc, "needs" | "needsQuorum" | "method">;

/** Undefined if the call stays here. `message` is that of a unary call. */
export function redirectOf(knowledge: Pick<Knowledge, "has">, door: Door, metadata: Metadata, message?: Uint8Array): Redirect | undefined {
  // Snapshots and `synod status` are asked of one particular server.
  if (knowledge.has("caught-up") || door.needs === "nothing" || door.needs === "own-log" || door.method.methodKind === "server_streaming") {
    return undefined;
  }
  const ofGo = message === undefined ? GO_STREAM : GO_CALL;
  const has = (header: string): boolean => metadataGet(metadata, header) !== undefined;
  const redirect = has(GO_HEADER) ? ofGo : has(HAS_OTHER_SERVERS) ? OWN_CALL : undefined;
  return redirect && (!knowledge.has(door.needs) || needsLeader(metadata) || needsQuorum(door, message)) ? redirect : undefined;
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
