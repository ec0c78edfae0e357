/** Checks what one server of a transcript does against the history of the whole cluster: the invariants of PROTOCOL §7.1. */
import { present } from "../../base/assert.ts";
import { settlingSlot } from "../membership/settling.ts";
import { type ReplicaState, step } from "../replica.ts";
import { currentConfiguration } from "../safety/log.ts";
import { peerOf } from "../safety/peers.ts";
import { type Ballot, equalBallots } from "../terms/ballot.ts";
import type { Batch } from "../terms/batch.ts";
import type { Effect, Event, PledgeSend } from "../terms/effect.ts";
import type { Address, Slot } from "../terms/ids.ts";
import type { PromiseReply, SnapshotMeta } from "../terms/message.ts";
import { type Durable, durableDecided, type WalRecord } from "../terms/record.ts";
import {
  checkActivation,
  checkAlarms,
  checkApply,
  checkInstall,
  checkPledge,
  checkPromise,
  checkProposal,
  checkRecords,
  checkRefused,
  checkReplica,
  checkSettled,
  checkSynced,
  checkSyncedPropose,
  entriesOf,
  type History,
  historyAfterRecovery,
  noteRestoredFounding,
  noteStart,
} from "./invariants/cluster.ts";

type Checked = {
  readonly address: Address;
  readonly life: number;
  readonly state: ReplicaState | null;
  readonly disk: { readonly durable: Durable };
  readonly machine: { readonly index: Slot };
};

export class ServerChecks {
  private readonly server: Checked;
  private history: History;
  /** The history of the others, where this server's log went another way: what it accepts from them counts there until it is found out. */
  private historyOfOthers: History | null = null;
  /** Stands for the snapshot that the disk was restored from. */
  private restored: Batch | null = null;

  constructor(server: Checked, history: History) {
    this.server = server;
    this.history = history;
  }

  started(): void {
    noteStart(this.history, this.server.address, this.server.disk.durable.diskId);
    this.noteDurable();
  }

  /** Its log is judged by itself from now on. */
  diverged(decided: readonly Batch[]): void {
    this.historyOfOthers = this.history;
    this.history = historyAfterRecovery(this.history, decided);
  }

  judgeBy(history: History): void {
    this.history = history;
  }

  restoredFrom(batch: Batch): void {
    this.restored = batch;
  }

  forgetPledges(): void {
    this.history.pledged.delete(this.server.disk.durable.replica);
  }

  pledged(pledge: PledgeSend): void {
    checkPledge(this.history, pledge, { boot: this.server.life, synced: this.server.disk.durable });
    if (pledge.message.kind === "propose") {
      checkProposal(this.history, { ...pledge.message, epoch: pledge.header.epoch });
      checkSyncedPropose(this.history, pledge.message);
    }
  }

  synced(record: WalRecord): void {
    const { durable } = this.server.disk;
    checkSynced(this.history, { address: this.server.address, replica: durable.replica }, record);
    if (this.historyOfOthers !== null && record.kind === "accept" && record.ballot.replica !== durable.replica) {
      checkSynced(this.historyOfOthers, { address: this.server.address, replica: durable.replica }, record);
    }
    this.noteDurable();
  }

  installing(meta: SnapshotMeta): void {
    this.history = this.historyOfOthers ?? this.history;
    this.historyOfOthers = null;
    checkInstall(this.history, this.server.machine.index, meta);
  }

  /** One step of the core, checked. */
  step(state: ReplicaState, event: Event): readonly Effect[] {
    const promisedBefore = state.durable.promised;
    const { candidate } = state;
    const own = candidate === null ? [] : entriesOf(state.durable);
    const effects = step(state, event);
    this.checkEffects(promisedBefore, effects);
    if (candidate !== null && state.coordinator !== null && equalBallots(state.coordinator.ballot, candidate.ballot)) {
      const counted = [...candidate.promises].flatMap(([replica, { complete }]): Array<[typeof replica, readonly PromiseReply[]]> => {
        const peer = peerOf(state, replica);
        return complete === null || peer?.replica !== replica || peer.contradicts ? [] : [[replica, complete]];
      });
      const phase1 = { ballot: candidate.ballot, decided: state.decided, own, counted: new Map(counted) };
      checkActivation(this.history, phase1);
    }
    for (const effect of effects) {
      if (effect.kind === "send" && effect.message.kind === "propose") {
        checkProposal(this.history, { ...effect.message, epoch: effect.header.epoch });
      }
    }
    if (state.durable.replica !== 0) {
      checkReplica(this.history, state.durable.replica, {
        decided: state.decided,
        chain: state.chain,
        promised: state.durable.promised,
        configuration: currentConfiguration(state),
      });
    }
    this.checkMembers(state);
    return effects;
  }

  /** A change that the server calls settled must be on the disks of a quorum. */
  private checkMembers(state: ReplicaState): void {
    const current = state.configurations.at(-1)?.configuration;
    const entry = this.history.configurations.find(({ configuration }) => configuration.epoch === current?.epoch);
    if (entry !== undefined && entry.from > 1 && state.coordinator !== null && settlingSlot(state) === null) {
      checkSettled(this.history, entry.configuration, (entry.from - 1) as Slot);
    }
  }

  /** Up to where our disk knows everything to be decided. */
  private noteDurable(): void {
    const { durable } = this.server.disk;
    const known = Math.max(this.history.durable.get(durable.replica) ?? 0, durableDecided(durable));
    this.history.durable.set(durable.replica, known as Slot);
  }

  private checkEffects(promisedBefore: Ballot, effects: readonly Effect[]): void {
    for (const effect of effects) {
      if (effect.kind === "apply") {
        if (this.restored !== null) {
          noteRestoredFounding(this.history, this.restored, effect.batch);
        }
        checkApply(this.history, effect.slot, effect.batch);
      } else if (effect.kind === "refused") {
        checkRefused(this.history, effect.batch);
      } else if (effect.kind === "persist") {
        const parts = effect.thenSend.flatMap(({ message }) => (message.kind === "promise" ? [message] : []));
        if (parts.length > 0) {
          checkPromise(present(this.server.state, "the server is up").durable, parts);
        }
      }
    }
    checkAlarms(effects);
    checkRecords(
      promisedBefore,
      effects.flatMap((effect) => (effect.kind === "persist" ? effect.records : [])),
    );
  }
}
