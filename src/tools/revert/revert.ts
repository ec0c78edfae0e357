/** `revert`: undoes changes from the store's own history. It must never overwrite a write that came after its first run began. */
import { counted } from "../../base/quantities.ts";
import { hasCode } from "../../client/checks.ts";
import { StoreError } from "../../client/error.ts";
import { KV } from "../../client/wire/etcd.ts";
import { explainRequest } from "../../connect/failures.ts";
import { flagsAgain } from "../../connect/flags-again.ts";
import { settingLookup } from "../../connect/options.ts";
import { BATCH_KEYS_MAX } from "../../revert/batches.ts";
import { Deletions } from "../../revert/deletions.ts";
import { type PastDeletion, planBringBack, readPast } from "../../revert/past-deletions.ts";
import { type Plan, planRevert, type Step } from "../../revert/plan.ts";
import type { Span, Stop } from "../../revert/port.ts";
import { shellWord } from "../../terminal/as-typed.ts";
import { confirm } from "../../terminal/confirm.ts";
import { badArgument, refusal } from "../../terminal/errors.ts";
import { isSet, numberFlag } from "../../terminal/flags.ts";
import { changeLine, DRY_RUN_FLAG, showDryRun } from "../../terminal/output/change.ts";
import { note, print, printEach } from "../../terminal/output/print.ts";
import { ifStdoutFails } from "../../terminal/output/stdout.ts";
import { printable, textOf } from "../../terminal/output/text.ts";
import { interruption } from "../../terminal/signals.ts";
import type { Command, StoreJob } from "../frame/command.ts";
import { changeOf } from "../keys/changes.ts";
import { absent } from "../keys/history.ts";
import { spanOf } from "../keys/requests.ts";
import { Bookmark } from "./bookmark.ts";
import { CallerPort, NOTED_BYTES, roomOfRevert } from "./port.ts";
import { explainLostWatch, keyLines, SAMPLE_KEYS, stepLines, Tally } from "./report.ts";

/** Up to this many keys are shown one by one, and more in a summary. */
const LINES_MAX = BATCH_KEYS_MAX;

/** One run. It undoes the writes after `revisionBack` up to `revisionLast`; without `revisionBack`, a deletion. */
type Run = {
  readonly job: StoreJob;
  readonly port: CallerPort;
  readonly span: Span;
  readonly revisionBack: number | undefined;
  readonly revisionLast: number;
  readonly revisionNow: number;
  /** Only for a prefix. */
  readonly bookmark: Bookmark | undefined;
  readonly isResumed: boolean;
};

type Planned = Plan & { readonly deletions: Deletions };

/** A revert is a new write, so it can be reverted too. */
export const revert: Command = {
  name: "revert",
  needs: "store",
  summary: "give a key its earlier value again, or bring back a deleted folder",
  args: { "<key>": "the key" },
  flags: {
    "--rev <revision>": "the value at this revision (default: before the last write)",
    "--prefix": "all keys that begin with <key>; without --rev, undo a deletion",
    "--to <revision>": "with --prefix: keep all writes after this revision",
    "--yes": "do not ask before undoing a deletion, or changing many keys",
    ...DRY_RUN_FLAG,
  },
  notes: `With --rev, a key that did not exist then is deleted. Keys that had or have a lease, such as locks, are left alone.
So is a key that another client writes meanwhile. After an interruption, run the same command again.`,
  async run(job) {
    using port = new CallerPort(job.caller);
    const run = await begin(job, port);
    try {
      await carryOut(run, await (run.revisionBack === undefined ? planDeletion(run) : planRevision(run, run.revisionBack)));
    } catch (error) {
      if (!(error instanceof StoreError && hasCode(error, "compacted"))) {
        throw error;
      }
      run.bookmark?.remove();
      throw explainRequest(error).with({ hint: `a later revision, or ${ARCHIVE_HINT}` });
    }
  },
};

/** Only `synod` has the command, so the hint must not have the form that `asTyped` rewrites. */
const ARCHIVE_HINT = "'archive revert' of the program synod,\nwhich needs an archive, and works after a compaction";

async function begin(job: StoreJob, port: CallerPort): Promise<Run> {
  const span = spanOf(job);
  const [given, to] = [numberFlag(job.flags, "rev", 1), numberFlag(job.flags, "to", 1)];
  const isPrefix = isSet(job.flags, "prefix");
  if (to !== undefined && !isPrefix) {
    throw badArgument("--to needs --prefix", "the command without --to");
  }
  const { header, kvs } = await job.caller.read(KV.range, { ...span, keysOnly: true, limit: 1 });
  const common = { job, port, span, revisionNow: header.revision };
  if (!isPrefix) {
    const [pair] = kvs;
    if (given === undefined && pair === undefined) {
      throw absent(job.args[0]);
    }
    const revisionBack = given ?? (pair?.modRevision ?? 0) - 1;
    return { ...common, revisionBack, revisionLast: header.revision, bookmark: undefined, isResumed: false };
  }
  if (to !== undefined && (to > header.revision || to < (given ?? 0))) {
    throw badArgument(`--to is ${to}`, `a revision from ${given ?? 1} to ${header.revision}`);
  }
  const bookmark = new Bookmark({ clusterId: header.clusterId, prefix: span.key, revision: given });
  const begun = to === undefined ? bookmark.read() : undefined;
  const isResumed = begun !== undefined && begun <= header.revision;
  if (isResumed) {
    note(`Going on with the revert that began at revision ${begun}. To start anew, add --to ${header.revision}.`);
  }
  return { ...common, revisionBack: given, revisionLast: to ?? (isResumed ? begun : header.revision), bookmark, isResumed };
}

async function planRevision(run: Run, revision: number): Promise<Planned> {
  const { job, port, span } = run;
  const deletions = new Deletions(port, span, run, roomOfRevert(NOTED_BYTES));
  const plan = await planRevert(port, port.range(span, { revision }), { span, deletions, room: roomOfRevert() }).catch(explainLostWatch);
  if (!isSet(job.flags, "prefix") && plan.leased.length > 0) {
    const key = textOf(span.key);
    const get = `synod get${flagsAgain(settingLookup(job.flags, process.env))}`;
    const hint = `${get} --rev ${revision} -- ${shellWord(key)}\nshows the earlier value, which you can put yourself`;
    throw refusal(`the key '${key}' had or has a lease, as a lock does; nothing was written`, hint);
  }
  return { ...plan, deletions };
}

async function planDeletion(run: Run): Promise<Planned> {
  const { port, span, revisionNow } = run;
  if (!(await port.reportsProgress())) {
    throw refusal("this server cannot list its deletions reliably", "--rev with a revision before the deletion, or a newer etcd");
  }
  const deletions = new Deletions(port, span, { revisionLast: revisionNow, revisionNow }, roomOfRevert(NOTED_BYTES));
  const past = await readPast(port, span, run, roomOfRevert(NOTED_BYTES));
  if (run.isResumed && past.hasNewer) {
    // The bookmark may be of a run that was given up long ago.
    throw refusal(
      "several keys were deleted after that revert began; nothing was written",
      `--to ${run.revisionLast} to go on with it,\nor --to ${revisionNow} to undo the newest deletion`,
    );
  }
  const [chosen, ...others] = past.deletions;
  if (chosen === undefined) {
    run.bookmark?.remove();
    throw refusal("the history since the last compaction has no such deletion, except of keys with a lease", ARCHIVE_HINT);
  }
  note(`Undoing the deletion of ${describe(chosen)}.`);
  for (const other of others.filter(({ pairs, kind }) => kind === "at-once" && pairs.length > 1).slice(0, SAMPLE_KEYS)) {
    note(`An earlier one, of ${counted(other.pairs.length, "key")}, is undone with --to ${other.revision}.`);
  }
  if (others.some(({ revision }) => revision > chosen.revision)) {
    note("Keys that were deleted one by one after it stay deleted. To undo that too, use --rev.");
  }
  return { ...(await planBringBack(port, past, chosen)), deletions };
}

function describe({ kind, pairs, revision }: PastDeletion): string {
  return `${counted(pairs.length, "key")}${kind === "at-once" ? " at" : ", one by one, up to"} revision ${revision}`;
}

async function carryOut(run: Run, plan: Planned): Promise<void> {
  const { job, bookmark, revisionBack, revisionLast } = run;
  const { steps, later } = plan;
  const isDry = isSet(job.flags, "dryRun");
  noteKept(plan.leased, "with a lease then or now", isDry);
  noteKept(later, "written since", isDry);
  if (isDry) {
    return await showDryRun(steps.values().map(changeOf));
  }
  ifStdoutFails("nothing was written");
  await (steps.length <= LINES_MAX ? printEach(steps, (step) => changeLine(changeOf(step))) : print(stepLines(steps, SAMPLE_KEYS)));
  ifStdoutFails(undefined);
  // A wrong --rev could empty the store, and a summary does not show every key.
  if (steps.length > (revisionBack === undefined ? 0 : LINES_MAX)) {
    await confirm(job.flags, { word: "yes", purpose: `change ${counted(steps.length, "key")}`, otherwise: "nothing was written" });
  }
  const tally = await write(run, plan);
  tally.throwIfTooLarge();
  bookmark?.remove();
  const kept = later.length + tally.stepsWith("conflict").length;
  if (kept > 0 && isWhole(run)) {
    throw refusal(
      `other clients wrote ${counted(kept, "key")} after revision ${revisionLast}; their writes were kept`,
      "the same command again, only if those writes should be undone too",
    );
  }
}

/** Says what was done, also if the work ends early. */
async function write(run: Run, plan: Planned): Promise<Tally> {
  const { port, bookmark, revisionLast } = run;
  const { steps, deletions } = plan;
  const tally = new Tally();
  const signal = stopOf(run, plan, tally);
  if (steps.length > 0) {
    bookmark?.write(revisionLast);
  }
  try {
    await tally.write(port, steps, { deletions, signal });
  } catch (error) {
    if (tally.reverted === 0 && !run.isResumed && (isSpoiled(run, plan, tally) || hasCode(error, "permission-denied"))) {
      bookmark?.remove();
    } else if (bookmark !== undefined) {
      note(`At least ${tally.reverted} of ${counted(steps.length, "key")} changed. To go on, run the same command again.`);
      note(`On another machine or account, add --to ${revisionLast}.`);
    }
    throw error;
  }
  noteKept(tally.stepsWith("conflict"), "written meanwhile", false);
  noteKept(tally.stepsWith("too-large"), "too large for a request", false);
  note(`${counted(tally.reverted, "key")} changed.`);
  return tally;
}

/** Whether a revert to a revision that fits one transaction has met a conflict. It then writes nothing, and not a part. */
function isSpoiled(run: Run, { steps, later }: Plan, tally: Tally): boolean {
  const isAtomic = isWhole(run) && !run.isResumed && steps.length <= BATCH_KEYS_MAX;
  return isAtomic && tally.reverted === 0 && later.length + tally.stepsWith("conflict").length > 0;
}

/** Whether the user has asked for the whole state of a revision, so that a kept write is a failure. */
function isWhole({ job, revisionBack }: Run): boolean {
  return revisionBack !== undefined && numberFlag(job.flags, "to", 1) === undefined;
}

function stopOf(run: Run, plan: Plan, tally: Tally): Stop {
  const signal = interruption();
  return {
    get aborted() {
      return signal.aborted;
    },
    throwIfAborted() {
      signal.throwIfAborted();
      if (isSpoiled(run, plan, tally)) {
        const hint = "the same command again, which starts from the new values";
        throw refusal("another client has changed one of these keys meanwhile; nothing was written", hint);
      }
    },
  };
}

function noteKept(steps: readonly Step[], why: string, isDry: boolean): void {
  const lines =
    isDry || steps.length <= LINES_MAX
      ? steps.map(({ key }) => `Left alone, ${why}: ${printable(textOf(key))}`)
      : keyLines(steps, "=", `left alone, ${why}`, SAMPLE_KEYS);
  for (const line of lines) {
    note(line);
  }
}
