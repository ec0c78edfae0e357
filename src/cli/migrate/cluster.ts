/** The running cluster, as seen through the member that is moved. */
import { Caller, Cluster, type ConnectionOptions, knock, Maintenance, messageOf, settingLookup } from "#client";
import { isWildcard, joinAddress, lowestAddress, urlOf } from "../../base/address.js";
import { findAlias } from "../../main/alias.js";
import { operatorSecret } from "../../settings/operator-secret.js";
import { clientOptions } from "../client-options.js";
import type { Member, Roster } from "./member.js";
import type { Copy } from "./move.js";
import { refusal } from "./refusal.js";

/** The time of one call, unless the operator sets it. It also covers a new cluster's start. */
const COMMAND_TIMEOUT = "30s";
/** How long a server that should be stopped has to show that it is not. */
const PROBE_MS = 2000;

/**
 * Only the flag --endpoints replaces the member's own address: a variable or a context may name another cluster.
 * Without TLS, Synod takes an operator's calls from other addresses than loopback only with its secret.
 */
export async function connectionTo({ config, flags, serverFlags, folders }: Member): Promise<ConnectionOptions> {
  const endpoints = urlOf(config.clientAddress, config.clientCertificate !== null || config.selfSigned === "true");
  const own = { endpoints, discoverySrv: "", ...flags };
  const hasTimeout = settingLookup(own, process.env)("command-timeout") !== undefined;
  const options = await clientOptions(hasTimeout ? own : { ...own, commandTimeout: COMMAND_TIMEOUT });
  if (options.endpoints.length > 1) {
    throw refusal("--endpoints names several servers", "only this member's address, or leaving the flag out");
  }
  const needsSecret = folders.kind === "Synod" && options.tls === undefined && options.login === undefined;
  return { ...options, secret: needsSecret ? operatorSecret({ ...serverFlags, ...flags }, process.env) : undefined };
}

/** Throws unless the server that answers is the one that the flags describe. */
export async function readRoster(caller: Caller, { config }: Member): Promise<Roster> {
  const { header, members } = await caller.read(Cluster.memberList, {});
  const peers = members.map(({ id, name, peerUrls, clientUrls, isLearner }) => {
    const address = lowestAddress(peerUrls);
    if (isLearner || address === undefined) {
      const problem = isLearner ? "is a learner, and every member of the new cluster votes" : "has no TCP address for its peers";
      throw refusal(`the member ${id.toString(16)} ${problem}`, "removing it, and adding it again after the move");
    }
    return { id, name: name || address, address, clientUrls };
  });
  const own = peers.find(({ id }) => id === header.memberId);
  if (own === undefined || (own.address !== config.paxosAddress && own.address !== (await findAlias(config, own.address)))) {
    throw refusal(
      `the server at ${caller.endpoints} has the peer address ${own?.address}, and the flags have ${config.paxosAddress}`,
      "--endpoints with this member's own address, and an --initial-advertise-peer-urls as in the list of members",
    );
  }
  return { clusterId: header.clusterId, own, peers: peers.sort((a, b) => (a.address < b.address ? -1 : 1)) };
}

/** The addresses of the member at which something listens. This also finds a server in a container, whose locks cannot be seen. */
export async function takenAddresses({ config }: Member): Promise<readonly string[]> {
  const probes = config.paxosListen.map(async ({ host, port }) => {
    const answer = await knock(joinAddress(isWildcard(host) ? "127.0.0.1" : host, port), PROBE_MS);
    return answer === "open" ? [joinAddress(host, port)] : [];
  });
  return (await Promise.all(probes)).flat();
}

/** The names of the old cluster's members that still answer. They would serve stale reads beside the new cluster. */
export async function stillServing(connection: ConnectionOptions, { clusterId, peers }: Copy): Promise<readonly string[]> {
  const isOld = async (urls: readonly string[], login: ConnectionOptions["login"]): Promise<boolean> => {
    await using caller = new Caller(urls, { ...connection, login, timeoutMs: PROBE_MS, waitForStartMs: 0 });
    return String((await caller.read(Maintenance.status, {})).header.clusterId) === clusterId;
  };
  // A login needs a quorum, which the last member lacks. So a server that asks for one counts, unless it then names another cluster.
  const probes = peers.map(async ({ name, clientUrls }) => {
    const isServing = await isOld(clientUrls, undefined).catch(
      (error: unknown) => messageOf(error).includes("etcdserver:") && isOld(clientUrls, connection.login).catch(() => true),
    );
    return isServing ? [name] : [];
  });
  return (await Promise.all(probes)).flat();
}
