/** The progress of a long job, on stderr. */

/** A job that ends sooner shows nothing. */
const INTERVAL_MS = 1000;
/** A log gets a line for each of these. */
const LOG_INTERVAL_MS = 5000;

/** Returns the function to call as the job advances. A terminal gets one line, which is overwritten and finally cleared. */
export function progressLine(label: string): (done: number, all: number) => void {
  const { stderr } = process;
  const intervalMs = stderr.isTTY ? INTERVAL_MS : LOG_INTERVAL_MS;
  let dueMs = performance.now() + intervalMs;
  let isShown = false;
  return (done, all) => {
    if (done >= all) {
      stderr.write(isShown && stderr.isTTY ? "\r\x1b[K" : "");
    } else if (performance.now() >= dueMs) {
      dueMs = performance.now() + intervalMs;
      isShown = true;
      // The cursor goes back, so that an error overwrites the line.
      stderr.write(`${label}: ${Math.floor((100 * done) / all)} %${stderr.isTTY ? "\r" : "\n"}`);
    }
  };
}
