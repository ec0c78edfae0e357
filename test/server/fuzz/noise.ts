/**
 * Input from strangers: gRPC calls, also in gzip, JSON and pages by HTTP/2, frames, TLS, HTTP/1 and plain noise, whole or damaged. All of
 * it comes from the seed, but for the random numbers inside TLS.
 */
import { Duplex } from "node:stream";
import { connect } from "node:tls";
import { gzipSync } from "node:zlib";
import { nextChance, nextInt, nextU32, type Prng } from "../../../src/base/prng.ts";
import { damaged, randomBytes } from "../../../src/base/testing/mutation.ts";
import { compressedMessage } from "../../../src/grpc/testing/wire.ts";
import { field, frame, grpcHeaders, grpcMessage, httpHeaders, opening } from "../../support/byte-stream.ts";
import { pathOf, randomMethod, randomRequest } from "./requests.ts";
import { type Speech, speechOf } from "./speech.ts";

const END_STREAM = 1;
const END_HEADERS = 4;
const CALLS_MAX = 12;
const DAMAGES_MAX = 6;
const EXTRA_FIELDS = [
  ["grpc-timeout", "1m"],
  ["grpc-timeout", "99999999H"],
  ["grpc-timeout", "-1S"],
  ["grpc-encoding", "gzip"],
  ["x-key-bin", "AAEC"],
  ["x-key-bin", "%"],
  ["content-length", "5"],
  ["connection", "close"],
  ["synod-asked-by", "127.0.0.1:1"],
  ["content-encoding", "gzip"],
  ["expect", "100-continue"],
  ["origin", "null"],
  ["authorization", "Bearer 1.x"],
  ["__proto__", "x"],
] as const;
const HTTP_2 = [
  ["GET", "/", ""],
  ["HEAD", "/metrics", ""],
  ["GET", "/readyz?verbose&%", ""],
  ["OPTIONS", "*", ""],
  ["CONNECT", "/v3/watch", ""],
  ["POST", "/v3/kv/put", '{"key":"ZnV6eg==","value":"AA=="}'],
  ["POST", "/v3/kv/range", '{"key":"AA==","range_end":"AA==","limit":200}'],
  ["POST", "/v3/watch", '{"create_request":{"key":"ZnV6eg==","start_revision":1}}'],
  ["POST", "/v3/lease/keepalive", '{"ID":1}{"ID":2}'],
] as const;
const HTTP_1 = [
  "GET / HTTP/1.1",
  "POST /keyvaluestore.KeyValueStore/PutPair HTTP/1.1",
  "GET /metrics HTTP/1.0",
  "PRI * HTTP/2.0",
  "OPTIONS *",
];

/** `session`: one that the server knows. */
export function drawSpeech(prng: Prng, session: Uint8Array): Speech {
  const draw = nextInt(prng, 0, 20);
  if (draw < 13) {
    return drawCalls(prng, session);
  }
  if (draw < 16) {
    const frames = Array.from({ length: nextInt(prng, 1, 30) }, () => randomFrame(prng));
    return speechOf(prng, `${frames.length} random frames`, opening(...frames));
  }
  if (draw < 18) {
    return speechOf(prng, "TLS, damaged", damaged(prng, clientHello, DAMAGES_MAX));
  }
  if (draw < 19) {
    const line = HTTP_1[nextInt(prng, 0, HTTP_1.length)] ?? "";
    const request = Buffer.from(`${line}\r\nhost: stranger\r\ncontent-length: 3\r\n\r\nabc`);
    return speechOf(prng, `HTTP/1: ${line}`, nextChance(prng, 0.5) ? request : damaged(prng, request, DAMAGES_MAX));
  }
  return speechOf(prng, "noise", randomBytes(prng, 2000));
}

function drawCalls(prng: Prng, session: Uint8Array): Speech {
  const names: string[] = [];
  const frames: Buffer[] = [];
  for (let call = nextInt(prng, 1, CALLS_MAX + 1), stream = 1; call > 0; call--, stream += 2) {
    const request = nextChance(prng, 0.2) ? httpRequest(prng) : grpcRequest(prng, session);
    names.push(request.what);
    frames.push(...callFrames(prng, stream, request));
    if (nextChance(prng, 0.05)) {
      frames.push(randomFrame(prng));
    }
  }
  const bytes = opening(...frames);
  return nextChance(prng, 0.4)
    ? speechOf(prng, `calls, damaged: ${names.join(" ")}`, damaged(prng, bytes, DAMAGES_MAX))
    : speechOf(prng, `calls: ${names.join(" ")}`, bytes);
}

type Call = { readonly what: string; readonly headers: Buffer; readonly body: Uint8Array };

function httpRequest(prng: Prng): Call {
  const [method, path, body] = HTTP_2[nextInt(prng, 0, HTTP_2.length)] ?? HTTP_2[0];
  return { what: path, headers: httpHeaders(method, path), body: Buffer.from(body) };
}

function grpcRequest(prng: Prng, session: Uint8Array): Call {
  const method = randomMethod(prng);
  const [headers, message] = [grpcHeaders(pathOf(method)), randomRequest(prng, method.input, session)];
  return nextChance(prng, 0.2)
    ? {
        what: `${method.name}.gz`,
        headers: Buffer.concat([headers, field("grpc-encoding", "gzip")]),
        body: compressedMessage(gzipSync(message)),
      }
    : { what: method.name, headers, body: grpcMessage(message) };
}

function callFrames(prng: Prng, stream: number, { headers, body }: Call): Buffer[] {
  const [name, value] = EXTRA_FIELDS[nextInt(prng, 0, EXTRA_FIELDS.length)] ?? ["x", ""];
  const block = Buffer.concat([headers, ...(nextChance(prng, 0.3) ? [field(name, value)] : [])]);
  const cut = nextInt(prng, 0, body.length + 1);
  const data = nextChance(prng, 0.7) ? [body] : [body.subarray(0, cut), body.subarray(cut)];
  const isWhole = nextChance(prng, 0.9);
  return [
    frame("HEADERS", { flags: END_HEADERS, stream, payload: block }),
    ...data.map((payload, i) => frame("DATA", { flags: isWhole && i === data.length - 1 ? END_STREAM : 0, stream, payload })),
    ...(nextChance(prng, 0.05) ? [frame("RST_STREAM", { stream, payload: Buffer.from([0, 0, 0, 8]) })] : []),
  ];
}

function randomFrame(prng: Prng): Buffer {
  const payload = randomBytes(prng, 40);
  const lie = nextChance(prng, 0.05) ? { length: nextInt(prng, 0, 2 ** 24) } : {};
  const stream = nextChance(prng, 0.1) ? nextU32(prng) : nextInt(prng, 0, 30);
  return frame(`${nextInt(prng, 0, 12)}`, { flags: nextInt(prng, 0, 256), stream, payload, ...lie });
}

/** How a real client begins TLS. */
const clientHello = await new Promise<Buffer>((resolve) => {
  const wire = new Duplex({
    read: () => undefined,
    write: (chunk: Buffer, _encoding, done) => {
      resolve(chunk);
      done();
    },
  });
  connect({ socket: wire, ALPNProtocols: ["h2"] }).on("error", () => undefined);
});
