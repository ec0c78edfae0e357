/** Requests by HTTP/1.1 as small clients of etcd's JSON gateway make them. */
import { type Agent, type IncomingHttpHeaders, type IncomingMessage, request } from "node:http";
import { request as requestByTls } from "node:https";

export type HttpAnswer = { readonly status: number; readonly headers: IncomingHttpHeaders; readonly text: string };
export type HttpAsk = {
  readonly method?: string;
  readonly headers?: Readonly<Record<string, string>>;
  readonly agent?: Agent;
  /** The authority of the server's certificate, in PEM form: the request goes by TLS. */
  readonly ca?: string;
  /** A certificate and its key in PEM form, for a server that asks for one. */
  readonly own?: { readonly cert: string; readonly key: string };
};

const JSON_TYPE = { "content-type": "application/json" };

/** Sends `body`, JSON text, and returns the answer as soon as its headers have come. */
export function openHttp(address: string, path: string, body: string, { method = "POST", headers, agent, ca, own }: HttpAsk = {}) {
  return new Promise<IncomingMessage>((resolve, reject) => {
    const length = { "content-length": Buffer.byteLength(body) }; // a GET with a body has none by itself
    const options = { method, headers: { ...JSON_TYPE, ...length, ...headers }, ...(agent === undefined ? {} : { agent }) };
    const sent =
      ca === undefined
        ? request(`http://${address}${path}`, options, resolve)
        : requestByTls(`https://${address}${path}`, { ...options, ca, ...own }, resolve);
    sent.on("error", reject).end(body);
  });
}

/** The whole answer. */
export async function askHttp(address: string, path: string, body = "{}", options: HttpAsk = {}): Promise<HttpAnswer> {
  const answer = await openHttp(address, path, body, options);
  const chunks: Buffer[] = [];
  for await (const chunk of answer) {
    chunks.push(chunk as Buffer);
  }
  return { status: answer.statusCode ?? 0, headers: answer.headers, text: Buffer.concat(chunks).toString() };
}
