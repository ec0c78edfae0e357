/** The progress of a long job, on stderr. */
import { formatBytes } from "../../base/quantities.ts";
import { note } from "./print.ts";
import { clearProgress, showProgress } from "./status-line.ts";

/** A job that ends sooner shows nothing. */
const INTERVAL_MS = 1000;
/** A log gets a line for each of these. */
const LOG_INTERVAL_MS = 5000;

/**
 * Returns the function to call as the job advances; without `all`, `done` counts bytes.
 * A terminal gets one line, which is overwritten and finally cleared.
 */
export function progressLine(label: string): (done: number, all?: number) => void {
  const { stderr } = process;
  const intervalMs = stderr.isTTY ? INTERVAL_MS : LOG_INTERVAL_MS;
  let dueMs = performance.now() + intervalMs;
  return (done, all) => {
    if (all !== undefined && done >= all) {
      clearProgress();
    } else if (performance.now() >= dueMs) {
      dueMs = performance.now() + intervalMs;
      const amount = all === undefined ? formatBytes(done) : `${Math.floor((100 * done) / all)} %`;
      (stderr.isTTY ? showProgress : note)(`${label}: ${amount}`);
    }
  };
}
