/**
 * Completes a server's configuration once its data directory is open. Only a server that does not know its cluster reads SRV records.
 * It must never found with a part of them: servers with lists that do not overlap would found a cluster each.
 */

import { lowestAddress } from "../../base/address.ts";
import { messageOf } from "../../client/checks.ts";
import { srvUrls } from "../../connect/srv-records.ts";
import { EXIT_STATUS } from "../../core/server/lifecycle/exit-status.ts";
import { namesItsMembers, newestConfiguration } from "../../core/server/start/directory-checks.ts";
import type { ServerConfig } from "../../core/server/terms/config.ts";
import type { Logger } from "../../core/server/terms/logger.ts";
import { awaitAlias, findAlias } from "../../main/alias.ts";
import type { Disk } from "../../main/directory/disk.ts";
import { type ResolveOptions, resolveServerConfig } from "../../main/settings/server-config.ts";
import type { Sources } from "../../main/settings/sources/read-sources.ts";
import { CliError } from "../../terminal/errors.ts";

export async function withMembers(
  sources: Sources & ResolveOptions,
  draft: ServerConfig,
  { owner, storage }: Disk,
  log: Logger,
): Promise<ServerConfig> {
  const resolve = (layers: Sources["layers"]): ServerConfig => resolveServerConfig({ ...sources, layers }).config;
  const { discovery, layersFor } = sources;
  const isNew = owner === null || (discovery.replacesList && !namesItsMembers(storage.durable, draft));
  const srv = isNew ? discovery.forNewServer() : undefined;
  if (srv !== undefined) {
    const { urls, own } = await discover(draft, srv.domain.text, srv.name);
    return resolve(layersFor(null, own, urls));
  }
  // The cluster knows this server by the name in its record. A name server that is down must not make that look like a move.
  const alias = await (owner === null ? awaitAlias(draft, log) : findAlias(draft, owner, { orUnresolved: discovery.replacesList }));
  const config = resolve(layersFor(owner, alias));
  if (!discovery.replacesList) {
    return config;
  }
  // As one that has joined, it shows no list of founders that could differ from those of the others.
  const members = new Set<string>(newestConfiguration(storage.durable)?.roster.map(({ address }) => address));
  return { ...config, join: [...members].filter((member) => member !== owner && member !== config.paxosAddress) };
}

/** One URL for each server, and the address of this one. A target that does not resolve yet still counts. */
async function discover(draft: ServerConfig, domain: string, name: string): Promise<{ urls: readonly string[]; own: string }> {
  // DNS may be right later, so the status is one after which systemd starts the server again.
  const refuse = (problem: string, hint: string, cause?: unknown): never => {
    const records = `_etcd-server[-ssl]${name && `-${name}`}._tcp.${domain}`;
    throw new CliError(`the SRV records of ${records} ${problem}`, { exitCode: EXIT_STATUS.startup, hint, cause });
  };
  const found = await srvUrls("etcd-server", domain, name).catch((cause: unknown) =>
    refuse(`cannot be read: ${messageOf(cause)}`, "checking the domain, and the name servers in /etc/resolv.conf", cause),
  );
  const addressOf = (url: string): string =>
    lowestAddress([url]) ?? refuse(`have ${JSON.stringify(url)}, which is no address`, "a host name and a peer port in each record");
  const servers = new Map(found.map((url) => [addressOf(url), url]));
  const urls = [...servers.values()];
  if (urls.length < 2) {
    refuse(
      urls.length === 0 ? "do not exist" : `name only ${urls}`,
      "a record for every server before the first start\nfor a cluster of one, leave out --discovery-srv until it has data",
    );
  }
  const own = (await findAlias({ ...draft, peerUrls: [...draft.peerUrls, ...urls] }, null)) ?? draft.paxosAddress;
  if (!servers.has(own)) {
    refuse(`lack this server, ${own}: they name ${urls.join(", ")}`, "a record whose target resolves to --initial-advertise-peer-urls");
  }
  return { urls, own };
}
