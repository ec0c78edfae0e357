/** Translates etcd's URLs into addresses, members and TLS settings. Only a client URL with http may serve plain text. */
import {
  asksForTls,
  isLoopback,
  isPublicHost,
  isSameAddress,
  isWildcard,
  joinAddress,
  mayBeSameAddress,
  parseAddress,
  socketPathOf,
  splitAddress,
  urlOf,
} from "../../../../base/address.ts";
import { SettingError } from "../../raw-settings.ts";
import { itemsOf, type Value } from "./given.ts";
import type { Translation } from "./translation.ts";

/** `text` is `host:port` or `unix://PATH`. */
type Url = Value & { readonly isTls: boolean; readonly written: string };

/** The Paxos address in the data directory; null if the directory has none yet, undefined before it is opened. */
export type Owner = string | null | undefined;

const CLIENT_FILES = { "cert-file": "cert", "key-file": "key", "trusted-ca-file": "client_ca" };

/** Sets the addresses and the TLS for clients. */
export function translateClientUrls(to: Translation): void {
  const forGrpc = urlsOf(to.valueOr("listen-client-urls", "http://localhost:2379"));
  const forHttp = urlsOf(to.given.get("listen-client-http-urls"));
  const listen = [...forGrpc, ...forHttp];
  const secure = listen.find(({ isTls }) => isTls);
  const isTlsOnly = secure === undefined && demandsTls(to);
  const plain = isTlsOnly ? [] : listen.filter(({ isTls }) => !isTls);
  checkPlainAllowed(to, secure === undefined ? [] : plain);
  const advertised = advertisedClientUrls(to, listen, plain);
  // The other servers list one URL: for gRPC, and with https if there is any.
  const notForHttp = advertised.filter((url) => sharesPort(url, forGrpc) || !sharesPort(url, forHttp));
  const offered = notForHttp.length > 0 ? notForHttp : forGrpc;
  const candidates = offered.some(({ isTls }) => isTls) ? offered.filter(({ isTls }) => isTls) : offered;
  const remote = candidates.filter(({ text }) => !isLoopback(splitAddress(text).host));
  const onNetwork = candidates.filter(({ text }) => socketPathOf(text) === undefined);
  to.set("my_addr", ...[...remote, ...onNetwork, ...candidates].slice(0, 1));
  // A wildcard cannot be dialled, so the host of the peer URL is listed in its place.
  const listed = advertised.filter(({ text }) => !isWildcard(splitAddress(text).host));
  to.set("client_urls", ...listed.map(({ written, origin }) => ({ text: written, origin })));
  to.set("client_listen", ...onBothFamilies(listen));
  const shared = forHttp.filter((url) => forGrpc.some(({ text }) => text === url.text));
  to.notes.push(...shared.map((url) => `${describe(url)} is in --listen-client-urls too, which etcd refuses. It serves gRPC as well.`));
  to.set(
    "http_listen",
    ...onBothFamilies(
      forHttp.filter((url) => !shared.includes(url)),
      listen,
    ),
  );
  const needsCertificate = secure ?? urlsOf(to.given.get("listen-metrics-urls")).find(({ isTls }) => isTls);
  to.set("plain_listen", ...(needsCertificate === undefined ? [] : onBothFamilies(plain, listen)));
  translateClientTls(to, needsCertificate);
}

function sharesPort(url: Url, others: readonly Url[]): boolean {
  return others.some(({ text }) => splitAddress(text).port === splitAddress(url.text).port);
}

/** Whether Synod's own settings turn plain text off, whatever the URLs say. */
function demandsTls({ settings }: Translation): boolean {
  const isOn = (name: string): boolean => settings.get(name)?.[0]?.value === "true";
  return (settings.has("cert") || isOn("self_signed")) && !isOn("plain_text");
}

function checkPlainAllowed({ settings }: Translation, plain: readonly Url[]): void {
  const open = plain.find(({ text }) => isPublicHost(splitAddress(text).host));
  if (open !== undefined && settings.get("plain_text")?.[0]?.value === "false") {
    throw new SettingError(`${describe(open)} would let other machines bypass TLS, but plain_text is false`, "leaving out one of them");
  }
}

/** The URLs to list. One at a port that the server does not listen on is a proxy's, and may have any scheme. */
function advertisedClientUrls(to: Translation, listen: readonly Url[], plain: readonly Url[]): readonly Url[] {
  return urlsOf(to.given.get("advertise-client-urls")).map((url) => {
    if (url.isTls && plain.length === listen.length) {
      // Certificates show that this server was meant to speak TLS itself.
      const hasFiles = Object.keys(CLIENT_FILES).some((flag) => to.given.has(flag));
      if (plain.some((own) => own.text === url.text) || (hasFiles && sharesPort(url, plain))) {
        throw new SettingError(`${describe(url)} is advertised, but the server would serve plain text`, "https in --listen-client-urls");
      }
      to.notes.push(`${describe(url)} is advertised, but --listen-client-urls has no https. That needs a proxy which ends TLS.`);
    } else if (!url.isTls && sharesPort(url, listen) && !sharesPort(url, plain)) {
      to.notes.push(`${describe(url)} serves only TLS, and is listed as ${urlOf(url.text, true)}. Write that in the client URLs.`);
      return withTls(url);
    }
    return url;
  });
}

function withTls(url: Url): Url {
  return { ...url, isTls: true, written: url.written.replace(/^(http|unix):/i, "$1s:") };
}

/** Sets the addresses for metrics and health checks. */
export function translateMetricsUrls(to: Translation): void {
  const listen = onBothFamilies(urlsOf(to.given.get("listen-metrics-urls")));
  to.set("metrics_listen", ...listen.filter(({ isTls }) => !isTls));
  to.set("metrics_tls_listen", ...listen.filter(({ isTls }) => isTls));
}

/** Go listens on IPv6 too for 0.0.0.0. A port on which one of `all` has an IPv6 address is left to that. */
function onBothFamilies(urls: readonly Url[], all = urls): readonly Url[] {
  return urls.map((url) => {
    const { host, port } = splitAddress(url.text);
    const isTaken = all.some(({ text }) => text.startsWith("[") && splitAddress(text).port === port);
    return host === "0.0.0.0" && !isTaken ? { ...url, text: joinAddress("::", port) } : url;
  });
}

/** `secure` is one of the URLs for clients or metrics with https, if there are any. */
function translateClientTls(to: Translation, secure: Url | undefined): void {
  const [auth, auto] = [to.valueOr("client-cert-auth", "false"), to.valueOr("auto-tls", "false")];
  if (secure === undefined) {
    const unused = [...Object.keys(CLIENT_FILES), "ca-file"].flatMap((flag) => to.given.get(flag) ?? []);
    to.ignore([...unused, ...[auth, auto].filter(({ text }) => text === "true")], "as by etcd, because no client URL has https");
    return;
  }
  for (const [flag, setting] of Object.entries(CLIENT_FILES)) {
    to.set(setting, ...[to.given.get(flag) ?? []].flat());
  }
  translateFormerCa(to, "ca-file", "client_ca");
  if (auto.text === "true") {
    to.set("self_signed", auto);
    to.set("self_signed_years", to.valueOr("self-signed-cert-validity", "1"));
  }
  if (!to.settings.has("cert") && to.settings.get("self_signed")?.[0]?.value !== "true") {
    throw new SettingError(`${describe(secure)} needs a certificate`, "--cert-file and --key-file, or --auto-tls");
  }
  if (to.settings.get("plain_text")?.[0]?.value === "true") {
    throw new SettingError(
      `${describe(secure)} must not serve plain text, but plain_text is true`,
      `leaving out plain_text\nto serve both, list both: ${urlOf(secure.text, false)},${urlOf(secure.text, true)}`,
    );
  }
  if (auth.text === "true" && !to.settings.has("client_ca")) {
    throw new SettingError(`${auth.origin.where} needs the CA that signs the certificates of clients`, "--trusted-ca-file");
  }
}

/** `flag` is the name that the file of authorities had until etcd 3.3. */
function translateFormerCa(to: Translation, flag: string, setting: string): void {
  const former = [to.given.get(flag) ?? []].flat();
  if (to.settings.has(setting)) {
    to.ignore(former, `because ${to.settings.get(setting)?.[0]?.origin.where} replaces it`);
  } else {
    to.set(setting, ...former);
  }
}

/** Sets the addresses for servers, and whether this one founds or joins a cluster. Servers use TLS with either scheme. */
export function translatePeerUrls(to: Translation, owner: Owner, alias?: string): void {
  const listen = urlsOf(to.valueOr("listen-peer-urls", "http://localhost:2380"));
  const asGiven = membersOf(to.given.get("initial-cluster"));
  const asMember = (urls: readonly Url[]): readonly Url[] => (asGiven.size > 1 ? urls : urls.map(withoutSocket));
  const members = new Map(Array.from(asGiven, ([name, urls]) => [name, asMember(urls)]));
  const stored: Value | undefined = owner ? { text: owner, origin: { layer: "default", where: "data directory" } } : undefined;
  const named = members.get(String(to.settings.get("name")?.[0]?.value));
  const advertised = asMember(urlsOf(to.given.get("initial-advertise-peer-urls")));
  const own = lowest(advertised.length > 0 ? advertised : (named ?? asMember(listen)));
  const given = advertised.length > 0 ? own : (stored ?? own);
  // Servers know each other by the text of an address, so the spelling that they have wins.
  const known = [stored ?? [], ...members.values()].flat().find(({ text }) => text === alias || isSameAddress(text, given.text));
  // No name has been resolved before the directory is open. Until then the likely answer will do.
  const likely = owner === undefined ? named?.find(({ text }) => mayBeSameAddress(text, given.text)) : undefined;
  const self = { ...given, text: (known ?? likely ?? given).text };
  to.set("paxos_listen", ...onBothFamilies(listen));
  to.set("my_paxos", self);
  const urls = [own, ...members.values()].flat();
  to.set("peer_urls", ...urls.map(({ written, origin }) => ({ text: written.replace(/\/\/(0\.0\.0\.0)?:/, "//127.0.0.1:"), origin })));
  if (owner === null) {
    checkNames(to, members, [self, ...advertised]);
  }
  const listed = [...members.values()].map(lowest);
  const distinct = [...new Map(listed.map((url) => [url.text, url])).values()];
  translateMembers(to, self, owner === null ? listed : distinct, owner === null);
  translatePeerTls(to);
  if (to.given.has("peer-cert-file") && to.settings.has("peer_ca") && !listen.some(({ isTls }) => isTls)) {
    to.notes.push(
      "Unlike in etcd, peer certificates are checked although the peer URLs have http. If the servers refuse each other, drop --peer-cert-file, --peer-key-file and --peer-trusted-ca-file on all of them, and give them one secret.",
    );
  }
}

/**
 * Nobody calls a lone server, so its peer URL may be a socket, as when kOps reads a backup. It still needs an address as its name. etcd's
 * sockets usually look like one.
 */
function withoutSocket(url: Url): Url {
  const path = socketPathOf(url.text);
  if (path === undefined) {
    return url;
  }
  const address = parseAddress(path);
  return { ...url, text: "canonical" in address ? address.canonical : "127.0.0.1:2380" };
}

/** etcd takes a peer certificate without a CA, and a CA without a certificate. Neither can prove a server, so the secret does. */
function translatePeerTls(to: Translation): void {
  translateFormerCa(to, "peer-ca-file", "peer_ca");
  const hasPair = to.settings.has("peer_cert") || to.settings.has("peer_key");
  if (hasPair !== to.settings.has("peer_ca")) {
    const files = ["peer-cert-file", "peer-key-file", "peer-trusted-ca-file", "peer-ca-file"].flatMap((flag) => to.given.get(flag) ?? []);
    for (const setting of ["peer_cert", "peer_key", "peer_ca"]) {
      if (files.some(({ origin }) => origin === to.settings.get(setting)?.[0]?.origin)) {
        to.settings.delete(setting);
      }
    }
    to.ignore(files, `because without ${hasPair ? "--peer-trusted-ca-file" : "--peer-cert-file"} servers need the cluster's secret`);
  }
  const auth = to.valueOr("peer-client-cert-auth", "false");
  to.ignore(auth.text === "true" && !to.settings.has("peer_ca") ? [auth] : [], "because the cluster's secret authenticates servers");
}

/**
 * URLs with the same name are one server. If this server advertises only some of them, or they leave nobody to join, then two servers
 * have kept the same name, and each would take itself for both. If it advertises none of those with its name, it would join as a further
 * member.
 */
function checkNames(to: Translation, members: ReadonlyMap<string, readonly Url[]>, own: readonly Value[]): void {
  const isSure =
    to.given.has("initial-advertise-peer-urls") || (members.size === 1 && to.given.get("initial-cluster-state")?.text === "existing");
  const isOwn = (url: Url): boolean => own.some(({ text }) => isSameAddress(text, url.text));
  for (const [name, urls] of members) {
    const other = urls.find((url) => !isOwn(url));
    if (isSure && other !== undefined && urls.some(isOwn)) {
      throw new SettingError(
        `${other.origin.where} repeats the name '${name}', for this server and for ${other.text}`,
        "another --name for each server, in its own flags and in that list\nif both URLs are this server's, add both to --initial-advertise-peer-urls",
      );
    }
    if (other !== undefined && name === to.given.get("name")?.text && ![...members.values()].flat().some(isOwn)) {
      throw new SettingError(
        `${other.origin.where} lacks this server, ${own[0]?.text} (${own[0]?.origin.where}): it has '${name}' at ${other.text}`,
        "--initial-advertise-peer-urls with this server's URL in that list, or a host name that resolves to the same address",
      );
    }
  }
}

/** Only a new server needs a correct list. Later its data directory names the members, and the list may be stale. */
function translateMembers(to: Translation, self: Value, members: readonly Url[], isNew: boolean): void {
  const state = to.valueOr("initial-cluster-state", "new");
  if (state.text !== "new" && state.text !== "existing") {
    throw new SettingError(`${state.origin.where} is '${state.text}'; expected new or existing`, `${state.origin.prefix}new`);
  }
  const others = members.filter(({ text }) => !isSameAddress(text, self.text));
  if (state.text === "existing" && others.length > 0) {
    to.set("join", ...others);
  } else if (state.text === "new" && others.length < members.length) {
    to.set("replica", ...members.map((member) => (others.includes(member) ? member : { ...member, text: self.text })));
  } else if (isNew && state.text === "existing") {
    throw new SettingError(
      `${state.origin.where} is 'existing', but --initial-cluster names no other member`,
      "the values that etcdctl member add prints",
    );
  } else if (isNew && members.length > 0) {
    throw new SettingError(
      `${members[0]?.origin.where} lacks this server, ${self.text} (${self.origin.where})`,
      "--initial-advertise-peer-urls with this server's URL in that list",
    );
  } else {
    to.set("replica", self);
  }
}

/** Reads `name=url,name=url`. A name may appear with several URLs. */
function membersOf(list: Value | undefined): ReadonlyMap<string, readonly Url[]> {
  const members = new Map<string, Url[]>();
  for (const { text, origin } of itemsOf(list)) {
    const [name = "", written] = text.split("=");
    if (written === undefined) {
      throw new SettingError(`${origin.where} has '${text}'; expected name=URL`, `${origin.prefix}node1=http://10.0.0.1:2380`);
    }
    const url = readUrl({ text: written, origin: { ...origin, prefix: `${origin.prefix}${name}=` } });
    members.getOrInsert(name, []).push(url);
  }
  return members;
}

/** A server has one Paxos address. Every server must pick the same one of its URLs, in whatever order they are listed. */
function lowest(urls: readonly Url[]): Url {
  return urls.reduce((a, b) => (b.text < a.text ? b : a));
}

function urlsOf(list: Value | undefined): readonly Url[] {
  return [
    ...new Map(
      itemsOf(list)
        .map(readUrl)
        .map((url) => [describe(url), url]),
    ).values(),
  ];
}

function readUrl({ text, origin }: Value): Url {
  const isUrl = /^(http|unix)s?:\/\//i.test(text);
  const address = isUrl ? parseAddress(text, { allowScheme: true, allowSocket: true }) : { problem: "is not an http or https URL" };
  if ("problem" in address) {
    throw new SettingError(`'${text}' (${origin.where}) ${address.problem}`, "http://host:port or https://host:port");
  }
  // Go listens on 127.0.0.1 for localhost, where Node may pick ::1.
  return {
    text: address.host === "localhost" ? address.canonical : joinAddress(address.host, address.port),
    origin: origin.prefix === undefined ? origin : { ...origin, prefix: `${origin.prefix}${asksForTls(text) ? "https" : "http"}://` },
    isTls: asksForTls(text),
    written: text,
  };
}

function describe({ isTls, text, origin }: Url): string {
  return `${urlOf(text, isTls)} (${origin.where})`;
}
