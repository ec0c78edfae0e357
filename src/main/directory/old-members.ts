/**
 * A release that does not know LEVEL_SERVING cannot run beside this one (PROTOCOL §4.10). So a server whose directory is below that level
 * asks the other members first, and leaves the directory as it is if one of them still runs such a release.
 */
import { LEVEL_MIN, LEVEL_SERVING, releaseOf } from "../../base/levels.ts";
import { newestConfiguration } from "../../core/server/start/directory-checks.ts";
import type { ServerConfig } from "../../core/server/terms/config.ts";
import { SILENT_LOGGER } from "../../core/server/terms/logger.ts";
import { StorageFailure } from "../../core/storage/storage-failure.ts";
import type { Durable } from "../../paxos/terms/record.ts";
import { isBelowServingLevel } from "../adapters/grpc-peer-transport.ts";
import { NodeRandom } from "../adapters/node-random.ts";
import { Credentials } from "../tls/credentials.ts";

/** `level`: the one that the format file pins. Members that cannot be reached count as stopped. */
export async function refuseOldMembers(config: ServerConfig, durable: Durable, level: number): Promise<void> {
  const roster = newestConfiguration(durable)?.roster ?? [];
  const others = new Set(roster.filter(({ diskId }) => diskId !== durable.diskId).map(({ address }) => address));
  if (level >= LEVEL_SERVING || others.size === 0) {
    return;
  }
  // The certificate for clients may be one that this start has yet to make.
  const credentials = new Credentials({ config: { ...config, clientCertificate: null }, random: new NodeRandom(), log: SILENT_LOGGER });
  // While a cluster changes between secret and certificates, a member may know only one of them.
  const known = [credentials.securityAfter(0), credentials.securityAfter(1)];
  // The first builds of 0.1.0 speak only plain text.
  const proofs = level === LEVEL_MIN ? [...known, undefined] : known;
  const asked = [...others].flatMap((address) =>
    proofs.map(async (proof) => ((await isBelowServingLevel(address, proof)) ? [address] : [])),
  );
  const old = [...new Set((await Promise.all(asked)).flat())];
  if (old.length > 0) {
    const runs = old.length === 1 ? "runs" : "run";
    throw new StorageFailure("foreign", `${old.join(", ")} still ${runs} a release before ${releaseOf(LEVEL_SERVING)}`, {
      path: config.dataDir,
      remedy:
        "This release cannot run beside it, and has changed nothing. Stop all servers, then start this release on each. " +
        "Until then, the former release can run here again.",
    });
  }
}
