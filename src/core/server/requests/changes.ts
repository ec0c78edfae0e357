/**
 * Tracks the callers that wait for a membership change at this server, and answers each exactly once.
 * The replica forwards the requests to the coordinator and limits their number.
 */

import { MICROS_A_MILLI } from "../../../base/time.ts";
import type { Effect } from "../../../paxos/terms/effect.ts";
import type { Slot } from "../../../paxos/terms/ids.ts";
import type { MembershipChange } from "../../../paxos/terms/message.ts";
import type { Clock } from "../../ports/clock.ts";
import type { Lifecycle } from "../lifecycle/lifecycle.ts";
import type { ReplicaDriver } from "../loop/replica-driver.ts";

/** `slot`: where the change was decided, 0 where nothing had to be changed. `isOpen`: it may have been made, or may be yet. */
export type ChangeOutcome =
  { readonly ok: true; readonly slot: Slot } | { readonly ok: false; readonly text: string; readonly isOpen: boolean };

export type ChangesOptions = {
  readonly clock: Pick<Clock, "nowMicros">;
  readonly life: Pick<Lifecycle, "guard">;
  readonly driver: Pick<ReplicaDriver, "deliver">;
};

export class Changes {
  private readonly options: ChangesOptions;
  private readonly waiting = new Map<number, (outcome: ChangeOutcome) => void>();
  private nextId = 1;

  constructor(options: ChangesOptions) {
    this.options = options;
  }

  /** Resolves with the outcome of `change`, after `withinMs` at the latest. */
  request(change: MembershipChange, withinMs: number): Promise<ChangeOutcome> {
    const { clock, life, driver } = this.options;
    const id = this.nextId++;
    const deadline = clock.nowMicros() + withinMs * MICROS_A_MILLI;
    return new Promise((resolve) => {
      this.waiting.set(id, resolve);
      life.guard(() => driver.deliver({ kind: "change", id, change, deadline }));
    });
  }

  onDone({ id, slot, refusal, isOpen }: Extract<Effect, { kind: "changeDone" }>): void {
    const resolve = this.waiting.get(id);
    this.waiting.delete(id);
    resolve?.(refusal === null ? { ok: true, slot } : { ok: false, text: refusal, isOpen });
  }

  /** The server ends: nobody will hear from the replica any more. */
  failAll(text: string): void {
    for (const resolve of this.waiting.values()) {
      resolve({ ok: false, text, isOpen: true });
    }
    this.waiting.clear();
  }
}
