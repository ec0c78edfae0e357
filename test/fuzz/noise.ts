/**
 * Input from strangers: gRPC calls, HTTP/2 frames, TLS, HTTP/1 and plain noise, whole or damaged. All of it comes from the seed, but for
 * the random numbers inside TLS.
 */
import { Duplex } from "node:stream";
import { connect } from "node:tls";
import { nextChance, nextInt, nextU32, type Prng } from "../../src/base/prng.js";
import { damaged, randomBytes } from "../../src/base/testing/mutation.js";
import { field, frame, grpcHeaders, grpcMessage, opening } from "../support/byte-stream.js";
import { pathOf, randomMethod, randomRequest } from "./requests.js";
import { type Speech, speechOf } from "./speech.js";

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
    const method = randomMethod(prng);
    names.push(method.name);
    frames.push(...callFrames(prng, stream, { path: pathOf(method), message: randomRequest(prng, method.input, session) }));
    if (nextChance(prng, 0.05)) {
      frames.push(randomFrame(prng));
    }
  }
  const bytes = opening(...frames);
  return nextChance(prng, 0.4)
    ? speechOf(prng, `calls, damaged: ${names.join(" ")}`, damaged(prng, bytes, DAMAGES_MAX))
    : speechOf(prng, `calls: ${names.join(" ")}`, bytes);
}

type Call = { readonly path: string; readonly message: Uint8Array };

function callFrames(prng: Prng, stream: number, { path, message }: Call): Buffer[] {
  const [name, value] = EXTRA_FIELDS[nextInt(prng, 0, EXTRA_FIELDS.length)] ?? ["x", ""];
  const block = Buffer.concat([grpcHeaders(path), ...(nextChance(prng, 0.3) ? [field(name, value)] : [])]);
  const body = grpcMessage(message);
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
