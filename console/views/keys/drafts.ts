/**
 * Changes that are not saved yet. They stay while a person looks at other keys and other views, or logs in again. Values may be secrets, so
 * they are not put into the browser's storage: the page asks before it is left or reloaded with typed text.
 */
import { useState } from "preact/hooks";
import type { KeyName } from "../../parts/key-name.ts";
import { type Draft, isTyped } from "./draft.ts";

/** What the form for a new key holds. From the review on it is a draft like any other. */
export type NewKeyForm = { readonly text: string; readonly hasEscapes: boolean; readonly value: Uint8Array };

export const EMPTY_FORM: NewKeyForm = { text: "", hasEscapes: false, value: new Uint8Array() };

export type Drafts = {
  readonly ofKeys: ReadonlyMap<KeyName, Draft>;
  readonly form: NewKeyForm;
  /** Whether the form stands in place of the selected key. */
  readonly isFormShown: boolean;
};

const NONE: Drafts = { ofKeys: new Map(), form: EMPTY_FORM, isFormShown: false };

let drafts = NONE;
/** Draws the view that shows the drafts. A save may end after the view that began it was left. */
let draw = (): void => {};

export function useDrafts(): Drafts {
  const [, setDrawn] = useState(drafts);
  draw = () => setDrawn(drafts);
  return drafts;
}

export function changeDrafts(change: Partial<Drafts>): void {
  drafts = { ...drafts, ...change };
  addEventListener("beforeunload", askFirst);
  draw();
}

/** Without a draft: forgets that of the key. */
export function setDraft(name: KeyName, draft: Draft | undefined): void {
  const others = [...drafts.ofKeys].filter(([other]) => other !== name);
  changeDrafts({ ofKeys: new Map(draft === undefined ? others : [...others, [name, draft]]) });
}

export function draftOf(name: KeyName): Draft | undefined {
  return drafts.ofKeys.get(name);
}

export function isFilled({ text, value }: NewKeyForm): boolean {
  return text !== "" || value.length > 0;
}

/** Whether typed text would be lost with the drafts. */
export function hasUnsaved(): boolean {
  return isFilled(drafts.form) || [...drafts.ofKeys.values()].some(isTyped);
}

export function dropDrafts(): void {
  changeDrafts(NONE);
}

function askFirst(event: Event): void {
  if (hasUnsaved()) {
    event.preventDefault();
  }
}
