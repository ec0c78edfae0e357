/**
 * A server for tests of clients that misbehaves in every way that HTTP/2 has, in an order drawn from a seed, and notes which writes it
 * applied. It must never lie: what it refuses, or leaves out by a goodbye, it does not apply.
 */

import { createServer, type Socket } from "node:net";
import { create, fromBinary, toBinary } from "@bufbuild/protobuf";
import { PutRequestSchema } from "../../api/gen/etcd/rpc_pb.ts";
import { RegisterSessionResponseSchema } from "../../api/gen/keyvaluestore_pb.ts";
import { messagePrefix } from "../../base/message-prefix.ts";
import { nextChance, nextInt, type Prng } from "../../base/prng.ts";
import { ERROR, FRAME, PREFACE } from "../../grpc/http2/frames.ts";
import type { HeaderFields } from "../../grpc/http2/hpack-decoder.ts";
import { Session, type SessionRole } from "../../grpc/http2/session.ts";
import { SocketLink } from "../../grpc/http2/socket-link.ts";
import { metadataFromFields } from "../../grpc/terms/metadata.ts";
import { GRPC_STATUS } from "../../grpc/terms/status.ts";
import type { FakeSessions } from "./fake-server.ts";
import { numberOf, type WriteNumber } from "./write-number.ts";

/** No server applies a write later than this after it has taken it. */
export const LATE_MS = 60;
/** How many requests are not simply answered. */
const MISDEED_SHARE = 0.1;
const HEADER_LIST_BYTES_MAX = 16_384;
const RESETS = [ERROR.NO_ERROR, ERROR.CANCEL, ERROR.INTERNAL_ERROR, ERROR.ENHANCE_YOUR_CALM];
const BEGIN = [":status", "200", "content-type", "application/grpc"];

/** The servers of one store: how often each key was written, and what is drawn next. */
export type UnrulyWorld = { readonly prng: Prng; readonly sessions: FakeSessions; readonly applied: Map<string, number> };

type Put = WriteNumber & { readonly key: string };

function readPut(fields: HeaderFields, body: Buffer): Put {
  return { ...numberOf(metadataFromFields(fields)), key: Buffer.from(fromBinary(PutRequestSchema, body.subarray(5)).key).toString() };
}

/** One connection of a client. */
class UnrulyConnection implements SessionRole {
  readonly session: Session;
  private readonly world: UnrulyWorld;
  private readonly socket: Socket;
  private readonly heads = new Map<number, HeaderFields>();
  private readonly bodies = new Map<number, Buffer>();
  private last = 0;
  /** The last stream that a goodbye did not leave out. */
  private lastTaken = Number.POSITIVE_INFINITY;

  constructor(world: UnrulyWorld, socket: Socket, link: SocketLink) {
    this.world = world;
    this.socket = socket;
    this.session = new Session(this, link, HEADER_LIST_BYTES_MAX);
    this.session.start([]);
  }

  onHeaders(stream: number, fields: HeaderFields | undefined): void {
    this.last = stream;
    this.heads.set(stream, fields ?? []);
  }

  onData(stream: number, data: Buffer, _flowBytes: number, endStream: boolean): void {
    const body = Buffer.concat([this.bodies.get(stream) ?? Buffer.alloc(0), data]);
    this.bodies.set(stream, body);
    const fields = this.heads.get(stream);
    if (!endStream || fields === undefined || stream > this.lastTaken) {
      return;
    }
    if (fields[fields.indexOf(":path") + 1]?.endsWith("/RegisterSession")) {
      const session = create(RegisterSessionResponseSchema, { session: this.world.sessions.register(), outstandingMax: 1000 });
      this.answer(stream, GRPC_STATUS.OK, "", toBinary(RegisterSessionResponseSchema, session));
    } else if (nextChance(this.world.prng, MISDEED_SHARE)) {
      this.misbehave(stream, readPut(fields, body));
    } else {
      this.apply(readPut(fields, body));
      this.answer(stream, GRPC_STATUS.OK);
    }
  }

  onReset(stream: number): void {
    this.heads.delete(stream);
  }

  takeAhead(): number {
    return 0;
  }
  onStreamCredit(): void {}
  sendQueues(): readonly [] {
    return [];
  }
  onSettings(): void {}
  onPingAnswer(): void {}
  onGoaway(): void {}
  onOver(): void {}

  isIdle(stream: number): boolean {
    return stream > this.last;
  }

  private misbehave(stream: number, put: Put): void {
    const { prng } = this.world;
    const { writer } = this.session;
    const misdeeds = [
      () => writer.reset(stream, ERROR.REFUSED_STREAM),
      () => this.socket.destroy(),
      () => this.answer(stream, GRPC_STATUS.UNAVAILABLE, "no quorum. Nothing was written."),
      () => this.answer(stream, GRPC_STATUS.INVALID_ARGUMENT, "refused"),
      () => this.leaveOut(stream),
      () => setTimeout(() => this.apply(put), nextInt(prng, 0, LATE_MS)),
      () => {
        setTimeout(() => this.apply(put), LATE_MS);
        this.socket.destroy();
      },
      ...[
        () => this.socket.destroy(),
        () => writer.reset(stream, RESETS[nextInt(prng, 0, RESETS.length)] ?? ERROR.CANCEL),
        () => this.answer(stream, GRPC_STATUS.UNAVAILABLE, "no quorum"),
        () => {
          writer.headers(stream, BEGIN, false);
          writer.reset(stream, ERROR.REFUSED_STREAM);
        },
        () => {
          writer.goaway(ERROR.NO_ERROR, "", this.last);
          this.lastTaken = Math.min(this.lastTaken, this.last);
          this.answer(stream, GRPC_STATUS.OK);
        },
        () => {
          this.answer(stream, GRPC_STATUS.OK);
          writer.reset(stream, ERROR.NO_ERROR);
        },
      ].map((end) => () => {
        this.apply(put);
        end();
      }),
    ];
    misdeeds[nextInt(prng, 0, misdeeds.length)]?.();
  }

  /** Says goodbye to a call and all behind it; where one of those was taken already, that would be a lie. */
  private leaveOut(stream: number): void {
    if (stream === this.last) {
      this.lastTaken = stream - 2;
      this.session.writer.goaway(ERROR.NO_ERROR, "", Math.max(0, stream - 2));
    } else {
      this.session.writer.reset(stream, ERROR.REFUSED_STREAM);
    }
  }

  private answer(stream: number, status: number, text = "", message: Uint8Array = new Uint8Array(0)): void {
    const { writer } = this.session;
    writer.headers(stream, BEGIN, false);
    if (status === GRPC_STATUS.OK) {
      writer.frame(FRAME.DATA, 0, stream, Buffer.concat([messagePrefix(message.length), message]));
    }
    writer.headers(stream, ["grpc-status", String(status), "grpc-message", text], true);
  }

  /** Applies a write unless it is a repetition, or its number was given up. */
  private apply(put: Put): void {
    const { sessions, applied } = this.world;
    try {
      if (sessions.admit(put, "")) {
        applied.set(put.key, (applied.get(put.key) ?? 0) + 1);
      }
    } catch {
      // the number was given up
    }
  }
}

/** Starts a server on a free port; `cut` ends all its connections, and it. */
export async function startUnrulyServer(world: UnrulyWorld): Promise<{ readonly endpoint: string; readonly cut: () => void }> {
  const sockets = new Set<Socket>();
  const server = createServer((socket) => {
    sockets.add(socket.on("close", () => sockets.delete(socket)));
    socket
      .on("error", () => undefined)
      .once("data", (chunk: Buffer) => {
        const link = new SocketLink(socket);
        const connection = new UnrulyConnection(world, socket, link);
        link.attach({ session: connection.session, onTimer: () => undefined });
        link.onData(chunk.subarray(PREFACE.length));
      });
  });
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  const address = server.address();
  const cut = (): void => {
    server.close();
    for (const socket of sockets) {
      socket.destroy();
    }
  };
  return { endpoint: `127.0.0.1:${typeof address === "object" && address !== null ? address.port : 0}`, cut };
}
