/** Times and sizes in sentences for people. */

/** `0.7 ms`, `38 ms`, `1.2 s`: two digits or more. */
export function timeText(micros: number): string {
  const millis = micros / 1000;
  if (millis >= 1000) {
    return `${(millis / 1000).toFixed(1)} s`;
  }
  return `${millis < 10 ? millis.toFixed(1) : Math.round(millis)} ms`;
}

/** `1.5 MiB`: as the command line and the console write sizes. */
export { formatBytes as sizeText } from "../../base/quantities.js";
