/** A question before a change. As a modal dialog, it closes on Escape, and gives the focus back to the button that opened it. */
import type { ComponentChildren, JSX } from "preact";
import { useLayoutEffect, useRef } from "preact/hooks";
import { onceOnly } from "./once-only.ts";

export type Answer = { readonly label: string; readonly isHarmful?: boolean; readonly act: () => void };

type Props = {
  readonly title: string;
  readonly children: ComponentChildren;
  readonly answers: readonly Answer[];
  /** The label of the answer that changes nothing. It has the focus. */
  readonly refusal: string;
  readonly onClose: () => void;
};

export function Question({ title, children, answers, refusal, onClose }: Props): JSX.Element {
  const dialog = useRef<HTMLDialogElement>(null);
  const harmless = useRef<HTMLButtonElement>(null);
  useLayoutEffect(() => {
    dialog.current?.showModal();
    harmless.current?.focus();
  }, []);
  // The browser's event "close" comes too late: by then the same question may have been asked again.
  const close = (): void => {
    dialog.current?.close();
    onClose();
  };
  const choose = ({ act }: Answer): void => {
    close();
    act();
  };
  return (
    <dialog ref={dialog} class="ask" aria-labelledby="question" onCancel={close}>
      <h2 id="question">{title}</h2>
      {children}
      <div class="row">
        {answers.map((answer) => (
          <button key={answer.label} type="button" class={answer.isHarmful ? "hot" : ""} onClick={onceOnly(() => choose(answer))}>
            {answer.label}
          </button>
        ))}
        <button type="button" ref={harmless} onClick={onceOnly(close)}>
          {refusal}
        </button>
      </div>
    </dialog>
  );
}
