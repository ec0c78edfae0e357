/** The running cluster, as seen through the member that is moved. */

import { lowestAddress } from "../../base/address.ts";
import type { Caller } from "../../client/calls/caller.ts";
import { messageOf } from "../../client/checks.ts";
import { StoreError } from "../../client/error.ts";
import { Cluster, KV, Maintenance } from "../../client/wire/etcd.ts";
import { clientOptions } from "../../connect/client-options.ts";
import { flagsAgain } from "../../connect/flags-again.ts";
import { type ConnectionOptions, settingLookup } from "../../connect/options.ts";
import { findAlias } from "../../main/alias.ts";
import { operatorSecret } from "../../main/settings/operator-secret.ts";
import { knock } from "../../mirror/ports.ts";
import { asTyped } from "../../terminal/as-typed.ts";
import { refusal } from "../../terminal/errors.ts";
import type { Flags } from "../../terminal/flags.ts";
import type { Member } from "./member.ts";
import type { Copy } from "./move.ts";
import { inFolder, type Service } from "./service.ts";
import { dialled } from "./stranger.ts";
import type { Connection, Peer, Roster, Task } from "./task.ts";

/** A running store, through this member. */
export type Source = { readonly connection: Connection; readonly caller: Caller; readonly roster: Roster };

/** The time of one call, unless the operator sets it. It also covers a new cluster's start. */
const COMMAND_TIMEOUT = "30s";
/** How long a server that should be stopped has to show that it is not. */
const PROBE_MS = 2000;

/** Only the flag --endpoints replaces the member's own address: a variable or a context may name another cluster. */
function flagsFor({ flags }: Member, { endpoint }: Service): Flags {
  return { endpoints: endpoint, discoverySrv: "", ...flags };
}

/** Reads the operator's own certificates. */
export async function connectionTo(member: Member, service: Service): Promise<ConnectionOptions> {
  const own = flagsFor(member, service);
  const hasTimeout = settingLookup(own, process.env)("command-timeout") !== undefined;
  const options = await clientOptions(hasTimeout ? own : { ...own, commandTimeout: COMMAND_TIMEOUT });
  if (options.endpoints.length > 1) {
    throw refusal("--endpoints names several servers", "only this member's address, or leaving the flag out");
  }
  // A move reads no file again: it changes its user and its directory meanwhile.
  return { ...options, files: undefined, secret: namesSecretFile(member) ? undefined : secretFor(options, member) };
}

/** Call it as the service's user: root must not send a file that the service has only named. */
export function withServiceSecret(options: ConnectionOptions, member: Member): ConnectionOptions {
  return namesSecretFile(member) ? { ...options, secret: secretFor(options, member) } : options;
}

function namesSecretFile({ flags, start, running = start }: Member): boolean {
  return !flags["secretFile"] && Boolean(start.flags["secretFile"] || running.flags["secretFile"] || start.variables["SYNOD_SECRET_FILE"]);
}

/** Without TLS, Synod takes an operator's calls from other addresses than loopback only with its secret. */
function secretFor({ tls, login }: ConnectionOptions, { flags, start, running = start, folders }: Member): string | undefined {
  if (folders.kind !== "Synod" || tls !== undefined || login !== undefined) {
    return undefined;
  }
  return flags["secretFile"] === undefined
    ? inFolder(start.workingDir, () => operatorSecret({ ...running.flags, ...start.flags }, start.variables))
    : operatorSecret(flags, {});
}

/** Throws unless the server that answers is the one that the flags describe. */
export async function readRoster(caller: Caller, member: Member): Promise<Roster> {
  const { header, members } = await caller.read(Cluster.memberList, {});
  const peers = members.map(({ id, name, peerUrls, clientUrls, isLearner }) => {
    const address = lowestAddress(peerUrls);
    if (isLearner || address === undefined) {
      const problem = isLearner ? "is a learner, and every member of the new cluster votes" : "has no TCP address for its peers";
      throw refusal(`the member ${id.toString(16)} ${problem}`, "removing it, and adding it again after the move");
    }
    return { id, name: name || address, address, clientUrls };
  });
  const own = await checkOwnAddress(
    peers.find(({ id }) => id === header.memberId),
    member,
    `the server at ${caller.endpoints}`,
  );
  return { clusterId: header.clusterId, own, peers: peers.sort((a, b) => (a.address < b.address ? -1 : 1)) };
}

/** Throws unless the new service has the peer address of `own`, which `source` has named. */
export async function checkOwnAddress(own: Peer | undefined, { config }: Member, source: string): Promise<Peer> {
  if (own === undefined || (own.address !== config.paxosAddress && own.address !== (await findAlias(config, own.address)))) {
    throw refusal(
      `${source} has the peer address ${own?.address}, and the flags have ${config.paxosAddress}`,
      "--endpoints with this member's own address, and an --initial-advertise-peer-urls as in the list of members\n" +
        "if that list is wrong, as after a restore without flags: etcdctl member update ID --peer-urls URL",
    );
  }
  return own;
}

/** A caller to another member, which a read has made catch up. Undefined if none of its addresses leads to it. */
export async function reach({ connection, roster }: Source, peer: Peer): Promise<Caller | undefined> {
  for (const url of peer.clientUrls) {
    const caller = connection.dial({ ...connection, endpoints: [url], waitForStartMs: 0 });
    const answer = await caller
      .read(KV.range, { key: Uint8Array.of(0), countOnly: true })
      .catch((error: unknown) => (error instanceof StoreError ? undefined : Promise.reject(error)));
    if (answer?.header.memberId === peer.id && answer.header.clusterId === roster.clusterId) {
      return caller;
    }
    await caller.close();
  }
  return undefined;
}

/** A peer address of the member at which something listens. This also finds a server whose lock does not reach this process. */
export async function takenAddress({ old, service }: Member): Promise<string | undefined> {
  const addresses = [...new Set([...old.peerListen, ...service.peerListen])];
  const answers = await Promise.all(addresses.map((address) => knock(dialled(address), PROBE_MS)));
  return addresses[answers.indexOf("open")];
}

/** Throws if members of the old cluster still answer. They would serve stale reads beside the new cluster. */
export async function checkNoneServes({ connection }: Task, { clusterId, peers }: Pick<Copy, "clusterId" | "peers">): Promise<void> {
  const isOld = async (urls: readonly string[], login: ConnectionOptions["login"]): Promise<boolean> => {
    await using caller = connection.dial({ ...connection, endpoints: urls, login, timeoutMs: PROBE_MS, waitForStartMs: 0 });
    return String((await caller.read(Maintenance.status, {})).header.clusterId) === clusterId;
  };
  // A login needs a quorum, which the last member lacks. So a server that asks for one counts, unless it then names another cluster.
  const probes = peers.map(async ({ name, clientUrls }) => {
    const isServing = await isOld(clientUrls, undefined).catch(
      (error: unknown) => messageOf(error).includes("etcdserver:") && isOld(clientUrls, connection.login).catch(() => true),
    );
    return isServing ? [name] : [];
  });
  const serving = (await Promise.all(probes)).flat();
  if (serving.length > 0) {
    throw refusal(`a server still runs on ${serving.join(", ")}`, "stopping the servers of all members");
  }
}

/** The flags with which a printed command reaches the old server. */
export function connectionFlags(member: Member): string {
  return flagsAgain(settingLookup(flagsFor(member, member.old), process.env));
}

export function liftCommand({ member }: Task): string {
  return `${asTyped("synod fence --lift")}${connectionFlags(member)}`;
}
