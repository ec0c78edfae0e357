/** A `synod` command on files that may be damaged: how it ended, what it said, and the most memory it took. Ends it if it hangs. */
import { existsSync, readFileSync } from "node:fs";
import { type Ending, ending, spawnSynod } from "../../support/processes.ts";
import { within } from "../../support/wait.ts";

/** Far above what any of it takes with little data on a busy machine. */
const PATIENCE_MS = 60_000;
const LOOK_EVERY_MS = 50;
const MEMORY_MIB_MAX = 400;
const SAID_CHARS = 1500;
const BUG = /AssertionFailure|assertion-failed|unexpected-error|heap out of memory/;

export type Command = {
  readonly args: readonly string[];
  /** Exit statuses that are an answer. */
  readonly statuses: ReadonlySet<number>;
  /** An action to run before it ends. By default it ends by itself. */
  readonly meanwhile?: (isRunning: () => boolean, stop: () => void) => Promise<void>;
};

/** Runs it; a sentence if it did anything but work or say what is wrong. */
export async function problemWith({ args, statuses, meanwhile }: Command): Promise<string | null> {
  const child = spawnSynod(args);
  let said = "";
  for (const stream of [child.stdout, child.stderr]) {
    stream.setEncoding("utf8").on("data", (text: string) => {
      said += text;
    });
  }
  child.stdin.end();
  let peakMib = 0;
  const look = setInterval(() => {
    peakMib = Math.max(peakMib, peakOf(child.pid));
  }, LOOK_EVERY_MS);
  const isRunning = (): boolean => child.exitCode === null && child.signalCode === null;
  try {
    await meanwhile?.(isRunning, () => child.kill("SIGTERM"));
    const problem = judge(await within(`synod ${args[0]} to end`, ending(child), PATIENCE_MS), { statuses, said, peakMib });
    return problem === null ? null : `synod ${args.join(" ")}: ${problem}; it said: ${said.slice(-SAID_CHARS)}`;
  } finally {
    clearInterval(look);
    child.kill("SIGKILL");
  }
}

type Facts = { readonly statuses: ReadonlySet<number>; readonly said: string; readonly peakMib: number };

function judge({ status, signal }: Ending, { statuses, said, peakMib }: Facts): string | null {
  if (status === null || !statuses.has(status)) {
    return `ended with ${signal ?? `status ${status}`}`;
  }
  if (peakMib > MEMORY_MIB_MAX) {
    return `took ${peakMib} MiB of memory; ${MEMORY_MIB_MAX} are allowed`;
  }
  return BUG.test(said) ? "met a bug" : status === 0 || /^Error: /m.test(said) ? null : "ended without a sentence that says why";
}

/** The most memory that the process ever had; 0 where the system does not tell. */
function peakOf(pid: number | undefined): number {
  const path = `/proc/${pid}/status`;
  const kib = existsSync(path) ? /^VmHWM:\s+(\d+) kB$/m.exec(readFileSync(path, "utf8"))?.[1] : undefined;
  return Math.round(Number(kib ?? 0) / 1024);
}
