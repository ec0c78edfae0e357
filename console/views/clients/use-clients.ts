/** Polls all servers for their watches, and one for the leases and locks. It must never pass an old answer for a current one. */
import { useEffect, useMemo } from "preact/hooks";
import { Clients, type ListClientsResponse } from "../../../src/api/gen/clients_pb.ts";
import { useCluster, useMembers } from "../../members/context.ts";
import type { Members } from "../../members/members.ts";
import { useNews } from "../../members/news.ts";
import { bytesOf, nameOfText } from "../../parts/key-name.ts";
import { coordinatorOf } from "../../parts/server-glyph.tsx";
import { type Found, findLeases, type Search } from "./find-leases.ts";
import { type ClientsNow, joined } from "./joined.ts";

const EVERY_MS = 1000;

/** One server's last answer. */
type Told = { readonly answer: ListClientsResponse; readonly hasLeases: boolean; readonly found: Found | undefined; readonly atMs: number };

export type ClientsState = {
  /** Undefined before the first answer. */
  readonly now: ClientsNow | undefined;
  /** Undefined without a search. */
  readonly found: Found | undefined;
  /** Why the leases and locks may be old. */
  readonly error: unknown;
  /** For each server whose watches are missing, the reason. */
  readonly flaws: readonly unknown[];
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
  const { news, flawAt } = useNews<Told>(EVERY_MS, (endpoint, kept) =>
    ask(members, { text, endpoint, endpoints, signal: stopped.signal }, endpoint === first, kept?.found),
  );
  const [newest] = [...news].filter(([, told]) => told.hasLeases).sort(([, a], [, b]) => b.atMs - a.atMs);
  const [sourceId, full] = newest ?? [];
  const source = rows.find(({ replicaId }) => replicaId === sourceId) ?? rows.find(({ endpoint }) => endpoint === first);
  const current = rows.flatMap((row) => {
    const answer = news.get(row.replicaId)?.answer;
    return answer && flawAt(row) === undefined ? [{ endpoint: row.endpoint, answer }] : [];
  });
  return {
    now: full && joined(current, full.answer),
    found: full?.found,
    error: source && (flawAt(source) ?? (coordinator === undefined ? "no coordinator answers" : undefined)),
    flaws: rows.flatMap((row) => flawAt(row) ?? []),
  };
}

async function ask(members: Members, search: Search, hasLeases: boolean, earlier: Found | undefined): Promise<Told> {
  const { text, endpoint, signal } = search;
  const isDue = earlier === undefined || earlier.dueAtMs <= performance.now();
  const found = text === "" || !hasLeases ? undefined : isDue ? await findLeases(members, search) : earlier;
  const request = { watchesOnly: !hasLeases, text: bytesOf(nameOfText(text)), leases: [...(found?.leases ?? [])] };
  const answer = await members.askAt(endpoint, Clients.method.list, request, { signal });
  return { answer, hasLeases, found, atMs: performance.now() };
}
