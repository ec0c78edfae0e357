/** Which calls of etcd's API wait at a server that is cut off, as they do on etcd. */

import { MICROS_A_MILLI } from "../../base/time.js";
import { EMPTY_METADATA, type Metadata, metadataGet } from "../../grpc/terms/metadata.js";
import type { ServerConfig } from "../../server/config.js";
import { type Patience, REQUIRES_LEADER } from "../../server/requests/wait-policy.js";
import type { Server } from "../../server/server.js";
import { needsLeader } from "./require-leader.js";

type Options = { readonly server: Pick<Server, "nowMicros">; readonly config: Pick<ServerConfig, "requestTimeoutMs"> };

/** Every release of Synod's client names itself so. It retries until its deadline, and relies on a prompt refusal to fail over. */
const OWN_AGENT = "synod";

/** Calls with the same headers share their metadata, and come in runs. */
const last = { metadata: EMPTY_METADATA, isPatient: false, needsLeader: false };

/** False for a call that is refused at once: it wants a leader, comes from Synod's client, or is JSON, which names no agent. */
export function isPatient(metadata: Metadata): boolean {
  if (metadata !== last.metadata) {
    last.metadata = metadata;
    last.needsLeader = needsLeader(metadata);
    last.isPatient = (metadataGet(metadata, "user-agent") ?? OWN_AGENT) !== OWN_AGENT && !last.needsLeader;
  }
  return last.isPatient;
}

export function patienceOf({ server, config }: Options, metadata: Metadata, deadlineMs: number | undefined): Patience | undefined {
  if (!isPatient(metadata)) {
    return last.needsLeader ? REQUIRES_LEADER : undefined;
  }
  return { until: server.nowMicros() + config.requestTimeoutMs * MICROS_A_MILLI, awaitsOutcome: deadlineMs !== undefined };
}
