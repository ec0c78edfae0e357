/** A text box of a browser turns every line end into LF. This gives a value its own back. */

const LINE_END = /\r\n?|\n/g;

/** `typed` with the line ends of `before`, from which it differs in one place. New lines end as the first does. */
export function withLineEndsOf(before: string, typed: string): string {
  if (!before.includes("\r")) {
    return typed;
  }
  const [ends, oldLines, lines] = [before.match(LINE_END) ?? [], before.split(LINE_END), typed.split("\n")];
  const added = lines.length - oldLines.length;
  const changedAt = lines.findIndex((line, at) => line !== oldLines[at]);
  const endOf = (at: number) => (changedAt < 0 || at < changedAt ? ends[at] : at < changedAt + added ? ends[0] : ends[at - added]);
  return lines.map((line, at) => (at === lines.length - 1 ? line : line + (endOf(at) ?? ends[0]))).join("");
}
