/** What `revert` and `archive revert` show of a plan, and of its writing. */
import { counted } from "../../base/quantities.ts";
import { WatchLost } from "../../revert/deletions.ts";
import type { Step } from "../../revert/plan.ts";
import type { StorePort } from "../../revert/port.ts";
import { type Outcome, RevertWriter, type WriterOptions } from "../../revert/writer.ts";
import { CliError, EXIT, refusal } from "../../terminal/errors.ts";
import { progressLine } from "../../terminal/output/progress.ts";
import { printable, textOf } from "../../terminal/output/text.ts";

/** The keys that a summary shows of each kind. */
export const SAMPLE_KEYS = 5;
const KINDS: ReadonlyArray<readonly [kind: Step["kind"], sign: string, title: string]> = [
  ["restore", "+", "to restore, deleted since"],
  ["overwrite", "~", "to overwrite, changed since"],
  ["delete", "-", "to delete, created since"],
];

/** The number of steps of each kind, and their first keys. */
export function stepLines(steps: readonly Step[], keysMax: number): readonly string[] {
  return KINDS.flatMap(([kind, sign, title]) => {
    const ofKind = steps.filter((step) => step.kind === kind);
    return keyLines(ofKind, sign, title, keysMax);
  });
}

/** A heading with the number of `steps`, and their first keys. Nothing if there are none. */
export function keyLines(steps: readonly Step[], sign: string, title: string, keysMax: number): readonly string[] {
  return [
    ...(steps.length > 0 ? [`${counted(steps.length, "key")} ${title}:`] : []),
    ...steps.slice(0, keysMax).map(({ key }) => `  ${sign} ${printable(textOf(key))}`),
    ...(steps.length > keysMax ? [`  and ${steps.length - keysMax} more; --dry-run lists all`] : []),
  ];
}

/** The outcomes so far. They stay known if the writing ends by an error. */
export class Tally {
  reverted = 0;
  readonly others: Array<{ readonly step: Step; readonly outcome: Outcome }> = [];

  /** Shows its progress. */
  async write(port: StorePort, steps: readonly Step[], options: Omit<WriterOptions, "onOutcome">): Promise<void> {
    const progress = progressLine("Writing");
    const onOutcome = (step: Step, outcome: Outcome): void => {
      if (outcome === "reverted") {
        this.reverted++;
      } else {
        this.others.push({ step, outcome });
      }
      progress(this.reverted + this.others.length, steps.length);
    };
    await new RevertWriter(port, { ...options, onOutcome }).write(steps).catch(explainLostWatch);
  }

  stepsWith(wanted: Outcome): readonly Step[] {
    return this.others.flatMap(({ step, outcome }) => (outcome === wanted ? step : []));
  }

  throwIfTooLarge(): void {
    const { length } = this.stepsWith("too-large");
    if (length > 0) {
      throw refusal(
        `the cluster's limits leave no room for ${counted(length, "key")}`,
        "a higher limit on the size of a request, on every server, then the same command again",
      );
    }
  }
}

/** Throws `error`, as a `CliError` if it is a `WatchLost`. */
export function explainLostWatch(error: unknown): never {
  if (error instanceof WatchLost && error.cause instanceof CliError) {
    throw error.cause; // no room, which a new plan would not cure
  }
  const hint = "the same command again, which makes a new plan";
  throw error instanceof WatchLost ? new CliError(error.message, { exitCode: EXIT.error, hint, cause: error.cause }) : error;
}
