/**
 * HTTP/1.1 and HTTP/2 on my_addr: calls by JSON and pages to GET. Each call goes to the handler that answers it in gRPC, under the same
 * rules of access. It must never take a call from a page of another website: a browser sends those to localhost, too.
 */

import type { EventEmitter } from "node:events";
import {
  createServer,
  type Server as HttpServer,
  type IncomingHttpHeaders,
  type IncomingMessage,
  ServerResponse,
  STATUS_CODES,
} from "node:http";
import type { Socket } from "node:net";
import type { DescMethod } from "@bufbuild/protobuf";
import { Watch } from "../../api/gen/etcd/rpc_pb.ts";
import { type Rpc, routesOf } from "../../api/rpc/rpc.ts";
import type { Failure } from "../../api/rpc/terms/failure.ts";
import { type EndedLink, logoutLeaseOf } from "../../core/kv/leases/logout-leases.ts";
import type { Server } from "../../core/server/server.ts";
import type { Conversation } from "../../grpc/connections.ts";
import type { HttpHandler, HttpStream } from "../../grpc/http-stream.ts";
import { DEFAULT_LIMITS } from "../../grpc/limits.ts";
import type { Newcomer } from "../../grpc/server.ts";
import type { Caller } from "../../grpc/terms/caller.ts";
import type { GrpcLimits } from "../../grpc/terms/limits.ts";
import { pathOf } from "../../grpc/terms/path.ts";
import type { GrpcServices } from "../../grpc/terms/service.ts";
import { GRPC_STATUS } from "../../grpc/terms/status.ts";
import type { Secret } from "../../grpc/tls/secret.ts";
import { formatClusterId } from "../../paxos/terms/ids.ts";
import { failure, MISDIRECTED, NOT_FOUND, sendFailure, sendStatus, sendText } from "./answers.ts";
import { EndedTokens } from "./ended-tokens.ts";
import { HttpConnection } from "./http-connection.ts";
import { exchangeOf } from "./http2-exchange.ts";
import { callByJson, noMethod } from "./json-call.ts";
import type { Page } from "./pages.ts";
import { type Carrier, type Exchange, metadataOf, readBody } from "./request.ts";
import { unservedCall } from "./routes.ts";
import { allowPage, Site, type SiteOptions, sendPreflight, withoutProgramsOrigin } from "./site.ts";
import { sendStarting } from "./startup.ts";
import { endOf, secretBehind } from "./token.ts";
import { TokenCalls } from "./token-calls.ts";
import { WebFiles } from "./web-files.ts";
import { authorizationOf, lackOfWebSockets, WebSockets, withoutUpgrade } from "./web-socket.ts";

/** A request must be complete within this time. Milliseconds. */
const REQUEST_MS_MAX = 60_000;
/** How often Node looks for requests that are late. */
const CHECK_INTERVAL_MS = 1000;
/** Bytes are a third longer in base64; the rest is for names. */
const JSON_SHARE = 2;

const BAD_REQUEST = 400;
const UNREADABLE_STATUS: ReadonlyMap<string | undefined, number> = new Map([
  ["ERR_HTTP_REQUEST_TIMEOUT", 408],
  ["HPE_CHUNK_EXTENSIONS_OVERFLOW", 413],
  ["HPE_HEADER_OVERFLOW", 431],
]);
const METHOD_NOT_ALLOWED = 405;
/** The pages that say only whether a server works. */
const PROBE = /^\/(health|livez|readyz|version)($|\/)/;
/** A request may name its target by a whole URL, whose host then counts in place of the Host header (RFC 9112 §3.2.2). */
const ABSOLUTE_TARGET = /^https?:\/\/([^/?]*)/i;
const BEARER = /^Bearer (\S+)$/i;

export type GatewayOptions = SiteOptions & {
  readonly config: { readonly maxTxnOps?: number };
  readonly server: Pick<Server, "identity" | "clock"> & {
    readonly watches: Pick<Server["watches"], "has">;
    /** A server that still reads its data has none, and takes no tokens. */
    readonly store?: Pick<Server["store"], "leases">;
  };
  readonly services: GrpcServices & { readonly rpcs: readonly Rpc[] };
  /** The secrets that are currently valid. */
  readonly secrets: () => readonly Secret[];
  /** The pages besides the web console, by path. */
  readonly pages?: ReadonlyMap<string, Page>;
  /** The folder with the files of the web page. Without it there is no page. */
  readonly webFolder?: string;
};

export class Gateway implements HttpHandler {
  readonly bodyBytesMax: number;
  readonly requestMsMax = REQUEST_MS_MAX;
  private readonly server: GatewayOptions["server"];
  private readonly services: GrpcServices;
  private readonly routes: ReadonlyMap<string, DescMethod>;
  private readonly secrets: GatewayOptions["secrets"];
  private readonly limits: GrpcLimits;
  private readonly maxTxnOps: number | undefined;
  private readonly http: HttpServer;
  private readonly connections = new WeakMap<Socket, HttpConnection>();
  private readonly site: Site;
  private readonly webSockets: WebSockets;
  private readonly files: WebFiles | null;
  private readonly pages: ReadonlyMap<string, Page>;
  private readonly endedTokens = new EndedTokens();
  private readonly tokenCalls = new TokenCalls((token) => this.secretOf(token) !== undefined);

  constructor({ services, secrets, pages = new Map(), webFolder, ...site }: GatewayOptions) {
    this.server = site.server;
    this.services = services;
    this.routes = routesOf(services.rpcs);
    this.secrets = secrets;
    this.maxTxnOps = site.config.maxTxnOps;
    this.limits = { ...DEFAULT_LIMITS, ...services.limits };
    this.bodyBytesMax = this.limits.messageBytesMax * JSON_SHARE;
    const options = {
      maxHeaderSize: this.limits.headerListBytesMax,
      headersTimeout: Math.min(this.limits.firstBytesMsMax, REQUEST_MS_MAX),
      requestTimeout: REQUEST_MS_MAX,
      connectionsCheckingInterval: CHECK_INTERVAL_MS,
      keepAliveTimeout: 0, // the port has its own idle timeout
      // An offer of HTTP/2 is served by HTTP/1. Node takes the body of an upgrade for itself, so it must not count as one.
      shouldUpgradeCallback: ({ headers }: IncomingMessage) => headers.upgrade?.toLowerCase() === "websocket",
    };
    this.http = createServer(options, (request, response) => this.onRequest(request, response));
    this.http.on("upgrade", (request, _socket, head) => this.onUpgrade(request, head));
    this.http.on("clientError", (error, socket) => this.onUnreadable(error, socket as Socket));
    // It is given connections and never listens, but Node looks for late requests only from this event on.
    this.http.emit("listening");
    this.pages = pages;
    this.site = new Site(site);
    this.webSockets = new WebSockets(this.bodyBytesMax);
    this.files = webFolder === undefined ? null : new WebFiles(webFolder, this.site);
  }

  /** Takes a connection of the port; see GrpcServerOptions. */
  readonly take = (newcomer: Newcomer): Conversation => {
    const connection = new HttpConnection(newcomer, this.services.onLimit);
    this.connections.set(newcomer.socket, connection);
    this.http.emit("connection", newcomer.socket);
    return connection;
  };

  trusts(origin: string): boolean {
    return this.site.trusts(origin);
  }

  isUrgent(url: string): boolean {
    const [path] = targetOf({ url });
    const method = this.routes.get(path);
    return method === undefined ? PROBE.test(path) : method.methodKind !== "unary" || this.services.urgent?.has(pathOf(method)) === true;
  }

  onStream(stream: HttpStream, body: Buffer | null): void {
    this.serve(exchangeOf(stream, body));
  }

  /** Ends the calls whose tokens were made from a secret that is gone. */
  onSecretsChanged(): void {
    this.tokenCalls.checkAll();
  }

  /** Refuses a token of `synod console` from now on, and ends its calls within a second. Undefined for a text of another form. */
  endToken(token: string): EndedLink | "invalid" | undefined {
    const [secret, endsAtMs] = [this.signerOf(token), endOf(token)];
    if (secret === undefined) {
      return endsAtMs === 0 ? undefined : "invalid";
    }
    this.endedTokens.add(secret, endsAtMs);
    return { endsAtMs, leftMs: endsAtMs - Date.now() };
  }

  /** Stops Node's timer for late requests, which would keep a stopped server in memory. */
  close(): void {
    this.http.close();
  }

  private onRequest(incoming: IncomingMessage, response: ServerResponse): void {
    const connection = this.connections.get(incoming.socket);
    if (connection === undefined) {
      sendStatus(response, NOT_FOUND);
      return;
    }
    connection.begin(response);
    const { method = "", url = "" } = incoming;
    const [, host] = ABSOLUTE_TARGET.exec(url) ?? [];
    const headers = host === undefined ? incoming.headers : { ...incoming.headers, host };
    const reading = { connection, response, bytesMax: this.bodyBytesMax };
    this.serve({ method, url, headers, connection, response, readBody: (done) => readBody(incoming, reading, done) });
  }

  private serve(incoming: Exchange): void {
    const { connection, headers, response } = incoming;
    const [path, query] = targetOf(incoming);
    const closed = this.closureOf(path, headers, connection.caller);
    if (closed !== undefined) {
      sendText(response, closed.status, `${closed.text}\n`);
      return;
    }
    const page = this.pages.get(path) ?? this.files?.pageAt(path);
    const strange = this.site.refusalOf(headers, connection.caller, page !== undefined && !PROBE.test(path));
    const { starting } = this.services;
    if (starting !== undefined && page === undefined) {
      sendStarting(incoming, starting);
      return;
    }
    if (strange !== undefined) {
      sendFailure(response, failure(GRPC_STATUS.PERMISSION_DENIED, strange));
      return;
    }
    if (headers.origin !== undefined) {
      allowPage(response, headers.origin);
    }
    const method = page?.like ?? this.routes.get(path);
    if (method === undefined) {
      const unserved = unservedCall(path);
      unserved === undefined ? sendStatus(response, NOT_FOUND) : sendFailure(response, noMethod(unserved, this.services));
    } else if (incoming.method === "OPTIONS") {
      sendPreflight(response);
    } else if (!(page === undefined ? ["POST"] : ["GET", "HEAD"]).includes(incoming.method)) {
      sendStatus(response, METHOD_NOT_ALLOWED);
    } else {
      const caller = this.callerOf(connection, headers, response);
      // Pages are for probes and operators, and so for guests.
      const barred = this.services.bar?.(pathOf(method), page === undefined ? caller : { ...caller, isGuest: false });
      const queueBytesMax = this.limits.streamQueueBytesMax;
      incoming.readBody((body) => {
        const request = { connection, caller, headers, metadata: metadataOf(headers), query, response };
        if (barred !== undefined) {
          if (barred.endsConnection === true) {
            connection.drain();
          }
          sendFailure(response, { status: barred.status, text: barred.message, trailers: barred.trailers ?? [] });
        } else if (page !== undefined) {
          page.show(request);
        } else {
          const { server, services, bodyBytesMax, maxTxnOps } = this;
          callByJson(method, body, request, { server, services, bodyBytesMax, queueBytesMax, maxTxnOps });
        }
      });
    }
  }

  /** Why the operator's settings close `path` at the address that `caller` came to. */
  private closureOf(path: string, headers: IncomingHttpHeaders, caller: Caller): { status: number; text: string } | undefined {
    const needsGateway = !this.pages.has(path) && this.services.starting === undefined;
    if (caller.lackOfGateway !== undefined && (caller.only === "grpc" || needsGateway)) {
      return { status: NOT_FOUND, text: caller.lackOfGateway };
    }
    return this.site.refusesHost(headers, caller)
      ? { status: MISDIRECTED, text: "Without TLS this server answers only at a name in allowed_hosts (--host-whitelist)." }
      : undefined;
  }

  /** Answers as Node does, unless a request runs: its client would take the refusal of a later one for the answer. */
  private onUnreadable({ code }: NodeJS.ErrnoException, socket: Socket): void {
    if (socket.writable && this.connections.get(socket)?.busy !== true) {
      const status = UNREADABLE_STATUS.get(code) ?? BAD_REQUEST;
      socket.write(`HTTP/1.1 ${status} ${STATUS_CODES[status]}\r\nConnection: close\r\n\r\n`);
    }
    socket.destroy();
  }

  private onUpgrade(incoming: IncomingMessage, head: Buffer): void {
    const { headers, socket } = incoming;
    const connection = this.connections.get(socket);
    if (connection === undefined || !connection.isQuiet) {
      socket.destroy(); // no client pipelines an upgrade after other requests
    } else if (this.closureOf(targetOf(incoming)[0], headers, connection.caller) !== undefined) {
      // It is refused as a plain request.
      socket.unshift(Buffer.concat([withoutUpgrade(incoming), head]));
      this.http.emit("connection", socket);
    } else {
      const method = this.routes.get(targetOf(incoming)[0]);
      const handler = method && this.services.streaming.get(pathOf(method));
      const withToken = { ...withoutProgramsOrigin(headers), authorization: authorizationOf(headers) };
      const caller = this.callerOf(connection, withToken, socket);
      const refused = this.site.refusalOf(withToken, caller);
      const barred = method && this.services.bar?.(pathOf(method), caller);
      if (refused !== undefined) {
        refuseUpgrade(incoming, failure(GRPC_STATUS.PERMISSION_DENIED, `${refused} A program should send no Origin.`));
      } else if (barred !== undefined) {
        refuseUpgrade(incoming, failure(barred.status, barred.message));
      } else if (method === undefined || handler === undefined) {
        refuseUpgrade(
          incoming,
          failure(GRPC_STATUS.NOT_FOUND, "Only watches and keep-alives take a WebSocket. Send other requests by POST."),
        );
      } else {
        const lack = lackOfWebSockets();
        if (lack !== undefined) {
          refuseUpgrade(incoming, failure(GRPC_STATUS.UNAVAILABLE, lack));
          return;
        }
        const options = { server: this.server, caller, metadata: metadataOf(withToken), queueBytesMax: this.limits.streamQueueBytesMax };
        const isWaiting = (): boolean => method !== Watch.method.watch || this.server.watches.has(caller);
        const counts = this.services.counts?.of(pathOf(method));
        this.webSockets.begin(incoming, head, { method, handler, connection, isWaiting, options: { ...options, counts } });
      }
    }
  }

  /** `call` emits `close` at its end. */
  private callerOf(connection: Carrier, headers: IncomingHttpHeaders, call: EventEmitter): Caller {
    const { origin, authorization = "" } = headers;
    const [, token = ""] = BEARER.exec(authorization) ?? [];
    const secret = token === "" ? undefined : this.secretOf(token);
    if (secret !== undefined) {
      this.tokenCalls.add(token, connection, call);
    }
    // Only browsers send sec-fetch-site. It identifies them even when they omit Origin from a form's request.
    const isBrowser = origin !== undefined || headers["sec-fetch-site"] !== undefined;
    // A trusted website is a client like any other, but must not act by the certificate that its visitor's browser shows.
    const isPage = isBrowser && !(this.site.trusts(origin) && connection.caller.proof === null);
    if (secret === undefined) {
      return isPage ? { ...connection.caller, isPage } : connection.caller; // the watchers of one caller object share a limit
    }
    const isLoggedOut = (): boolean => this.isLoggedOut(secret, endOf(token));
    return {
      ...connection.caller,
      isPage,
      // A call may wait until this server has caught up, and only then does the server know of a logout that it missed.
      get token() {
        return isLoggedOut() ? undefined : secret.fingerprint;
      },
    };
  }

  private secretOf(token: string): Secret | undefined {
    const secret = this.signerOf(token);
    return secret !== undefined && this.isLoggedOut(secret, endOf(token)) ? undefined : secret;
  }

  private isLoggedOut(secret: Secret, endsAtMs: number): boolean {
    return this.endedTokens.has(secret, endsAtMs) || this.server.store?.leases.get(logoutLeaseOf(endsAtMs)) !== undefined;
  }

  private signerOf(token: string): Secret | undefined {
    const { identity } = this.server;
    const clusterId = identity === null ? "" : formatClusterId(identity.clusterId);
    return secretBehind(token, { secrets: this.secrets(), clusterId }, Date.now());
  }
}

/** The path and the query of a request. Clients of etcd 3.3 have /v3beta for /v3, and an endpoint may end in a slash. */
function targetOf({ url = "" }: Pick<IncomingMessage, "url">): readonly [path: string, query: string] {
  const [path = "", query = ""] = url.replace(ABSOLUTE_TARGET, "").split("?", 2);
  return [path.replace(/^\/*/, "/").replace(/^\/v3beta\//, "/v3/"), query];
}

/** Answers as to any request, and closes the connection. */
function refuseUpgrade(incoming: IncomingMessage, why: Failure): void {
  const response = new ServerResponse(incoming);
  response.assignSocket(incoming.socket);
  response.shouldKeepAlive = false;
  response.once("finish", () => incoming.socket.destroySoon());
  sendFailure(response, why);
}
