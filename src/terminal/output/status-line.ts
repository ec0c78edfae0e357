/** One line on a terminal's stderr that is overwritten. Any other output removes it, and so does the end of the command. */

const CLEAR_REST = "\x1b[K";

let isShown = false;

/** The cursor goes back, so that the shell overwrites the line after a kill. */
export function showProgress(text: string): void {
  if (process.stderr.isTTY) {
    isShown = true;
    process.stderr.write(`${text}${CLEAR_REST}\r`);
  }
}

export function clearProgress(): void {
  if (isShown) {
    isShown = false;
    process.stderr.write(`\r${CLEAR_REST}`);
  }
}
