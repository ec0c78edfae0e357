/** A value as text, JSON or bytes. Only the start of a long one is shown: a megabyte at once would stop the page. */
import type { JSX } from "preact";
import { useMemo, useState } from "preact/hooks";
import { sizeText } from "../../parts/format.ts";
import { type Form, formsOf, hexLines } from "./value-forms.ts";

const FORMS: ReadonlyArray<readonly [Form, string]> = [
  ["text", "Text"],
  ["json", "JSON"],
  ["hex", "Hex"],
];
/** Shown first, and added by each click. */
const PART_BYTES = 50_000;

type Props = { readonly value: Uint8Array /** Further actions on the value. */; readonly children?: JSX.Element };

export function Value({ value, children }: Props): JSX.Element {
  const [chosen, setChosen] = useState<Form | undefined>(undefined);
  const [parts, setParts] = useState(1);
  const forms = useMemo(() => formsOf(value), [value]);
  const form = chosen === undefined || (chosen !== "hex" && forms[chosen] === undefined) ? forms.best : chosen;
  const length = parts * PART_BYTES;
  const shown = useMemo(
    () => (form === "hex" ? hexLines(value.subarray(0, length / 4)) : (forms[form] ?? "").slice(0, length)),
    [value, forms, form, length],
  );
  const isCut = form === "hex" ? value.length > length / 4 : (forms[form] ?? "").length > length;
  return (
    <>
      <div class="row actions">
        {/* biome-ignore lint/a11y/useSemanticElements: a fieldset is for forms */}
        <div class="choice" role="group" aria-label="Show as">
          {FORMS.map(([id, title]) => (
            <button
              key={id}
              type="button"
              aria-pressed={id === form}
              disabled={id !== "hex" && forms[id] === undefined}
              onClick={() => setChosen(id)}
            >
              {title}
            </button>
          ))}
        </div>
        {children}
      </div>
      {/* biome-ignore lint/a11y/noNoninteractiveTabindex: it scrolls, also for those without a mouse */}
      <pre class="value" tabIndex={0}>
        {shown === "" ? <span class="soft">The value is empty.</span> : shown}
      </pre>
      {isCut && (
        <p class="small soft">
          This is the beginning of {sizeText(value.length)}.{" "}
          <button type="button" class="bare" onClick={() => setParts(parts * 2)}>
            Show more
          </button>
        </p>
      )}
    </>
  );
}
