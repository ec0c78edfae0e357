/**
 * A process of readers, each on a connection of its own, which take large answers as fast as they can and drop them. It gets one
 * `Reading`, and reports. It must never count an answer that failed or is too short.
 */
import { type ClientHttp2Session, connect, type IncomingHttpHeaders } from "node:http2";
import { grpcMessage } from "../common/load/protobuf.ts";

export type Reading = {
  readonly address: string;
  readonly path: string;
  /** In base64. */
  readonly request: string;
  readonly answerBytesMin: number;
  readonly readers: number;
  /** Each reader asks once, and again until this time is over or it has failed. */
  readonly ms: number;
};

export type Read = { readonly bytes: number; readonly seconds: number; readonly failures: readonly string[] };

/** Go's client grows its windows to this size. */
const WINDOW_BYTES = 16 * 2 ** 20;

function ask(session: ClientHttp2Session, { path, request, answerBytesMin }: Reading): Promise<number> {
  return new Promise((resolve, reject) => {
    let bytes = 0;
    let end: IncomingHttpHeaders = {};
    session
      .request({ ":method": "POST", ":path": path, "content-type": "application/grpc", te: "trailers" })
      .on("response", (headers) => (end = headers))
      .on("trailers", (trailers) => (end = trailers))
      .on("data", (chunk: Buffer) => (bytes += chunk.length))
      .on("error", reject)
      .on("close", () => {
        const isWhole = end["grpc-status"] === "0" && bytes >= answerBytesMin;
        return isWhole ? resolve(bytes) : reject(new Error(String(end["grpc-message"] || "the answer broke off")));
      })
      .end(grpcMessage(Buffer.from(request, "base64")));
  });
}

process.once("message", async (reading: Reading) => {
  const from = performance.now();
  const failures: string[] = [];
  let bytes = 0;
  const read = async (): Promise<void> => {
    const session = connect(`http://${reading.address}`, { settings: { initialWindowSize: WINDOW_BYTES } });
    session.on("connect", () => session.setLocalWindowSize(WINDOW_BYTES)).on("error", () => {}); // its call fails too
    do {
      const answered = await ask(session, reading);
      bytes += answered;
    } while (performance.now() - from < reading.ms);
  };
  await Promise.all(Array.from({ length: reading.readers }, () => read().catch((error: Error) => failures.push(error.message))));
  process.send?.({ bytes, seconds: (performance.now() - from) / 1000, failures } satisfies Read);
});
