/** Polls all servers for their watches, and one for the leases and locks. It must never pass an old answer for a current one. */
import { useEffect, useMemo } from "preact/hooks";
import { Clients, type ListClientsResponse } from "../../../src/api/gen/clients_pb.ts";
import { messageOf } from "../../../src/base/errors.ts";
import { useCluster, useMembers } from "../../members/context.ts";
import type { Members } from "../../members/members.ts";
import { useNews } from "../../members/news.ts";
import { bytesOf, nameOfText } from "../../parts/key-name.ts";
import { coordinatorOf } from "../../parts/server-glyph.tsx";
import { checkSearches, type Found, findLeases, type Search } from "./find-leases.ts";
import { type ClientsNow, joined } from "./joined.ts";

const EVERY_MS = 1000;
/** An older answer is not shown as that of now. */
const AGE_MS_MAX = 3 * EVERY_MS;

/** One server's last answer. `error`: that of its latest call. */
type Told = {
  readonly answer?: ListClientsResponse;
  readonly hasLeases?: boolean;
  readonly found?: Found | undefined;
  readonly atMs: number;
  readonly error?: unknown;
};

export type ClientsState = {
  /** Undefined before the first answer. */
  readonly now: ClientsNow | undefined;
  /** Undefined without a search. */
  readonly found: Found | undefined;
  /** Why the leases and locks may be old. */
  readonly error: unknown;
  /** For each server whose watches are missing, a sentence. */
  readonly gaps: readonly string[];
};

/** `text`: what to search for, "" for nothing. It must not change while the component is on the page. */
export function useClients(text: string): ClientsState {
  const members = useMembers();
  const rows = useCluster()?.rows ?? [];
  const endpoints = rows.flatMap(({ endpoint, status }) => (status === undefined ? [] : [endpoint]));
  // Only the coordinator knows how much time leases have left.
  const coordinator = coordinatorOf(rows)?.endpoint;
  const first = coordinator ?? members.via;
  const stopped = useMemo(() => new AbortController(), []);
  useEffect(() => () => stopped.abort(), []);
  const { news } = useNews<Told>(EVERY_MS, (endpoint, kept) =>
    ask(members, { text, endpoint, endpoints, signal: stopped.signal }, endpoint === first, kept?.found).catch((error: unknown) => ({
      atMs: 0,
      ...kept,
      error,
    })),
  );
  const flawAt = (endpoint: string, name = endpoint): unknown =>
    endpoints.includes(endpoint) ? flawOf(name, news.get(endpoint)) : `${name} does not answer`;
  const [newest] = [...news].filter(([, told]) => told.hasLeases).sort(([, a], [, b]) => b.atMs - a.atMs);
  const [source = first, { answer: full, found } = { atMs: 0 } as Told] = newest ?? [];
  const current = [...news].flatMap(([endpoint, { answer }]) => (answer && flawAt(endpoint) === undefined ? [{ endpoint, answer }] : []));
  const flaws = rows.flatMap(({ endpoint, paxosAddress }) => flawAt(endpoint, endpoint || paxosAddress) ?? []);
  return {
    now: full && joined(current, full),
    found,
    error: rows.length === 0 ? undefined : (flawAt(source) ?? (coordinator === undefined ? "no coordinator answers" : undefined)),
    gaps: flaws.map((flaw) => `Incomplete: ${messageOf(flaw).replace(/\.$/, "")}.`),
  };
}

async function ask(members: Members, search: Search, hasLeases: boolean, earlier: Found | undefined): Promise<Told> {
  const { text, endpoint, signal } = search;
  const isDue = earlier === undefined || earlier.dueAtMs <= performance.now();
  const found = text === "" || !hasLeases ? undefined : isDue ? await findLeases(members, search) : earlier;
  const request = { watchesOnly: !hasLeases, text: bytesOf(nameOfText(text)), leases: [...(found?.leases ?? [])] };
  const answer = await members.askAt(endpoint, Clients.method.list, request, { signal });
  if (text !== "") {
    checkSearches(endpoint, answer);
  }
  return { answer, hasLeases, found, atMs: performance.now() };
}

/** Why `told` is not current; undefined if it is, or was not asked for yet. */
function flawOf(server: string, told: Told | undefined): unknown {
  return told?.error ?? (told !== undefined && performance.now() - told.atMs > AGE_MS_MAX ? `${server} is slow to answer` : undefined);
}
