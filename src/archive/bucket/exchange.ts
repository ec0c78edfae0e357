/**
 * Carries the requests of AWS's library, through a proxy if the settings name one. The library's own transport knows no proxy, and hands
 * on an answer before it is whole.
 */

import { type ClientRequest, request as http, type IncomingHttpHeaders, type IncomingMessage } from "node:http";
import { request as https, type RequestOptions } from "node:https";
import { isIP, type Socket } from "node:net";
import { Readable } from "node:stream";
import { checkServerIdentity } from "node:tls";
import { checkSize } from "../../base/limited-input.ts";
import { gatherWithin } from "../../terminal/input/stream.ts";
import type { AwsSettings } from "./aws-settings.ts";
import { OBJECT_BYTES_MAX } from "./bucket.ts";
import { buildQueryString, type HttpRequest, HttpsProxyAgent } from "./libraries.ts";
import { hostOf, proxyFor } from "./proxy.ts";

export type Answer = { readonly status: number; readonly headers: IncomingHttpHeaders; readonly body: Buffer };
type Route = Pick<AwsSettings, "authorities" | "proxies">;

/** A request fails when no byte has moved for this long. */
const IDLE_MS = 30_000;

/** The `requestHandler` for a client of the library. `onAnswer` gets each answer before the library reads it. */
export function transportOf(route: Route, signal: AbortSignal | undefined, onAnswer?: (answer: Answer) => void) {
  return {
    async handle(request: HttpRequest) {
      const answer = await exchange(request, route, signal);
      onAnswer?.(answer);
      return { response: { statusCode: answer.status, headers: answer.headers, body: Readable.from(answer.body) } };
    },
  };
}

async function exchange(wanted: HttpRequest, route: Route, signal: AbortSignal | undefined): Promise<Answer> {
  const ended = new AbortController();
  const request = open(wanted, route, signal, ended.signal);
  let unanswered: NodeJS.Timeout | undefined;
  try {
    return await new Promise((resolve, reject) => {
      const read = async (response: IncomingMessage): Promise<Answer> => ({
        status: response.statusCode ?? 0,
        headers: response.headers,
        // A proxy that wants a login may close without reading the request, and that reset cuts its own page off.
        body: response.statusCode === 407 ? Buffer.alloc(0) : await bodyOf(response, wanted),
      });
      // While it waits for a tunnel, a request has no socket, and notices neither its timeout nor its signal.
      unanswered = setTimeout(() => reject("ETIMEDOUT"), IDLE_MS);
      signal?.addEventListener("abort", () => reject(signal.reason), { signal: ended.signal });
      request.on("socket", () => clearTimeout(unanswered));
      request.on("response", (response) => read(response).then(resolve, reject));
      request.on("timeout", () => reject("ETIMEDOUT"));
      request.on("error", reject);
      request.end(wanted.body);
    });
  } finally {
    clearTimeout(unanswered);
    request.destroy(); // ends what is still under way; a finished request has given its connection back
    ended.abort();
  }
}

async function bodyOf(response: IncomingMessage, { method }: HttpRequest): Promise<Buffer> {
  checkSize(method === "HEAD" ? 0 : Number(response.headers["content-length"] ?? 0), OBJECT_BYTES_MAX);
  return await gatherWithin(response, OBJECT_BYTES_MAX);
}

function open(wanted: HttpRequest, route: Route, signal: AbortSignal | undefined, ended: AbortSignal): ClientRequest {
  const { method, protocol, hostname, port, path, query, headers } = wanted;
  const url = new URL(`${protocol}//${hostname}:${port ?? ""}${path}`);
  url.search = buildQueryString(query);
  const options: RequestOptions = { method, headers, timeout: IDLE_MS, signal, ca: route.authorities };
  const proxy = proxyFor(url, route.proxies);
  if (proxy === undefined) {
    return (url.protocol === "http:" ? http : https)(url, options);
  }
  if (url.protocol === "http:") {
    const to = new URL(proxy.origin);
    return (to.protocol === "http:" ? http : https)(to, {
      ...options,
      path: url.href,
      headers: { ...headers, host: url.host, ...proxy.headers },
      servername: isIP(hostOf(to)) === 0 ? to.hostname : "", // else it is taken from the header
    });
  }
  const agent = new HttpsProxyAgent(proxy.origin, { headers: proxy.headers, ca: route.authorities, signal: ended });
  const connect = agent.connect.bind(agent);
  agent.connect = async (request, target) => asUnused(await connect(request, target));
  // In a tunnel to an IP address, Node would compare the certificate with the proxy's name.
  return https(url, { ...options, agent, checkServerIdentity: (_, certificate) => checkServerIdentity(hostOf(url), certificate) });
}

/**
 * Node drops a socket that has unread bytes when a request gets it, since they could be a forged answer on a reused one. A new tunnel
 * has such bytes if the server answers the TLS handshake quickly, and no option turns the check off.
 */
function asUnused(socket: Socket): Socket {
  Object.assign(Reflect.get(socket, "_handle") ?? {}, { hasPendingRead: () => false });
  return socket;
}
