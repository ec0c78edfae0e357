/** The difference between two values, line by line; colours are never the only sign. */
import type { ComponentChildren, JSX } from "preact";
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
      {lines.map((line, index) => (
        <Line key={index} {...line} />
      ))}
    </section>
  );
}

/** Runs of what cannot be seen: spaces at a line's end, controls, other blanks, and accents that are characters of their own. */
const UNSEEN = /( +(?=\s*$)|(?:(?! )[\p{C}\p{Z}\p{DI}]|[\u0300-\u036f])+)/u;
const NAMES: Readonly<Record<string, string>> = { " ": "·", "\t": "tab", "\r": "CR" };

function nameOf(character: string): string {
  return NAMES[character] ?? `U+${character.codePointAt(0)?.toString(16).toUpperCase().padStart(4, "0")}`;
}

export function Line({ kind, text }: DiffLine): JSX.Element {
  return (
    <span class={`line ${kind}`}>
      <i>{SIGNS[kind]}</i>
      <span>{kind === "skipped" ? `${text} more lines` : kind === "same" ? text : spelled(text)}</span>
    </span>
  );
}

function spelled(text: string): ComponentChildren {
  const parts = text.split(UNSEEN).map((part, at) => (at % 2 === 0 ? part : <small key={at}>{[...part].map(nameOf).join("")}</small>));
  return text === "" ? <small>empty line</small> : parts;
}
