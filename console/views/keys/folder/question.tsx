/** The preview of a change to a folder, its question, and then its progress. The harmless button has the focus, and Escape presses it. */
import type { JSX, TargetedEvent } from "preact";
import { useLayoutEffect, useRef } from "preact/hooks";
import type { Listing } from "../../../../src/revert/delete-folder.ts";
import type { PastDeletion } from "../../../../src/revert/past-deletions.ts";
import { counted, countText } from "../../../parts/format.ts";
import type { FolderJob, Preview, Restore } from "./folder-job.ts";
import { KeyList, Problem } from "./result.tsx";

type Props = { readonly job: FolderJob };

/** What a state shows. `agree` is the button that changes keys. */
type View = {
  readonly body: JSX.Element;
  readonly harmless: string;
  readonly agree?: { readonly text: string; readonly style: "hot" | "main"; readonly act: () => Promise<void> } | undefined;
};

export function Question({ job }: Props): JSX.Element {
  const harmlessButton = useRef<HTMLButtonElement>(null);
  const { body, harmless, agree } = viewOf(job);
  useLayoutEffect(() => {
    harmlessButton.current?.focus();
    const closing = new AbortController();
    const onKey = ({ key, target }: KeyboardEvent): void => {
      const isElsewhere = target instanceof Element && target.matches("input, dialog *");
      if (key === "Escape" && !isElsewhere) {
        job.cancel();
      }
    };
    addEventListener("keydown", onKey, { signal: closing.signal });
    return () => closing.abort();
  }, [job]);
  const onAgree = (): void => {
    harmlessButton.current?.focus();
    void agree?.act();
  };
  return (
    <section class="ask" aria-labelledby="folder-question">
      {body}
      <div class="row actions">
        <button ref={harmlessButton} type="button" aria-describedby="folder-question" onClick={() => job.cancel()}>
          {harmless}
        </button>
        {agree !== undefined && (
          <button type="button" class={agree.style} onClick={onAgree}>
            {agree.text}
          </button>
        )}
      </div>
    </section>
  );
}

function viewOf(job: FolderJob): View {
  const { state } = job;
  switch (state.kind) {
    case "ask-delete": {
      const { length } = state.listing.pairs;
      const agree = { text: `Delete ${counted(length, "key")}`, style: "hot", act: () => job.delete(state.listing) } as const;
      return { body: <DeletePreview {...state} />, harmless: "Cancel", agree: length > 0 ? agree : undefined };
    }
    case "deleting":
      return { body: <Title text={`Deleting ${counted(state.listing.pairs.length, "key")} …`} />, harmless: "Stop" };
    case "ask-restore": {
      const { plan, revision } = state.preview;
      const body = <RestorePreview job={job} preview={state.preview} />;
      if (plan === undefined || plan.steps.length === 0) {
        return { body, harmless: "Cancel" };
      }
      const act = (): Promise<void> => job.restore({ plan, revision, outcomes: new Map() });
      return { body, harmless: "Cancel", agree: { text: `Bring back ${counted(plan.steps.length, "key")}`, style: "main", act } };
    }
    case "restoring":
      return { body: <Progress {...state} title="Bringing back …" />, harmless: "Stop" };
    case "stopped": {
      const agree = { text: "Go on", style: "main", act: () => job.restore(state.restore) } as const;
      return { body: <Progress {...state} title="Stopped." />, harmless: "Close", agree };
    }
    case "compacted":
      return { body: <Compacted restore={state.restore} />, harmless: "Close" };
    default:
      return { body: <Title text="Reading …" />, harmless: "Cancel" };
  }
}

function Title({ text }: { readonly text: string }): JSX.Element {
  return (
    <p id="folder-question" class="strong" role="status">
      {text}
    </p>
  );
}

function DeletePreview({ listing, problem }: { readonly listing: Listing; readonly problem?: string }): JSX.Element {
  const { pairs, revision } = listing;
  if (pairs.length === 0) {
    return <Title text="This folder has no keys." />;
  }
  return (
    <>
      <Title text={`Delete ${counted(pairs.length, "key")}?`} />
      <KeyList items={pairs} />
      <KeyList items={pairs.filter(({ lease }) => lease !== 0n)} title="with a lease, which cannot be brought back" />
      <p class="small soft">
        Keys that are written after revision {countText(revision)} are kept. You can bring the folder back until its history is compacted.
      </p>
      <Problem problem={problem} lead="Not deleted, as far as this page knows" advice="Trying again is safe." />
    </>
  );
}

function RestorePreview({ job, preview }: Props & { readonly preview: Preview }): JSX.Element {
  const { past, deletion, plan } = preview;
  const length = plan?.steps.length;
  const onChoose = ({ currentTarget }: TargetedEvent<HTMLSelectElement>): void =>
    void job.choose(preview, past.deletions[currentTarget.selectedIndex] ?? deletion);
  return (
    <>
      <Title text={length === undefined ? "Reading …" : length > 0 ? `Bring back ${counted(length, "key")}?` : "Nothing to bring back."} />
      {past.deletions.length === 1 ? (
        <p>Deleted: {deletionText(deletion)}</p>
      ) : (
        <label class="row">
          Deleted:
          <select onChange={onChoose}>
            {past.deletions.map((one, at) => (
              <option key={at} selected={one === deletion}>
                {deletionText(one)}
              </option>
            ))}
          </select>
        </label>
      )}
      <KeyList items={plan?.steps ?? []} />
      <KeyList items={plan?.later ?? []} title="left alone, written since" />
      <KeyList items={plan?.leased ?? []} title="left alone, with a lease then or now" />
    </>
  );
}

function deletionText({ kind, pairs, revision }: PastDeletion): string {
  return `${counted(pairs.length, "key")}${kind === "at-once" ? ` at revision ${countText(revision)}` : ", one by one"}`;
}

/** Without the history, nothing tells which keys others have deleted since, so no further attempt can succeed. */
function Compacted({ restore }: { readonly restore: Restore }): JSX.Element {
  return (
    <>
      <Progress restore={restore} title="Stopped." />
      <p class="note hot" role="alert">
        It cannot go on: the history was compacted. If you have an archive, use <code>synod archive revert</code>.
      </p>
    </>
  );
}

type ProgressProps = { readonly restore: Restore; readonly title: string; readonly problem?: string };

function Progress({ restore: { plan, outcomes }, title, problem }: ProgressProps): JSX.Element {
  return (
    <>
      <Title text={title} />
      <progress aria-label="Keys done" value={outcomes.size} max={plan.steps.length} />
      <p>
        {countText(outcomes.size)} of {counted(plan.steps.length, "key")} done.
      </p>
      <Problem problem={problem} lead="It cannot go on now" advice="Trying again is safe." />
    </>
  );
}
