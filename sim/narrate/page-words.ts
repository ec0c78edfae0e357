/** The words that the page of a run needs too. They are apart from words.ts, which reads commands and so needs Node. */
import type { Recording } from "./recording.ts";

/** `12.043`: seconds and milliseconds. */
export function describeTime(micros: number): string {
  const ms = Math.floor(micros / 1000);
  return `${Math.floor(ms / 1000)}.${String(ms % 1000).padStart(3, "0")}`;
}

/** `n1` for server 0. */
export function nameServer(server: number): string {
  return `n${server + 1}`;
}

/** What a page leaves out of a long run; empty if it has all. */
export function describeOmission({ steps, total, whole }: Recording): string {
  const rest = "only faults, elections, starts, ends and notes";
  const kept =
    whole === null
      ? `${rest}, as the run ends before --from`
      : `all from ${describeTime(whole.from)} to ${describeTime(whole.last)} s, and of the rest ${rest}`;
  return steps.length === total
    ? ""
    : `The run has ${total} steps, and this page ${steps.length}. It has ${kept}. To see another time in full, use --from SECONDS.`;
}
