/**
 * The three steps of a change: write it, see the difference, and after a conflicting write, see both.
 * Nothing is saved without a difference shown.
 */

import type { JSX } from "preact";
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { utf8Decode, utf8Encode } from "../../../src/base/utf8.ts";
import { countText } from "../../parts/format.ts";
import { onceOnly } from "../../parts/once-only.ts";
import { withLineEndsOf } from "./line-ends.ts";
import { Moved, Review, type StepProps } from "./review.tsx";
import { Value } from "./value.tsx";

export function Editor(props: StepProps): JSX.Element {
  const { draft, newest, onChange } = props;
  if (draft.step !== "write") {
    // Each conflict is a new question, which takes the focus from the button that was just pressed.
    return <Review key={`${draft.step} ${draft.base.revision}`} {...props} />;
  }
  const { base, origin } = draft;
  const stored = newest !== undefined && newest.revision > base.revision ? newest : base;
  return (
    <>
      <ValueForm
        value={draft.value}
        // An older value that was edited is no longer the one of that revision.
        onInput={(value) => onChange({ base, origin, step: "write", value })}
        onReview={() => onChange({ ...draft, step: "review" })}
        onDiscard={() => onChange(undefined)}
        takesFocus
      />
      <Moved draft={draft} newest={newest} />
      {stored.revision > origin.revision && stored.value !== undefined && (
        <>
          <h3>Their value, of revision {countText(stored.revision)}</h3>
          <Value value={stored.value} />
        </>
      )}
    </>
  );
}

type FormProps = {
  readonly value: Uint8Array | undefined;
  readonly onInput: (value: Uint8Array) => void;
  readonly onReview: () => void;
  readonly onDiscard: () => void;
  readonly takesFocus?: boolean;
};

/** The text of a value while it is written, and the ways on. */
export function ValueForm({ value, onInput, onReview, onDiscard, takesFocus = false }: FormProps): JSX.Element {
  const box = useRef<HTMLTextAreaElement>(null);
  /** Set once: the box has its own text from then on, and a long one would be slow to set at each stroke. */
  const [text] = useState(() => utf8Decode(value ?? new Uint8Array()) ?? "");
  const exact = useRef(text);
  useLayoutEffect(() => (takesFocus ? box.current?.focus({ preventScroll: true }) : undefined), []);
  return (
    <>
      <textarea
        ref={box}
        id="value"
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
      <div class="row actions">
        <button type="button" class="main" onClick={onReview}>
          Review change
        </button>
        <button type="button" class="bare" onClick={onceOnly(onDiscard)}>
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
