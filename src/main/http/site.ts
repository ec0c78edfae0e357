/**
 * Decides which web pages may make requests.
 * A browser sends any page's requests to any address, including localhost, so only pages served by a member are allowed.
 * A host name must never be trusted just because it resolves to us: anybody can point a name at our address (DNS rebinding).
 */
import type { IncomingHttpHeaders } from "node:http";
import { canonicalOf, isLoopback, isSameAddress, joinAddress, parseAddress, socketPathOf } from "../../base/address.ts";
import type { Server } from "../../core/server/server.ts";
import type { ServerConfig } from "../../core/server/terms/config.ts";
import type { Caller } from "../../grpc/terms/caller.ts";
import type { HttpResponse } from "./request.ts";

export type SiteOptions = {
  readonly server: { replicaStatus(): Pick<ReturnType<Server["replicaStatus"]>, "members"> };
  readonly config: Pick<ServerConfig, "clientListen" | "plainListen" | "allowedHosts" | "allowedOrigins">;
};

/** The default port of each scheme. */
const PORTS: ReadonlyMap<string, number> = new Map([
  ["http", 80],
  ["https", 443],
]);
const ORIGIN = /^(https?):\/\/([^/]+)$/;
const BROWSER_HEADERS = ["accept-language", "pragma", "sec-fetch-site"];

const NO_CONTENT = 204;
/** How long a browser may cache a preflight response. Seconds. */
const PREFLIGHT_S = "600";

export class Site {
  private readonly options: SiteOptions;

  constructor(options: SiteOptions) {
    this.options = options;
  }

  /** Whether the operator has named `origin` as a client. */
  trusts(origin: string | undefined): boolean {
    return origin !== undefined && this.options.config.allowedOrigins.includes(origin);
  }

  /**
   * The reason to refuse a browser that sends `headers`; undefined for members' pages and for programs. A browser's POST has an Origin, but
   * its GET may have only a User-Agent, which PowerShell and monitors imitate. So that counts only for a GET that `showsData`.
   */
  refusalOf(headers: IncomingHttpHeaders, { isEncrypted }: Pick<Caller, "isEncrypted">, showsData = false): string | undefined {
    const { origin, host = "" } = headers;
    if (this.trusts(origin)) {
      return undefined;
    }
    if (origin !== undefined && !this.isOwn(origin, host.toLowerCase())) {
      return `Pages of ${origin} may not call this server: only those at the address of a member, in allowed_hosts or in allowed_origins, may.`;
    }
    const isBrowser =
      origin !== undefined || headers["sec-fetch-site"] !== undefined || (showsData && headers["user-agent"]?.startsWith("Mozilla/"));
    if (isBrowser === true && !this.isAllowed(host.toLowerCase()) && !this.isMember(host, PORTS.get(isEncrypted ? "https" : "http"))) {
      return "This server answers browsers only at the address of a member (my_addr), which `synod status` shows, or at a name in allowed_hosts.";
    }
    return undefined;
  }

  /** Whether strict_hosts refuses a request, be it a browser's or a program's. */
  refusesHost({ host = "" }: IncomingHttpHeaders, { isEncrypted, hasStrictHosts }: Caller): boolean {
    return hasStrictHosts === true && !isEncrypted && !this.isAllowed(host.toLowerCase());
  }

  /** The client addresses of the members, as far as known. */
  get members(): readonly string[] {
    const { members } = this.options.server.replicaStatus();
    return members
      .map(({ clientAddress }) => canonicalOf(clientAddress))
      .filter((address) => address !== "" && socketPathOf(address) === undefined);
  }

  /** A name without a port admits no page of another port, which may be another program's, unless that page asks its own address. */
  private isOwn(origin: string, asked: string): boolean {
    const [, scheme = "", host = ""] = ORIGIN.exec(origin) ?? [];
    const isAllowed = host === asked ? this.isAllowed(host) : this.options.config.allowedHosts.includes(host);
    return isAllowed || this.isMember(host, PORTS.get(scheme));
  }

  private isAllowed(host: string): boolean {
    return this.options.config.allowedHosts.some((allowed) => allowed === host || allowed === host.replace(/:\d+$/, ""));
  }

  private isMember(host: string, defaultPort = 0): boolean {
    const place = placeOf(host, defaultPort);
    const { clientListen, plainListen } = this.options.config;
    const isHere = [...clientListen, ...plainListen].some((own) => isLoopback(own.host) && place === joinAddress("127.0.0.1", own.port));
    return isHere || (place !== undefined && this.members.some((member) => isSameAddress(placeOf(member) ?? "", place)));
  }
}

/** The same text for all names of one address; undefined for what is not an address. */
function placeOf(text: string, defaultPort = 0): string | undefined {
  const address = parseAddress(text, { defaultPort });
  if ("problem" in address) {
    return undefined;
  }
  // All names of loopback lead to the machine of the browser, and nobody else can have them.
  return isSameAddress(address.canonical, joinAddress("::1", address.port)) ? joinAddress("127.0.0.1", address.port) : address.canonical;
}

/**
 * The headers of a request for a WebSocket, without the Origin that some libraries make of the URL. A browser sends its User-Agent and
 * BROWSER_HEADERS with it, and a page can neither remove nor change them.
 */
export function withoutProgramsOrigin(headers: IncomingHttpHeaders): IncomingHttpHeaders {
  const { origin = "", ...others } = headers;
  const isBrowser = others["user-agent"]?.startsWith("Mozilla/") === true || BROWSER_HEADERS.some((name) => name in others);
  return !isBrowser && ORIGIN.exec(origin)?.[2] === others.host ? others : headers;
}

/** Lets a member's page read the response. Browsers present client certificates only if the response allows it. */
export function allowPage(response: HttpResponse, origin: string): void {
  response.setHeader("access-control-allow-origin", origin);
  response.setHeader("access-control-allow-credentials", "true");
  response.setHeader("access-control-expose-headers", "synod-code, synod-detail, synod-outcome");
  response.setHeader("vary", "origin");
}

/** Answers a CORS preflight request. The call itself is authorised when it arrives. */
export function sendPreflight(response: HttpResponse): void {
  response.writeHead(NO_CONTENT, {
    "access-control-allow-methods": "GET, POST",
    "access-control-allow-headers": "authorization, content-type",
    "access-control-max-age": PREFLIGHT_S,
  });
  response.end();
}
