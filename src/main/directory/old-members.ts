/**
 * This build cannot run beside one that serves below LEVEL_SERVING (PROTOCOL §4.10). So a server whose directory is below that level
 * asks the other members first, and leaves the directory as it is if one of them still runs such a build.
 */
import { fromBinary } from "@bufbuild/protobuf";
import { Admin, type StatusResponse, StatusResponseSchema } from "../../api/gen/admin_pb.ts";
import { splitAddress } from "../../base/address.ts";
import { EMPTY_BYTES } from "../../base/bytes.ts";
import { LEVEL_MIN, LEVEL_SERVING, releaseOf } from "../../base/levels.ts";
import { newestConfiguration } from "../../core/server/start/directory-checks.ts";
import type { ServerConfig } from "../../core/server/terms/config.ts";
import { SILENT_LOGGER } from "../../core/server/terms/logger.ts";
import { StorageFailure } from "../../core/storage/storage-failure.ts";
import { connect } from "../../grpc/client.ts";
import { pathOf } from "../../grpc/terms/path.ts";
import type { Security } from "../../grpc/tls/client.ts";
import type { RosterEntry } from "../../paxos/terms/configuration.ts";
import { formatClusterId } from "../../paxos/terms/ids.ts";
import type { Durable } from "../../paxos/terms/record.ts";
import { isBelowServingLevel, PROBE_MS } from "../adapters/grpc-peer-transport.ts";
import { NodeRandom } from "../adapters/node-random.ts";
import { Credentials } from "../tls/credentials.ts";

/** The releases that know LEVEL_SERVING, but do not rise to it by themselves. */
const STAYING_RELEASE = /^0\.[5-8]\./;

/** `level`: the one that the format file pins. Members that cannot be reached count as stopped. */
export async function refuseOldMembers(config: ServerConfig, durable: Durable, level: number): Promise<void> {
  const others = (newestConfiguration(durable)?.roster ?? []).filter(({ diskId }) => diskId !== durable.diskId);
  if (level >= LEVEL_SERVING || others.length === 0) {
    return;
  }
  // The certificate for clients may be one that this start has yet to make.
  const credentials = new Credentials({ config: { ...config, clientCertificate: null }, random: new NodeRandom(), log: SILENT_LOGGER });
  const found = await Promise.all([tooOld(others, credentials, level), staying(others, credentials, formatClusterId(durable.clusterId))]);
  const sentences = new Set(found.flat());
  if (sentences.size > 0) {
    throw new StorageFailure("foreign", [...sentences].join(", and "), {
      path: config.dataDir,
      remedy:
        "This release cannot run beside it, and has changed nothing. Stop all servers, then start this release on each. " +
        "Until then, the former release can run here again.",
    });
  }
}

/** Names the members whose release does not know LEVEL_SERVING. */
async function tooOld(members: readonly RosterEntry[], credentials: Credentials, level: number): Promise<readonly string[]> {
  // While a cluster changes between secret and certificates, a member may know only one of them.
  const known = [credentials.securityAfter(0), credentials.securityAfter(1)];
  // A server of the lowest level may speak only plain text.
  const proofs = level === LEVEL_MIN ? [...known, undefined] : known;
  const asked = members.flatMap(({ address }) =>
    proofs.map(async (proof) => ((await isBelowServingLevel(address, proof)) ? [address] : [])),
  );
  return (await Promise.all(asked)).flat().map((address) => `${address} still runs a release before ${releaseOf(LEVEL_SERVING)}`);
}

/** Names the members that keep the cluster below LEVEL_SERVING. Only a status tells their release, and only the port for clients has one. */
async function staying(members: readonly RosterEntry[], credentials: Credentials, clusterId: string): Promise<readonly string[]> {
  const secret = { kind: "secret", secrets: credentials.secrets, policy: credentials.securityAfter(0).policy } as const;
  const asked = await Promise.all(members.map(({ label }) => label && statusAt(label.clientAddress, secret)));
  const answers = asked.flatMap((status) => (status?.clusterId === clusterId ? [status] : []));
  if (answers.some(({ level }) => level >= LEVEL_SERVING)) {
    return []; // the cluster has risen, and the others will learn of that
  }
  return answers
    .filter(({ version }) => STAYING_RELEASE.test(version))
    .map(({ paxosAddress, version, level }) => `${paxosAddress} still runs ${version} at level ${level}`);
}

async function statusAt(clientAddress: string, security: Security): Promise<StatusResponse | undefined> {
  const nothing = (): void => {};
  const channel = connect({ ...splitAddress(clientAddress), security }, { onConnected: nothing, onRefused: nothing, onClosed: nothing });
  const { message } = await channel.unary(pathOf(Admin.method.status), EMPTY_BYTES, { timeoutMs: PROBE_MS });
  channel.abort();
  return message && fromBinary(StatusResponseSchema, message);
}
