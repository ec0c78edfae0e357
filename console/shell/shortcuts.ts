/**
 * Keyboard shortcuts: each part of the page names its own, and the help lists those that work now. They must never act while a person types,
 * and a person can turn them off.
 */
import { useLayoutEffect, useRef } from "preact/hooks";

export type Shortcut = {
  /** Values of `KeyboardEvent.key`, each of which does it. */
  readonly keys: readonly string[];
  /** Its description in the help. Shortcuts with the same label are one line there. */
  readonly label: string;
  readonly act: (key: string) => void;
};

const OFF = "shortcuts-off";
const active = new Set<{ readonly current: readonly Shortcut[] }>();

/** All that work now, in the order in which their parts were drawn. */
export function activeShortcuts(): readonly Shortcut[] {
  return [...active].flatMap(({ current }) => current);
}

/** `shortcuts` work while the component is on the page. */
export function useShortcuts(shortcuts: readonly Shortcut[]): void {
  const latest = useRef(shortcuts);
  latest.current = shortcuts;
  useLayoutEffect(() => {
    active.add(latest);
    return () => void active.delete(latest);
  }, []);
}

export function areShortcutsOff(): boolean {
  return localStorage.getItem(OFF) !== null;
}

export function turnShortcuts(isOn: boolean): void {
  if (isOn) {
    localStorage.removeItem(OFF);
  } else {
    localStorage.setItem(OFF, "yes");
  }
}

/** Listens for all of the page; the shell starts it once. */
export function onShortcutKey(event: KeyboardEvent): void {
  const { target, key } = event;
  const isElement = target instanceof Element;
  const isTyping = isElement && target.matches("input:not([type=range]), textarea, select, [contenteditable]");
  /** A button takes the space bar itself, a table that is walked by arrows takes those. */
  const isTaken = event.defaultPrevented || (key === " " && isElement && target.matches("button, summary, a"));
  const isPlain = !event.ctrlKey && !event.metaKey && !event.altKey;
  if (isTyping || isTaken || !isPlain || areShortcutsOff() || document.querySelector("dialog[open]") !== null) {
    return;
  }
  const shortcut = activeShortcuts().find(({ keys }) => keys.includes(key));
  if (shortcut !== undefined) {
    event.preventDefault();
    shortcut.act(key);
  }
}
