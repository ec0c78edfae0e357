/** One server as a child process of `synod up`, its log in a file. It must never start itself again. */
import { type ChildProcess, spawn } from "node:child_process";
import { closeSync, openSync, readSync, renameSync, statSync } from "node:fs";
import { dirname } from "node:path";
import type { ApiError } from "../../api/rpc/terms/synod-errors.ts";
import { messageOf } from "../../base/errors.ts";
import type { Faults, ToServer, ToSupervisor, Traced, UP_VARIABLE, Warning } from "../../main/supervisor.ts";
import { argvOf, OWN_PROGRAM } from "../../package/executable.ts";
import { LAUNCHER } from "../../package/root.ts";
import { CliError, EXIT } from "../../terminal/errors.ts";
import { type ProcessRecord, recordOf } from "../../terminal/process-record.ts";
import { makeDirectories } from "./directories.ts";
import type { PlannedServer } from "./plan.ts";

/** How a server ended. */
export type Ending = {
  readonly code: number | null;
  readonly signal: NodeJS.Signals | null;
  /** Whether `up` told it to. */
  readonly wasAsked: boolean;
};

/** Answers a call of synod.Trial that a server passes on. */
export type AnswerTrial = (method: string, message: Uint8Array) => Promise<Uint8Array | ApiError>;

type Listeners = {
  readonly answer: AnswerTrial;
  readonly onWarning: (warning: Warning) => void;
  readonly onTraced: (line: Traced) => void;
};

/** Tells a server that `up` is its parent. The name is repeated here, because the server's module is slow to load. */
const UP_MARK: { readonly [name in typeof UP_VARIABLE]: string } = { SYNOD_UP: "1" };

/** A log larger than this is set aside as server.log.1 when the server starts. Bytes. */
export const LOG_BYTES_MAX = 10 * 1024 * 1024;
/** How much of the log's end is shown. */
const TAIL_BYTES = 16 * 1024;
const TAIL_LINES = 12;

/** A child that runs, or ran. */
export class ServerProcess {
  readonly planned: PlannedServer;
  readonly record: ProcessRecord;
  readonly ended: Promise<Ending>;
  private readonly child: ChildProcess;
  private readonly logStart: number;
  private wasAsked = false;
  private hasEnded = false;
  private isStopped = false;

  /** Starts it with `faults`. Throws `CliError` if the log cannot be written. */
  constructor(planned: PlannedServer, faults: Faults, { answer, onWarning, onTraced }: Listeners) {
    this.planned = planned;
    const log = openLog(planned.logFile);
    this.logStart = log.size;
    const [argv0, ...words] = argvOf(process.execArgv, LAUNCHER, ["server", planned.argument]);
    // A session of its own: Ctrl-C reaches only `up`, which then stops the servers in order.
    this.child = spawn(OWN_PROGRAM, words, {
      argv0,
      stdio: ["ignore", log.descriptor, log.descriptor, "ipc"],
      serialization: "advanced", // keeps byte arrays intact
      detached: true,
      env: { SYNOD_LOG_FORMAT: "pretty", SYNOD_FOUNDING_WAIT_MS: "0", ...process.env, ...UP_MARK },
    });
    this.changeFaults(faults);
    this.child.on("message", (said: ToSupervisor) => {
      if (said.kind === "warning") {
        onWarning(said);
      } else if (said.kind === "traced") {
        onTraced(said);
      } else {
        void answer(said.method, said.message).then((told) => this.tell({ kind: "answer", id: said.id, answer: told }));
      }
    });
    closeSync(log.descriptor);
    this.record = recordOf(this.child.pid ?? 0);
    this.ended = new Promise((resolve) => {
      this.child.once("exit", (code, signal) => {
        this.hasEnded = true;
        resolve({ code, signal, wasAsked: this.wasAsked });
      });
      this.child.once("error", () => {
        this.hasEnded = true;
        resolve({ code: EXIT.error, signal: null, wasAsked: false });
      });
    });
  }

  get isRunning(): boolean {
    return !this.hasEnded;
  }

  /** Whether the process is paused. */
  get isPaused(): boolean {
    return this.isStopped && this.isRunning;
  }

  /** SIGTERM to stop gracefully, SIGKILL to kill. */
  send(signal: "SIGTERM" | "SIGKILL"): void {
    this.wasAsked = true;
    this.child.kill(signal);
    this.resume(); // a paused process cannot handle the first signal
  }

  /** Pauses the process like a hung machine: its connections stay open, but nothing answers. */
  pause(): void {
    this.isStopped = this.child.kill("SIGSTOP");
  }

  resume(): void {
    if (this.isPaused) {
      this.child.kill("SIGCONT");
    }
    this.isStopped = false;
  }

  /** Gives the server its faults while it runs. */
  changeFaults(faults: Faults): void {
    this.tell({ kind: "faults", faults });
  }

  /** A message to a server that has ended is dropped. */
  private tell(message: ToServer): void {
    if (this.child.connected) {
      this.child.send(message, () => {});
    }
  }

  /** The last lines that the server has logged since its start. */
  tail(): string {
    const descriptor = openSync(this.planned.logFile, "r");
    try {
      const end = statSync(this.planned.logFile).size;
      const from = Math.max(this.logStart, end - TAIL_BYTES);
      const bytes = Buffer.alloc(Math.max(0, end - from));
      readSync(descriptor, bytes, 0, bytes.length, from);
      return bytes.toString("utf8").trimEnd().split("\n").slice(-TAIL_LINES).join("\n");
    } finally {
      closeSync(descriptor);
    }
  }
}

/** `was killed by SIGKILL`, `ended with status 70`. */
export function describeEnding(ending: Ending): string {
  return ending.signal === null ? `ended with status ${ending.code}` : `was ended by ${ending.signal}`;
}

function openLog(path: string): { readonly descriptor: number; readonly size: number } {
  try {
    makeDirectories(dirname(path));
    if ((statSync(path, { throwIfNoEntry: false })?.size ?? 0) > LOG_BYTES_MAX) {
      renameSync(path, `${path}.1`);
    }
    const descriptor = openSync(path, "a");
    return { descriptor, size: statSync(path).size };
  } catch (error) {
    throw new CliError(`the log ${path} cannot be written: ${messageOf(error)}`, {
      exitCode: EXIT.io,
      hint: "another --data-dir",
      cause: error,
    });
  }
}
