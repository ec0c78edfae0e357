/** The difference between two values, line by line; colours are never the only sign. */
import type { JSX } from "preact";
import { useMemo } from "preact/hooks";
import { type DiffLine, diffLines } from "./diff.ts";
import { comparable } from "./value-forms.ts";

const EMPTY = new Uint8Array();
const SIGNS: Readonly<Record<DiffLine["kind"], string>> = { same: "", added: "+", removed: "−", skipped: "" };

type Props = { /** Undefined: there is no key. */ readonly before: Uint8Array | undefined; readonly after: Uint8Array | undefined };

export function Difference({ before = EMPTY, after = EMPTY }: Props): JSX.Element {
  const lines = useMemo(() => diffLines(...comparable(before, after)), [before, after]);
  return (
    // biome-ignore lint/a11y/noNoninteractiveTabindex: it scrolls, also for those without a mouse
    <section class="difference" aria-label="Difference" tabIndex={0}>
      {lines.length === 0 && <p class="soft">The value is empty.</p>}
      {lines.map(({ kind, text }, index) => (
        <div key={index} class={kind}>
          <i>{SIGNS[kind]}</i>
          <span>{kind === "skipped" ? `${text} more lines` : text}</span>
        </div>
      ))}
    </section>
  );
}
