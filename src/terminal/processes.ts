/** Runs programs for the user, and passes signals on to them. It must never return while a process that it has signalled still runs. */
import { formatBytes } from "../base/quantities.ts";
import { CliError, reasonOf, refusal } from "./errors.ts";
import { Family, signal } from "./family.ts";
import type { Environment } from "./flags.ts";
import { inheritedStdio, withExactBytes } from "./inheritance.ts";
import { HAS_TERMINAL, STOP_SIGNALS, statusOf } from "./signals.ts";

/** None of these may end us alone, while the program runs on. */
const ENDING: readonly NodeJS.Signals[] = [...STOP_SIGNALS, "SIGQUIT", "SIGUSR2", "SIGALRM", "SIGVTALRM", "SIGIO", "SIGPWR"];
/** A terminal sends these to all of our process group. */
const OF_KEYBOARD: readonly NodeJS.Signals[] = HAS_TERMINAL ? ["SIGINT", "SIGQUIT"] : [];
const NOHUP = "/usr/bin/nohup";
/** The time between SIGTERM and SIGKILL. */
const GRACE_MS = 1000;
const POLL_MS = 100;
/** Linux takes 128 KiB for a variable with its name. One of half that size is not what a system refuses. */
const LONG_VARIABLE_BYTES = 64 * 1024;

/** A program and its arguments, or on Windows a line for cmd. */
type Command = readonly string[] | string;
/** A session lets signals reach the program's children too, but cuts it off from the terminal and from a kill of our group. */
type Supervision = { readonly passedOn: readonly NodeJS.Signals[]; readonly hasSession: boolean; readonly stop?: AbortSignal };
type Ending = { readonly status: number; readonly received: ReadonlySet<NodeJS.Signals> };

/** Runs a program on our open files, with further variables. Gives its exit status, or rejects if a signal asked us to end meanwhile. */
export async function runChild(command: Command, variables: Environment = {}): Promise<number> {
  const { status, received } = await run(command, variables, { passedOn: ENDING, hasSession: false });
  const [ending] = received;
  if (ending !== undefined) {
    throw new CliError(`interrupted by ${ending}`, { exitCode: statusOf(ending) });
  }
  return status;
}

/**
 * As `runChild`, but the program alone decides what a signal means, and it is ended when `stop` aborts. Signals reach its children too,
 * which on a terminal are known by `variables`. So no other run may have the same.
 */
export async function superviseChild(command: Command, variables: Environment, stop: AbortSignal): Promise<number> {
  stop.throwIfAborted();
  const hasSession = process.platform !== "win32" && !process.getBuiltinModule("node:tty").isatty(0);
  const passedOn = ENDING.concat("SIGUSR1", "SIGTSTP");
  return (await run(command, variables, { passedOn, hasSession, stop })).status;
}

async function run(command: Command, variables: Environment, { passedOn, hasSession, stop }: Supervision): Promise<Ending> {
  const received = new Set<NodeJS.Signals>();
  const marks = Object.entries(variables).map((entry) => entry.join("="));
  let family: Family | undefined;
  let killer: NodeJS.Timeout | undefined;
  const send = (name: NodeJS.Signals): void => {
    if (name === "SIGTSTP" && !hasSession) {
      // Ctrl-Z: nothing may run on while we renew no lease. `kill` returns when the shell resumes us.
      family?.signalOtherGroups("SIGSTOP");
      process.off(name, send).kill(process.pid, name);
      process.on(name, send);
      family?.signalOtherGroups("SIGCONT");
      return;
    }
    received.add(name);
    const isTyped = !hasSession && OF_KEYBOARD.includes(name);
    if (stop !== undefined) {
      family?.[isTyped ? "signalOtherGroups" : "signal"](name);
    } else if (family !== undefined && !isTyped) {
      signal(family.pid, name);
    }
  };
  const end = (): void => {
    send("SIGTERM");
    killer = setTimeout(send, GRACE_MS, "SIGKILL");
  };
  for (const name of passedOn) {
    process.setMaxListeners(0).on(name, send);
  }
  stop?.addEventListener("abort", end);
  try {
    const status = await start(command, variables, hasSession, (pid) => {
      family = pid === undefined ? undefined : new Family(pid, hasSession ? undefined : marks);
    });
    // The program may have died of a Ctrl-C that is still on its way to us, so one wait needs no signal.
    for (
      let isFirst = !hasSession;
      stop && (isFirst || received.size > 0) && !received.has("SIGKILL") && family?.isAlive();
      isFirst = false
    ) {
      await process.getBuiltinModule("node:timers/promises").setTimeout(POLL_MS);
    }
    return { status, received };
  } finally {
    clearTimeout(killer);
    stop?.removeEventListener("abort", end);
    for (const name of passedOn) {
      process.off(name, send);
    }
  }
}

function start(command: Command, variables: Environment, detached: boolean, onPid: (pid: number | undefined) => void): Promise<number> {
  const given = [command].flat();
  return new Promise<number>((resolve, reject) => {
    // At a logout our whole group gets SIGHUP, and Node gives a child the default for it.
    const nohup = !HAS_TERMINAL && !detached && process.getBuiltinModule("node:fs").existsSync(NOHUP) ? [NOHUP] : [];
    const { words, env } = withExactBytes([...nohup, ...given], variables);
    const options = { stdio: inheritedStdio(), env, detached, shell: typeof command === "string" };
    const child = process.getBuiltinModule("node:child_process").spawn(words[0] ?? "", words.slice(1), options);
    child.on("exit", (status, name) => resolve(name === null ? Number(status) : statusOf(name))).on("error", reject);
    onPid(child.pid);
  }).catch((error: unknown) => {
    if (reasonOf(error) === "E2BIG") {
      throw tooLong(given[0] ?? "", variables);
    }
    const ofWindows = process.platform === "win32" ? ", or cmd /c before a script such as npm" : "";
    throw refusal(`'${given[0]}' cannot be run: ${reasonOf(error)}`, `the full path of the program${ofWindows}`);
  });
}

/** The system limits each variable, and all of them together with the arguments. */
function tooLong(program: string, variables: Environment): CliError {
  const sizes = Object.entries(variables).map(([name, value = ""]) => ({ name, bytes: Buffer.byteLength(value) }));
  const [longest] = sizes.sort((a, b) => b.bytes - a.bytes);
  if (longest === undefined || longest.bytes < LONG_VARIABLE_BYTES) {
    return refusal(`'${program}' cannot be run: its arguments and variables are too long (E2BIG)`, "fewer or shorter ones");
  }
  return refusal(
    `'${program}' cannot be run: a value of ${formatBytes(longest.bytes)} is too long for the variable ${longest.name} (E2BIG)`,
    "the command without a program, and a pipe from its output",
  );
}
