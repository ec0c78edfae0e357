/**
 * The three steps of a change: write it, see the difference, and after a conflicting write, see both.
 * Nothing is saved without a difference shown.
 */
import type { ComponentChildren, JSX } from "preact";
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { messageOf } from "../../../src/base/errors.js";
import { utf8Decode, utf8Encode } from "../../../src/base/utf8.js";
import { isDenied } from "../../members/call-error.js";
import { useMembers } from "../../members/context.js";
import { countText } from "../../parts/format.js";
import type { KeyName } from "../../parts/key-name.js";
import { Difference } from "./difference.js";
import { type Draft, isChanged, save } from "./draft.js";
import { isJson } from "./json-text.js";
import type { KeyLog } from "./key-log.js";
import { withLineEndsOf } from "./line-ends.js";
import { formsOf } from "./value-forms.js";

type Props = {
  readonly name: KeyName;
  readonly draft: Draft;
  /** The key's current state. */
  readonly log: KeyLog | undefined;
  /** Undefined gives the draft up. */
  readonly onChange: (draft: Draft | undefined) => void;
  readonly onSaved: (revision: bigint, isDelete: boolean) => void;
};

export function Editor(props: Props): JSX.Element {
  const { draft, log, onChange } = props;
  const newest = log?.versions[0];
  const isMoved = (newest?.value === undefined ? 0n : newest.revision) !== (draft.base?.value === undefined ? 0n : draft.base.revision);
  const moved = (
    <div role="status">
      {isMoved && draft.step !== "conflict" && newest !== undefined && (
        <p class="note hot">
          Somebody {newest.value === undefined ? "deleted" : draft.base === undefined ? "created" : "changed"} this key just now. It is at
          revision {countText(newest.revision)}. Your text is kept.
        </p>
      )}
    </div>
  );
  if (draft.step === "write") {
    const toReview = (): void => onChange({ ...draft, step: "review" });
    return (
      <>
        <ValueBox value={draft.value} onInput={(value) => onChange({ ...draft, value })} onReview={toReview} />
        {moved}
        <div class="row actions">
          <button type="button" class="main" onClick={toReview}>
            Review change
          </button>
          <button type="button" class="bare" onClick={() => onChange(undefined)}>
            Discard
          </button>
          <span class="push">
            <kbd>Ctrl</kbd>
            <kbd>Enter</kbd>
          </span>
        </div>
      </>
    );
  }
  return <Review {...props}>{moved}</Review>;
}

type BoxProps = { readonly value: Uint8Array | undefined; readonly onInput: (value: Uint8Array) => void; readonly onReview: () => void };

/** The text of a value while it is written. */
export function ValueBox({ value, onInput, onReview }: BoxProps): JSX.Element {
  const box = useRef<HTMLTextAreaElement>(null);
  /** Set once: the box has its own text from then on, and a long one would be slow to set at each stroke. */
  const [text] = useState(() => utf8Decode(value ?? new Uint8Array()) ?? "");
  const exact = useRef(text);
  useLayoutEffect(() => box.current?.focus({ preventScroll: true }), []);
  return (
    <textarea
      ref={box}
      aria-label="Value"
      spellcheck={false}
      defaultValue={text}
      onInput={({ currentTarget }) => {
        exact.current = withLineEndsOf(exact.current, currentTarget.value);
        onInput(utf8Encode(exact.current));
      }}
      onKeyDown={(event) => {
        if (event.key === "Enter" && (event.ctrlKey || event.metaKey)) {
          event.preventDefault();
          onReview();
        }
      }}
    />
  );
}

function Review({ name, draft, onChange, onSaved, children }: Props & { readonly children: ComponentChildren }): JSX.Element {
  const members = useMembers();
  const button = useRef<HTMLButtonElement>(null);
  const [problem, setProblem] = useState("");
  const [isBusy, setBusy] = useState(false);
  const { base, value, step, restores } = draft;
  const isConflict = step === "conflict";
  const canWrite = value !== undefined && formsOf(value).text !== undefined;
  useLayoutEffect(() => button.current?.focus({ preventScroll: true }), []);
  const onSave = async (): Promise<void> => {
    setBusy(true);
    setProblem("");
    try {
      const outcome = await save(members, name, draft);
      if (outcome.kind === "saved") {
        onSaved(outcome.revision, value === undefined);
      } else {
        onChange({ ...draft, base: outcome.base, step: "conflict" });
      }
    } catch (error) {
      const reason = messageOf(error);
      setProblem(
        isDenied(error)
          ? "Not saved: you need the rights to read and to write this key. Your text is kept."
          : `Not saved, as far as this page knows: ${reason}. Your text is kept. Saving again is safe.`,
      );
    } finally {
      setBusy(false);
    }
  };
  return (
    <>
      {isConflict ? <Conflict draft={draft} /> : <p class="strong question">{questionOf(draft)}</p>}
      <Difference before={base?.value} after={value} />
      {wasJson(base?.value) && value !== undefined && !isJson(utf8Decode(value) ?? "") && (
        <p class="note hot">This value was JSON. {restores === undefined ? "Your text" : "The older one"} is not.</p>
      )}
      {children}
      {problem !== "" && (
        <p class="note hot" role="alert">
          {problem}
        </p>
      )}
      <div class="row actions">
        <button ref={button} type="button" class="main" disabled={isBusy || !isChanged(draft)} onClick={() => void onSave()}>
          {saveText(draft)}
        </button>
        {canWrite && (
          <button type="button" onClick={() => onChange({ ...draft, step: "write" })}>
            {isConflict ? "Edit mine" : "Edit"}
          </button>
        )}
        <button type="button" class="bare" onClick={() => onChange(undefined)}>
          {isConflict ? "Keep theirs" : value === undefined ? "Keep it" : "Discard"}
        </button>
      </div>
      {!isConflict && <p class="small soft">{guardOf(draft)}</p>}
    </>
  );
}

function Conflict({ draft: { base, value } }: { readonly draft: Draft }): JSX.Element {
  const state = base?.value === undefined ? "It does not exist any more." : `It is at revision ${countText(base.revision)} now.`;
  return (
    <div class="note hot" role="alert">
      <p class="strong">Not saved. Somebody changed this key while you edited.</p>
      <p>
        {state} {value !== undefined && "Your text is kept. This is how it differs from the new value:"}
      </p>
    </div>
  );
}

function questionOf({ base, value, restores }: Draft): string {
  if (value === undefined) {
    return "Delete this key? Until the next compaction its history keeps the value.";
  }
  if (restores !== undefined) {
    return `Restore revision ${countText(restores)}?`;
  }
  return base?.value === undefined ? "Create this key?" : "Save this change?";
}

function saveText({ base, value, step }: Draft): string {
  if (step !== "conflict") {
    return value === undefined ? "Delete" : "Save";
  }
  const revision = base?.value === undefined ? "" : ` revision ${countText(base.revision)}`;
  return value === undefined ? `Delete${revision} too` : `Save mine${revision && ` over${revision}`}`;
}

function guardOf({ base, value }: Draft): string {
  const [does, done] = value === undefined ? ["Deletes", "deleted"] : ["Saves", "overwritten"];
  const condition = base?.value === undefined ? "still does not exist" : `is still at revision ${countText(base.revision)}`;
  return `${does} only if the key ${condition}. If somebody changed it meanwhile, nothing is ${done}, and you see both values.`;
}

function wasJson(value: Uint8Array | undefined): boolean {
  return value !== undefined && formsOf(value).json !== undefined;
}
