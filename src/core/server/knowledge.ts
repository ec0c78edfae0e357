/**
 * What this server knows, and so what it may answer (PROTOCOL §5.6). Calls, probes and `status` all ask here.
 * It must never report more than the state machine holds: in doubt a call waits, and fails at its deadline.
 */
import { MICROS_A_MILLI } from "../../base/time.ts";
import { awaitsVote, hasSkippedSnapshot, isListedAt, policyOf, type ReplicaState, unconnectedVoters } from "../../paxos/replica.ts";
import type { KvStore } from "../kv/kv-store.ts";
import type { Applier } from "./loop/applier.ts";
import type { ReadWaiter } from "./requests/reads.ts";
import type { Logger } from "./terms/logger.ts";
import { StoreError } from "./terms/store-error.ts";
import { type Outage, verdictOf } from "./terms/wait-policy.ts";

/**
 * In rising order. A server keeps a stage once it has reached it, except while it has dropped its state to load another, or is stranded.
 *
 * | stage       | the server                                                                                   |
 * |-------------|----------------------------------------------------------------------------------------------|
 * | `nothing`   | has not applied its own log yet, or has skipped its first snapshot: its users may be wrong   |
 * | `own-log`   | has applied it; the log may be empty, or far behind                                          |
 * | `data`      | has the cluster's data of some moment since it joined, and no coordinator to ask for more    |
 * | `caught-up` | had all that was decided at some moment since its start; under `majority` it also votes      |
 */
export type Stage = "nothing" | "own-log" | "data" | "caught-up";

const RANK: Readonly<Record<Stage, number>> = { nothing: 0, "own-log": 1, data: 2, "caught-up": 3 };

/** Longer than DNS caches keep a pod's old address (30 s), and shorter than kubeadm's startup probe waits (4 min). */
const CONNECTING_MS_MAX = 60_000;

/** A batch of small puts changes fewer keys than this, and needs no word of its own while it is replayed. */
const LARGE_CHANGES_MIN = 10_000;

export type KnowledgeOptions = {
  readonly server: {
    readonly serves: boolean;
    readonly isStranded: boolean;
    readonly withoutCoordinatorMs: number;
    nowMicros(): number;
    read(waiter: ReadWaiter): void;
  };
  readonly log: Logger;
  readonly replica: Readonly<ReplicaState>;
  readonly applier: Pick<Applier, "applied" | "isDropped" | "store">;
  /** A server that has had no coordinator for this long is cut off. */
  readonly cutOffMs: number;
  /** Why this server cannot be served by the cluster now; null if nothing is known to stand in the way. */
  readonly obstacle: () => string | null;
};

type Waiting = { readonly need: Stage; readonly waiter: ReadWaiter };

export class Knowledge {
  private readonly options: KnowledgeOptions;
  private readonly startedAt: number;
  private stage: Stage = "nothing";
  /** The last slot that the own log shows as decided. */
  private ownLogLast = Number.POSITIVE_INFINITY;
  private round: "due" | "asked" | "answered" = "due";
  private readonly waiting: Waiting[] = [];
  private isConnecting = true;

  constructor(options: KnowledgeOptions) {
    this.options = options;
    this.startedAt = options.server.nowMicros();
  }

  has(need: Stage): boolean {
    const { applier, server } = this.options;
    return RANK[need] <= (applier.isDropped ? RANK.nothing : RANK[this.stage]) && (!server.isStranded || RANK[need] < RANK.data);
  }

  /** The calls that wait. */
  get count(): number {
    return this.waiting.length;
  }

  /** Whether no coordinator was known for so long that waiting for one is no longer the better answer. */
  get isCutOff(): boolean {
    const { server, cutOffMs } = this.options;
    return Math.min(server.withoutCoordinatorMs, (server.nowMicros() - this.startedAt) / MICROS_A_MILLI) >= cutOffMs;
  }

  get outage(): Outage | undefined {
    const { server, cutOffMs } = this.options;
    const ms = server.withoutCoordinatorMs;
    return ms === 0 ? undefined : { ms, isCutOff: this.isCutOff, cutOffMs };
  }

  /** Whether this member does not vote, and will get its vote without an operator. */
  get awaitsVote(): boolean {
    return awaitsVote(this.options.replica);
  }

  /** The running voters that this server still waits for after its start. Stopping another one now could end the quorum. */
  get unconnectedVoters(): readonly string[] {
    return this.isConnecting && this.has("caught-up") ? unconnectedVoters(this.options.replica) : [];
  }

  /** What keeps this server from `need`, for people; null if nothing does. */
  lackOf(need: Stage): string | null {
    const { applier, obstacle } = this.options;
    if (this.has(need)) {
      return null;
    }
    if (this.isReplaying) {
      return replayText(applier.store, this.ownLogLast);
    }
    return obstacle() ?? (this.round === "answered" ? AWAITS_VOTE : `This server catches up, and has applied slot ${applier.applied}.`);
  }

  /** Answers `waiter` once this server has `need`. The caller bounds how many wait. */
  await(need: Stage, waiter: ReadWaiter): void {
    const { server } = this.options;
    const verdict = verdictOf(waiter, { now: server.nowMicros(), outage: this.outage }, "read");
    if (verdict === "wait" && !this.has(need) && server.serves && waiter.isGone?.() !== true) {
      this.waiting.push({ need, waiter });
      return;
    }
    const lack = this.lackOf(need);
    const obstacle = this.isReplaying ? "starting" : undefined;
    lack === null
      ? waiter.answer()
      : waiter.fail(new StoreError(verdict === "wait" ? "unavailable" : verdict, "not-applied", lack, obstacle));
  }

  /** The replica has recovered its log. */
  onStarted(): void {
    this.ownLogLast = this.options.replica.decided;
    this.onApplied();
  }

  /** The state machine is between two batches. Free once the server has caught up. */
  onApplied(): void {
    if (this.stage !== "caught-up") {
      const before = this.stage;
      this.stage = this.reached();
      // Launchers take this line for readiness, and a removed server is about to halt.
      if (this.stage === "caught-up" && this.options.replica.membership.removal === null) {
        this.options.log.log("info", "caught-up", `This server has caught up, at slot ${this.options.applier.applied}.`);
      }
      if (this.stage !== before) {
        this.review();
      }
    }
  }

  /** At each tick, and when the coordinator changes. */
  tick(): void {
    const { server } = this.options;
    if (this.round === "due" && server.withoutCoordinatorMs === 0) {
      this.round = "asked";
      const end = (round: Knowledge["round"]): void => {
        this.round = round;
        this.onApplied();
      };
      server.read({ deadline: Number.POSITIVE_INFINITY, policy: "fail-fast", answer: () => end("answered"), fail: () => end("due") });
    }
    this.onApplied();
    this.review();
    if (this.isConnecting && this.has("caught-up")) {
      this.isConnecting = this.unconnectedVoters.length > 0 && server.nowMicros() - this.startedAt < CONNECTING_MS_MAX * MICROS_A_MILLI;
    }
  }

  /** Answers or fails the calls that need not wait any longer. A server that no longer serves fails all. */
  review(): void {
    for (const { need, waiter } of this.waiting.splice(0)) {
      this.await(need, waiter);
    }
  }

  private get isReplaying(): boolean {
    const { server, replica } = this.options;
    return this.stage === "nothing" && server.serves && !hasSkippedSnapshot(replica);
  }

  private reached(): Stage {
    const { applier, replica } = this.options;
    if (applier.isDropped || applier.applied < this.ownLogLast || hasSkippedSnapshot(replica)) {
      return this.stage;
    }
    // As in etcd, a new member that answers is a voter: runbooks stop the next member when it does. Under `shrinking` the vote takes
    // seconds or minutes, so the member serves meanwhile, and only its probes fail.
    if (this.round === "answered" && !(policyOf(replica) === "majority" && this.awaitsVote)) {
      return "caught-up";
    }
    return this.stage === "data" || this.hasAllItCanGet() ? "data" : "own-log";
  }

  /** Whether it is cut off and no peer sends it anything, with a state from after it became a member. */
  private hasAllItCanGet(): boolean {
    const { applier, replica, cutOffMs } = this.options;
    const { decided, decidedAt, now } = replica;
    const isStill = applier.applied === decided && now - decidedAt >= cutOffMs * MICROS_A_MILLI;
    return this.isCutOff && isStill && decided > 0 && isListedAt(replica, decided);
  }
}

export const AWAITS_VOTE =
  "This server waits for its vote, which the coordinator gives once it keeps up. If none comes, use `synod member promote`.";

export function replayText({ appliedSlot, changesUnderWay }: Pick<KvStore, "appliedSlot" | "changesUnderWay">, last: number): string {
  const changes = changesUnderWay >= LARGE_CHANGES_MIN ? ` A large command has changed ${changesUnderWay} keys so far.` : "";
  return `This server replays its log: slot ${appliedSlot} of ${last}.${changes}`;
}

export function loadingText(slot: number): string {
  return `This server loads its snapshot of slot ${slot}.`;
}
