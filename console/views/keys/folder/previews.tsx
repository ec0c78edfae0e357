/** The questions before a folder is deleted or brought back, each with a preview of its keys. */
import type { JSX } from "preact";
import { useLayoutEffect, useState } from "preact/hooks";
import type { PrefixQuota } from "../../../../src/api/gen/quotas_pb.ts";
import { deleteFolder, listFolder } from "../../../../src/revert/delete-folder.ts";
import { Deletions } from "../../../../src/revert/deletions.ts";
import { type PastDeletion, planBringBack, readPast } from "../../../../src/revert/past-deletions.ts";
import type { Step } from "../../../../src/revert/plan.ts";
import { readRevision, type Span } from "../../../../src/revert/port.ts";
import { type Outcome, RevertWriter } from "../../../../src/revert/writer.ts";
import { useCompacted, useMembers } from "../../../members/context.ts";
import { type Polled, usePoll } from "../../../members/poll.ts";
import { counted, countText } from "../../../parts/format.ts";
import type { KeyName } from "../../../parts/key-name.ts";
import { Old } from "../../../parts/old.tsx";
import { Question } from "../../../parts/question.tsx";
import { type DeletionNote, dropJobs, runJob, type Task } from "./jobs.ts";
import { PagePort } from "./page-port.ts";
import { KeyList } from "./result.tsx";
import { shortageOf } from "./room.tsx";

/** A call from a browser spends most of its time waiting. Of its six connections to a server, the watches and polls need the rest. */
const LANES = 3;
const RETRY_EVERY_MS = 1000;

type Props = { readonly prefix: KeyName; readonly span: Span; readonly onClose: () => void };

export function DeletePreview({ prefix, span, onClose }: Props): JSX.Element {
  const members = useMembers();
  const { value: listing, error } = useReading((port, signal) => listFolder(port, span, signal));
  const pairs = listing?.pairs ?? [];
  const label = `Delete ${counted(pairs.length, "key")}`;
  const act = () => listing && runJob(members, { prefix, keys: pairs.length, work: (port, stop) => deleteFolder(port, listing, stop) });
  const title = listing === undefined ? "Reading …" : pairs.length > 0 ? `${label}?` : "No key was found.";
  return (
    <Question title={title} answers={pairs.length > 0 ? [{ label, isHarmful: true, act }] : []} refusal="Cancel" onClose={onClose}>
      <KeyList items={pairs} />
      <KeyList items={pairs.filter(({ lease }) => lease !== 0n)} title="with a lease, which cannot be brought back" />
      <p class="small soft">
        Keys that are written after this preview are kept. You can bring the folder back until its history is compacted.
      </p>
      <Old error={error} />
    </Question>
  );
}

/** Without `wanted`, the newest deletion is preselected. With it, newer ones are left out. The history tells what is still missing. */
type RestoreProps = Props & { readonly wanted: Omit<DeletionNote, "revisionFirst"> | undefined; readonly quotas: readonly PrefixQuota[] };

export function RestorePreview({ prefix, span, wanted, quotas, onClose }: RestoreProps): JSX.Element {
  const members = useMembers();
  const { value: past, error } = useReading(async (port) => {
    const revisionNow = await readRevision(port, span);
    return { ...(await readPast(port, span, { revisionLast: wanted?.revision ?? revisionNow, revisionNow })), revisionNow };
  });
  const offered = past?.deletions.toSorted((one, other) => other.revision - one.revision) ?? [];
  const [chosenAt, choose] = useState<number>();
  const at = chosenAt ?? offered.findIndex(({ kind }) => kind === (wanted?.kind ?? "at-once"));
  const deletion = offered[at];
  const planned = useReading(async (port) => past && deletion && (await planBringBack(port, past, deletion)), `${at} ${offered.length}`);
  const plan = planned.value;
  const steps = plan?.steps ?? [];
  useLayoutEffect(() => {
    // A stopped job may have nothing left to do.
    if (plan?.steps.length === 0 && chosenAt === undefined) {
      dropJobs((job) => job.prefix === prefix && job.deletion === wanted && wanted !== undefined);
    }
  }, [plan]);
  const revision = past?.revisionNow ?? 0;
  // The writer has to hear of all deletions since the preview.
  const obstacle = useCompacted() > revision ? "The history was compacted after this preview." : shortageOf(steps, quotas);
  const label = `Bring back ${counted(steps.length, "key")}`;
  const work = restoring(span, revision, steps);
  const act = () => deletion && runJob(members, { prefix, keys: steps.length, deletion: noteOf(deletion), work });
  const isRead = past !== undefined && (deletion === undefined || plan !== undefined);
  const title = !isRead ? "Reading …" : steps.length > 0 ? `${label}?` : "Nothing to bring back.";
  return (
    <Question title={title} answers={steps.length > 0 && !obstacle ? [{ label, act }] : []} refusal="Cancel" onClose={onClose}>
      {deletion === undefined ? (
        isRead && <p>The history since the last compaction has no deletion here, except of keys with a lease.</p>
      ) : (
        <label class="row">
          Deleted:
          <select onChange={({ currentTarget }) => choose(currentTarget.selectedIndex)}>
            {offered.map((one, index) => (
              <option key={index} selected={one === deletion}>
                {deletionText(one)}
              </option>
            ))}
          </select>
        </label>
      )}
      <KeyList items={steps} />
      <KeyList items={plan?.later ?? []} title="left alone, written or deleted since" />
      <KeyList items={plan?.leased ?? []} title="left alone, with a lease then or now" />
      {steps.length > 0 && obstacle && <p class="note hot">{obstacle}</p>}
      <Old error={error ?? planned.error} />
    </Question>
  );
}

function noteOf({ kind, revision, pairs }: PastDeletion): DeletionNote {
  return { kind, revision, revisionFirst: pairs.reduce((first, { deletedAt }) => Math.min(first, deletedAt), revision) };
}

function deletionText({ kind, pairs, revision }: PastDeletion): string {
  return `${counted(pairs.length, "key")}${kind === "at-once" ? " at" : ", one by one, up to"} revision ${countText(revision)}`;
}

/** Writes the `steps` of a preview that was read at `revisionLast`. */
function restoring(span: Span, revisionLast: number, steps: readonly Step[]): Task["work"] {
  return async (port, signal, onDone) => {
    const deletions = new Deletions(port, span, { revisionLast, revisionNow: await readRevision(port, span) });
    await deletions.catchUp();
    const outcomes = new Map<Step, Outcome>();
    const onOutcome = (step: Step, outcome: Outcome): void => onDone(outcomes.set(step, outcome).size);
    await new RevertWriter(port, { deletions, signal, lanes: LANES, onOutcome }).write(steps);
    return { kind: "restored", outcomes };
  };
}

/** Reads once for each `subject`, and again only after a failure. */
function useReading<T>(read: (port: PagePort, signal: AbortSignal) => Promise<T>, subject = ""): Polled<T> {
  const members = useMembers();
  return usePoll<T>(untilRead, (signal) => read(new PagePort(members, signal), signal), subject);
}

function untilRead(value: unknown): number {
  return value === undefined ? RETRY_EVERY_MS : Number.POSITIVE_INFINITY;
}
