/** `synod archive revert`: plans, asks, writes and reports. It must never write before the user or --yes has confirmed. */

import { counted } from "../../base/quantities.js";
import { Caller } from "../../client/calls/caller.js";
import { KV } from "../../client/wire/etcd.js";
import { prefixSpan } from "../../client/wire/keys.js";
import { EXIT, refusal } from "../../terminal/errors.js";
import { type Flags, isSet, textFlag } from "../../terminal/flags.js";
import { print } from "../../terminal/output/print.js";
import { clearProgress, progressLine } from "../../terminal/output/progress.js";
import { ifStdoutFails } from "../../terminal/output/stdout.js";
import { bytesOf, printable } from "../../terminal/output/text.js";
import { interruption } from "../../terminal/signals.js";
import { confirm } from "../common/confirm.js";
import { clientOptions } from "../common/connect/client-options.js";
import { openFor, pointFor } from "./open.js";
import { describePoint } from "./read/point.js";
import { readState } from "./read/state.js";
import { Deletions } from "./revert/deletions.js";
import { type Plan, planRevert, type Step } from "./revert/plan.js";
import { type Outcome, RevertWriter, type WriterOptions } from "./revert/writer.js";
import { checkArguments, checkCluster, checkDoubt, isNamed } from "./revert-checks.js";
import { checkHistory } from "./revert-history.js";

/** The keys that a plan shows of each kind, unless it is a dry run. */
const SAMPLE_KEYS = 5;
const KINDS: ReadonlyArray<readonly [kind: Step["kind"], sign: string, title: string]> = [
  ["restore", "+", "to restore, deleted since"],
  ["overwrite", "~", "to overwrite, changed since"],
  ["delete", "-", "to delete, created since"],
];

/** Resolves to the exit status. */
export async function runRevert(url: string, prefix: string, flags: Flags): Promise<number> {
  checkArguments(prefix, flags);
  const span = prefixSpan(bytesOf(prefix));
  const connection = await clientOptions(flags);
  await using caller = new Caller(connection.endpoints, connection);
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
  using deletions = new Deletions(caller, span, revision);
  const { count } = await caller.read(KV.range, { ...span, countOnly: true });
  const progress = progressLine("Comparing");
  const onRead = (keys: number): void => progress(keys, count);
  const options = { span, onlyDeleted: isSet(flags, "onlyDeleted"), liveLeases: isSet(flags, "liveLeases"), onRead };
  const plan = await planRevert(caller, earlier, options).finally(clearProgress);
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
    return EXIT.ok;
  }
  ifStdoutFails(undefined);
  await confirm(flags, { word: "yes", purpose: `change ${counted(plan.steps.length, "key")}`, otherwise: "nothing was written" });
  await carryOut(caller, plan, { earlier, deletions });
  return EXIT.ok;
}

function planLines({ steps, leased, restorable }: Plan, keysMax: number): readonly string[] {
  const section = (keys: readonly string[], sign: string, title: string): readonly string[] => [
    ...(keys.length > 0 ? [`${counted(keys.length, "key")} ${title}:`] : []),
    ...keys.slice(0, keysMax).map((key) => `  ${sign} ${printable(key)}`),
    ...(keys.length > keysMax ? [`  and ${keys.length - keysMax} more; --dry-run lists all`] : []),
  ];
  const keysOf = (kind: Step["kind"]): readonly string[] => steps.filter((step) => step.kind === kind).map(({ key }) => key);
  return [
    ...KINDS.flatMap(([kind, sign, title]) => section(keysOf(kind), sign, title)),
    ...section(leased, "=", "left alone, with a lease then or now"),
    ...section(restorable, "=", "left deleted, though the lease still lives"),
  ];
}

/** The end of the last line, which may be all that a hurried reader sees. */
function leftOut({ leased, restorable }: Plan): string {
  const count = leased.length + restorable.length;
  const offer = restorable.length > 0 ? `; --live-leases restores ${restorable.length}` : "";
  return count > 0 ? ` Left out ${counted(count, "key")} with a lease${offer}.` : "";
}

/** Reports what was done, also if the work ends early. Throws unless every key was reverted, or has ended with its lease. */
async function carryOut(caller: Caller, plan: Plan, options: Pick<WriterOptions, "earlier" | "deletions">): Promise<void> {
  const { steps } = plan;
  const counts: Record<Outcome, number> = { reverted: 0, conflict: 0, "too-large": 0, "lease-ended": 0 };
  const lines: string[] = [];
  const progress = progressLine("Writing");
  const onOutcome = ({ key }: Step, outcome: Outcome): void => {
    counts[outcome]++;
    if (outcome !== "reverted") {
      lines.push(`${outcome.replace("-", " ")}: ${printable(key)}`);
    }
    progress(counts.reverted + lines.length, steps.length);
  };
  try {
    await new RevertWriter(caller, { ...options, signal: interruption(), onOutcome }).write(steps);
  } finally {
    clearProgress();
    const rest = counts.reverted + lines.length < steps.length ? " Run the command again for the rest." : "";
    await print([...lines.sort(), `Reverted ${counts.reverted} of ${counted(steps.length, "key")}.${leftOut(plan)}${rest}`]);
  }
  if (counts["too-large"] > 0) {
    throw refusal(
      `the cluster's limits leave no room for ${counted(counts["too-large"], "key")}`,
      "a higher limit on the size of a request, on every server, then the same command again",
    );
  }
  if (counts.conflict > 0) {
    throw refusal(
      `other clients wrote ${counted(counts.conflict, "key")} after the plan was made; their writes were kept`,
      "the same command again, only if those writes should be undone too",
    );
  }
}
