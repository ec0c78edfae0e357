/**
 * An outsider that knows the cluster's secret: a server of another cluster, an older program, or a copy. It overhears one server and
 * repeats its messages late, some damaged. It must invent nothing that only a member could say (docs/reference/access.md).
 */
import { MalformedBytes } from "../../src/base/bytes.ts";
import { LEVEL_MIN } from "../../src/base/levels.ts";
import { nextChance, nextInt, type Prng } from "../../src/base/prng.ts";
import type { InboundStream } from "../../src/core/links/peer-links.ts";
import { decodeEnvelope, type Envelope, encodeEnvelope } from "../../src/paxos/codec/message-codec.ts";
import { clusterId, diskId, UNASSIGNED } from "../../src/paxos/terms/ids.ts";
import type { Hello, Message } from "../../src/paxos/terms/message.ts";
import type { Engine } from "../engine/engine.ts";
import type { Tally } from "../engine/tally.ts";
import type { Disguise } from "../scenario/faults.ts";
import type { Receiver } from "./connection.ts";

/** How late it repeats what it heard, at most. */
const LATE_MICROS_MAX = 500_000;
const DAMAGE_CHANCE = 0.3;
/** Messages that work across clusters: with these, the secret alone is enough to join or to take a disk out of service. */
const CROSSES: ReadonlySet<Message["kind"]> = new Set(["genesis", "genesisAck", "join", "joinReply", "reminder"]);

/** The intruder's disguise and its victim. */
export type IntruderOptions = {
  readonly engine: Engine;
  readonly prng: Prng;
  readonly tally: Tally;
  readonly disguise: Disguise;
  /** The chance that it repeats a message. */
  readonly chance: number;
  /** The process that it speaks to, if there is one now. */
  readonly victim: () => Receiver | null;
};

/** Attacks the receiver of one link. */
export class Intruder {
  private readonly options: IntruderOptions;
  /** The Hello that it copies. */
  private hello: (Envelope & { readonly message: Hello }) | null = null;
  /** Its stream, and the process that took it. */
  private open: { readonly victim: Receiver; readonly stream: InboundStream } | null = null;

  constructor(options: IntruderOptions) {
    this.options = options;
  }

  /** Hears what one server says to the victim. */
  overhear(bytes: Uint8Array): void {
    const { engine, prng, chance } = this.options;
    const { header, message } = decodeEnvelope(bytes);
    if (message.kind === "hello") {
      this.hello = header.from === UNASSIGNED ? null : { header, message };
    } else if (this.hello !== null && !CROSSES.has(message.kind) && nextChance(prng, chance)) {
      engine.after(nextInt(prng, 0, LATE_MICROS_MAX), () => this.repeat({ header, message }));
    }
  }

  private repeat(heard: Envelope): void {
    const { hello } = this;
    const victim = this.options.victim();
    if (victim === null || hello === null) {
      return;
    }
    victim.host.enter(() => {
      if (this.open?.victim !== victim) {
        const end = (): void => {
          this.open = null;
        };
        this.open = { victim, stream: victim.accept({ from: "intruder:0", answer: () => {}, end }) };
        this.say(this.disguised(hello));
      }
      this.say(this.disguised(heard));
    });
  }

  /** Delivers bytes as the victim's transport would: malformed ones end the stream. */
  private say(bytes: Uint8Array): void {
    const { tally, disguise } = this.options;
    const stream = this.open?.stream;
    if (stream === undefined) {
      return;
    }
    try {
      stream.receive(bytes, bytes.length);
      tally.add(`intruder ${this.open === null ? "turned away" : "heard"}: ${disguise}`);
    } catch (error) {
      if (!(error instanceof MalformedBytes)) {
        throw error;
      }
      tally.add(`intruder cut off: ${disguise}`);
      stream.refuse(error.message);
    }
  }

  private disguised({ header, message }: Envelope): Uint8Array {
    switch (this.options.disguise) {
      case "copy":
        return encodeEnvelope(header, message);
      case "older program":
        return encodeEnvelope(header, message.kind === "hello" ? { ...message, peerVersion: LEVEL_MIN - 1 } : message);
      case "other cluster": {
        const forged = { ...header, clusterId: clusterId(BigInt.asUintN(64, ~header.clusterId)) };
        return message.kind === "hello"
          ? encodeEnvelope(forged, { ...message, diskId: diskId([...message.diskId].reverse().join("")) })
          : this.damaged(encodeEnvelope(forged, message));
      }
    }
  }

  /** Sometimes flips a bit, but never in the kind, which could turn it into one that works across clusters. */
  private damaged(bytes: Uint8Array): Uint8Array {
    const { prng } = this.options;
    if (nextChance(prng, DAMAGE_CHANCE)) {
      const at = nextInt(prng, 1, bytes.length);
      bytes[at] = (bytes[at] ?? 0) ^ (1 << nextInt(prng, 0, 8));
    }
    return bytes;
  }
}
