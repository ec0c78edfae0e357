/** The streams between servers as calls of MultiPaxos.Exchange over gRPC. */
import { isIP } from "node:net";
import { splitAddress } from "../../base/address.ts";
import { EMPTY_BYTES, MalformedBytes } from "../../base/bytes.ts";
import type { Build } from "../../base/levels.ts";
import type { Call, PeerLinks } from "../../core/links/peer-links.ts";
import type { Clock } from "../../core/ports/clock.ts";
import type { Dial, OutboundStream, PeerFrame, PeerTransport, StreamEnd, StreamEvents } from "../../core/ports/peer-transport.ts";
import type { CallStatus, Channel, ChannelEvents, ClientStream, ConnectOptions } from "../../grpc/channel.ts";
import { connect, TOO_SLOW, UNREACHED } from "../../grpc/client.ts";
import { type Metadata, metadataGet } from "../../grpc/terms/metadata.ts";
import type { ServerStream, StreamHandler } from "../../grpc/terms/service.ts";
import { GRPC_STATUS } from "../../grpc/terms/status.ts";
import type { Security } from "../../grpc/tls/client.ts";
import { isRefusedProof, REFUSED } from "../../grpc/tls/reasons.ts";
import { buildHeaders, buildInHeaders } from "./build-headers.ts";
import type { LookUp } from "./name-lookup.ts";
import { decodePeerFrame, encodePeerFrame, PieceJoiner, piecesOf } from "./peer-frame.ts";

export const EXCHANGE_PATH = "/keyvaluestore.MultiPaxos/Exchange";
/** The largest frame between servers: a batch or a snapshot chunk of 4 MiB, and what is around it. Larger batches go in pieces. */
export const PEER_MESSAGE_BYTES_MAX = 8 * 1024 * 1024;
/** If a stream ends as if its connection were lost, the connection has this long to close too. */
export const STRAY_END_MS = 100;

/** How long a start waits for a member that may be too old. */
export const PROBE_MS = 3000;

/** Headers of a stream. Servers that do not know them ignore them. */
const TO = "synod-to";
const RUN = "synod-run";
const TOKEN = "synod-cluster-token";

/** The headers that name a server's cluster token. */
export function tokenHeaders(token: string | undefined): Metadata {
  return token === undefined ? [] : [[TOKEN, token]];
}

export function tokenInHeaders(metadata: Metadata): string | undefined {
  return metadataGet(metadata, TOKEN)?.toString();
}

export function runInHeaders(metadata: Metadata): string | undefined {
  return metadataGet(metadata, RUN)?.toString();
}

export type GrpcPeerTransportOptions = {
  readonly connect: (options: ConnectOptions, events: ChannelEvents) => Channel;
  readonly lookUp: LookUp;
  /** Read for each stream. */
  readonly build: () => Build;
  /** How this server and its peers prove who they are; read for each connection. */
  readonly security: (refusals: number) => Security | undefined;
  readonly clock: Clock;
  /** Further headers; read for each stream. */
  readonly headers?: () => Metadata;
  /** Gets the headers with which a peer answers a stream. */
  readonly onAnswer?: (peer: string, headers: Metadata) => void;
};

export function grpcPeerTransport(options: GrpcPeerTransportOptions): PeerTransport {
  return {
    encode: encodePeerFrame,
    lookUp(peer, done) {
      const { host } = splitAddress(peer);
      if (isIP(host) === 0) {
        options.lookUp(host).then((found) => done(found.map(({ address }) => address)), done);
      } else {
        done([host]);
      }
    },
    open: (dial, events) => new ExchangeCall(options, dial, events),
  };
}

/**
 * Whether the server at `peer` runs a release that does not know LEVEL_SERVING. It gets a stream without a message, which changes nothing
 * there. Every later release answers that with its run. False if nothing answers.
 */
export function isBelowServingLevel(peer: string, security: Security | undefined): Promise<boolean> {
  const nothing = (): void => {};
  const channel = connect({ ...splitAddress(peer), security }, { onConnected: nothing, onRefused: nothing, onClosed: nothing });
  return new Promise((resolve) => {
    let hasRun = false;
    const onHeaders = (headers: Metadata): void => {
      hasRun = metadataGet(headers, RUN) !== undefined;
    };
    const onEnd = ({ status }: CallStatus): void => {
      channel.abort();
      resolve(status === GRPC_STATUS.OK && !hasRun);
    };
    channel.open(EXCHANGE_PATH, { onHeaders, onEnd }, { timeoutMs: PROBE_MS }).halfClose();
  });
}

export type ExchangeOptions = {
  readonly screen?: (stream: ServerStream) => Call["objection"];
  /** Further headers of each answer. */
  readonly answerHeaders?: () => Metadata;
};

/** Serves the streams of peers. An empty frame asks for a receipt. */
export function exchangeHandler(links: Pick<PeerLinks, "accept">, { screen, answerHeaders }: ExchangeOptions = {}): StreamHandler {
  return (stream) => {
    const inbound = links.accept({
      from: stream.caller.address,
      build: buildInHeaders(stream.metadata),
      to: metadataGet(stream.metadata, TO)?.toString(),
      run: runInHeaders(stream.metadata),
      token: tokenInHeaders(stream.metadata),
      objection: screen?.(stream),
      answer: (run) => stream.sendHeaders([[RUN, run], ...(answerHeaders?.() ?? [])]),
      end: ({ kind, reason }) => stream.end(kind === "misdirected" ? GRPC_STATUS.NOT_FOUND : GRPC_STATUS.FAILED_PRECONDITION, reason),
    });
    const joiner = new PieceJoiner();
    const receive = (bytes: Uint8Array): void => {
      const frame = inbound.isNamed ? joiner.take(bytes) : bytes;
      if (frame !== bytes) {
        inbound.onPiece();
      }
      if (frame !== null) {
        inbound.receive(decodePeerFrame(frame), frame.length);
      }
    };
    stream.onMessage((bytes) => {
      try {
        if (bytes.length > 0 || !inbound.isNamed) {
          receive(bytes);
        } else if (!stream.send(EMPTY_BYTES)) {
          stream.end(GRPC_STATUS.UNAVAILABLE, "no room for a receipt"); // the peer would wait for it for ever
        }
      } catch (error) {
        if (!(error instanceof MalformedBytes)) {
          throw error;
        }
        inbound.refuse(error.message);
      }
    });
    stream.onHalfClose(() => stream.end());
  };
}

class ExchangeCall implements OutboundStream {
  private readonly options: GrpcPeerTransportOptions;
  private readonly channel: Channel;
  /** Null once the stream has ended. */
  private events: StreamEvents | null;
  private call: ClientStream | null = null;
  /** The call begins with the end of the TLS handshake, a round trip before the peer's SETTINGS. */
  private phase: "dialled" | "secured" | "connected" = "dialled";

  constructor(options: GrpcPeerTransportOptions, { peer, run, ips, timeoutMs, refusals }: Dial, events: StreamEvents) {
    this.options = options;
    this.events = events;
    const settings = {
      ...splitAddress(peer),
      addresses: ips.map((address) => ({ address, family: isIP(address) })),
      security: options.security(refusals),
      connectTimeoutMs: timeoutMs,
      messageBytesMax: PEER_MESSAGE_BYTES_MAX,
      streamQueueBytesMax: Number.POSITIVE_INFINITY, // the link keeps the limit: a piece must not be dropped
    };
    const reach = (phase: "secured" | "connected"): void => {
      const isFirst = this.phase === "dialled";
      this.phase = phase;
      if (isFirst) {
        this.begin(peer, [...buildHeaders(options.build()), ...(options.headers?.() ?? []), [TO, peer], [RUN, run]]);
      }
    };
    this.channel = options.connect(settings, {
      onSecured: () => reach("secured"),
      onConnected: () => reach("connected"),
      onRefused: () => this.report({ kind: "refused" }),
      onClosed: (reason, code) => this.report(endOfConnection(reason, code, this.phase === "secured")),
    });
  }

  get isOpen(): boolean {
    return this.call !== null;
  }

  get queuedBytes(): number {
    return this.call?.queuedBytes ?? 0;
  }

  send([head, payload]: PeerFrame): void {
    this.call?.send(head, payload);
  }

  sendPiece(frame: PeerFrame, from: number, end: number): void {
    for (const piece of piecesOf(frame, from, end)) {
      this.send(piece);
    }
  }

  askReceipt(): void {
    this.call?.send(EMPTY_BYTES);
  }

  close(): void {
    this.call?.halfClose();
    this.forget();
    this.channel.close();
  }

  abort(): void {
    this.forget();
    this.channel.abort();
  }

  private begin(peer: string, metadata: Metadata): void {
    const events = {
      onHeaders: (headers: Metadata) => {
        this.options.onAnswer?.(peer, headers);
        const run = runInHeaders(headers);
        if (run !== undefined) {
          this.events?.onAnswer(run);
        }
      },
      onMessage: () => this.events?.onReceipt(), // all else comes on the peer's own stream
      onEnd: (end: CallStatus) => this.onCallEnd(end),
    };
    this.call = this.channel.open(EXCHANGE_PATH, events, { metadata });
    this.events?.onOpen();
  }

  private onCallEnd({ status, statusMessage: reason }: CallStatus): void {
    this.call = null;
    if (status !== GRPC_STATUS.UNAVAILABLE) {
      this.closeAndReport({ kind: status === GRPC_STATUS.NOT_FOUND ? "misdirected" : "turned-away", reason });
    } else if (this.events !== null) {
      // Either the connection was lost, which the channel will report, or just the stream ended.
      this.options.clock.after(STRAY_END_MS, () => this.closeAndReport({ kind: "reset" }), "background");
    }
  }

  private closeAndReport(end: StreamEnd): void {
    if (this.events !== null) {
      this.channel.close();
      this.report(end);
    }
  }

  private report(end: StreamEnd): void {
    const { events } = this;
    this.forget();
    events?.onEnd(end);
  }

  private forget(): void {
    this.events = null;
    this.call = null;
  }
}

/** `isUnanswered`: the handshake was done, and no SETTINGS came. As `lost`, it would be dialled again without a pause, for ever. */
function endOfConnection(reason: string, code: string | undefined, isUnanswered: boolean): StreamEnd {
  if (code === REFUSED.noTls) {
    return { kind: "turned-away", reason: "its address answers, but not by TLS; a proxy there must pass TCP through" };
  }
  if (isRefusedProof(code)) {
    return { kind: "turned-away", reason };
  }
  return { kind: code === TOO_SLOW ? "slow" : code === UNREACHED ? "unreached" : isUnanswered ? "reset" : "lost" };
}
