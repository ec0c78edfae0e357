/** What a command may know of the place where its output goes. */
import { type Paint, painter } from "./table.ts";

/** Whether a person reads stdout. */
export function isTerminal(): boolean {
  return process.stdout.isTTY === true;
}

/** Undefined for a pipe or a file. */
export function terminalColumns(): number | undefined {
  return isTerminal() ? process.stdout.columns : undefined;
}

export function stdoutPainter(): Paint {
  return painter(process.stdout, process.env);
}
