/**
 * A member that lies: it takes the place of a server that was killed, with its disk's identity and the secret, hears what the others tell it,
 * and says anything in the form of the protocol. Data may be harmed by it, so it gets a cluster of its own.
 */
import { create, toBinary } from "@bufbuild/protobuf";
import { PeerFrameSchema } from "../../../src/api/gen/keyvaluestore_pb.ts";
import { splitAddress } from "../../../src/base/address.ts";
import { concatBytes } from "../../../src/base/bytes.ts";
import { chainHash } from "../../../src/base/hash64.ts";
import { nextChance, nextInt, type Prng } from "../../../src/base/prng.ts";
import { damaged, randomBytes } from "../../../src/base/testing/mutation.ts";
import { readDirectory } from "../../../src/core/storage/directory/read-directory.ts";
import { connect } from "../../../src/grpc/client.ts";
import { GrpcServer } from "../../../src/grpc/server.ts";
import type { ServerStream } from "../../../src/grpc/terms/service.ts";
import { secretOf } from "../../../src/grpc/tls/secret.ts";
import { TlsServer } from "../../../src/grpc/tls/server.ts";
import { EXCHANGE_PATH } from "../../../src/main/adapters/grpc-peer-transport.ts";
import { NodeFileSystem } from "../../../src/main/adapters/node-file-system.ts";
import { decodePeerFrame, encodePeerFrame, PieceJoiner } from "../../../src/main/adapters/peer-frame.ts";
import { decodeEnvelope, type Envelope, MESSAGE_KIND } from "../../../src/paxos/codec/message-codec.ts";
import { ballot } from "../../../src/paxos/terms/ballot.ts";
import { type Batch, commandsBatch } from "../../../src/paxos/terms/batch.ts";
import { address, slotAfter } from "../../../src/paxos/terms/ids.ts";
import { type Header, type InformPart, type Message, PEER_VERSION } from "../../../src/paxos/terms/message.ts";
import { type Durable, durableDecided, highestHeld } from "../../../src/paxos/terms/record.ts";
import { randomMessage } from "../../../src/paxos/testing/random-message.ts";
import { SECRET } from "../../support/processes.ts";
import type { ServerProcess } from "../../support/server-process.ts";
import { within } from "../../support/wait.ts";

const KINDS = Object.keys(MESSAGE_KIND) as Message["kind"][];
const SECRETS = [secretOf(Buffer.from(SECRET, "hex"))];
const HEARD_MAX = 500;
const MESSAGES_MAX = 40;
const HANDSHAKE_MS = 5000;

/** The kinds of reply to each kind of message. */
const ANSWERS: Partial<Record<Message["kind"], Message["kind"]>> = {
  ping: "pong",
  prepare: "promise",
  propose: "accepted",
  catchUp: "catchUpReply",
  snapshotOffer: "snapshotRequest",
  snapshotRequest: "snapshotChunk",
  forward: "forwardReply",
  readIndex: "readIndexReply",
  supportedRead: "readIndexReply",
  change: "changeReply",
};
/** Questions are open for a short time: the newest are answered. */
const NEWEST = 20;

type Frame = readonly [what: string, bytes: Uint8Array];

export class Liar {
  /** Messages that others told it. */
  heardCount = 0;
  private readonly place: ServerProcess;
  private readonly self: Durable;
  private readonly ear: GrpcServer;
  private readonly heard: Envelope[] = [];
  private inform: InformPart | null = null;
  private round: number;

  private constructor(place: ServerProcess, self: Durable) {
    this.place = place;
    this.self = self;
    this.round = self.promised.round;
    const tlsServer = new TlsServer({ secrets: SECRETS, handshakeMsMax: HANDSHAKE_MS });
    this.ear = new GrpcServer({
      unary: new Map(),
      streaming: new Map([[EXCHANGE_PATH, (stream) => this.serve(stream)]]),
      tls: () => tlsServer,
    });
  }

  /** Kills the server and takes its place. */
  static async inPlaceOf(place: ServerProcess): Promise<Liar> {
    await place.kill();
    const { durable, release } = await readDirectory(new NodeFileSystem(), place.dataDir);
    await release();
    const liar = new Liar(place, durable);
    const { host, port } = splitAddress(place.paxosAddress);
    await liar.ear.listen(host, port);
    return liar;
  }

  /** How many servers have sent the messages that it keeps. */
  get serversHeard(): number {
    return new Set(this.heard.map(({ header }) => header.from)).size;
  }

  /** The frames for one stream: a Hello that is believed, and then lies. */
  draw(prng: Prng): readonly Frame[] {
    const frames: Frame[] = [this.say(this.hello())];
    for (let left = nextInt(prng, 1, MESSAGES_MAX); left > 0; left--) {
      frames.push(...this.drawLie(prng));
    }
    return frames;
  }

  /** Says it to the server at `to`, and waits until that has ended the stream or read all of it. */
  async tell(to: string, frames: readonly Frame[]): Promise<void> {
    const over = new Promise<void>((resolve, reject) => {
      const nothing = (): void => {};
      const channel = connect(
        { ...splitAddress(to), security: { kind: "secret", secrets: SECRETS } },
        { onConnected: nothing, onRefused: () => reject(new Error(`nobody listens at ${to}`)), onClosed: () => resolve() },
      );
      const onEnd = (): void => {
        channel.close();
        resolve();
      };
      const stream = channel.open(EXCHANGE_PATH, { onMessage: nothing, onEnd });
      for (const [, bytes] of frames) {
        stream.send(bytes);
      }
      stream.halfClose();
    });
    await within(`${to} to end the stream of a liar`, over);
  }

  close(): void {
    this.ear.close();
  }

  /** Joins pieces, and sends a receipt too many for each that is asked for. */
  private serve(stream: ServerStream): void {
    const joiner = new PieceJoiner();
    stream.onMessage((bytes) => {
      const frame = joiner.take(bytes);
      if (frame?.length === 0) {
        stream.send(frame);
        stream.send(frame);
      } else if (frame !== null) {
        this.hear(frame);
      }
    });
  }

  private hear(frame: Uint8Array): void {
    const envelope = decodeEnvelope(decodePeerFrame(frame.slice()));
    this.heardCount++;
    this.heard.push(envelope);
    if (this.heard.length > HEARD_MAX) {
      this.heard.shift();
    }
    const { message } = envelope;
    const inform = message.kind === "ping" ? (message.coordinator?.inform ?? null) : "inform" in message ? message.inform : null;
    if (inform !== null) {
      this.inform = inform;
      this.round = Math.max(this.round, inform.ballot.round);
    }
  }

  private drawLie(prng: Prng): readonly Frame[] {
    const told = this.heard[nextInt(prng, 0, Math.max(1, this.heard.length))];
    const kind = KINDS[nextInt(prng, 0, KINDS.length)] ?? "ping";
    const { message } = told ?? { message: randomMessage(prng, kind) };
    switch (nextInt(prng, 0, 6)) {
      case 0:
        return [this.say(message)];
      case 1:
        return [this.say(randomMessage(prng, kind))];
      case 2:
        return [[`${message.kind}, damaged`, framed(damaged(prng, decodePeerFrame(this.say(message)[1]), 2))]];
      case 3:
        return told === undefined ? [] : [[`${message.kind}, replayed`, joined(told.header, message)]];
      case 4:
        return this.answer(prng);
      default:
        return this.usurp(prng, message.kind === "propose" ? message.batch : commandsBatch(randomBytes(prng, 40)));
    }
  }

  /** Answers a question as it was asked, and with nothing true in it. */
  private answer(prng: Prng): readonly Frame[] {
    const questions = this.heard.slice(-NEWEST).filter(({ message }) => ANSWERS[message.kind] !== undefined);
    const question = questions[nextInt(prng, 0, Math.max(1, questions.length))]?.message;
    const kind = question && ANSWERS[question.kind];
    if (question === undefined || kind === undefined) {
      return [];
    }
    const asked = new Map<string, unknown>(Object.entries(question));
    const fields = Object.entries(randomMessage(prng, kind)).map(([name, value]) => [
      name,
      name === "kind" ? value : (asked.get(name) ?? value),
    ]);
    return [this.say(Object.fromEntries(fields) as Message)];
  }

  /** Acts as the coordinator: proposes a damaged batch, and says that it is decided. */
  private usurp(prng: Prng, { payload }: Batch): readonly Frame[] {
    if (this.inform === null) {
      return [];
    }
    const { decided, chain } = this.inform;
    const own = ballot(this.round + nextInt(prng, 0, 3), this.self.replica);
    const batch = commandsBatch(nextChance(prng, 0.5) ? damaged(prng, payload, 2) : randomBytes(prng, 40));
    const slot = slotAfter(decided);
    return [
      this.say({ kind: "prepare", ballot: own, from: slot, handoverOf: null }),
      this.say({ kind: "propose", ballot: own, slot, batch, inform: { ballot: own, decided, chain } }),
      this.say({ kind: "inform", inform: { ballot: own, decided: slot, chain: chainHash(chain, batch.digest) } }),
    ];
  }

  private hello(): Message {
    const { self, place } = this;
    return {
      kind: "hello",
      peerVersion: PEER_VERSION,
      diskId: self.diskId,
      boot: self.boot + 1,
      beginning: { start: 1, startBefore: self.start, held: highestHeld(self), promised: self.promised },
      address: address(place.paxosAddress),
      label: { name: "", clientAddress: place.clientAddress },
      list: [],
      decided: durableDecided(self),
      highestRound: self.promised.round,
    };
  }

  private say(message: Message): Frame {
    const { clusterId, lineage, replica } = this.self;
    return [message.kind, joined({ clusterId, lineage, from: replica, epoch: 1 }, message)];
  }
}

function joined(header: Header, message: Message): Uint8Array {
  return concatBytes(encodePeerFrame(header, message));
}

function framed(payload: Uint8Array): Uint8Array {
  return toBinary(PeerFrameSchema, create(PeerFrameSchema, { payload }));
}
