/** Decides at each Hello whether the stream of another server is heard. */
import type { Objection, PeerLinks } from "../core/links/peer-links.ts";
import type { Server } from "../core/server/server.ts";
import type { ServerConfig } from "../core/server/terms/config.ts";
import type { Logger } from "../core/server/terms/logger.ts";
import { tokenInHeaders } from "./adapters/grpc-peer-transport.ts";
import { endsLaxStart } from "./client-checks.ts";
import type { Disk } from "./directory/disk.ts";
import { namesHostOf, type PeerCall, type PeerProof } from "./tls/peer-proof.ts";

export type ScreenOptions = {
  readonly config: ServerConfig;
  readonly server: Server;
  readonly log: Logger;
  readonly disk: Pick<Disk, "otherClusters">;
  readonly links: Pick<PeerLinks, "turnedAway">;
  readonly proof: PeerProof;
};

/** For one stream: why it is ended when it calls itself `peer`; null if it is heard. */
export function screenOf(call: PeerCall, { config, server, log, disk, links, proof }: ScreenOptions): (peer: string) => Objection | null {
  // A stream proves an address once. Its headers may name a secret that has since been replaced.
  let proved: string | undefined;
  return (peer) => {
    const mayBeOurs = !server.isOtherToken(tokenInHeaders(call.metadata));
    if (server.identity !== null) {
      disk.otherClusters.remember(server.otherClusters);
    }
    const reason = peer === proved ? null : proof.doubt(call, peer);
    if (reason !== null) {
      // It may be a member that joined later, and we an initial member that has lost its data. Then we must be no second store.
      links.turnedAway(call.caller.address, reason, mayBeOurs);
      return { reason, isAtItsHost: namesHostOf(call, peer) };
    }
    proved = peer;
    return mayBeOurs && endsLaxStart(call.metadata, config, server, log)
      ? { reason: "it lacks a check of clients that others have, and stops" }
      : null;
  };
}
