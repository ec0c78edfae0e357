/** How far a job has come, and how it has ended. */
import type { JSX } from "preact";
import type { Step } from "../../../../src/revert/plan.ts";
import type { Outcome } from "../../../../src/revert/writer.ts";
import { counted, countText } from "../../../parts/format.ts";
import { nameOf, textOf } from "../../../parts/key-name.ts";
import type { Job } from "./jobs.ts";

const SHOWN_KEYS_MAX = 5;

export function Result({ state, keys, done, deletion }: Job): JSX.Element | null {
  switch (state.kind) {
    case "running":
      return deletion === undefined ? (
        <p>Deleting {counted(keys, "key")} …</p>
      ) : (
        <label>
          Bringing back: {countText(done)} of {counted(keys, "key")} done. <progress value={done} max={keys} />
        </label>
      );
    case "busy":
      return (
        <p class="note hot">
          Not deleted: others have written in too many places of this folder since the preview. Try again. If they keep writing, stop them,
          or let <code>synod del --prefix</code> delete their writes too.
        </p>
      );
    case "deleted":
      return (
        <p class="note">
          {state.keys > 0
            ? `Deleted ${counted(state.keys, "key")} at revision ${countText(state.revision)}.`
            : "No key was left to delete."}
          {state.kept > 0 && ` Kept ${counted(state.kept, "key")} that somebody wrote after the preview.`}
        </p>
      );
    case "restored":
      return <Restored outcomes={state.outcomes} />;
    default:
      return null;
  }
}

function Restored({ outcomes }: { readonly outcomes: ReadonlyMap<Step, Outcome> }): JSX.Element {
  const stepsWith = (wanted: Outcome): readonly Step[] => [...outcomes.keys()].filter((step) => outcomes.get(step) === wanted);
  return (
    <div class="note">
      <p>Brought back {counted(stepsWith("reverted").length, "key")}.</p>
      <KeyList items={stepsWith("conflict")} title="left alone, written or deleted after the preview" />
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
