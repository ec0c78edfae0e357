/** Changes that are not saved yet, each with its key: they stay while a person looks at other keys and other views, and end with the page. */
import { useState } from "preact/hooks";
import type { KeyName } from "../../parts/key-name.js";
import type { Draft } from "./draft.js";

export type Drafts = ReadonlyMap<KeyName, Draft>;
/** Without a draft: forgets that of the key. */
export type SetDraft = (name: KeyName, draft: Draft | undefined) => void;

let kept: Drafts = new Map();

/** Whether typed text would be lost with the drafts. */
export function hasUnsaved(): boolean {
  return kept.size > 0;
}

export function dropDrafts(): void {
  kept = new Map();
}

export function useDrafts(): readonly [Drafts, SetDraft] {
  const [drafts, setDrafts] = useState(kept);
  const setDraft: SetDraft = (name, draft) => {
    const next = new Map(kept);
    if (draft === undefined) {
      next.delete(name);
    } else {
      next.set(name, draft);
    }
    kept = next;
    setDrafts(next);
  };
  return [drafts, setDraft];
}
