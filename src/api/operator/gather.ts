/**
 * Asks every server that can be found for its status: the endpoints given, then those that the answers name.
 * It must never take silence for an answer: a server that does not answer is a row too.
 */

import { parseAddress } from "../../base/address.ts";
import { CONNECTING, CONNECTING_MS } from "../../base/connecting.ts";
import { isError, messageOf } from "../../base/errors.ts";
import type { Member, StatusResponse } from "../gen/admin_pb.ts";
import { listedElsewhere, newestOf } from "./members.ts";

/** One server, answered or not. */
export type ServerRow = {
  /** `host:port` that was asked; empty where no client address is known. */
  readonly endpoint: string;
  /** As far as known. */
  readonly paxosAddress: string;
  readonly replicaId: number;
  /** It gives no status yet, because it reads its disk. */
  readonly isLoading?: true;
  /** It gives no status, because it has answered that it has no TLS. */
  readonly lacksTls?: true;
  /** What `error` was made of, if the server was asked. */
  readonly failure?: unknown;
} & (
  | { readonly status: StatusResponse; readonly error: undefined; readonly refusal?: undefined }
  | { readonly status: undefined /** Why there is no status. */; readonly error: string; readonly refusal?: Refusal | undefined }
);

/**
 * Why a server gives no status, although nothing speaks against it:
 * - `refuses us`: it does not accept the caller's login, certificate or secret.
 * - `not ready`: it cannot check them now.
 * - `not asked`: the browser keeps the web page from asking it.
 */
export type Refusal = "refuses us" | "not ready" | "not asked";

/** How a server is asked: the client of the command line, or the web page's. */
export type Asker = {
  status(options: { readonly endpoint: string; readonly probe?: boolean }): Promise<StatusResponse>;
  /** What a failure of `status` means. Without this, or with undefined, the server counts as silent. */
  refusalOf?(error: unknown): Refusal | undefined;
  /** Whether that failure has the code `starting`. */
  isStarting?(error: unknown): boolean;
  /** Whether that failure shows that the server has no TLS. */
  lacksTls?(error: unknown): boolean;
};

/** Asks as `client` does, and has each voter try whether it takes writes. A judgement of health needs that. */
export function probing(client: Asker): Asker {
  return {
    status: ({ endpoint }) => client.status({ endpoint, probe: true }),
    refusalOf: (error) => client.refusalOf?.(error),
    isStarting: (error) => client.isStarting?.(error) === true,
    lacksTls: (error) => client.lacksTls?.(error) === true,
  };
}

/** More than any cluster has. It bounds the requests that wrong answers can cause. */
const SERVERS_MAX = 256;
const NOT_HEARD = "not heard from yet, so its client address is not known";

type Known = { readonly paxosAddress: string; readonly replicaId: number };

/**
 * Returns the rows in order of replica, unknown servers last. `paxosOf` gives the Paxos address of an endpoint, if the caller knows it.
 * Rejects if servers refused the caller and none answered, since that says nothing about the cluster.
 */
export async function gatherStatus(
  client: Asker,
  endpoints: readonly string[],
  paxosOf: ReadonlyMap<string, string> = new Map(),
): Promise<readonly ServerRow[]> {
  const asked = new Map<string, Known>();
  const rows: ServerRow[] = [];
  const refusals: Error[] = [];
  let next: ReadonlyMap<string, Known> = new Map(
    endpoints.map((endpoint) => [endpoint, { paxosAddress: paxosOf.get(endpoint) ?? "", replicaId: 0 }]),
  );
  while (next.size > 0 && asked.size < SERVERS_MAX) {
    for (const [endpoint, known] of next) {
      asked.set(endpoint, known);
    }
    rows.push(...(await Promise.all([...next].map(([endpoint, known]) => ask(client, endpoint, known, refusals)))));
    next = newMembers(rows, asked);
  }
  const [refusal] = refusals;
  if (refusal !== undefined && rows.every((row) => row.status === undefined)) {
    throw refusal;
  }
  return countedOnce(withoutFormerAddresses(withSilentMembers(withoutRepetition(rows)))).sort(compareRows);
}

async function ask(client: Asker, endpoint: string, known: Known, refusals: Error[]): Promise<ServerRow> {
  try {
    const status = await client.status({ endpoint });
    return { endpoint, paxosAddress: status.paxosAddress, replicaId: Number(status.replicaId), status, error: undefined };
  } catch (error) {
    if (isError(error) && "code" in error && (error.code === "unauthenticated" || error.code === "permission-denied")) {
      refusals.push(error);
    }
    const loading = client.isStarting?.(error) === true && { isLoading: true as const };
    const plain = client.lacksTls?.(error) === true && { lacksTls: true as const };
    return {
      endpoint,
      ...known,
      ...loading,
      ...plain,
      failure: error,
      status: undefined,
      error: messageOf(error),
      refusal: client.refusalOf?.(error),
    };
  }
}

/** Whether the server counts as running: it gave its status, or there is a refusal. */
export function runs({ status, refusal }: ServerRow): boolean {
  return status !== undefined || refusal !== undefined;
}

/**
 * Whether nobody listens at the server's address. Any other silence may also be that of a paused server, or of the network. A browser
 * never tells this to a page.
 */
export function isStopped({ failure }: ServerRow): boolean {
  return isError(failure) && Object(failure.cause).code === "ECONNREFUSED";
}

/** Whether the server has started so recently that it and the others may not have heard each other yet. */
export function isStarting({ status, isLoading }: ServerRow): boolean {
  return status === undefined ? isLoading === true : status.uptimeMs < CONNECTING_MS || status.blocked === CONNECTING;
}

/** Client addresses that answers name and nobody has asked yet; a server that already answered under another name is not asked again. */
function newMembers(rows: readonly ServerRow[], asked: ReadonlyMap<string, Known>): ReadonlyMap<string, Known> {
  const answered = new Set(rows.filter((row) => row.status !== undefined).map((row) => row.paxosAddress));
  const found = new Map<string, Known>();
  for (const member of rows.flatMap((row) => membersKnown(row.status))) {
    const address = parseAddress(member.clientAddress);
    if ("canonical" in address && !asked.has(address.canonical) && !answered.has(member.paxosAddress)) {
      found.set(address.canonical, { paxosAddress: member.paxosAddress, replicaId: Number(member.replicaId) });
    }
  }
  return found;
}

/** The servers that this one knows, except those that are not expected to run: a removed or unstarted one is not missing. */
export function membersKnown(status: StatusResponse | undefined): readonly Member[] {
  return (status?.members ?? []).filter(({ kind, live }) => (kind !== "other" && kind !== "unstarted") || live);
}

/** Merges the rows of one server: it may have been asked under two names, or be silent and also named by others. */
function withoutRepetition(rows: readonly ServerRow[]): readonly ServerRow[] {
  const members = rows.flatMap((row) => row.status?.members ?? []);
  const seen = new Set<string>();
  const kept: ServerRow[] = [];
  for (const row of rows) {
    if (row.status !== undefined) {
      const identity = `${row.status.clusterId} ${row.paxosAddress}`;
      if (!seen.has(identity)) {
        kept.push(row);
      }
      seen.add(identity);
      continue;
    }
    const here = members.filter((one) => {
      const address = parseAddress(one.clientAddress);
      return "canonical" in address && address.canonical === row.endpoint;
    });
    // A member that has moved is also known at its former address.
    const member = here.findLast(({ kind }) => kind !== "other") ?? here.at(-1) ?? newestOf(members, row.paxosAddress);
    const known = member === undefined ? row : { ...row, paxosAddress: member.paxosAddress, replicaId: Number(member.replicaId) };
    kept.push(known);
  }
  return kept;
}

/** Members whose client address nobody knows, since they were never heard from. */
function withSilentMembers(rows: readonly ServerRow[]): ServerRow[] {
  const all = [...rows];
  for (const status of rows.flatMap((row) => row.status ?? [])) {
    const members = [...membersKnown(status), ...status.voters.map((voter) => ({ ...voter, clientAddress: "" }))];
    for (const member of members) {
      if (!all.some((row) => row.paxosAddress === member.paxosAddress)) {
        all.push({
          endpoint: member.clientAddress,
          paxosAddress: member.paxosAddress,
          replicaId: Number(member.replicaId),
          status: undefined,
          error: NOT_HEARD,
        });
      }
    }
  }
  return all;
}

/** A server that has moved answers at its new address, so it is not missing at the one that the members know. */
function withoutFormerAddresses(rows: readonly ServerRow[]): readonly ServerRow[] {
  const former = rows.flatMap(({ status }) => (status && listedElsewhere(status)) ?? []);
  return rows.filter((row) => runs(row) || !former.includes(row.paxosAddress));
}

/**
 * A silent endpoint of unknown identity may belong to a member whose client address is unknown.
 * To avoid counting that server twice, the endpoint gets no row, and the rows of those members mention it.
 */
function countedOnce(rows: readonly ServerRow[]): ServerRow[] {
  const isNobodys = (row: ServerRow): boolean => !runs(row) && row.paxosAddress === "";
  const strays = rows.filter(isNobodys);
  if (strays.length === 0 || !rows.some((row) => row.error === NOT_HEARD)) {
    return [...rows];
  }
  const [only] = strays;
  const which =
    strays.length === 1
      ? `it may be ${only?.endpoint}, whose server is unknown: ${only?.error}`
      : `it may be one of ${strays.map(({ endpoint }) => endpoint).join(", ")}, which do not answer either`;
  return rows.filter((row) => !isNobodys(row)).map((row) => (row.error === NOT_HEARD ? { ...row, error: `${NOT_HEARD}; ${which}` } : row));
}

/** By replica, unknown servers last. */
export function compareRows(a: ServerRow, b: ServerRow): number {
  const rank = (row: ServerRow): number => (row.replicaId === 0 ? Number.POSITIVE_INFINITY : row.replicaId);
  if (rank(a) !== rank(b)) {
    return rank(a) - rank(b);
  }
  const [left, right] = [a.paxosAddress || a.endpoint, b.paxosAddress || b.endpoint];
  return left < right ? -1 : left > right ? 1 : 0;
}
