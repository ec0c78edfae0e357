/**
 * Decides which callers at my_paxos are heard, where the TLS handshake leaves that open. A certificate that client_ca covers too, as under
 * kubeadm, may be a user's. It proves a server only together with the secret, or for a member whose host it names.
 */
import { splitAddress } from "../base/address.js";
import type { PeerLinks } from "../core/links/peer-links.js";
import type { Server } from "../core/server/server.js";
import type { ServerConfig } from "../core/server/terms/config.js";
import type { Logger } from "../core/server/terms/logger.js";
import type { Caller } from "../grpc/terms/caller.js";
import type { Metadata } from "../grpc/terms/metadata.js";
import { tokenInHeaders } from "./adapters/grpc-peer-transport.js";
import { endsLaxStart } from "./client-checks.js";
import type { Credentials } from "./tls/credentials.js";

const REMEDY =
  "Add the server with `etcdctl member add` first, give it the cluster's secret, or list the servers in peer_names (--peer-cert-allowed-cn)";

/** A call at my_paxos. */
export type PeerCall = { readonly caller: Caller; readonly metadata: Metadata };

/** Why the caller is not taken for the server at `claimed`, or for any server if it claims no address. Null if it is. */
export type Doubt = (call: PeerCall, claimed?: string) => string | null;

export function doubtOf(links: Pick<PeerLinks, "addressesLike">, credentials: Pick<Credentials, "showsSecret">): Doubt {
  return ({ caller: { proof }, metadata }, claimed) => {
    const shared = proof?.kind === "certificate" ? proof.mayBeUsers : undefined;
    if (shared === undefined || credentials.showsSecret(metadata, shared.fingerprint)) {
      return null;
    }
    const known = links.addressesLike(claimed);
    if (known.some((address) => shared.isFor(splitAddress(address).host))) {
      return null;
    }
    const lack = known.length === 0 ? `${claimed} is no member` : `it does not name the host of ${claimed ?? "any member"}`;
    return `the caller's certificate may be a user's, since client_ca covers it, and ${lack}. ${REMEDY}`;
  };
}

export type ScreenOptions = {
  readonly config: ServerConfig;
  readonly server: Server;
  readonly log: Logger;
  readonly links: Pick<PeerLinks, "turnedAway">;
  readonly doubt: Doubt;
};

/** Why a stream that calls itself `peer` is ended; null if it is heard. */
export function objectionOf({ config, server, log, links, doubt }: ScreenOptions): (call: PeerCall, peer: string) => string | null {
  return (call, peer) => {
    const mayBeOurs = !server.isOtherToken(tokenInHeaders(call.metadata));
    const reason = doubt(call, peer);
    if (reason !== null) {
      // It may be a member that joined later, and we an initial member that has lost its data. Then we must not bootstrap.
      links.turnedAway(call.caller.address, reason, mayBeOurs);
      return reason;
    }
    return mayBeOurs && endsLaxStart(call.metadata, config, server, log) ? "it lacks a check of clients that others have, and stops" : null;
  };
}
