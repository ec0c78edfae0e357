/**
 * The three steps of a change: write it, see the difference, and after a conflicting write, see both.
 * Nothing is saved without a difference shown.
 */

import type { JSX } from "preact";
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { utf8Decode, utf8Encode } from "../../../src/base/utf8.ts";
import { onceOnly } from "../../parts/once-only.ts";
import { withLineEndsOf } from "./line-ends.ts";
import { Moved, Review, type StepProps } from "./review.tsx";

export function Editor(props: StepProps): JSX.Element {
  const { draft, newest, onChange } = props;
  if (draft.step !== "write") {
    // Each conflict is a new question, which takes the focus from the button that was just pressed.
    return <Review key={`${draft.step} ${draft.base.revision}`} {...props} />;
  }
  const toReview = (): void => onChange({ ...draft, step: "review" });
  // An older value that was edited is no longer the one of that revision.
  const onInput = (value: Uint8Array): void => onChange({ base: draft.base, lease: draft.lease, step: "write", value });
  return (
    <>
      <ValueBox value={draft.value} onInput={onInput} onReview={toReview} takesFocus />
      <Moved draft={draft} newest={newest} />
      <div class="row actions">
        <button type="button" class="main" onClick={toReview}>
          Review change
        </button>
        <button type="button" class="bare" onClick={onceOnly(() => onChange(undefined))}>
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

type BoxProps = {
  readonly value: Uint8Array | undefined;
  readonly onInput: (value: Uint8Array) => void;
  readonly onReview: () => void;
  readonly takesFocus?: boolean;
};

/** The text of a value while it is written. */
export function ValueBox({ value, onInput, onReview, takesFocus = false }: BoxProps): JSX.Element {
  const box = useRef<HTMLTextAreaElement>(null);
  /** Set once: the box has its own text from then on, and a long one would be slow to set at each stroke. */
  const [text] = useState(() => utf8Decode(value ?? new Uint8Array()) ?? "");
  const exact = useRef(text);
  useLayoutEffect(() => (takesFocus ? box.current?.focus({ preventScroll: true }) : undefined), []);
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
