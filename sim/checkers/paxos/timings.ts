/**
 * Measures how long one life of a server waits for its disk and its peers. A slow disk or link excuses some checks, and they must not take
 * the replica's word for it: a bug in its measurements would excuse itself.
 */
import type { Effect, Event } from "../../../src/paxos/terms/effect.ts";
import type { ReplicaId } from "../../../src/paxos/terms/ids.ts";
import { MICROS_A_MILLI } from "../../engine/engine.ts";

/** A server may remember a slow sync for this many more syncs. */
const SYNCS_REMEMBERED = 64;

type Answers = { at: number; runningAt: number; roundTripMax: number };

/** Times are microseconds on the machine's clock. */
export class Timings {
  private readonly pingMicros: number;
  private readonly suspectMicros: number;
  /** The time of the last step. */
  now = 0;
  /** The time for which the process has certainly run: a longer gap between two steps than a Ping interval may be a pause. */
  private running = 0;
  private readonly pingsAt = new Map<number, number>();
  private readonly answers = new Map<ReplicaId, Answers>();
  /** The value of `running` at each replica's last message of any kind. */
  private readonly heardAt = new Map<ReplicaId, number>();
  private readonly unsynced: { readonly lsn: number; readonly at: number }[] = [];
  private syncsSinceSlow = SYNCS_REMEMBERED;

  constructor({ pingMs, suspectMs }: { readonly pingMs: number; readonly suspectMs: number }) {
    this.pingMicros = pingMs * MICROS_A_MILLI;
    this.suspectMicros = suspectMs * MICROS_A_MILLI;
  }

  note(event: Event, effects: readonly Effect[]): void {
    this.running += Math.min(event.now - this.now, this.pingMicros);
    this.now = event.now;
    if (event.kind === "receive") {
      this.heardAt.set(event.header.from, this.running);
    }
    if (event.kind === "persisted") {
      this.syncsSinceSlow = this.isSyncLate ? 0 : this.syncsSinceSlow + 1;
      this.unsynced.splice(0, this.unsynced.findIndex(({ lsn }) => lsn === event.lsn) + 1);
    } else if (event.kind === "receive" && event.message.kind === "pong") {
      const { from } = event.header;
      const roundTripMax = Math.max(this.answers.get(from)?.roundTripMax ?? 0, this.ageOfPing(event.message.seq) ?? 0);
      this.answers.set(from, { at: this.now, runningAt: this.running, roundTripMax });
    }
    for (const effect of effects) {
      if (effect.kind === "persist") {
        this.unsynced.push({ lsn: effect.lsn, at: this.now });
      } else if (effect.kind === "send" && effect.message.kind === "ping") {
        this.pingsAt.set(effect.message.seq, this.now);
      }
    }
  }

  /** Undefined for a Ping of another life. */
  ageOfPing(seq: number): number | undefined {
    const at = this.pingsAt.get(seq);
    return at === undefined ? undefined : this.now - at;
  }

  /** Whether a recent sync took more than half of suspectMs (PROTOCOL §4.1). */
  get isDiskSlow(): boolean {
    return this.isSyncLate || this.syncsSinceSlow < SYNCS_REMEMBERED;
  }

  /** Whether no Pong of `replica` has come for suspectMs, so that the server may take it for silent. */
  maySuspect(replica: ReplicaId): boolean {
    return this.now - (this.answers.get(replica)?.at ?? Number.NEGATIVE_INFINITY) > this.suspectMicros;
  }

  /** Whether the server must take it for silent: no round trip so far justifies a longer wait (PROTOCOL §2.4). */
  mustSuspect(replica: ReplicaId): boolean {
    return this.isOverdue(replica, this.answers.get(replica)?.runningAt);
  }

  /** Whether no message at all has come for that long. A replica that receives nothing sends no Pongs, but still Pings. */
  isUnheard(replica: ReplicaId): boolean {
    return this.isOverdue(replica, this.heardAt.get(replica));
  }

  private isOverdue(replica: ReplicaId, runningAt = Number.NEGATIVE_INFINITY): boolean {
    const roundTripMax = this.answers.get(replica)?.roundTripMax ?? 0;
    return this.running - runningAt > Math.max(this.suspectMicros, 2 * roundTripMax + this.pingMicros);
  }

  private get isSyncLate(): boolean {
    return 2 * (this.now - (this.unsynced[0]?.at ?? this.now)) > this.suspectMicros;
  }
}
