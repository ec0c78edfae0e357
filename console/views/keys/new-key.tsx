/** A key that does not exist yet: its name and its value. From the review on it is a draft like any other. */

import type { JSX } from "preact";
import { useLayoutEffect, useRef } from "preact/hooks";
import { utf8Encode } from "../../../src/base/utf8.ts";
import { useRights } from "../../members/rights.ts";
import { type KeyName, nameOf, nameOfText, textOf } from "../../parts/key-name.ts";
import { ABSENT, isTyped } from "./draft.ts";
import { changeDrafts, type Drafts, EMPTY_FORM, type NewKeyForm, setDraft } from "./drafts.ts";
import { ValueForm } from "./editor.tsx";

type Props = { readonly drafts: Drafts; readonly onReview: (name: KeyName) => void };

export function NewKey({ drafts: { form, ofKeys }, onReview }: Props): JSX.Element {
  const box = useRef<HTMLInputElement>(null);
  useLayoutEffect(() => box.current?.focus(), []);
  const change = (next: Partial<NewKeyForm>): void => changeDrafts({ form: { ...form, ...next } });
  const close = (): void => changeDrafts({ form: EMPTY_FORM, isFormShown: false });
  const [asTyped, unescaped] = [nameOf(utf8Encode(form.text)), nameOfText(form.text)];
  const name = form.hasEscapes ? unescaped : asTyped;
  const earlier = ofKeys.get(name);
  const mayWrite = useRights().mayWrite(name);
  const review = (): void => {
    const taken = earlier !== undefined && isTyped(earlier) ? "You have an unsaved change of this key. Save or discard that first." : "";
    box.current?.setCustomValidity(name === "" || mayWrite ? taken : "You may not write a key of this name.");
    if (box.current?.reportValidity() === true) {
      setDraft(name, { base: ABSENT, value: form.value, step: "review", origin: ABSENT });
      close();
      onReview(name);
    }
  };
  return (
    <>
      <h2 class="path">New key</h2>
      <label class="small soft" for="new-key">
        Name
      </label>
      <input
        ref={box}
        id="new-key"
        type="text"
        class="mono"
        required
        autocapitalize="none"
        spellcheck={false}
        placeholder="app/checkout/limits"
        value={form.text}
        onInput={({ currentTarget }) => {
          currentTarget.setCustomValidity("");
          change({ text: currentTarget.value });
        }}
        onKeyDown={(event) => {
          if (event.key === "Enter" && !event.isComposing) {
            event.preventDefault();
            document.getElementById("value")?.focus();
          }
        }}
      />
      {form.text.includes("\\") && (
        <p class="small soft escapes">
          <label>
            <input
              type="checkbox"
              checked={form.hasEscapes}
              onChange={({ currentTarget }) => change({ hasEscapes: currentTarget.checked })}
            />{" "}
            Read backslashes as escapes, such as <code>\xff</code>.
          </label>{" "}
          Lists show a plain backslash twice, and this key as <code>{textOf(name)}</code>
        </p>
      )}
      <label class="small soft" for="value">
        Value
      </label>
      <ValueForm value={form.value} onInput={(value) => change({ value })} onReview={review} onDiscard={close} />
    </>
  );
}
