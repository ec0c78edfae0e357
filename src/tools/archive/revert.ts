/** `synod archive revert`: plans, asks, writes and reports. It must never write before the user or --yes has confirmed. */

import { describePoint } from "../../archive/read/point.ts";
import { readState } from "../../archive/read/state.ts";
import { counted } from "../../base/quantities.ts";
import { KV } from "../../client/wire/etcd.ts";
import { prefixSpan } from "../../client/wire/keys.ts";
import { Deletions } from "../../revert/deletions.ts";
import type { WriterOptions } from "../../revert/writer.ts";
import { confirm } from "../../terminal/confirm.ts";
import { refusal } from "../../terminal/errors.ts";
import { isSet, textFlag } from "../../terminal/flags.ts";
import { print } from "../../terminal/output/print.ts";
import { progressLine } from "../../terminal/output/progress.ts";
import { ifStdoutFails } from "../../terminal/output/stdout.ts";
import { bytesOf, printable, textOf } from "../../terminal/output/text.ts";
import { interruption } from "../../terminal/signals.ts";
import type { StoreJob } from "../frame/command.ts";
import { CallerPort, NOTED_BYTES, roomOfRevert } from "../revert/port.ts";
import { keyLines, SAMPLE_KEYS, stepLines, Tally } from "../revert/report.ts";
import { openFor, pointFor } from "./open.ts";
import { type ArchivePlan, planFromArchive } from "./revert/plan.ts";
import { checkArguments, checkCluster, checkDoubt, isNamed } from "./revert-checks.ts";
import { checkHistory } from "./revert-history.ts";

export async function runRevert({ args: [url = "", prefix = ""], flags, caller }: StoreJob): Promise<void> {
  checkArguments(prefix, flags);
  const span = prefixSpan(bytesOf(prefix));
  const readHeader = async () => (await caller.read(KV.range, { key: span.key, countOnly: true })).header;
  const archive = await openFor(url, flags);
  const point = await pointFor(archive, flags);
  await checkDoubt(archive, point, bytesOf(prefix));
  const [header, named] = [await readHeader(), textFlag(flags, "newCluster")];
  checkCluster(point, header, named);
  const read = (revision: number) => readState(archive, { ...point, revision }, bytesOf(prefix));
  const earlier = await read(point.revision);
  const later = { revision: point.timeline.spans.find(({ last }) => last >= point.revision)?.last ?? point.revision, read };
  const archived = { state: earlier, span, revision: point.revision };
  const checked = isNamed(header.clusterId, named) ? [] : await checkHistory(caller, archived, later);

  const { revision } = await readHeader();
  using port = new CallerPort(caller);
  const deletions = new Deletions(port, span, { revisionLast: revision, revisionNow: revision }, roomOfRevert(NOTED_BYTES));
  const { count } = await caller.read(KV.range, { ...span, countOnly: true });
  const progress = progressLine("Comparing");
  const onRead = (keys: number): void => progress(keys, count);
  const options = { span, earlier, deletions, onlyDeleted: isSet(flags, "onlyDeleted"), liveLeases: isSet(flags, "liveLeases"), onRead };
  const plan = await planFromArchive(caller, port, { ...options, room: roomOfRevert() });
  ifStdoutFails("nothing was written");
  await print([
    describePoint(point),
    ...checked,
    `To bring ${prefix === "" ? "all keys" : `the prefix '${printable(prefix)}'`} at ${caller.endpoint} back to it from revision ${revision}:`,
    ...planLines(plan, isSet(flags, "dryRun") ? Number.POSITIVE_INFINITY : SAMPLE_KEYS),
  ]);
  if (plan.steps.length === 0 || isSet(flags, "dryRun")) {
    const nothing = count + earlier.stats().keys === 0 ? "Nothing to change: there is no such key, then or now." : "Nothing to change.";
    await print([(plan.steps.length === 0 ? nothing : `Dry run: ${counted(plan.steps.length, "key")} would change.`) + leftOut(plan)]);
    return;
  }
  ifStdoutFails(undefined);
  await confirm(flags, { word: "yes", purpose: `change ${counted(plan.steps.length, "key")}`, otherwise: "nothing was written" });
  await carryOut(port, plan, { deletions, lookUp: (key) => earlier.get(key)?.value });
}

function planLines({ steps, leased, later, restorable }: ArchivePlan, keysMax: number): readonly string[] {
  return [
    ...stepLines(steps, keysMax),
    ...keyLines(leased, "=", "left alone, with a lease then or now", keysMax),
    ...keyLines(restorable, "=", "left deleted, though the lease has not ended", keysMax),
    ...keyLines(later, "=", "left alone, written while this plan was made", keysMax),
  ];
}

/** The end of the last line, which may be all that a hurried reader sees. */
function leftOut({ leased, restorable }: ArchivePlan): string {
  const count = leased.length + restorable.length;
  const offer = restorable.length > 0 ? `; --live-leases restores ${restorable.length}` : "";
  return count > 0 ? ` Left out ${counted(count, "key")} with a lease${offer}.` : "";
}

/** Reports what was done, also if the work ends early. Throws unless every key was reverted, or has ended with its lease. */
async function carryOut(port: CallerPort, plan: ArchivePlan, options: Pick<WriterOptions, "deletions" | "lookUp">): Promise<void> {
  const { steps, later } = plan;
  const tally = new Tally();
  try {
    await tally.write(port, steps, { ...options, signal: interruption() });
  } finally {
    const lines = tally.others.map(({ step, outcome }) => `${outcome.replace("-", " ")}: ${printable(textOf(step.key))}`);
    const rest = tally.reverted + lines.length < steps.length ? " Run the command again for the rest." : "";
    await print([...lines.sort(), `Reverted ${tally.reverted} of ${counted(steps.length, "key")}.${leftOut(plan)}${rest}`]);
  }
  tally.throwIfTooLarge();
  const conflicts = tally.stepsWith("conflict").length + later.length;
  if (conflicts > 0) {
    throw refusal(
      `other clients wrote ${counted(conflicts, "key")} after the plan was made; their writes were kept`,
      "the same command again, only if those writes should be undone too",
    );
  }
}
