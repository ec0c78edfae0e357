/** One call on a connection of its own, by gRPC or JSON, whose answer is read at a set pace and then judged. */
import type { IncomingHttpHeaders } from "node:http2";
import type { Readable } from "node:stream";
import { type DescMethod, fromJson, type JsonObject, toBinary } from "@bufbuild/protobuf";
import { splitAddress } from "../../../src/base/address.ts";
import { messageOf } from "../../../src/base/errors.ts";
import { openSocket } from "../../../src/grpc/tls/client.ts";
import { secretOf } from "../../../src/grpc/tls/secret.ts";
import { grpcMessage } from "../byte-stream.ts";
import { openHttp } from "../http-ask.ts";
import { openCall, openSession } from "../http2-call.ts";
import { SECRET } from "../processes.ts";
import { pause } from "../wait.ts";
import type { Tally } from "./tallies.ts";

const PREFIX_BYTES = 5;
const NEWLINE = 0x0a;
/** The server may send this much ahead of a reader by gRPC. */
const WINDOW_BYTES = 256 * 1024;

/** With `jsonPath` the call goes to the JSON gateway, by HTTP/1.1. A call that `isAdmin` proves the cluster's secret. */
export type ReaderCall = {
  readonly method: DescMethod;
  readonly request: JsonObject;
  readonly jsonPath?: string;
  readonly isAdmin?: boolean;
};

/** A reader without `bytesPerSecond` reads at full speed. */
export type ReadingOptions = { readonly tally: Tally; readonly bytesPerSecond?: number };

/** `ended`: the server ended the answer early, in the way that the manual promises. `wrong`: anything else but the whole answer. */
export type ReadOutcome = { readonly kind: "whole" | "ended" | "wrong"; readonly text: string };

const WHOLE: ReadOutcome = { kind: "whole", text: "whole" };

type OpenAnswer = {
  readonly body: Readable;
  /** Returns the messages that `chunk` completes. An empty chunk stands for the end of the body. */
  split(chunk: Buffer): Iterable<Buffer>;
  /** How the call failed, if it did. `broken` is the error of the body. */
  failure(broken: string | undefined): ReadOutcome | undefined;
  close(): void;
};

function grpcSplitter(): OpenAnswer["split"] {
  let chunks: Buffer[] = [];
  let bytes = 0;
  let wantedBytes = PREFIX_BYTES;
  return function* (chunk) {
    chunks.push(chunk);
    bytes += chunk.length;
    if (bytes < wantedBytes) {
      return;
    }
    let rest = Buffer.concat(chunks);
    const nextBytes = (): number => PREFIX_BYTES + (rest.length < PREFIX_BYTES ? 0 : rest.readUInt32BE(1));
    for (wantedBytes = nextBytes(); rest.length >= wantedBytes; wantedBytes = nextBytes()) {
      yield rest.subarray(PREFIX_BYTES, wantedBytes);
      rest = rest.subarray(wantedBytes);
    }
    chunks = [rest];
    bytes = rest.length;
  };
}

function lineSplitter(): OpenAnswer["split"] {
  let chunks: Buffer[] = [];
  return function* (chunk) {
    let rest = chunk.length === 0 ? Buffer.of(NEWLINE) : chunk;
    for (let end = rest.indexOf(NEWLINE); end >= 0; end = rest.indexOf(NEWLINE)) {
      const line = Buffer.concat([...chunks, rest.subarray(0, end)]);
      chunks = [];
      rest = rest.subarray(end + 1);
      if (line.length > 0) {
        yield line;
      }
    }
    chunks.push(rest);
  };
}

async function openGrpc(address: string, { method, request, isAdmin = false }: ReaderCall): Promise<OpenAnswer> {
  const { host, port } = splitAddress(address);
  const secrets = [secretOf(Buffer.from(SECRET, "hex"))];
  const session = await openSession(address, isAdmin ? openSocket(host, port, { kind: "secret", secrets }) : undefined);
  session.settings({ initialWindowSize: WINDOW_BYTES });
  const body = openCall(session, `/${method.parent.typeName}/${method.name}`);
  const told: IncomingHttpHeaders = {};
  for (const event of ["response", "trailers"]) {
    body.on(event, (headers) => Object.assign(told, headers));
  }
  // An answer that is cut off inside a message ends with its connection.
  let goodbye = "";
  session.on("goaway", (_code, _lastStream, text) => {
    goodbye = String(text ?? "");
  });
  body.write(grpcMessage(toBinary(method.input, fromJson(method.input, request))));
  if (method.methodKind !== "bidi_streaming") {
    body.end();
  }
  const failure = (broken: string | undefined): ReadOutcome | undefined => {
    const status = told["grpc-status"];
    const reason = decodeURIComponent(String(told["grpc-message"] ?? ""));
    if (status === "0") {
      return undefined;
    }
    if (status === undefined && goodbye !== "") {
      return { kind: "ended", text: `GOAWAY: ${goodbye}` };
    }
    if (reason === "") {
      return { kind: "wrong", text: `ended without a reason (${broken ?? `status ${status}`})` };
    }
    return { kind: "ended", text: `status ${status}: ${reason}` };
  };
  return { body, split: grpcSplitter(), failure, close: () => session.destroy() };
}

async function openJson(address: string, path: string, request: JsonObject): Promise<OpenAnswer> {
  const body = await openHttp(address, path, JSON.stringify(request), { headers: { connection: "close" } });
  const failure = (broken: string | undefined): ReadOutcome | undefined => {
    if (body.statusCode !== 200) {
      return { kind: "wrong", text: `refused with HTTP status ${body.statusCode}` };
    }
    // An answer in JSON that has begun has no place for a reason.
    return broken === undefined ? undefined : { kind: "ended", text: "the connection was closed" };
  };
  return { body, split: lineSplitter(), failure, close: () => body.destroy() };
}

export class PacedReader {
  /** Never rejects. */
  readonly outcome: Promise<ReadOutcome>;
  isOver = false;
  private readonly answer: OpenAnswer;
  private readonly tally: Tally;
  /** A watch does not end by itself, so its reader stops once it has all that it expects. */
  private readonly isEndless: boolean;
  private bytesPerSecond: number;
  private hasBegun = false;

  private constructor(answer: OpenAnswer, call: ReaderCall, { tally, bytesPerSecond }: ReadingOptions, onBegun: () => void) {
    this.answer = answer;
    this.tally = tally;
    this.isEndless = call.method.methodKind === "bidi_streaming";
    this.bytesPerSecond = bytesPerSecond ?? Number.POSITIVE_INFINITY;
    this.outcome = this.read(onBegun).finally(() => {
      this.isOver = true;
      this.close();
      onBegun();
    });
  }

  /** Resolves once the answer has begun or failed. From then on the server keeps whatever the answer needs. */
  static async open(address: string, call: ReaderCall, options: ReadingOptions): Promise<PacedReader> {
    const answer = await (call.jsonPath === undefined ? openGrpc(address, call) : openJson(address, call.jsonPath, call.request));
    return new Promise((resolve) => {
      const reader: PacedReader = new PacedReader(answer, call, options, () => resolve(reader));
    });
  }

  /** Reads the rest at full speed. */
  finish(): Promise<ReadOutcome> {
    this.bytesPerSecond = Number.POSITIVE_INFINITY;
    return this.outcome;
  }

  close(): void {
    this.answer.close();
  }

  private async read(onBegun: () => void): Promise<ReadOutcome> {
    let broken: string | undefined;
    const chunks: AsyncIterator<Buffer> = this.answer.body[Symbol.asyncIterator]();
    for (let isLast = false; !isLast;) {
      const next = await chunks.next().catch((error: unknown) => messageOf(error));
      if (typeof next === "string") {
        broken = next;
        break;
      }
      isLast = next.done === true;
      const chunk = next.done === true ? Buffer.alloc(0) : next.value;
      const outcome = this.take(chunk);
      if (outcome !== undefined) {
        return outcome;
      }
      this.hasBegun ||= chunk.length > 0;
      onBegun();
      if (Number.isFinite(this.bytesPerSecond)) {
        await pause((1000 * chunk.length) / this.bytesPerSecond);
      }
    }
    return this.judge(broken);
  }

  /** Returns an outcome if `chunk` settles it. */
  private take(chunk: Buffer): ReadOutcome | undefined {
    try {
      for (const message of this.answer.split(chunk)) {
        const reason = this.tally.take(message);
        if (reason !== undefined) {
          return { kind: "ended", text: reason };
        }
        if (this.isEndless && this.tally.lack() === undefined) {
          return WHOLE;
        }
      }
      return undefined;
    } catch (error) {
      return { kind: "wrong", text: `a malformed message: ${messageOf(error)}` };
    }
  }

  private judge(broken: string | undefined): ReadOutcome {
    const failure = this.answer.failure(broken);
    if (failure !== undefined) {
      return this.hasBegun ? failure : { kind: "wrong", text: `no answer, ${failure.text}` };
    }
    const lack = this.tally.lack();
    return lack === undefined ? WHOLE : { kind: "wrong", text: `no error, but ${lack}` };
  }
}
