/** What signals mean to a command. */
import { CliError, EXIT } from "./errors.ts";

const { isatty } = process.getBuiltinModule("node:tty");

/** They are listed at the start, because a terminal that has closed is no longer detected. */
const TERMINALS = [0, 1, 2].filter(isatty);
export const HAS_TERMINAL = TERMINALS.length > 0;

/** These ask a command to stop. Node forgets that `nohup` has ignored SIGHUP, so that one counts only with a terminal. */
export const STOP_SIGNALS: readonly NodeJS.Signals[] = HAS_TERMINAL ? ["SIGINT", "SIGTERM", "SIGHUP"] : ["SIGINT", "SIGTERM"];

/** At SIGUSR1, which scripts for log rotation send, Node would open its debugger. */
export function ignoreStraySignals(): void {
  for (const name of HAS_TERMINAL ? ["SIGUSR1"] : ["SIGUSR1", "SIGHUP"]) {
    process.on(name, () => {});
  }
}

/** Call it at the exit. Node then resets each terminal that is still open, and aborts if that has hung up. */
export function closeLostTerminals(): void {
  for (const descriptor of TERMINALS.filter((one) => !isatty(one))) {
    process.getBuiltinModule("node:fs").closeSync(descriptor);
  }
}

/** Aborts at one of `STOP_SIGNALS`, which then no longer end the process: the command has to clean up and return. */
export function interruption(): AbortSignal {
  const controller = new AbortController();
  for (const name of STOP_SIGNALS) {
    process.on(name, () => controller.abort(new CliError("interrupted", { exitCode: EXIT.unhealthy })));
  }
  return controller.signal;
}

/** The exit status by which shells report a death by `signal`. */
export function statusOf(signal: NodeJS.Signals): number {
  return 128 + process.getBuiltinModule("node:os").constants.signals[signal];
}
