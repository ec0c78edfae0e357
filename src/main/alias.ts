/** Servers know each other by the text of an address. etcd's flags may spell one server in two ways, which etcd compares by resolving them. */
import { setTimeout as delay } from "node:timers/promises";
import { isSameAddress, joinAddress, lowestAddress, splitAddress } from "../base/address.ts";
import type { ServerConfig } from "../core/server/terms/config.ts";
import type { Logger } from "../core/server/terms/logger.ts";
import { lookUp } from "./adapters/name-lookup.ts";

/** How long a new server waits for its name to follow it. DNS in Kubernetes keeps an answer for this long. */
const NAME_WAIT_MS = 30_000;
const LOOKUP_AGAIN_MS = 500;

/**
 * The text by which its data directory, or else its list, knows this server, if that is not the one that it advertises.
 * With `orUnresolved`, a name on the same port also counts while it does not resolve.
 */
export async function findAlias(
  { peerUrls, paxosAddress }: ServerConfig,
  owner: string | null,
  { orUnresolved = false } = {},
): Promise<string | undefined> {
  const [advertised = "", ...listed] = peerUrls.flatMap((url) => lowestAddress([url]) ?? []);
  // Stale DNS may lead another member's name here, so an entry with this server's --name is the only candidate.
  const candidates = owner === null && !listed.includes(paxosAddress) ? listed : [owner ?? paxosAddress];
  const known = candidates.filter((other) => splitAddress(other).port === splitAddress(advertised).port);
  if (known.length === 0 || known.some((other) => isSameAddress(other, advertised))) {
    return undefined;
  }
  const [own = [], ...others] = await Promise.all([advertised, ...known].map(resolved));
  if (orUnresolved && [own, ...others].some((found) => found.length === 0)) {
    return known[0];
  }
  return known.find((_, i) => others[i]?.some((other) => own.some((address) => isSameAddress(address, other))));
}

/** As `findAlias` for a new server. If its list has it in another spelling, as `draft` assumes, DNS may just be late. */
export async function awaitAlias(draft: ServerConfig, log: Logger): Promise<string | undefined> {
  const [advertised = "", ...listed] = draft.peerUrls.flatMap((url) => lowestAddress([url]) ?? []);
  const isExpected = listed.includes(draft.paxosAddress) && !isSameAddress(advertised, draft.paxosAddress);
  const end = performance.now() + NAME_WAIT_MS;
  for (let isFirst = true; ; isFirst = false) {
    const alias = await findAlias(draft, null);
    if (alias !== undefined || !isExpected || performance.now() > end) {
      return alias;
    }
    if (isFirst) {
      const problem = `This server advertises ${advertised}, and is listed as ${draft.paxosAddress}, which DNS does not give the same address`;
      log.log("warn", "dns", `${problem}. It waits up to ${NAME_WAIT_MS / 1000} s for that.`);
    }
    await delay(LOOKUP_AGAIN_MS);
  }
}

/** Empty for a name that does not resolve. */
async function resolved(address: string): Promise<readonly string[]> {
  const { host, port } = splitAddress(address);
  return (await lookUp(host).catch(() => [])).map((found) => joinAddress(found.address, port));
}
