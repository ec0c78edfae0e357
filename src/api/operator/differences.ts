/** Compares the servers' answers: their clusters, their data, and the settings that must be equal. It must never ask a server. */
import type { StatusResponse } from "../gen/admin_pb.ts";
import type { ServerRow } from "./gather.ts";

/** Stand for a value that is not told, such as a path, and for the default. */
const [SET, UNSET] = ["set", "not set"];

/** The servers that answer, by the id of their cluster. */
export function clustersOf(rows: readonly ServerRow[]): ReadonlyMap<string, readonly ServerRow[]> {
  return groupsOf(rows, ({ status }) => (status?.clusterId ? [status.clusterId] : []));
}

/** Equal applied slots must show equal states: anything else is damage, never lag. */
export function dataDifferences(rows: readonly ServerRow[]): readonly string[] {
  // A server in quarantine is blocked by its divergence, and that note has the remedy.
  const diverged = rows.flatMap(({ status }) => (status?.divergence && status.divergence !== status.blocked ? [status.divergence] : []));
  const notes = diverged.map((text) => `DIFFERENT DATA: ${text} Stop writing, and keep all data directories.`);
  const states = new Map<string, { readonly hash: string; readonly name: string }>();
  for (const row of rows) {
    if (row.status === undefined || row.status.stateHash === "") {
      continue;
    }
    const key = `${row.status.clusterId} ${row.status.appliedSlot}`;
    const other = states.get(key);
    if (other !== undefined && other.hash !== row.status.stateHash) {
      notes.push(
        `DIFFERENT DATA: ${other.name} and ${nameOf(row)} applied slot ${row.status.appliedSlot} and hold different states; stop writing and keep both data directories`,
      );
    }
    states.set(key, { hash: row.status.stateHash, name: nameOf(row) });
  }
  return notes;
}

/** Warnings of settings that should be the same on all servers, and are not. */
export function differingSettings(rows: readonly ServerRow[]): readonly string[] {
  const [lax, tokens] = [laxAccess(rows), differentTokens(rows)];
  const isCovered = (name: string): boolean =>
    (lax.length > 0 && /^(plain_text|cert|key|client_\w+)$/.test(name)) || (tokens.length > 0 && name === "jwt_method");
  const values = [...clustersOf(rows).values()].flatMap((cluster) => differentValues(cluster, isCovered));
  return [...lax, ...mixedPolicies(rows), ...differentSecrets(rows), ...tokens, ...values];
}

/** A store is as open as the member that asks least of its clients. */
export function laxAccess(rows: readonly ServerRow[]): readonly string[] {
  const members = rows.filter(({ replicaId }) => replicaId !== 0);
  const all = [...new Set(members.flatMap((row) => demandsOf(row) ?? []))];
  const lax = groupsOf(members, (row) => [all.filter((name) => demandsOf(row)?.includes(name) === false).join(", ")].filter(Boolean));
  return [...lax].map(
    ([lacking, group]) =>
      `Clients that other members refuse may get the same data at ${group.map(nameOf).join(", ")}, without ${lacking}. Give all members the same settings for TLS.`,
  );
}

/** What a server asks of its clients; undefined if that is not known. */
export function demandsOf({ status, lacksTls }: ServerRow): readonly string[] | undefined {
  const { plain_text: isPlain, ...others } = status?.access ?? {};
  if (isPlain === undefined) {
    return lacksTls ? [] : undefined;
  }
  return isPlain === "true" ? [] : ["TLS", ...Object.keys(others).filter((name) => /^client_(?!listen)/.test(name))];
}

/** One warning for each way in which the servers of a cluster are divided. `isCovered`: another warning is about that setting. */
function differentValues(rows: readonly ServerRow[], isCovered: (name: string) => boolean): readonly string[] {
  const answers = rows.flatMap(({ status }) => status ?? []);
  const all = new Set(answers.flatMap(({ clusterSettings }) => clusterSettings));
  const divisions = new Map<string, readonly string[]>();
  for (const name of [...all].filter((one) => !isCovered(one))) {
    if (differIn(name, answers)) {
      const text = groupsText(groupsOf(rows, ({ status }) => (status ? toldOf(name, status) : [])));
      divisions.set(text, [...(divisions.get(text) ?? []), name]);
    }
  }
  return [...divisions].map(
    ([text, names]) =>
      `The servers have different settings: ${names.join(", ")} ${names.length === 1 ? "is" : "are"} ${text}. Give all the same.`,
  );
}

/** Whether the servers are known to differ in a setting. A value that is not told may equal any other. */
export function differIn(name: string, answers: readonly StatusResponse[]): boolean {
  const values = new Set(answers.flatMap((status) => toldOf(name, status)));
  return values.size > (values.has(SET) && !values.has(UNSET) ? 2 : 1);
}

/** The value of a setting at a server, with a list in a fixed order; none if the server says nothing about it. */
function toldOf(name: string, { access, clusterSettings }: StatusResponse): readonly string[] {
  const value = access[name];
  if (value === undefined) {
    return clusterSettings.includes(name) ? [UNSET] : [];
  }
  return [value.split(",").sort().join() || SET];
}

/** While the secret is being changed, servers have several. One that all know is enough. */
function differentSecrets(rows: readonly ServerRow[]): readonly string[] {
  const telling = rows.filter(({ status }) => status !== undefined && status.secretFingerprints.length > 0);
  const groups = groupsOf(telling, ({ status }) => status?.secretFingerprints ?? []);
  return telling.length === 0 || [...groups.values()].some((group) => group.length === telling.length)
    ? []
    : [
        `The servers have different secrets: ${groupsText(groups)}. A secret, and a link of synod console, work only where that secret is. Copy one secret file to all servers.`,
      ];
}

function differentTokens(rows: readonly ServerRow[]): readonly string[] {
  const groups = groupsOf(rows, ({ status }) => (status?.tokenKey ? [status.tokenKey] : []));
  return groups.size < 2
    ? []
    : [
        `The servers check tokens with different keys: ${groupsText(groups)}. A login at one can fail at another with "invalid auth token". Give all the same jwt_method and jwt_key.`,
      ];
}

/** A warning if only some of the servers that answer run with `quorum: majority`. */
function mixedPolicies(rows: readonly ServerRow[]): readonly string[] {
  const answering = rows.filter(({ status }) => status !== undefined);
  const others = answering.filter(({ status }) => status?.quorum !== "majority");
  return others.length === 0 || others.length === answering.length
    ? []
    : [`The guarantees of quorum majority do not hold yet: restart ${others.map(nameOf).join(", ")} with that setting too.`];
}

/** `a1 at 10.0.0.1:8000; b2 at 10.0.0.2:8000, 10.0.0.3:8000`. */
export function groupsText(groups: ReadonlyMap<string, readonly ServerRow[]>): string {
  return [...groups].map(([value, group]) => `${value} at ${group.map(nameOf).join(", ")}`).join("; ");
}

export function groupsOf(
  rows: readonly ServerRow[],
  keysOf: (row: ServerRow) => readonly string[],
): ReadonlyMap<string, readonly ServerRow[]> {
  const groups = new Map<string, readonly ServerRow[]>();
  for (const row of rows) {
    for (const key of keysOf(row)) {
      groups.set(key, [...(groups.get(key) ?? []), row]);
    }
  }
  return groups;
}

/** How notes name a server: as the table does. */
export function nameOf(row: ServerRow): string {
  return row.endpoint === "" ? row.paxosAddress : row.endpoint;
}
