/** Searches all leases, a page for each call, by their keys, ids and clients. */
import { Clients } from "../../../src/api/gen/clients_pb.ts";
import type { Members } from "../../members/members.ts";
import { contains } from "../../parts/contains.ts";
import { bytesOf, nameOfText, shownText } from "../../parts/key-name.ts";

/** What one call of List tells of. */
const FOUND_MAX = 100;
/** A search of several pages rests this many times as long as it took, so that it costs its server a few percent of a core. */
const REST_FACTOR = 30;
/** A server that takes longer holds up no search. It is named among the watches. */
const ADDRESSES_MS = 1000;

export type Found = {
  readonly leases: readonly bigint[];
  /** Whether the search stopped before the last lease. */
  readonly hasMore: boolean;
  readonly hasUnreadKeys: boolean;
  readonly restMs: number;
  /** By `performance.now()`. */
  readonly dueAtMs: number;
};

export type Search = {
  readonly text: string;
  /** The server that searches. */
  readonly endpoint: string;
  /** All servers: each knows only its own clients. */
  readonly endpoints: readonly string[];
  readonly signal: AbortSignal;
};

export async function findLeases(members: Members, search: Search): Promise<Found> {
  const { endpoint, signal } = search;
  const text = bytesOf(nameOfText(search.text));
  const found = new Set(await leasesOfClients(members, search));
  const begunMs = performance.now();
  let hasUnreadKeys = false;
  let from = 0n;
  let pages = 0;
  do {
    const page = await members.askAt(endpoint, Clients.method.findLeases, { text, from }, { signal });
    for (const lease of page.leases) {
      found.add(lease);
    }
    hasUnreadKeys ||= page.hasUnreadKeys;
    from = page.next;
    pages++;
  } while (from !== 0n && found.size <= FOUND_MAX);
  const restMs = pages === 1 ? 0 : REST_FACTOR * (performance.now() - begunMs);
  const leases = [...found].slice(0, FOUND_MAX);
  return { leases, hasMore: found.size > FOUND_MAX, hasUnreadKeys, restMs, dueAtMs: performance.now() + restMs };
}

async function leasesOfClients(members: Members, { text, endpoints, signal }: Search): Promise<readonly bigint[]> {
  const ask = (endpoint: string) =>
    members.askAt(endpoint, Clients.method.list, { watchesOnly: true }, { signal, timeoutMs: ADDRESSES_MS });
  const answers = await Promise.allSettled(endpoints.map(ask));
  const users = answers.flatMap((answer) => (answer.status === "fulfilled" ? answer.value.leaseUsers : []));
  return users.filter(({ client }) => contains(shownText(client), text)).map(({ lease }) => lease);
}
