/** The search of a view, which the key "/" leads to. Spaces in it count, also at its ends. */
import type { JSX } from "preact";
import { useRef } from "preact/hooks";
import { useShortcuts } from "../shell/shortcuts.ts";

type Props = { readonly label: string; readonly hint: string; readonly text: string; readonly onInput: (text: string) => void };

export function SearchBox({ label, hint, text, onInput }: Props): JSX.Element {
  const box = useRef<HTMLInputElement>(null);
  useShortcuts([{ keys: ["/"], label, act: () => box.current?.focus() }]);
  return (
    <input
      ref={box}
      type="search"
      placeholder={hint}
      aria-label={label}
      value={text}
      onInput={({ currentTarget }) => onInput(currentTarget.value)}
    />
  );
}
