/**
 * The last elections as this server saw them, and the sentence about who took over. Elections are few, so they are always kept. A new
 * ballot of the same coordinator, which each change of the voters brings, is not an election. Nothing is decided by what is kept here.
 */

import { timeText } from "../../../base/quantities.ts";
import { type Ballot, equalBallots, formatBallot } from "../../../paxos/terms/ballot.ts";
import type { Batch } from "../../../paxos/terms/batch.ts";
import type { Effect, Event } from "../../../paxos/terms/effect.ts";
import { type Address, type Micros, type ReplicaId, SLOT_ZERO, type Slot, slotAfter, UNASSIGNED } from "../../../paxos/terms/ids.ts";
import type { Message, Prepare, Propose } from "../../../paxos/terms/message.ts";
import type { ReplicaState } from "../../../paxos/terms/state.ts";
import { electorateAt, UNKNOWN_ELECTORATE } from "./electorate.ts";
import type { ElectionTrace, Electorate, Moment, SlotTrace } from "./moment.ts";

export const ELECTIONS_MAX = 8;
/** Limits the moments of one election, however often a server repeats a message. */
const MOMENTS_MAX = 256;
/** An election is reported this long after it was won and after the first write. */
const CONCLUDED_MICROS = 250_000;
/** Clients count as writing if a write came within this time before the coordinator's last message. */
const BUSY_MICROS = 500_000;
/** An election that nobody has won after this time has failed, and clients that wrote before it are assumed gone. */
const PATIENCE_MICROS = 5_000_000;

/** The previous coordinator. */
type Former = {
  readonly replica: ReplicaId;
  /** When this server saw the last write decided under it; null where clients wrote nothing by then. */
  readonly lastWriteAt: Micros | null;
  readonly missedAt: Micros;
  readonly how: string;
};

type Election = {
  readonly ballot: Ballot;
  readonly begunAt: Micros;
  readonly moments: Moment[];
  /** When this server saw the candidate coordinate. */
  wonAt: Micros | null;
  /** The voters at `wonAt`. */
  electorate: Electorate;
  /** The first slot proposed after the election. */
  slot: Slot;
  /** The time from the last write before the election to the first one after it, if this server took over; 0 if either is missing. */
  gap: Micros;
  former: Former | null;
  /** The complete trace, once the election is over. */
  trace: ElectionTrace | null;
};

export type ElectionsOptions = {
  readonly replica: Pick<ReplicaState, "durable" | "peers" | "stalled" | "decided" | "configurations" | "options">;
  /** An election goes on: the slots are worth recording too. */
  readonly onElection: () => void;
  readonly traceOf: (slot: Slot, first: readonly Moment[]) => SlotTrace;
  /** This server took over: a sentence for people. */
  readonly tell: (text: string) => void;
};

export class Elections {
  private readonly options: ElectionsOptions;
  private kept: readonly Election[] = [];
  /** The elections that are still running. */
  private open: readonly Election[] = [];
  private followed: { readonly replica: ReplicaId; readonly address: Address } | null = null;
  private former: Former | null = null;
  private lastWriteAt: Micros = Number.NEGATIVE_INFINITY;
  /** Moments that wait for the disk. */
  private unsynced: readonly { readonly lsn: number; readonly election: Election | undefined; readonly moment: Omit<Moment, "at"> }[] = [];

  constructor(options: ElectionsOptions) {
    this.options = options;
  }

  step(event: Event, effects: readonly Effect[]): void {
    const { now } = event;
    if (event.kind === "receive") {
      this.onReceive(event.message, event.header.from, now);
    } else if (event.kind === "persisted" && this.unsynced.length > 0) {
      this.onSynced(event.lsn, now);
    }
    for (const effect of effects) {
      if (effect.kind === "persist") {
        this.onPersist(effect, now);
      } else if (effect.kind === "coordination") {
        this.onCoordination(effect, event);
      } else if (effect.kind === "apply") {
        this.onDecided(effect.batch, now);
      } else if (effect.kind === "send" && this.open.length > 0) {
        this.onSend(effect.message, now);
      }
    }
    if (event.kind === "tick" && this.open.length > 0) {
      this.open = this.open.filter((election) => !this.isOver(election, now));
    }
  }

  /** The election of `ballot`, or the last one that was won if `ballot` is empty. Null if it is not kept, or that last one is not over. */
  trace(ballot: string): ElectionTrace | null {
    if (ballot === "") {
      return this.kept.findLast(({ wonAt }) => wonAt !== null)?.trace ?? null;
    }
    const election = this.kept.find((kept) => formatBallot(kept.ballot) === ballot);
    return election === undefined ? null : (election.trace ?? this.traceOf(election));
  }

  private onReceive(message: Message, from: ReplicaId, now: Micros): void {
    switch (message.kind) {
      case "prepare":
        if (!isRenewal(message)) {
          note(this.begin(message.ballot, now), { at: now, step: "received", message: "prepare", peer: from });
        }
        return;
      case "promise":
        if (message.part === message.parts - 1) {
          note(this.openAt(message.ballot), { at: now, step: "received", message: "promise", peer: from });
        }
        return;
      case "nack":
        note(this.openAt(message.ballot), { at: now, step: "received", message: "nack", peer: from });
        return;
      case "propose":
        this.onProposed(message);
        return;
      default:
    }
  }

  private onPersist({ lsn, records, thenSend }: Extract<Effect, { kind: "persist" }>, now: Micros): void {
    for (const { message } of thenSend) {
      if (message.kind === "prepare" && records.length > 0 && !isRenewal(message)) {
        const election = this.begin(message.ballot, now);
        const { former } = this;
        election.former = former ?? this.formerNow(now, "which handed over");
        if (former !== null) {
          note(election, { at: former.missedAt, step: "missed", message: "", peer: former.replica });
        }
        this.addBehind(lsn, election, "prepare", UNASSIGNED);
      } else if (message.kind === "promise" && message.part === 0) {
        this.addBehind(lsn, this.openAt(message.ballot), "promise", message.ballot.replica);
      }
    }
  }

  /** Records our own promise, and the message that waits for its sync. */
  private addBehind(lsn: number, election: Election | undefined, message: "prepare" | "promise", peer: ReplicaId): void {
    this.unsynced = [
      ...this.unsynced,
      { lsn, election, moment: { step: "stored", message: "", peer: UNASSIGNED } },
      { lsn, election, moment: { step: "sent", message, peer } },
    ];
  }

  private onSynced(synced: number, now: Micros): void {
    for (const { lsn, election, moment } of this.unsynced) {
      if (lsn <= synced) {
        note(election, { at: now, ...moment });
      }
    }
    this.unsynced = this.unsynced.filter(({ lsn }) => lsn > synced);
  }

  private onCoordination({ coordinator, ballot, active }: Extract<Effect, { kind: "coordination" }>, event: Event): void {
    const { now } = event;
    if (coordinator === null) {
      this.former = this.formerNow(now, event.kind === "peerGone" ? "whose process had ended" : "which did not answer");
      return;
    }
    this.followed = { replica: ballot.replica, address: coordinator };
    this.former = null;
    const election = this.openAt(ballot);
    if (election?.wonAt === null) {
      const { replica } = this.options;
      election.wonAt = now;
      election.electorate = electorateAt(replica, slotAfter(replica.decided));
      if (active) {
        note(election, { at: now, step: "coordinates", message: "", peer: UNASSIGNED });
      }
    }
  }

  /** Describes the coordinator that this server has just stopped following. */
  private formerNow(now: Micros, how: string): Former | null {
    const { followed, lastWriteAt } = this;
    if (followed === null) {
      return null;
    }
    const { peers, stalled } = this.options.replica;
    const lastHeard = (peers.get(followed.address)?.lastHeard ?? now - stalled) + stalled;
    return { replica: followed.replica, lastWriteAt: lastHeard - lastWriteAt < BUSY_MICROS ? lastWriteAt : null, missedAt: now, how };
  }

  private onDecided({ kind }: Batch, now: Micros): void {
    if (kind !== "commands") {
      return;
    }
    for (const election of this.open) {
      const before = election.former?.lastWriteAt ?? null;
      if (election.wonAt !== null && election.gap === 0 && before !== null) {
        election.gap = now - before;
        note(election, { at: now, step: "resumed", message: "", peer: UNASSIGNED });
      }
    }
    this.lastWriteAt = now;
  }

  private onSend(message: Message, now: Micros): void {
    if (message.kind === "propose") {
      this.onProposed(message);
    } else if (message.kind === "nack") {
      note(this.openAt(message.ballot), { at: now, step: "sent", message: "nack", peer: message.ballot.replica });
    }
  }

  private onProposed({ ballot, slot }: Propose): void {
    const election = this.openAt(ballot);
    if (election?.slot === SLOT_ZERO) {
      election.slot = slot;
    }
  }

  private begin(ballot: Ballot, now: Micros): Election {
    const known = this.kept.find((election) => equalBallots(election.ballot, ballot));
    if (known !== undefined) {
      return known;
    }
    const outcome = { wonAt: null, electorate: UNKNOWN_ELECTORATE, slot: SLOT_ZERO, gap: 0, former: null, trace: null };
    const election = { ballot, begunAt: now, moments: [], ...outcome };
    this.kept = [...this.kept, election].slice(-ELECTIONS_MAX);
    this.open = [...this.open, election].slice(-ELECTIONS_MAX);
    this.options.onElection();
    return election;
  }

  private openAt(ballot: Ballot): Election | undefined {
    return this.open.length === 0 ? undefined : this.open.find((election) => equalBallots(election.ballot, ballot));
  }

  /** Whether the election's trace is complete. An election that was won is then reported. */
  private isOver(election: Election, now: Micros): boolean {
    const { wonAt, begunAt, ballot, former, gap } = election;
    if (wonAt === null) {
      return now - begunAt >= PATIENCE_MICROS;
    }
    const before = former?.lastWriteAt ?? null;
    const isAwaited = before !== null && gap === 0;
    if (now - Math.max(wonAt, (before ?? 0) + gap) < (isAwaited ? PATIENCE_MICROS : CONCLUDED_MICROS)) {
      return false;
    }
    const isOwn = ballot.replica === this.options.replica.durable.replica;
    // A winner that has lost its office already took over nothing. It may only be taking its next ballot, so that is awaited.
    const isInOffice = this.former === null && this.followed?.replica === ballot.replica;
    if (isOwn && this.former !== null && now - wonAt < PATIENCE_MICROS) {
      return false;
    }
    election.trace = this.traceOf(election);
    if (isOwn && isInOffice) {
      this.options.tell(takeOverText(ballot.replica, former, gap));
    }
    return true;
  }

  private traceOf({ ballot, moments, slot, gap, electorate }: Election): ElectionTrace {
    return { ...this.options.traceOf(slot, moments), ...electorate, ballot: formatBallot(ballot), gap };
  }
}

function note(election: Election | undefined, moment: Moment): void {
  if (election !== undefined && election.moments.length < MOMENTS_MAX) {
    election.moments.push(moment);
  }
}

/** A coordinator takes its next ballot: nobody else stands. */
function isRenewal({ ballot, handoverOf }: Prepare): boolean {
  return handoverOf?.replica === ballot.replica;
}

function takeOverText(self: ReplicaId, former: Former | null, gap: Micros): string {
  const length = gap === 0 ? "" : ` No write for ${timeText(gap)}.`;
  if (former === null) {
    return `This server coordinates.${length}`;
  }
  return former.replica === self
    ? `This server coordinates again.${length}`
    : `This server took over from server ${former.replica}, ${former.how}.${length}`;
}
