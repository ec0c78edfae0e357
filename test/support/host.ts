/** A machine on which a test types an operator's commands: a folder, variables and a shell. */
import assert from "node:assert/strict";
import { mkdirSync } from "node:fs";
import { join } from "node:path";
import { stripVTControlCharacters } from "node:util";
import { type RunResult, runProgram, spawnProgram } from "./processes.ts";
import { Running } from "./running.ts";
import { Hopeless, pause, until } from "./wait.ts";

export type Variables = Readonly<Record<string, string>>;
/** Gives the command line that runs `script`. */
type Shell = (script: string, env: Variables) => readonly string[];
type HostOptions = { readonly folder: string; readonly env: Variables; readonly address?: string; readonly shell?: Shell };

/** A script may hold many commands. */
const SCRIPT_MS_MAX = 300_000;
const RETRY_MS = 200;
const LOG_CHARS_SHOWN = 2000;

export class Host {
  readonly address: string;
  /** The working directory. */
  readonly folder: string;
  /** What its user has exported. */
  readonly env: Record<string, string>;
  private readonly shell: Shell;
  /** Since the last `stop`. */
  protected readonly started: Running[] = [];
  private readonly stopped: Running[] = [];

  constructor({ folder, env, address = "127.0.0.1", shell = (script) => ["sh", "-ec", script] }: HostOptions) {
    mkdirSync(folder, { recursive: true });
    this.address = address;
    this.folder = folder;
    this.env = { ...env };
    this.shell = shell;
  }

  path(name: string): string {
    return join(this.folder, name);
  }

  /** What all programs that it started have printed. */
  get logs(): string {
    return [...this.stopped, ...this.started].map(({ output }) => output).join("");
  }

  /** Runs a script, whatever its exit status. `output` is stdout and stderr. */
  async attempt(script: string, env?: Variables): Promise<RunResult & { readonly output: string }> {
    const result = await runProgram(...this.commandOf(script, env));
    return { ...result, output: result.stdout + result.stderr };
  }

  /** Runs a script that must succeed, and gives its stdout. */
  async run(script: string, env?: Variables): Promise<string> {
    const { status, stdout, output } = await this.attempt(script, env);
    assert.equal(status, 0, `in ${this.folder}: ${script}\n${output}\n${this.logs.slice(-LOG_CHARS_SHOWN)}`);
    return stdout;
  }

  /** Repeats a script until it succeeds with output that matches. Gives up when a started program has failed. */
  repeat(script: string, pattern = /^/): Promise<string> {
    return until(script, async () => {
      const failed = this.started.find(({ child }) => (child.exitCode ?? 0) !== 0);
      if (failed !== undefined) {
        throw new Hopeless(failed.output);
      }
      const { status, stdout, output } = await this.attempt(script);
      if (status !== 0 || !pattern.test(stdout)) {
        await pause(RETRY_MS);
        assert.fail(output);
      }
      return stdout;
    });
  }

  /** The last line stays running, and gets the signals. */
  start(script: string, env?: Variables): Running {
    const running = new Running(spawnProgram(...this.commandOf(script.replace(/(.*\\\n)*.*$/, "exec $&"), env)));
    this.started.push(running);
    return running;
  }

  /** Starts a server, and waits until it listens for clients. */
  async serve(line: string): Promise<Running> {
    const server = this.start(line);
    await until(line, () => {
      if (server.child.exitCode !== null) {
        throw new Hopeless(`${line}\n${server.output}`);
      }
      return /"listening"|serving client/.test(server.output) || null;
    });
    return server;
  }

  /** Starts a server that must refuse to run, and gives what it printed. */
  async refused(line: string): Promise<string> {
    const { status, output } = await this.attempt(`exec ${line}`);
    assert.ok(status !== null && status !== 0, `${line} ran\n${output}`);
    return output;
  }

  /** Runs a script in a terminal, and types the word that a command asks for. Gives what the terminal shows. */
  async confirm(script: string, env?: Variables): Promise<string> {
    const terminal = this.start('script -qec "$TYPED" /dev/null', { ...env, SHELL: "/bin/sh", TYPED: `set -e\n${script}` });
    const [, word] = await terminal.prints(/Type "(\w+)" to /);
    terminal.child.stdin.write(`${word}\r`);
    assert.equal(await terminal.status(), 0, terminal.output);
    return stripVTControlCharacters(terminal.output);
  }

  /** Ends all that it started, one after another. */
  async stop(signal: NodeJS.Signals = "SIGTERM"): Promise<void> {
    for (const running of this.started.splice(0)) {
      this.stopped.push(running);
      await running.status(signal);
    }
  }

  private commandOf(script: string, more: Variables = {}) {
    const env = { ...this.env, ...more };
    const [program = "", ...args] = this.shell(script, env);
    return [program, args, { cwd: this.folder, env, withinMs: SCRIPT_MS_MAX }] as const;
  }
}
