/**
 * What `synod up --trace` shows of the servers' log lines: the first election, and then the messages of writes, reads and recoveries.
 * Servers go by their numbers. The logs keep every line in full.
 */
import type { Traced } from "../../main/supervisor.ts";
import type { UpPlan } from "./plan.ts";

type Line = Traced["line"] & { readonly number: number; readonly at: number };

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
  take(number: number, { at, line }: Traced): void {
    if (this.waiting.push({ ...line, number, at }) === 1 && this.show !== null) {
      setImmediate(() => this.flush());
    }
  }

  /** The election that ended the start, as its winner saw it. Several candidates may have tried, in a hundred lines. */
  election(): readonly string[] {
    const lines = this.drain();
    const won = lines.findLastIndex(({ kind }) => kind === "elected");
    const winner = lines[won]?.number;
    const address = this.plan.servers.find(({ number }) => number === winner)?.paxosAddress;
    const own = lines.slice(0, won + 1).filter((line) => (line.isDropped ? line.peers[0] === address : line.number === winner));
    const stood = own.findLastIndex(({ isPreVote, isDropped }) => isPreVote && !isDropped);
    const isOfOtherPing = ({ kind, seq }: Line): boolean => kind === "pong" && seq !== own[stood]?.seq;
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
    return lines.filter((line) => !this.isUpkeep(line));
  }

  private isUpkeep({ kind, ballot, slots = [], isUpkeep, isDropped }: Line): boolean {
    const named = slots.map((slot) => `${ballot} ${slot}`);
    const [first = 0] = slots;
    if (isUpkeep) {
      this.upkeep = [...this.upkeep, ...named].slice(-UPKEEP_SLOTS_MAX);
      return true;
    }
    if (kind === "propose") {
      this.proposed = isDropped ? this.proposed : first;
      return false;
    }
    // An Inform covers all earlier slots too.
    if (kind === "inform" && this.informed < this.proposed) {
      this.informed = first;
      return false;
    }
    return named.length > 0 && named.every((slot) => this.upkeep.includes(slot));
  }

  /** `server 1: sends inform 1.1 decided=7 to servers 2 3`. */
  private word({ number, text, peers }: Line): string {
    const addresses = peers.join(" ");
    const at = peers.length === 0 ? -1 : text.lastIndexOf(addresses); // a key may look like an address too
    const numbers = peers.map((peer) => this.plan.servers.find(({ paxosAddress }) => paxosAddress === peer)?.number ?? peer);
    const names = `${peers.length === 1 ? "server" : "servers"} ${numbers.join(" ")}`;
    return `server ${number}: ${at < 0 ? text : text.slice(0, at) + names + text.slice(at + addresses.length)}`;
  }
}
