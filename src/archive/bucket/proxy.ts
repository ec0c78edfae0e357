/** Chooses the proxy for an address from HTTP_PROXY, HTTPS_PROXY and NO_PROXY. It must never quote them: they may hold a password. */
import { BlockList, isIP } from "node:net";
import { unescape as decodePercents } from "node:querystring";
import { badArgument } from "../../terminal/errors.ts";

export type ProxyServer = {
  /** Without the user and password. */
  readonly origin: string;
  readonly headers: Readonly<Record<string, string>>;
};

/** The variables' values. */
export type ProxySettings = { readonly http: string | undefined; readonly https: string | undefined; readonly none: string | undefined };

export const PROXY_LOGIN_HINT = "the proxy's login in HTTPS_PROXY or HTTP_PROXY: http://USER:PASSWORD@HOST:PORT";

/** Undefined for a direct connection. Throws a `CliError` if the proxy that `url` needs is not an address. */
export function proxyFor(url: URL, settings: ProxySettings): ProxyServer | undefined {
  const scheme = url.protocol === "http:" ? "http" : "https";
  const text = settings[scheme];
  if (text === undefined || (settings.none ?? "").split(/[\s,]+/).some((entry) => covers(entry.toLowerCase(), url))) {
    return undefined;
  }
  const address = text.includes("://") ? text : `http://${text}`;
  // With a bare / or # in the password, a part of it would pass for the host or port.
  if (!/^https?:\/\/[^/\\?#]+\/?$/i.test(address) || !URL.canParse(address)) {
    const name = `${scheme.toUpperCase()}_PROXY`;
    throw badArgument(
      `${name} is not the address of an HTTP proxy`,
      `${name}=http://USER:PASSWORD@HOST:PORT, with the password URL-encoded`,
    );
  }
  const { origin, username, password } = new URL(address);
  const login = Buffer.from(decodePercents(`${username}:${password}`)).toString("base64");
  return { origin, headers: username === "" && password === "" ? {} : { "proxy-authorization": `Basic ${login}` } };
}

/** An entry of NO_PROXY is `*`, a network such as 10.0.0.0/8, or a host with an optional port. A name covers those below it. */
function covers(entry: string, url: URL): boolean {
  const host = hostOf(url);
  const [, network = "", bits] = /^(.+)\/(\d+)$/.exec(entry) ?? [];
  if (isIP(network) !== 0 && isIP(network) === isIP(host)) {
    const family = isIP(host) === 4 ? "ipv4" : "ipv6";
    const list = new BlockList();
    list.addSubnet(network, Math.min(Number(bits), family === "ipv4" ? 32 : 128), family);
    return list.check(host, family);
  }
  const name = entry.replace(/^\*?\./, "");
  const port = url.port || (url.protocol === "http:" ? "80" : "443");
  const forms = [host, url.hostname, `${url.hostname}:${port}`];
  return entry === "*" || forms.some((form) => form === name || (isIP(host) === 0 && name !== "" && form.endsWith(`.${name}`)));
}

/** Without the brackets of an IPv6 address. */
export function hostOf(url: URL): string {
  return url.hostname.replace(/^\[|\]$/g, "");
}
