/**
 * Keeps a command that the cluster's level does not allow out of the log (PROTOCOL §4.10). It is refused with the remedy, unless the
 * cluster is a local one, which finishes its upgrade then.
 */
import { MICROS_A_MILLI } from "../../base/time.js";
import type { Clock } from "../../ports/clock.js";
import type { Changes } from "./changes.js";
import { StoreError } from "./store-error.js";
import type { WriteWaiter } from "./write.js";

export type LevelGateOptions = {
  readonly finishesUpgrade: boolean;
  readonly clock: Pick<Clock, "nowMicros">;
  readonly changes: Pick<Changes, "request">;
};

/** Calls `submit` once the cluster has reached the level `needed`, or fails `waiter`. */
export async function reachLevel(
  { finishesUpgrade, clock, changes }: LevelGateOptions,
  { needed, level }: { readonly needed: number; readonly level: number },
  waiter: WriteWaiter,
  submit: () => void,
): Promise<void> {
  const withinMs = (waiter.deadline - clock.nowMicros()) / MICROS_A_MILLI;
  const outcome = finishesUpgrade ? await changes.request({ kind: "raiseLevel", level: needed }, withinMs) : null;
  if (outcome?.ok === true) {
    submit();
    return;
  }
  const remedy = outcome?.text ?? "Upgrade every server, then run `synod upgrade finish`.";
  const text = `This request needs cluster level ${needed}, and the cluster is at level ${level}. ${remedy} Nothing was written.`;
  waiter.fail(new StoreError("old-level", "not-applied", text));
}
