/** The shortcuts that work now, and the words that the page uses without explaining them each time. */
import type { JSX, RefObject } from "preact";
import { useState } from "preact/hooks";
import { activeShortcuts, areShortcutsOff, turnShortcuts } from "./shortcuts.ts";

const NAMES: Readonly<Record<string, string>> = { " ": "Space", ArrowLeft: "←", ArrowRight: "→", ArrowUp: "↑", ArrowDown: "↓" };
const WORDS = [
  ["Coordinator", "Proposes the writes. Raft calls it leader."],
  ["Ballot", "Rises with each election, as a term does in Raft."],
  ["Slot", "A place in the log. Each holds one batch of writes."],
  ["Quorum", "More than half of the voters. Two quorums always share a server."],
  ["Decided", "On the disks of a quorum. It can no longer change."],
] as const;

export function Help({ dialog }: { readonly dialog: RefObject<HTMLDialogElement | null> }): JSX.Element {
  const [isOff, setOff] = useState(areShortcutsOff());
  const keys = new Map<string, string[]>();
  for (const shortcut of activeShortcuts()) {
    keys.set(shortcut.label, [...(keys.get(shortcut.label) ?? []), ...shortcut.keys]);
  }
  const turn = (isOn: boolean): void => {
    turnShortcuts(isOn);
    setOff(!isOn);
  };
  return (
    <dialog ref={dialog} aria-labelledby="help-keys" class="help">
      <h2 id="help-keys">Keyboard</h2>
      <ul>
        {[...keys].map(([label, names]) => (
          <li key={label}>
            {label}
            <span>
              {names.map((name) => (
                <kbd key={name}>{NAMES[name] ?? name}</kbd>
              ))}
            </span>
          </li>
        ))}
      </ul>
      <label>
        <input type="checkbox" checked={!isOff} onChange={({ currentTarget }) => turn(currentTarget.checked)} /> Single keys act
      </label>
      <h2>Words</h2>
      <dl>
        {WORDS.map(([word, meaning]) => (
          <div key={word}>
            <dt>{word}</dt>
            <dd>{meaning}</dd>
          </div>
        ))}
      </dl>
      <form method="dialog">
        <button type="submit">Close</button>
      </form>
    </dialog>
  );
}
