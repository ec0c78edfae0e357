/**
 * Checks a server's addresses against each other and against the list of replicas. A mistake here founds the wrong cluster or none, so each
 * has its own message. It must never use the network.
 */
import {
  type Address,
  isLoopback,
  isPublicHost,
  isSameAddress,
  isWildcard,
  joinAddress,
  parseAddress,
  socketPathOf,
  splitAddress,
} from "../../base/address.ts";
import { type ListenAddress, REPLICAS_MAX, type ServerConfig } from "../../core/server/terms/config.ts";
import { type Origin, type RawValue, SettingError, spelled } from "./raw-settings.ts";
import { settingNamed } from "./settings.ts";

/** The addresses as `ServerConfig` holds them. */
export type ServerAddresses = Pick<
  ServerConfig,
  | "clientListen"
  | "clientAddress"
  | "paxosListen"
  | "paxosAddress"
  | "plainListen"
  | "metricsListen"
  | "metricsTlsListen"
  | "clientUrls"
  | "peerUrls"
  | "allowedHosts"
  | "allowedOrigins"
  | "replicas"
  | "join"
  | "warnings"
>;

type Written = {
  readonly field: string;
  readonly text: string;
  readonly address: Address;
  readonly where: string;
  readonly origin: Origin;
};

export type RawAddresses = {
  readonly client: RawValue;
  readonly paxos: RawValue;
  /** One of the two is empty. */
  readonly replicas: readonly RawValue[];
  readonly join: readonly RawValue[];
  /** The values of a setting such as client_listen. */
  readonly listeners: (name: string) => readonly RawValue[];
};

/** Servers do not talk to each other through Unix sockets. */
const FOR_SERVERS = ["my_paxos", "paxos_listen", "replica", "join"];

/** Reads and checks the address settings together. Throws `SettingError`. */
export function serverAddresses(raw: RawAddresses): ServerAddresses {
  const client = written("my_addr", raw.client);
  const given = written("my_paxos", raw.paxos);
  const replicas = raw.replicas.map((one) => written("replica", one));
  const paxos = asListed(given, replicas);
  const join = raw.join.map((one) => written("join", one));
  if (client.address.port === paxos.address.port && sharesHost(client.address, paxos.address)) {
    throw new SettingError(
      `my_addr '${client.text}' and my_paxos '${paxos.text}' are the same address; clients and servers need a port each`,
      `another port for one of them, such as ${changed(client, joinAddress(client.address.host, otherPort(client.address.port)))}`,
    );
  }
  if (join.length > 0) {
    checkList(join);
    checkJoin(paxos, join);
  } else {
    checkList(replicas);
    checkMembership(paxos, replicas);
    checkReach(replicas);
  }
  // A joining server has no list of its own: it gets the members from the cluster.
  const list = join.length > 0 ? [paxos] : replicas;
  return {
    ...clientAddresses(raw, client),
    clientAddress: announced(client.address, paxos.address),
    paxosListen: paxosListeners(raw, paxos),
    metricsListen: listenAddresses(raw, "metrics_listen", []),
    metricsTlsListen: listenAddresses(raw, "metrics_tls_listen", []),
    clientUrls: raw.listeners("client_urls").map((one) => url("client_urls", one)),
    peerUrls: raw.listeners("peer_urls").map((one) => url("peer_urls", one)),
    allowedHosts: raw.listeners("allowed_hosts").map(allowedHost),
    allowedOrigins: raw.listeners("allowed_origins").map(allowedOrigin),
    paxosAddress: paxos.address.canonical,
    replicas: list.map((replica) => replica.address.canonical).sort(),
    join: join.map((member) => member.address.canonical),
    warnings: [...wildcardWarnings(paxos), ...spellingWarnings(paxos, list), ...plainWarnings(raw), ...familyWarnings(raw, client, paxos)],
  };
}

/** A lone server may name a socket in place of a port. No server could call it there, so it is not opened. */
function paxosListeners(raw: RawAddresses, paxos: Written): readonly ListenAddress[] {
  const given = raw.listeners("paxos_listen");
  const needed = given.filter(({ value }) => raw.replicas.length !== 1 || socketPathOf(String(value)) === undefined);
  const addresses = given.length > 0 ? needed.map((one) => written("paxos_listen", one)) : [paxos];
  return addresses.map(({ address: { host, port } }) => ({ host, port }));
}

/** An address in several lists is opened once. One of plain_listen takes TLS too. */
function clientAddresses(raw: RawAddresses, client: Written): Pick<ServerConfig, "clientListen" | "plainListen"> {
  const usual = listenAddresses(raw, "client_listen", [client]);
  const plain = listenAddresses(raw, "plain_listen", []);
  const http = listenAddresses(raw, "http_listen", []);
  const withProtocol = (one: ListenAddress): ListenAddress =>
    http.length === 0 ? one : { ...one, only: isAmong(one, http) ? "http" : "grpc" };
  const all = [...usual, ...http.filter((one) => !isAmong(one, usual))];
  return { clientListen: all.filter((one) => !isAmong(one, plain)).map(withProtocol), plainListen: plain.map(withProtocol) };
}

function isAmong({ host, port }: ListenAddress, list: readonly ListenAddress[]): boolean {
  return list.some((other) => other.host === host && other.port === port);
}

/** Servers know each other by the text of an address, so the list's spelling of an IPv6 address wins. */
function asListed(paxos: Written, replicas: readonly Written[]): Written {
  const same = replicas.filter(({ address }) => isSameAddress(address.canonical, paxos.address.canonical));
  const [listed] = same;
  return listed === undefined || same.some(({ address }) => address.canonical === paxos.address.canonical)
    ? paxos
    : { ...paxos, text: listed.text, address: listed.address };
}

function url(field: string, { value, origin }: RawValue): string {
  const text = String(value).trim();
  if (!text.includes("://") || "problem" in parseAddress(text, { allowScheme: true, allowSocket: true })) {
    throw new SettingError(
      `${field} '${text}' (${origin.where}) is not a URL; expected http, https, unix or unixs, and an address`,
      spelled(field, exampleFor(field), origin),
    );
  }
  return text;
}

function listenAddresses(raw: RawAddresses, name: string, usual: readonly Written[]): readonly ListenAddress[] {
  const given = raw.listeners(name).map((one) => written(name, one));
  return (given.length > 0 ? given : usual).map(({ address: { host, port } }) => ({ host, port }));
}

/** A host as a browser writes it in its headers. etcd's list has IPv6 addresses without brackets. */
function allowedHost({ value, origin }: RawValue): string {
  const text = String(value)
    .trim()
    .toLowerCase()
    .replace(/^[^[]*:.*:.*$/, "[$&]");
  if ("problem" in parseAddress(text, { defaultPort: 80 })) {
    throw new SettingError(
      `allowed_hosts '${value}' (${origin.where}) is not a host name; expected host or host:port, without a scheme or a wildcard`,
      spelled("allowed_hosts", exampleFor("allowed_hosts"), origin),
    );
  }
  return text;
}

/** `text` as a browser writes it in its Origin header; undefined if it is not the origin of one website. */
export function webOriginOf(text: string): string | undefined {
  return /^https?:\/\/[^\s/\\*@?#]+\/?$/i.test(text) && URL.canParse(text) ? new URL(text).origin : undefined;
}

function allowedOrigin({ value, origin }: RawValue): string {
  const text = webOriginOf(String(value).trim());
  if (text === undefined) {
    throw new SettingError(
      `allowed_origins '${value}' (${origin.where}) is not an origin; expected http or https and a host, without a path or a wildcard`,
      spelled("allowed_origins", exampleFor("allowed_origins"), origin),
    );
  }
  return text;
}

/** Whether an address of http_listen lets anybody in is known only with the certificates: see main/listeners.ts. */
function plainWarnings(raw: RawAddresses): readonly string[] {
  return raw
    .listeners("plain_listen")
    .map((one) => written("plain_listen", one))
    .filter(({ address }) => !isAmong(address, listenAddresses(raw, "http_listen", [])))
    .filter(({ address: { host } }) => isPublicHost(host))
    .map(
      ({ text, where }) =>
        `http://${text} (${where}) lets other machines in without TLS or a certificate; remove it when all clients use TLS`,
    );
}

/** A server joins through others, and must be named so that they can dial it. */
function checkJoin(paxos: Written, join: readonly Written[]): void {
  const own = join.find((member) => member.address.canonical === paxos.address.canonical);
  if (own !== undefined) {
    throw new SettingError(
      `join '${own.text}' (${own.where}) is this server's own my_paxos; expected addresses of running servers`,
      `${spelled("join", exampleFor("join"), own.origin)}, the my_paxos of a running server`,
    );
  }
  const remote = join.find((member) => !isLoopback(member.address.host) && !isWildcard(member.address.host));
  if (remote !== undefined && (isLoopback(paxos.address.host) || isWildcard(paxos.address.host))) {
    throw new SettingError(
      `my_paxos '${paxos.text}' is known to other servers as ${paxos.address.canonical}, a loopback address, while '${remote.text}' is on a network; expected an address by which they reach this server`,
      `${changed(paxos, joinAddress("10.0.0.4", paxos.address.port))}, with this machine's address`,
    );
  }
}

function written(field: string, raw: RawValue): Written {
  const text = String(raw.value);
  const address = parseAddress(text, { allowSocket: !FOR_SERVERS.includes(field) });
  if ("problem" in address) {
    throw new SettingError(
      `${field} '${text}' ${address.problem} (${raw.origin.where}); expected ${address.allowed}`,
      spelled(field, exampleFor(field), raw.origin),
    );
  }
  return { field, text, address, where: raw.origin.where, origin: raw.origin };
}

/** The setting with another address, in the form of its source. */
function changed({ field, origin }: Written, address: string): string {
  return spelled(field, `'${address}'`, origin);
}

function exampleFor(field: string): string {
  return settingNamed(field)?.example ?? "";
}

function otherPort(port: number): number {
  return port > 1000 ? port - 1000 : port + 1000;
}

/** Two listeners collide on one port where the hosts are equal or one is every interface. */
function sharesHost(one: Address, other: Address): boolean {
  return one.canonical === other.canonical || isWildcard(one.host) || isWildcard(other.host);
}

function checkList(replicas: readonly Written[]): void {
  const field = replicas[0]?.field ?? "replica";
  if (replicas.length > REPLICAS_MAX) {
    throw new SettingError(
      `${field} is given ${replicas.length} times; expected at most ${REPLICAS_MAX} servers`,
      "an odd number of servers, 3 or 5",
    );
  }
  const seen = new Map<string, Written>();
  for (const replica of replicas) {
    const { canonical } = replica.address;
    const earlier = seen.get(canonical);
    if (earlier !== undefined && earlier.text === replica.text) {
      throw new SettingError(
        `${field} '${replica.text}' is listed twice (${earlier.where}, then ${replica.where}); expected each server once`,
        "leaving out one of them",
      );
    }
    if (earlier !== undefined) {
      throw new SettingError(
        `${field} '${earlier.text}' and ${field} '${replica.text}' are the same server, ${canonical} (localhost, 0.0.0.0 and 127.0.0.1 are all dialled as loopback); expected each server once`,
        "leaving out one of them, and one spelling for all",
      );
    }
    seen.set(canonical, replica);
  }
}

function checkMembership(paxos: Written, replicas: readonly Written[]): void {
  if (replicas.some((replica) => replica.address.canonical === paxos.address.canonical)) {
    return;
  }
  const list = replicas.map((replica) => `'${replica.text}'`).join(", ");
  const sameHost = replicas.filter((replica) => isLoopback(replica.address.host)).length > 0;
  const samePort = replicas.find((replica) => replica.address.port === paxos.address.port);
  if (isWildcard(paxos.address.host) && samePort !== undefined && !sameHost) {
    throw new SettingError(
      `my_paxos '${paxos.text}' is known to other servers as ${paxos.address.canonical}, which is not among the replicas (${list}); 0.0.0.0 is not an address that others can dial`,
      `${changed(paxos, samePort.text)}, the address by which the others reach this server`,
    );
  }
  const known = paxos.text === paxos.address.canonical ? "" : ` (${paxos.address.canonical})`;
  throw new SettingError(
    `my_paxos '${paxos.text}'${known} is not among the replicas (${list}); expected one of them`,
    samePort === undefined
      ? `adding ${spelled("replica", `'${paxos.text}'`, replicas[0]?.origin)} to the list of every server`
      : `${changed(paxos, samePort.text)} if that is this server; a server that has moved needs its new address in the list`,
  );
}

/** A list that mixes loopback with addresses of a network means a different server on each machine. */
function checkReach(replicas: readonly Written[]): void {
  const local = replicas.find((replica) => isLoopback(replica.address.host));
  const remote = replicas.find((replica) => !isLoopback(replica.address.host));
  if (local !== undefined && remote !== undefined) {
    throw new SettingError(
      `replica '${local.text}' is dialled as ${local.address.canonical}, by every server on its own machine, while replica '${remote.text}' is on a network; expected only loopback addresses or only network addresses`,
      "an address that every server can dial for each replica",
    );
  }
}

/** The client address to announce. If my_addr is every interface, the host of my_paxos is used. */
function announced(client: Address, paxos: Address): string {
  if (!isWildcard(client.host)) {
    return client.canonical;
  }
  const host = paxos.canonical.slice(0, paxos.canonical.lastIndexOf(":")).replace(/^\[|\]$/g, "");
  return joinAddress(host, client.port);
}

/** Listening on IPv6 too would open the server to callers whom its operator has not named. */
function familyWarnings(raw: RawAddresses, { address, text }: Written, paxos: Written): readonly string[] {
  const isMissed = address.host === "0.0.0.0" && paxos.address.host.includes(":") && raw.listeners("client_listen").length === 0;
  return isMissed
    ? [`my_addr '${text}' listens only on IPv4, but is announced with the IPv6 host of my_paxos: write [::]:${address.port}`]
    : [];
}

function wildcardWarnings({ address }: Written): readonly string[] {
  return isWildcard(address.host)
    ? [
        `${address.host} in my_paxos stands for ${splitAddress(address.canonical).host} in the list of replicas: all servers must run on this machine`,
      ]
    : [];
}

/** Warns about different spellings of one server, since on another machine the same list may mean different servers. */
function spellingWarnings(paxos: Written, replicas: readonly Written[]): readonly string[] {
  const warnings: string[] = [];
  const own = replicas.find((replica) => replica.address.canonical === paxos.address.canonical);
  if (own !== undefined && own.text.toLowerCase() !== paxos.text.toLowerCase()) {
    warnings.push(
      `my_paxos '${paxos.text}' is taken to be replica '${own.text}': both are dialled as ${paxos.address.canonical}; write one spelling in both places`,
    );
  }
  const local = replicas.filter((replica) => isLoopback(replica.address.host));
  const hosts = new Set(local.map((replica) => replica.address.host));
  const canonicalHosts = new Set(local.map((replica) => replica.address.canonical.replace(/:[0-9]+$/, "")));
  if (hosts.size > 1 && canonicalHosts.size < hosts.size) {
    warnings.push(
      `the replicas are spelled with ${[...hosts].join(", ")}: all are dialled as loopback; write one spelling on every server`,
    );
  }
  return warnings;
}
