/** The gateway on a real port, with handlers that a test answers, and bytes said to it as they are. */

import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { type IncomingHttpHeaders, request } from "node:http";
import { type ClientHttp2Session, connect } from "node:http2";
import type { Socket } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { TestContext } from "node:test";
import { connect as connectTls } from "node:tls";
import { TestCluster } from "../../../../sim/testing/test-cluster.ts";
import { StatusResponseSchema } from "../../../api/gen/admin_pb.ts";
import { type Admission, barAt } from "../../../api/rpc/access.ts";
import { encode } from "../../../api/rpc/messages.ts";
import { declaredCalls } from "../../../api/testing/table.ts";
import { GrpcServer } from "../../../grpc/server.ts";
import type { GrpcLimits } from "../../../grpc/terms/limits.ts";
import type { Responder, ServerStream } from "../../../grpc/terms/service.ts";
import { SECRET_BYTES, type Secret, secretOf } from "../../../grpc/tls/secret.ts";
import { TlsServer } from "../../../grpc/tls/server.ts";
import { formatClusterId } from "../../../paxos/terms/ids.ts";
import { NodeClock } from "../../adapters/node-clock.ts";
import { Gateway } from "../gateway.ts";
import { pagesOf } from "../pages.ts";

const testdata = join(import.meta.dirname, "../../../grpc/testdata");
/** The folder that `serve` shows as the web page. A test may put files there. */
export const WEB_FOLDER = mkdtempSync(join(tmpdir(), "synod-web-"));
process.once("exit", () => rmSync(WEB_FOLDER, { recursive: true, force: true }));

/** The secret of the cluster that `serve` is of. */
export const SECRET = secretOf(Buffer.alloc(SECRET_BYTES, 7));

const pem = (name: string): string => readFileSync(join(testdata, name), "utf8");

const STATUS = encode(StatusResponseSchema, { version: "1.2.3", decidedSlot: 2n ** 60n, configuration: { epoch: 1n, settled: false } });

type Call = { readonly responder: Responder; readonly stream: number };
export type Serving = {
  readonly port: number;
  readonly server: GrpcServer;
  readonly calls: Call[];
  readonly watches: ServerStream[];
  readonly clusterId: string;
};

/** A server on a real port whose Put, Txn and Watch wait for the test, and whose Range answers at once. */
export async function serve(t: TestContext, admission: Admission = "anybody", limits: Partial<GrpcLimits> = {}): Promise<Serving> {
  const calls: Call[] = [];
  const watches: ServerStream[] = [];
  const wait = (_message: Uint8Array, responder: Responder, stream: number): void => void calls.push({ responder, stream });
  const { client: rpcs } = await declaredCalls();
  const services = {
    rpcs,
    limits,
    unary: new Map([
      ["/etcdserverpb.KV/Put", wait],
      ["/etcdserverpb.KV/Txn", wait],
      ["/etcdserverpb.KV/Range", (_message: Uint8Array, responder: Responder, stream: number) => responder.reply(stream, new Uint8Array())],
      ["/synod.Admin/Status", (_message: Uint8Array, responder: Responder, stream: number) => responder.reply(stream, STATUS)],
    ]),
    streaming: new Map([["/etcdserverpb.Watch/Watch", (stream: ServerStream) => void watches.push(stream)]]),
    bar: barAt(admission, rpcs),
  };
  const members = await TestCluster.started(1); // at 127.0.0.1:8000
  const secrets = (): readonly Secret[] => [SECRET];
  const config = {
    clientListen: [{ host: "127.0.0.1", port: 8000 }],
    plainListen: [{ host: "127.0.0.1", port: 2379 }],
    allowedHosts: ["synod.example.org", "proxy.example.org:8443"],
    allowedOrigins: ["https://app.example.org"],
  };
  const gateway = new Gateway({
    services,
    server: Object.create(members.server(0), { clock: { value: new NodeClock() } }), // long answers need a clock that runs
    config,
    secrets,
    pages: pagesOf(members.server(0), {}),
    webFolder: WEB_FOLDER,
  });
  const tlsServer = new TlsServer({
    secrets: [],
    certificate: { cert: pem("server.pem"), key: pem("server-key.pem") },
    handshakeMsMax: 10_000,
  });
  const server = new GrpcServer({ ...services, http: gateway, onOtherProtocol: gateway.take, tls: () => tlsServer });
  t.after(() => server.close());
  const { port } = await server.listen("127.0.0.1", 0);
  return { port, server, calls, watches, clusterId: formatClusterId(members.server(0).replicaStatus().clusterId) };
}

export function post(path: string, headers = "", body = "{}"): string {
  return `POST ${path} HTTP/1.1\r\nhost: 127.0.0.1:8000\r\n${headers}content-length: ${body.length}\r\n\r\n${body}`;
}

/** Sends `bytes` and returns what comes until `end` matches it or the connection is closed. */
export async function say(socket: Socket, bytes: string, end = /\r\n\r\n./s): Promise<string> {
  let text = "";
  socket.on("error", () => {});
  socket.write(bytes);
  for await (const chunk of socket.iterator({ destroyOnReturn: false })) {
    text += chunk;
    if (end.test(text)) {
      break;
    }
  }
  return text;
}

export type Asked = { readonly method?: string; readonly headers?: Readonly<Record<string, string>>; readonly body?: string | Uint8Array };
export type Answer = { readonly status: number; readonly headers: IncomingHttpHeaders; readonly text: string };

/** One request on a connection of its own, as a program sends it. */
export function ask(port: number, path: string, { method = "POST", headers = {}, body = "" }: Asked = {}): Promise<Answer> {
  return new Promise((resolve, reject) => {
    const host = "127.0.0.1:8000";
    const length = { "content-length": Buffer.byteLength(body) };
    const sent = request(
      { port, host: "127.0.0.1", path, method, headers: { host, ...length, ...headers }, agent: false },
      async (answer) => {
        const text = Buffer.concat(await answer.toArray()).toString();
        resolve({ status: answer.statusCode ?? 0, headers: answer.headers, text });
      },
    );
    sent.on("error", reject).end(body);
  });
}

/** A connection by TLS that offers both versions of HTTP, as browsers, curl and proxies do. */
export async function connectHttp2(t: TestContext, port: number, ALPNProtocols = ["http/1.1", "h2"]): Promise<ClientHttp2Session> {
  const createConnection = (): Socket => connectTls({ port, host: "127.0.0.1", rejectUnauthorized: false, ALPNProtocols });
  const session = connect("https://127.0.0.1:8000", { createConnection, maxSessionMemory: 1000 });
  t.after(() => session.destroy());
  await once(session, "connect");
  return session.on("error", () => {});
}

/** As `ask`, by HTTP/2. */
export async function askHttp2(
  session: ClientHttp2Session,
  path: string,
  { method = "POST", headers = {}, body }: Asked = {},
): Promise<Answer> {
  const { host = "127.0.0.1:8000", ...others } = headers;
  const stream = session.request({ ":method": method, ":path": path, ":authority": host, ...others }).end(body);
  const [answer] = await once(stream, "response");
  return { status: answer[":status"], headers: answer, text: Buffer.concat(await stream.toArray()).toString() };
}
