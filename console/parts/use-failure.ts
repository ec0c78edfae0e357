import { useEffect, useState } from "preact/hooks";

/** Long enough to read two sentences. */
const SHOWN_MS = 10_000;

/** The text of an action's failure; "" without one. It goes by itself, since the page cannot tell when its cause is over. */
export function useFailure(): readonly [string, (text: string) => void] {
  const [text, setText] = useState("");
  useEffect(() => {
    const timer = setTimeout(() => setText(""), SHOWN_MS);
    return () => clearTimeout(timer);
  }, [text]);
  return [text, setText];
}
