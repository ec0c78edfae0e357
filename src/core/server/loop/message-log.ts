/**
 * The log level `trace`: one line for each message of the phases and of recovery. A server at another level has no MessageLog.
 * It must never log a value, and never throw: the messages that it is given have not passed the replica's checks yet.
 */
import type { ReplicaState } from "../../../paxos/replica.ts";
import { BALLOT_ZERO, formatBallot } from "../../../paxos/terms/ballot.ts";
import type { Batch } from "../../../paxos/terms/batch.ts";
import type { Address, Micros } from "../../../paxos/terms/ids.ts";
import type { Message, Ping } from "../../../paxos/terms/message.ts";
import { micros, NEVER } from "../../../paxos/terms/state.ts";
import { describeAddresses, describeMessage, type Naming } from "../../../paxos/views/describe.ts";
import type { Clock } from "../../ports/clock.ts";
import type { PeerNetwork } from "../../ports/peer-network.ts";
import type { Logger, MessageLine } from "../terms/logger.ts";
import { describeCommands, isUpkeep } from "./describe-commands.ts";
import type { Verdict } from "./fail-rate.ts";

/** A coordinator's heartbeat that says nothing new is logged this often. */
export const HEARTBEAT_EVERY_MICROS = 30_000_000;
/** The Pongs to this many of a server's logged Pings are logged too. */
const PINGS_KEPT = 16;
/** A Promise or a CatchUpReply can list a thousand slots. */
const DESCRIPTION_CHARS_MAX = 300;

const REQUESTS: ReadonlySet<Message["kind"]> = new Set(["ping", "prepare", "propose", "inform", "forward", "handover", "catchUp"]);
const ANSWERS: ReadonlySet<Message["kind"]> = new Set(["pong", "promise", "accepted", "nack", "catchUpReply", "snapshotOffer"]);
const NAMING: Naming = { address: String, replica: String, payload: describeCommands };

export type MessageLogOptions = {
  readonly log: Logger;
  readonly onMessageLine?: ((line: MessageLine) => void) | undefined;
  readonly clock: Pick<Clock, "nowMicros">;
  readonly replica: Pick<ReplicaState, "options" | "reads">;
};

type Described = { readonly message: Message; readonly text: string; readonly peers: readonly Address[] };

/** What the log has already shown of one server's requests. */
type Shown = {
  /** The ballot and the heard servers of its last ordinary Ping, and of its last pre-vote. A follower's Pings count as all alike. */
  readonly views: { ordinary: string; preVote: string };
  pingAt: Micros;
  seqs: readonly number[];
  /** The slot of its last Inform. */
  informed: number;
  /** When an Inform that came alone last named a new slot. */
  newsAt: Micros;
};

export class MessageLog {
  private readonly options: MessageLogOptions;
  private readonly shown = new Map<Address, Shown>();

  constructor(options: MessageLogOptions) {
    this.options = options;
  }

  private get self(): Address {
    return this.options.replica.options.address;
  }

  /** Wraps `network` so that what it sends is logged. */
  over(network: Pick<PeerNetwork, "send">): Pick<PeerNetwork, "send"> {
    return {
      send: (to, header, message) => {
        const text = this.describe(message, ANSWERS.has(message.kind) ? (to[0] ?? this.self) : this.self);
        if (text !== null) {
          const word = (what: string): string => `sends ${what} to ${describeAddresses(to, NAMING)}`;
          this.write(ANSWERS.has(message.kind) ? "acceptor" : "paxos", word, { message, text, peers: to });
        }
        network.send(to, header, message);
      },
    };
  }

  /** `message` has arrived, and `fail_rate` has judged it. */
  received(from: Address, message: Message, verdict: Verdict): void {
    if (verdict !== "deliver") {
      const word = (what: string): string => `fail_rate ${verdict === "ignore" ? "ignores" : "refuses"} ${what} from ${from}`;
      this.write("fail-rate", word, { message, text: shortened(message), peers: [from] });
      return;
    }
    const text = this.describe(message, ANSWERS.has(message.kind) ? this.self : from);
    if (text !== null) {
      const word = (what: string): string => `receives ${what} from ${from}`;
      this.write(ANSWERS.has(message.kind) ? "paxos" : "acceptor", word, { message, text, peers: [from] });
    }
  }

  /** `word` makes a line of the words for a message. The lines of `acceptor` show the same messages from the other end. */
  private write(code: "paxos" | "acceptor" | "fail-rate", word: (what: string) => string, { message, text, peers }: Described): void {
    const { log, onMessageLine } = this.options;
    log.log("trace", code, word(text));
    if (code !== "acceptor") {
      onMessageLine?.({
        text: word(briefly(message) ?? text),
        peers,
        kind: message.kind,
        isDropped: code === "fail-rate",
        ...factsOf(message),
      });
    }
  }

  /** The words for a request of `asker`, or for an answer to it; null if it gets no line. */
  private describe(message: Message, asker: Address): string | null {
    if (!REQUESTS.has(message.kind) && !ANSWERS.has(message.kind)) {
      return null;
    }
    const shown = this.shown.getOrInsertComputed(asker, () => ({
      views: { ordinary: "", preVote: "" },
      pingAt: 0,
      seqs: [],
      informed: 0,
      newsAt: NEVER,
    }));
    switch (message.kind) {
      case "ping":
        return this.takePing(shown, message, asker) ? shortened(message) : null;
      case "pong":
        return shown.seqs.includes(message.seq) ? shortened(message) : null;
      case "forward":
        // An empty one only asks whether an earlier Forward is still held.
        return message.payload.length === 0 ? null : `forward ${describeCommands(message.payload)}`;
      case "inform":
        return this.isHeartbeat(shown, message.inform.decided) ? null : shortened(message);
      case "propose": {
        const { inform } = message;
        return shortened(message) + (takeInform(shown, inform.decided) ? `, with ${shortened({ kind: "inform", inform })}` : "");
      }
      default:
        return shortened(message);
    }
  }

  /** Whether an Inform only repeats an old one. News may go to one server first, and to all right after. */
  private isHeartbeat(shown: Shown, decided: number): boolean {
    const { clock, replica } = this.options;
    const now = clock.nowMicros();
    shown.newsAt = takeInform(shown, decided) ? now : shown.newsAt;
    return now - shown.newsAt > micros(replica.options.pingMs) / 10;
  }

  /** Whether the Ping gets a line. An idle cluster sends several a second, so those that repeat the last one get none. */
  private takePing(shown: Shown, { seq, coordinator, preVote, hears }: Ping, asker: Address): boolean {
    const now = this.options.clock.nowMicros();
    const sort = preVote ? "preVote" : "ordinary";
    const view =
      coordinator === null && !preVote ? "follower" : `${formatBallot(coordinator?.inform.ballot ?? BALLOT_ZERO)} ${hears.join()}`;
    const isForRead = asker === this.self && this.options.replica.reads.rounds.some((round) => round.seq === seq);
    const isDue = coordinator !== null && (takeInform(shown, coordinator.inform.decided) || now - shown.pingAt >= HEARTBEAT_EVERY_MICROS);
    if (view === shown.views[sort] && !isForRead && !isDue) {
      return false;
    }
    shown.views[sort] = view;
    shown.pingAt = now;
    shown.seqs = [...shown.seqs, seq].slice(-PINGS_KEPT);
    return true;
  }
}

function factsOf(message: Message): Partial<MessageLine> {
  const isOfUpkeep = (batch: Batch): boolean => batch.kind === "commands" && isUpkeep(batch.payload);
  switch (message.kind) {
    case "ping":
      return { seq: message.seq, isPreVote: message.preVote };
    case "pong":
      return { seq: message.seq };
    case "forward":
      return { isUpkeep: isUpkeep(message.payload) };
    case "propose":
      return { ballot: formatBallot(message.ballot), slots: [message.slot], isUpkeep: isOfUpkeep(message.batch) };
    case "accepted":
      return { ballot: formatBallot(message.ballot), slots: message.slots };
    case "nack":
      return { ballot: formatBallot(message.ballot), slots: [message.slot] };
    case "inform":
      return { ballot: formatBallot(message.inform.ballot), slots: [message.inform.decided] };
    case "catchUp":
      return { isUpkeep: true };
    case "catchUpReply":
      return { isUpkeep: message.entries.every(isOfUpkeep) };
    default:
      return {};
  }
}

/** The question of a Ping or the answer of a Pong; undefined for any other message. */
function briefly(message: Message): string | undefined {
  if (message.kind === "ping") {
    const { seq, preVote, coordinator } = message;
    const office = coordinator === null ? "" : ` as coordinator, ${shortened({ kind: "inform", inform: coordinator.inform })}`;
    return `ping ${seq}${preVote ? " preVote" : ""}${office}`;
  }
  return message.kind === "pong" ? `pong ${message.seq} ${message.okFor ? "ok" : "not ok"} for ${formatBallot(message.ballot)}` : undefined;
}

/** Whether an Inform is news. It often rides on a Propose or a Ping. */
function takeInform(shown: Shown, decided: number): boolean {
  const isNews = decided > shown.informed;
  shown.informed = decided;
  return isNews;
}

function shortened(message: Message): string {
  const text = describeMessage(message, NAMING);
  return text.length <= DESCRIPTION_CHARS_MAX ? text : `${text.slice(0, DESCRIPTION_CHARS_MAX)}...`;
}
