/**
 * Judges a schedule by harm alone: two values for a slot, different states at one slot, and stale reads. It sees what servers apply and
 * answer, and knows nothing of ballots or quorums. service.ts judges a healed cluster.
 */
import type { Hash64 } from "../../src/base/hash64.ts";
import type { ReplicaState } from "../../src/paxos/replica.ts";
import type { Configuration } from "../../src/paxos/terms/configuration.ts";
import type { Effect } from "../../src/paxos/terms/effect.ts";
import type { Lineage } from "../../src/paxos/terms/ids.ts";
import type { ScriptedServer } from "../../src/paxos/testing/scripted-server.ts";
import { Violation } from "../observer.ts";

/** A slot's value, and the state and configuration after it, at the first server that applied it. */
export type Applied = { readonly digest: Hash64; readonly state: Hash64; readonly configuration: Configuration | undefined };

export class Judge {
  /** Whether every disk is still where it began. */
  hasAllDisks = true;
  /** Set once most founders have lost a disk. They may then found a second cluster (PROTOCOL §4.8). */
  mayFoundAgain = false;
  /** For each lineage, by its random bits: slot 1 is at index 0. */
  private readonly logs = new Map<bigint, Applied[]>();
  private readonly firstLog: Applied[] = [];
  /** For each life and its read ids from 1 on: the length of each log when the read began; null once it is answered. */
  private readonly reads = new Map<ReplicaState, Array<ReadonlyMap<bigint, number> | null>>();

  logOf({ random }: Lineage): readonly Applied[] {
    return this.logs.get(random) ?? [];
  }

  isSecondStore({ durable: { lineage } }: ReplicaState): boolean {
    return this.mayFoundAgain && lineage.number === 1 && this.logOf(lineage) !== this.firstLog;
  }

  /** A forced recovery begins `lineage`, and claims to have kept these slots. */
  onRecovery({ random }: Lineage, kept: readonly Applied[]): void {
    this.logs.set(random, [...kept]);
  }

  onRead(state: ReplicaState): void {
    this.reads.set(state, [...(this.reads.get(state) ?? []), new Map([...this.logs].map(([random, log]) => [random, log.length]))]);
  }

  hasOpenRead(state: ReplicaState): boolean {
    return this.reads.get(state)?.some((floor) => floor !== null) ?? false;
  }

  onEffect(name: string, { state, machine }: ScriptedServer, effect: Effect): void {
    if (state !== null && effect.kind === "apply") {
      const { slot, batch } = effect;
      const { random } = state.durable.lineage;
      // A further founding shares the first one's log, unless it is allowed.
      const log = this.logs.getOrInsertComputed(random, () => (this.mayFoundAgain ? [] : this.firstLog));
      const configuration = state.configurations.findLast(({ from }) => from <= slot + 1)?.configuration;
      const first = log[slot - 1] ?? { digest: batch.digest, state: machine.hash, configuration };
      log[slot - 1] = first;
      if (first.digest !== batch.digest) {
        throw new Violation("two values", `${name} applies another value in slot ${slot} than was applied before`);
      }
      if (first.state !== machine.hash || first.configuration?.epoch !== configuration?.epoch) {
        throw new Violation("different states", `${name} has another state or other members after slot ${slot} than its first server`);
      }
    } else if (state !== null && effect.kind === "readReady") {
      const floors = this.reads.get(state) ?? [];
      for (const id of effect.ids) {
        const floor = floors[id - 1]?.get(state.durable.lineage.random) ?? 0;
        if (effect.index < floor) {
          throw new Violation("stale read", `${name} reads at slot ${effect.index}, and slot ${floor} was applied before`);
        }
        floors[id - 1] = null;
      }
    }
  }
}
