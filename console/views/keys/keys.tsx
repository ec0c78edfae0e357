/** The keys of the store: a tree and a search on the left, one key with its history on the right. On a narrow screen one of the two is shown. */
import type { JSX } from "preact";
import { useEffect, useMemo, useState } from "preact/hooks";
import { type KeyName, nameOfText, ROOT, textOf } from "../../parts/key-name.ts";
import { ReadOnly } from "../../parts/read-only.tsx";
import { go } from "../../shell/route.ts";
import { isTyped } from "./draft.ts";
import { changeDrafts, type Drafts, isFilled, setDraft, useDrafts } from "./drafts.ts";
import { Finder } from "./finder.tsx";
import { KeyPane } from "./key-pane.tsx";
import { NewKey } from "./new-key.tsx";
import "./keys.css";

// A link to a key may also come from another view.
addEventListener("hashchange", () => location.hash.startsWith("#keys=") && hideForm());

/** `argument`: the key or folder beside the tree, as text. */
export function KeysView({ argument }: { readonly argument: string }): JSX.Element {
  const drafts = useDrafts();
  const [saves, setSaves] = useState(0);
  const name = nameOfText(argument);
  // A save may have created the key's row.
  const selected = useMemo(() => (name === ROOT ? undefined : { name }), [name, saves]);
  useEffect(() => {
    addEventListener("hashchange", hideForm);
    return () => removeEventListener("hashchange", hideForm);
  }, []);
  const hasPane = drafts.isFormShown || selected !== undefined;
  return (
    <div class="wrap">
      <h1 class="aloud">Keys</h1>
      <div class={hasPane ? "keys chosen" : "keys"}>
        <Finder selected={selected} onSelect={select} onCreate={showForm}>
          <Unsaved drafts={drafts} shown={name} />
        </Finder>
        <section class="pane" aria-label="Key">
          {hasPane && (
            <button type="button" class="bare back" onClick={() => select(ROOT)}>
              ‹ Keys
            </button>
          )}
          {drafts.isFormShown ? (
            <NewKey drafts={drafts} onReview={select} />
          ) : selected === undefined ? (
            <>
              <p class="soft">Choose a key.</p>
              <ReadOnly />
            </>
          ) : (
            <KeyPane
              key={name}
              name={name}
              draft={drafts.ofKeys.get(name)}
              onDraft={(draft) => setDraft(name, draft)}
              onSaved={() => setSaves((count) => count + 1)}
            />
          )}
        </section>
      </div>
    </div>
  );
}

function showForm(): void {
  changeDrafts({ isFormShown: true });
}

function hideForm(): void {
  changeDrafts({ isFormShown: false });
}

function select(name: KeyName): void {
  hideForm();
  go("keys", textOf(name));
}

/** Leads back to typed text that is not on the screen. A new key has no row that could. */
function Unsaved({
  drafts: { ofKeys, form, isFormShown },
  shown,
}: {
  readonly drafts: Drafts;
  readonly shown: KeyName;
}): JSX.Element | null {
  const names = [...ofKeys].flatMap(([name, draft]) => (isTyped(draft) && (name !== shown || isFormShown) ? [name] : []));
  const hasForm = isFilled(form) && !isFormShown;
  return names.length === 0 && !hasForm ? null : (
    <p class="row small unsaved">
      Unsaved:
      {names.map((name) => (
        <button key={name} type="button" class="mono" onClick={() => select(name)}>
          {textOf(name)}
        </button>
      ))}
      {hasForm && (
        <button type="button" onClick={showForm}>
          a new key
        </button>
      )}
    </p>
  );
}
