/**
 * What `synod up --trace` shows of the servers' log lines: the first election, and then the messages of writes, reads and recoveries.
 * Servers go by their numbers. The logs keep every line in full.
 */
import type { Traced } from "../../main/supervisor.js";
import type { UpPlan } from "./plan.js";

type Line = { readonly number: number; readonly at: number; readonly text: string };

/** The addresses that end a line. One inside a key is followed by a quote, and stays as it is. */
const PEERS = /( [^\s"]+:\d+)+(?=\.?$)/;
/** What a Ping or a Pong tells of its sender, beside its question or answer. */
const SENDER_STATE = /(?<=^\w+ p[io]ng [^"]*?)( promised=\S+ granting=\S+)? decided=\d+ hears=\{[\d ]*\}/;
/** A batch without any command of a user. */
const BATCH = "(?:(?:registerSession|closeSession|expireSessions|setQuota|takeOverLeases)(?:; )?)+";
/** A message with such a batch. Captures the ballot and the slot, unless the batch is only being forwarded. */
const UPKEEP = new RegExp(`^\\w+ (?:\\w+ )?(?:forward|propose (\\S+ slot=\\d+)) ${BATCH}[ ,]`);
/** A request to catch up says less than its reply, and a reply with only such batches says nothing. */
const IDLE_CATCH_UP = new RegExp(`^sends catchUp |^receives catchUpReply \\S+ \\[(?:\\d+: ${BATCH}(?:, )?)*\\] `);
/** An answer to Proposes, or an Inform. */
const ABOUT_SLOTS = /^\w+ (accepted|nack|inform) (\S+) (?:slot|decided)=([\d,-]+) /;
const PROPOSED = /^sends propose \S+ slot=(\d+) /;
const ELECTED = "The coordinator is this server.";
/** More than are ever under way together. */
const UPKEEP_SLOTS_MAX = 64;

export class Trace {
  private readonly plan: UpPlan;
  private waiting: Line[] = [];
  private show: ((text: string) => void) | null = null;
  /** The ballots and slots of the latest batches that were left out. */
  private upkeep: readonly string[] = [];
  /** The newest slot whose Propose was shown, and the newest whose Inform was. */
  private proposed = 0;
  private informed = 0;

  constructor(plan: UpPlan) {
    this.plan = plan;
  }

  /** Each server has a channel of its own, so the lines of one turn of the event loop are sorted by their times. */
  take(number: number, { at, text }: Traced): void {
    if (this.waiting.push({ number, at, text }) === 1 && this.show !== null) {
      setImmediate(() => this.flush());
    }
  }

  /** The election that ended the start, as its winner saw it. Several candidates may have tried, in a hundred lines. */
  election(): readonly string[] {
    const lines = this.drain();
    const won = lines.findLastIndex(({ text }) => text === ELECTED);
    const winner = lines[won]?.number;
    const address = this.plan.servers.find(({ number }) => number === winner)?.paxosAddress;
    const own = lines
      .slice(0, won + 1)
      .filter(({ number, text }) => (text.startsWith("fail_rate ") ? text.endsWith(` ${address}`) : number === winner));
    const stood = own.findLastIndex(({ text }) => /^sends ping \d+ preVote /.test(text));
    const seq = own[stood]?.text.split(" ")[2];
    const isOfOtherPing = ({ text }: Line): boolean => text.startsWith("receives pong ") && text.split(" ")[2] !== seq;
    return own.slice(Math.max(stood, 0)).flatMap((line) => (isOfOtherPing(line) ? [] : this.word(line)));
  }

  /** Gives all later lines to `show`. */
  follow(show: (text: string) => void): void {
    this.show = show;
    this.flush();
  }

  private flush(): void {
    for (const line of this.drain()) {
      this.show?.(this.word(line));
    }
  }

  private drain(): readonly Line[] {
    const lines = this.waiting.sort((a, b) => a.at - b.at);
    this.waiting = [];
    return lines.filter(({ text }) => !this.isUpkeep(text));
  }

  private isUpkeep(text: string): boolean {
    const batch = UPKEEP.exec(text);
    if (batch !== null) {
      this.upkeep = [...this.upkeep, batch[1] ?? ""].slice(-UPKEEP_SLOTS_MAX);
      return true;
    }
    this.proposed = Number(PROPOSED.exec(text)?.[1] ?? this.proposed);
    const [, kind, ballot, slots = ""] = ABOUT_SLOTS.exec(text) ?? [];
    // An Inform covers all earlier slots too.
    if (kind === "inform" && this.informed < this.proposed) {
      this.informed = Number(slots);
      return false;
    }
    return IDLE_CATCH_UP.test(text) || slotsIn(slots).every((slot) => this.upkeep.includes(`${ballot} slot=${slot}`));
  }

  /** `server 1: sends inform 1.1 decided=7 to servers 2 3`. */
  private word({ number, text }: Line): string {
    const named = text.replace(SENDER_STATE, "").replace(PEERS, (addresses) => {
      const peers = addresses.trim().split(" ");
      const numbers = peers.map((peer) => this.plan.servers.find(({ paxosAddress }) => paxosAddress === peer)?.number ?? peer);
      return ` ${peers.length === 1 ? "server" : "servers"} ${numbers.join(" ")}`;
    });
    return `server ${number}: ${named}`;
  }
}

/** `1-3` and `1,2,3` are the same slots. */
function slotsIn(text: string): readonly string[] {
  const [first = 0, last] = text.split("-").map(Number);
  return last === undefined ? text.split(",") : Array.from({ length: last - first + 1 }, (_, at) => String(first + at));
}
