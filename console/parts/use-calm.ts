/** Numbers that change faster than once a second cannot be read. */
import { useRef } from "preact/hooks";

const EVERY_MS = 1000;

/** `value` as it was a second ago at most. `atMs`: when it was reported; the first one is shown at once. */
export function useCalm<T>(value: T, atMs: number): T {
  const shown = useRef({ value, atMs });
  const { current } = shown;
  if (current.value === undefined || atMs - current.atMs >= EVERY_MS || atMs < current.atMs) {
    shown.current = { value, atMs };
  }
  return shown.current.value;
}
