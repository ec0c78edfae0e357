/** Signals to this process, and the programs that it runs for the user. It must never return while such a program still runs. */

import { CliError, EXIT, reasonOf, refusal } from "./errors.js";
import type { Environment } from "./flags.js";

const SIGNALS = ["SIGINT", "SIGTERM", "SIGHUP"] as const;
/** A terminal sends these to our process group. They must not end or pause us alone, while a program in another group runs on. */
const KEYBOARD_SIGNALS = ["SIGINT", "SIGQUIT", "SIGTSTP"];
/** The time between SIGTERM and SIGKILL. Milliseconds. */
const GRACE_MS = 1000;
/** Shells report a death by signal as this plus the signal's number. */
const SIGNALLED = 128;

/** Aborts at Ctrl-C, SIGTERM or SIGHUP, which then no longer end the process: the command has to clean up and return. */
export function interruption(): AbortSignal {
  const controller = new AbortController();
  for (const name of SIGNALS) {
    process.on(name, () => controller.abort(new CliError("interrupted", { exitCode: EXIT.unhealthy })));
  }
  return controller.signal;
}

/** Runs a program on our stdin, stdout and stderr, with further variables. Gives its exit status. */
export function runChild(words: readonly string[], variables: Environment = {}): Promise<number> {
  return start(words, variables, false).exitCode;
}

/** As `runChild`, but passes signals on, and ends the program when `stop` aborts. */
export async function superviseChild(words: readonly string[], variables: Environment, stop: AbortSignal): Promise<number> {
  stop.throwIfAborted();
  // A process group lets signals reach the program's children too. It would cut the program off from a terminal.
  const hasGroup = !process.stdin.isTTY && process.platform !== "win32";
  const { pid, exitCode } = start(words, variables, hasGroup);
  const send = (signal: NodeJS.Signals): boolean => {
    try {
      return pid !== undefined && process.kill(hasGroup ? -pid : pid, signal);
    } catch {
      return false; // it has ended already
    }
  };
  let killed: Promise<unknown> | undefined;
  const end = (): void => {
    send("SIGTERM");
    killed = new Promise((resolve) => setTimeout(resolve, GRACE_MS)).then(() => send("SIGKILL"));
  };
  for (const name of ["SIGTERM", "SIGHUP", ...(hasGroup ? KEYBOARD_SIGNALS : [])]) {
    process.on(name, send);
  }
  stop.addEventListener("abort", end);
  try {
    return await exitCode;
  } finally {
    stop.removeEventListener("abort", end);
    await killed;
  }
}

function start([file = "", ...args]: readonly string[], variables: Environment, detached: boolean) {
  const { spawn } = process.getBuiltinModule("node:child_process");
  const { signals } = process.getBuiltinModule("node:os").constants;
  const child = spawn(file, args, { stdio: "inherit", env: { ...process.env, ...variables }, detached });
  const exitCode = new Promise<number>((resolve, reject) => {
    child.on("exit", (status, signal) => resolve(signal === null ? Number(status) : SIGNALLED + signals[signal]));
    child.on("error", (error) => {
      reject(refusal(`'${file}' cannot be run: ${reasonOf(error)}`, "the full path of the program"));
    });
  });
  return { pid: child.pid, exitCode };
}
