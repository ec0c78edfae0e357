/** Chooses the servers' warnings that `synod up` shows in the terminal. Their logs have all of them. */
import type { Warning } from "../../main/supervisor.ts";

/** Hears a warning of the server with that number. */
export type WarningListener = (number: number, warning: Warning) => void;

/** These belong to a first start, or to killing servers, which is what `up` is for. STATUS shows the ones that last. */
const EXPECTED = ["empty-data-directory", "joining", "blocked", "risk", "last-steps", "slow-call"];
/** How many texts are remembered. */
const SHOWN_MAX = 1000;

/** Shows each text once, however many servers log it. */
export function warningsOnce(show: (line: string) => void): WarningListener {
  const shown = new Set<string>();
  return (number, { code, text }) => {
    if (EXPECTED.includes(code) || shown.has(text)) {
      return;
    }
    if (shown.size === SHOWN_MAX) {
      shown.clear();
    }
    shown.add(text);
    show(`Warning from server ${number}: ${text}`);
  };
}
