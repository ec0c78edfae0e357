/**
 * Parses network addresses into host and port, and gives each one canonical form for dialling and comparing. It must never resolve a name
 * or open a socket.
 */

import { BETWEEN_ADDRESSES, withoutLogin } from "./passwords.ts";
import { utf8Encode } from "./utf8.ts";

declare const URL: { new (text: string): { readonly hostname: string }; canParse(text: string): boolean };

/** An address that was understood. */
export type Address = {
  /** As written, IPv6 without its brackets, lower case. `0.0.0.0` where none was written. For a Unix socket, `unix://` and its path. */
  readonly host: string;
  /** 1 to 65535; 0 for a Unix socket. */
  readonly port: number;
  /**
   * `host:port` as others dial and list it: `localhost`, `0.0.0.0` and no host are `127.0.0.1`, `[::]` is `[::1]`.
   * Two spellings of one server are one string here.
   */
  readonly canonical: string;
};

/** Why an address was not understood, as the end of a sentence that begins with the address: "has no port". */
export type AddressProblem = { readonly problem: string; readonly allowed: string };

export type AddressOptions = {
  /** Used if the text has no port. Without it, the port is required. */
  readonly defaultPort?: number;
  /** Whether `http://` or `https://` before the address is dropped, as tools of other stores write it; see `asksForTls`. */
  readonly allowScheme?: boolean;
  /** Whether `unix://PATH` is taken, and with `allowScheme` also `unixs://PATH`. */
  readonly allowSocket?: boolean;
};

const SOCKET = "unix://";
/** Linux takes 107 bytes, and Node cuts a longer path without a word. */
const SOCKET_PATH_BYTES_MAX = 107;
export const PORT_MAX = 65_535;
const HOST_LENGTH_MAX = 253;
const USUAL_CLIENT_PORT = 8000;
const USUAL_PAXOS_PORT = 9000;
const ALLOWED_PORT = `a port from 1 to ${PORT_MAX}`;
const HOST_NAME = /^[a-z0-9_]([a-z0-9_-]*[a-z0-9_])?(\.[a-z0-9_]([a-z0-9_-]*[a-z0-9_])?)*\.?$/;

/**
 * The items of a list with commas, spaces or line ends. The path of a socket may have spaces, and a login is hidden.
 * `localhost 7000` stays one item, to be refused: as two, the first would get the default port, where another cluster may run.
 */
export function splitAddresses(text: string): readonly string[] {
  return withoutLogin(text)
    .split(BETWEEN_ADDRESSES)
    .flatMap((part) => (/^\s*"?unixs?:/i.test(part) ? part.trim() : part.trim().split(/\s+(?!\s|\d+(?:\s|$))/)))
    .filter((part) => part !== "");
}

/** Reads `text` as an address. Accepts `host:port`, `:port` (every interface) and `[ipv6]:port`. */
export function parseAddress(text: string, options: AddressOptions = {}): Address | AddressProblem {
  const [, secure, path] = /^unix(s?):\/\/(.*)$/is.exec(text.trim()) ?? [];
  if (path !== undefined && options.allowSocket === true && (secure === "" || options.allowScheme === true)) {
    return socketAddress(path);
  }
  return networkAddress(text, options);
}

function socketAddress(path: string): Address | AddressProblem {
  if (!/^\P{Cc}+$/u.test(path) || utf8Encode(path).length > SOCKET_PATH_BYTES_MAX) {
    return { problem: `needs a path of 1 to ${SOCKET_PATH_BYTES_MAX} bytes`, allowed: `${SOCKET}PATH, such as ${SOCKET}/run/synod.sock` };
  }
  return { host: SOCKET + path, port: 0, canonical: SOCKET + path };
}

/** Only the addresses for clients may be sockets. */
function allowedForm({ defaultPort, allowSocket }: AddressOptions): string {
  const port = defaultPort ?? (allowSocket === true ? USUAL_CLIENT_PORT : USUAL_PAXOS_PORT);
  return `host:port, such as 127.0.0.1:${port}, localhost:${port}, [::1]:${port} or db1.example.org:${port}`;
}

function networkAddress(text: string, options: AddressOptions): Address | AddressProblem {
  const allowed = allowedForm(options);
  if (text.includes("@")) {
    return { problem: "has a user or a password in it, which must be given separately", allowed };
  }
  const written =
    options.allowScheme === true
      ? text
          .trim()
          .replace(/^https?:\/\//i, "")
          .replace(/\/$/, "")
      : text.trim();
  const scheme = /^([a-z][a-z0-9+.-]*):\/\//i.exec(written);
  if (scheme !== null) {
    return { problem: `begins with ${scheme[1]}://, which is not part of an address here`, allowed };
  }
  if (written === "") {
    return { problem: "is empty", allowed };
  }
  const split = splitHostPort(written);
  if ("problem" in split) {
    return { problem: split.problem, allowed };
  }
  const host = split.host.toLowerCase();
  const wrongHost = hostProblem(host);
  if (wrongHost !== undefined) {
    return { problem: wrongHost, allowed };
  }
  const port = split.port === undefined ? options.defaultPort : parsePort(split.port);
  if (port === undefined) {
    return split.port === undefined
      ? { problem: "has no port", allowed }
      : { problem: `has the port '${split.port}'`, allowed: ALLOWED_PORT };
  }
  const plain = host === "" ? "0.0.0.0" : host;
  return { host: plain, port, canonical: joinAddress(canonicalHost(plain), port) };
}

/** Whether an endpoint begins with `https://` or `unixs://`. */
export function asksForTls(endpoint: string): boolean {
  return /^\s*(https|unixs):\/\//i.test(endpoint);
}

/** The file of a host or an address that is a Unix socket. */
export function socketPathOf(host: string): string | undefined {
  return host.startsWith(SOCKET) ? host.slice(SOCKET.length) : undefined;
}

/** An address with the scheme that etcd's tools want before it. */
export function urlOf(address: string, isTls: boolean): string {
  const path = socketPathOf(address);
  return `${path === undefined ? "http" : "unix"}${isTls ? "s" : ""}://${path ?? address}`;
}

/** The canonical form of an address; any other text stays as it is. */
export function canonicalOf(text: string): string {
  const address = parseAddress(text);
  return "canonical" in address ? address.canonical : text;
}

/**
 * Whether two canonical addresses are one, however their IPv6 hosts are spelled. The canonical form keeps the spelling, because data
 * directories and other servers know a member by it.
 */
export function isSameAddress(one: string, other: string): boolean {
  const [a, b] = [splitAddress(one), splitAddress(other)];
  return a.port === b.port && plainHost(a.host) === plainHost(b.host);
}

/** Whether two addresses look like spellings of one: on one port, a name and an IP address, or a name with and without its domain. */
export function mayBeSameAddress(one: string, other: string): boolean {
  const [a, b] = [splitAddress(one), splitAddress(other)];
  const names = [a.host, b.host].filter((host) => !isIpv4(host) && !isIpv6(host)).sort();
  const isAlike = names.length === 1 || names[1]?.startsWith(`${names[0]}.`) === true;
  return isSameAddress(one, other) || (a.port === b.port && isAlike);
}

/** The Paxos address for a member's peer URLs: the lowest, which every server picks alike. Undefined if one is no URL. */
export function lowestAddress(urls: readonly string[]): string | undefined {
  const parsed = urls.map((url) => parseAddress(url, { allowScheme: true }));
  const addresses = parsed.flatMap((address) => ("canonical" in address ? address.canonical : []));
  return addresses.length === urls.length ? addresses.sort()[0] : undefined;
}

/** Whether `host` (as in `Address.host`) means every interface. A server can listen on it, but it cannot be dialled. */
export function isWildcard(host: string): boolean {
  return host === "0.0.0.0" || plainHost(host) === "::";
}

/** Whether `host` reaches only the machine itself; every wildcard counts, since it is dialled as loopback. */
export function isLoopback(host: string): boolean {
  const canonical = canonicalHost(plainHost(host));
  return canonical === "::1" || host.startsWith(SOCKET) || (canonical.startsWith("127.") && isIpv4(canonical));
}

/** Whether other machines can reach a listener on `host`. */
export function isPublicHost(host: string): boolean {
  return isWildcard(host) || !isLoopback(host);
}

/** `host:port`, IPv6 in brackets. */
export function joinAddress(host: string, port: number): string {
  if (host.startsWith(SOCKET)) {
    return host;
  }
  return host.includes(":") ? `[${host}]:${port}` : `${host}:${port}`;
}

/** `host:port` in its two parts, as sockets take them: an IPv6 host without its brackets. */
export function splitAddress(address: string): { readonly host: string; readonly port: number } {
  if (address.startsWith(SOCKET)) {
    return { host: address, port: 0 };
  }
  const colon = address.lastIndexOf(":");
  const host = address.slice(0, colon).replace(/^\[(.*)\]$/, "$1");
  return { host, port: Number(address.slice(colon + 1)) };
}

function splitHostPort(text: string): { readonly host: string; readonly port: string | undefined } | Pick<AddressProblem, "problem"> {
  if (text.startsWith("[")) {
    const match = /^\[([^\]]*)\](?::(.*))?$/.exec(text);
    if (match === null) {
      return { problem: "opens a bracket that does not end before the port" };
    }
    const host = match[1] ?? "";
    return host.includes(":") ? { host, port: match[2] } : { problem: "has brackets, but is not an IPv6 address" };
  }
  const parts = text.split(":");
  if (parts.length > 2) {
    return { problem: "has more than one colon: IPv6 goes in brackets" };
  }
  return { host: parts[0] ?? "", port: parts[1] };
}

export function parsePort(text: string): number | undefined {
  const port = /^[1-9][0-9]{0,4}$/.test(text) ? Number(text) : 0;
  return port >= 1 && port <= PORT_MAX ? port : undefined;
}

function hostProblem(host: string): string | undefined {
  if (host === "") {
    return undefined;
  }
  if (host.includes(":")) {
    return isIpv6(host) ? undefined : `has the host '${host}', which is not an IPv6 address`;
  }
  if (/^[0-9.]+$/.test(host)) {
    return isIpv4(host) ? undefined : `has the host '${host}', which is not an IPv4 address`;
  }
  if (host.length > HOST_LENGTH_MAX || !HOST_NAME.test(host)) {
    return `has the host '${host}', which is not a host name`;
  }
  return undefined;
}

/** `URL` also takes spellings such as `127.1` and `010.0.0.1`, which programs read differently. It then gives another text. */
function isIpv4(text: string): boolean {
  return /^[0-9.]+$/.test(text) && hostInUrl(text) === text && text.split(".").every(Boolean);
}

/** A zone is not taken. */
function isIpv6(text: string): boolean {
  return /^[0-9a-f:.]+$/.test(text) && hostInUrl(`[${text}]`) !== undefined;
}

/** One text for all spellings of an IPv6 address. Other hosts stay as they are. */
function plainHost(host: string): string {
  return (host.includes(":") && isIpv6(host) ? hostInUrl(`[${host}]`)?.slice(1, -1) : undefined) ?? host;
}

function hostInUrl(host: string): string | undefined {
  return URL.canParse(`http://${host}`) ? new URL(`http://${host}`).hostname : undefined;
}

function canonicalHost(host: string): string {
  if (host === "0.0.0.0" || host === "localhost" || host === "localhost.") {
    return "127.0.0.1";
  }
  return host === "::" ? "::1" : host;
}
