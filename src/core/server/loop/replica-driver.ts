/**
 * The one place that steps the replica: events go in one at a time, effects are run in order before the next event.
 * Records go through group commit, notices are sent at once, and the server runs the other effects.
 * An event that arises while effects are being run waits for its turn; nothing here decides anything of the protocol.
 */
import { canPropose, headerOf, owesInform, paysToSyncFirst, type ReplicaState, step } from "../../../paxos/replica.ts";
import type { Batch } from "../../../paxos/terms/batch.ts";
import type { Effect, Event } from "../../../paxos/terms/effect.ts";
import type { Address, Micros } from "../../../paxos/terms/ids.ts";
import type { Message } from "../../../paxos/terms/message.ts";
import { NOT_DUE } from "../../../paxos/terms/state.ts";
import type { Clock, TimerHandle } from "../../ports/clock.ts";
import type { PeerNetwork } from "../../ports/peer-network.ts";
import type { Trace } from "../../ports/trace.ts";
import type { Wal } from "../../ports/wal.ts";
import type { EventRing } from "../lifecycle/event-ring.ts";
import type { Lifecycle } from "../lifecycle/lifecycle.ts";
import { GroupCommit } from "./group-commit.ts";

/** Effects that the server, not this driver, runs. */
export type ServerEffect = Exclude<Effect, { kind: "send" | "persist" | "wake" }>;

/** An event without its time, which is read when it is delivered. */
type WithoutNow<E> = E extends Event ? Omit<E, "now"> : never;
export type TimelessEvent = WithoutNow<Event>;

export type ReplicaDriverOptions = {
  readonly replica: ReplicaState;
  readonly life: Lifecycle;
  readonly clock: Clock;
  readonly ring: EventRing;
  readonly trace: Trace | null;
  readonly recorder: Trace;
  readonly network: Pick<PeerNetwork, "send">;
  readonly wal: Pick<Wal, "commit">;
  readonly onEffect: (effect: ServerEffect) => void;
  /** The turn of the event loop ends: cut batches, begin reads. `mayCut`: see the getter. True: another turn must follow. */
  readonly onTurnEnd: (mayCut: boolean) => boolean;
  /** Steps or a turn are over, and may have left work that needs ticks. */
  readonly onStirred: () => void;
};

export class ReplicaDriver {
  /** Changed by `deliver` only. */
  readonly replica: ReplicaState;
  private readonly options: ReplicaDriverOptions;
  private readonly commits: GroupCommit;
  private readonly pending: TimelessEvent[] = [];
  private stepping = false;
  private turnScheduled = false;
  private inTurn = false;
  /** Something happened after this turn's last event: another turn must follow. */
  private turnWanted = false;
  private stopped = false;
  private wake: { readonly at: Micros; readonly timer: TimerHandle } | null = null;

  constructor(options: ReplicaDriverOptions) {
    const { replica, life, network, wal } = options;
    this.options = options;
    this.replica = replica;
    this.commits = new GroupCommit({
      commit: (records, done) => wal.commit(records, () => life.guard(done)),
      send: ({ to, header, message }) => network.send(to, header, message),
      onPersisted: (lsn) => this.onPersisted(lsn),
    });
  }

  /** Whether nothing waits for the disk, so that every promise is synced. */
  get synced(): boolean {
    return this.commits.idle;
  }

  /** Whether the replica takes a batch now: it coordinates, and its window has room. */
  get canPropose(): boolean {
    return canPropose(this.replica);
  }

  /** Whether the servers that forwarded the writes of `batch` should decide it themselves. */
  paysToSyncFirst(batch: Batch, senders: readonly Address[]): boolean {
    return paysToSyncFirst(this.replica, batch, senders);
  }

  /** Sends a message that does not come from the replica: clients' writes, or a refusal on its behalf. */
  send(to: Address, message: Message): void {
    this.options.network.send([to], headerOf(this.replica), message);
  }

  /**
   * Steps the replica with `event` and runs the effects, or queues the event if a step is running. The driver takes ownership of `event`.
   */
  deliver(event: TimelessEvent): void {
    if (this.stepping) {
      this.pending.push(event);
      return;
    }
    this.stepping = true;
    try {
      for (let next: TimelessEvent | undefined = event; next !== undefined && !this.stopped; next = this.pending.shift()) {
        this.runStep(next);
      }
    } finally {
      this.stepping = false;
    }
    if (!this.turnScheduled && !this.inTurn) {
      this.options.onStirred();
    }
  }

  /** Makes sure that this turn of the event loop ends with `onTurnEnd` and a commit. */
  wantTurn(): void {
    this.turnWanted = true;
    if (!this.turnScheduled && !this.inTurn) {
      this.turnScheduled = true;
      this.options.life.endOfTurn(this.onTurnDue);
    }
  }

  /** Nothing is stepped, sent or written any more, the rest of a step under way included. */
  stop(): void {
    this.stopped = true;
    this.wake?.timer.cancel();
    this.wake = null;
  }

  /**
   * Writes wait for the commit in flight, so that a busy disk makes larger batches. They do not if the other voters have decided all that
   * was proposed: then our disk is the slowest, and no client needs it.
   */
  private get mayCut(): boolean {
    return !this.commits.busy || this.replica.coordinator?.proposals.size === 0;
  }

  private readonly onTurnDue = (): void => {
    this.turnScheduled = false;
    this.endTurn();
  };

  private endTurn(): void {
    this.inTurn = true;
    try {
      const isMore = this.options.onTurnEnd(this.mayCut);
      if (owesInform(this.replica)) {
        this.deliver({ kind: "inform" });
      }
      this.turnWanted = isMore;
      this.commits.start();
    } finally {
      this.inTurn = false;
    }
    if (this.turnWanted) {
      this.wantTurn();
    } else {
      this.options.onStirred();
    }
  }

  private onPersisted(lsn: number): void {
    const alreadyInTurn = this.inTurn;
    this.inTurn = true; // already in a turn: its effects need not schedule another
    try {
      this.deliver({ kind: "persisted", lsn });
    } finally {
      this.inTurn = alreadyInTurn;
    }
    if (!alreadyInTurn) {
      this.endTurn(); // writes that queued behind that commit form the next one at once
    }
  }

  private runStep(timeless: TimelessEvent): void {
    const { options } = this;
    const event = stamped(timeless, options.clock.nowMicros());
    const effects = step(this.replica, event);
    options.ring.add(event, effects);
    options.trace?.step(event, effects);
    options.recorder.step(event, effects);
    if (!isQuiet(event) || !effects.every(leavesNothing)) {
      this.wantTurn();
    }
    for (const effect of effects) {
      if (this.stopped) {
        return;
      }
      switch (effect.kind) {
        case "send":
          options.network.send(effect.to, effect.header, effect.message);
          break;
        case "persist":
          this.commits.add(effect);
          break;
        case "wake":
          this.wakeAt(effect.at);
          break;
        default:
          options.onEffect(effect);
      }
    }
  }

  /** One timer serves all wakes: the last asked for. */
  private wakeAt(at: Micros): void {
    if (this.wake?.at === at) {
      return;
    }
    this.wake?.timer.cancel();
    this.wake = null;
    if (at === NOT_DUE) {
      return;
    }
    const millis = Math.max(0, Math.ceil((at - this.options.clock.nowMicros()) / 1000));
    const timer = this.options.life.after(millis, () => {
      this.wake = null;
      this.deliver({ kind: "tick" });
    });
    this.wake = { at, timer };
  }
}

/** Adds the time to the event in place, because a copy would cost more than most steps. */
function stamped(event: TimelessEvent & { now?: Micros }, now: Micros): Event {
  event.now = now;
  return event as Event;
}

/** Whether the effect leaves no work for the end of the turn. A read whose answer leaves some asks for the turn itself. */
function leavesNothing({ kind }: Effect): boolean {
  return kind === "send" || kind === "wake" || kind === "readReady";
}

const QUIET_MESSAGES = new Set<Message["kind"]>(["ping", "pong", "priority", "inform", "accepted", "supportedRead", "readIndexReply"]);

/** Whether the event leaves no work for the end of the turn, unless its effects do. */
function isQuiet(event: Event): boolean {
  return event.kind === "receive" ? QUIET_MESSAGES.has(event.message.kind) : event.kind === "tick" || event.kind === "inform";
}
