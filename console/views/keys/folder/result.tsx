/** How a change to a folder has ended. */
import type { JSX } from "preact";
import type { FolderOutcome } from "../../../../src/revert/delete-folder.ts";
import type { Step } from "../../../../src/revert/plan.ts";
import type { Outcome } from "../../../../src/revert/writer.ts";
import { counted, countText } from "../../../parts/format.ts";
import { nameOf, textOf } from "../../../parts/key-name.ts";
import type { Restore, State } from "./folder-job.ts";

const SHOWN_KEYS_MAX = 5;

export function Result({ state }: { readonly state: State }): JSX.Element | null {
  switch (state.kind) {
    case "no-deletion":
      return (
        <p class="note">
          Nothing to bring back: since the last compaction, up to revision {countText(state.revision)}, no key without a lease was deleted
          here.
        </p>
      );
    case "unread":
      return <Problem problem={state.problem} lead="The folder cannot be read" advice="Nothing was changed." />;
    case "deleted":
      return <Deleted outcome={state.outcome} />;
    case "restored":
      return <Restored restore={state.restore} />;
    default:
      return null;
  }
}

function Deleted({ outcome }: { readonly outcome: FolderOutcome }): JSX.Element {
  if (outcome.kind === "busy") {
    return (
      <p class="note hot">
        Not deleted: others have written in too many places of this folder since the preview. Try again. If they keep writing, stop them, or
        let <code>synod del --prefix</code> delete their writes too.
      </p>
    );
  }
  const { keys, revision, kept } = outcome;
  return (
    <p class="note">
      {keys > 0 ? `Deleted ${counted(keys, "key")} at revision ${countText(revision)}.` : "No key was left to delete."}
      {kept > 0 && ` Kept ${counted(kept, "key")} that somebody wrote after the preview.`}
    </p>
  );
}

function Restored({ restore: { plan, outcomes } }: { readonly restore: Restore }): JSX.Element {
  const stepsWith = (wanted: Outcome): readonly Step[] => plan.steps.filter((step) => outcomes.get(step) === wanted);
  return (
    <div class="note">
      <p>Brought back {counted(stepsWith("reverted").length, "key")}.</p>
      <KeyList items={stepsWith("conflict")} title="left alone, written after the preview" />
      <KeyList items={stepsWith("too-large")} title="left out, too large for a request" />
    </div>
  );
}

type ListProps = { readonly items: ReadonlyArray<{ readonly key: Uint8Array }>; readonly title?: string };

/** The first keys of a list. `title` follows their number. */
export function KeyList({ items, title }: ListProps): JSX.Element | null {
  return items.length === 0 ? null : (
    <div class="some-keys">
      {title !== undefined && <p>{`${counted(items.length, "key")} ${title}:`}</p>}
      <ul>
        {items.slice(0, SHOWN_KEYS_MAX).map(({ key }) => (
          <li key={nameOf(key)} class="mono">
            {textOf(nameOf(key))}
          </li>
        ))}
        {items.length > SHOWN_KEYS_MAX && <li class="small soft">and {countText(items.length - SHOWN_KEYS_MAX)} more</li>}
      </ul>
    </div>
  );
}

type ProblemProps = { readonly problem: string | undefined; readonly lead: string; readonly advice: string };

export function Problem({ problem, lead, advice }: ProblemProps): JSX.Element | null {
  return problem === undefined ? null : (
    <p class="note hot" role="alert">
      {lead}: {problem.replace(/\.$/, "")}. {advice}
    </p>
  );
}
