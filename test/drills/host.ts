/** One machine of a drill: a network namespace and a folder. Its commands get none of the settings that other tests give to servers. */
import assert from "node:assert/strict";
import { mkdirSync } from "node:fs";
import { delimiter, dirname, join } from "node:path";
import { stripVTControlCharacters } from "node:util";
import type { CutNetwork } from "../support/cut-network.js";
import { type RunResult, runProgram, SYNOD, spawnProgram } from "../support/processes.js";
import { Running } from "../support/running.js";

type Variables = Readonly<Record<string, string>>;

export class Host {
  readonly address: string;
  /** Its home and working directory. It also holds what a command calls /etc and /var. */
  readonly folder: string;
  /** What its user has exported. */
  readonly env: Record<string, string>;
  private readonly entry: readonly string[];
  private readonly started: Running[] = [];

  constructor(network: CutNetwork, index: number, parent: string) {
    this.address = network.addressOf(index);
    this.folder = join(parent, this.address);
    this.entry = network.commandOn(index, ["env", "-i"]);
    const PATH = [dirname(SYNOD), dirname(process.execPath), process.env["PATH"]].join(delimiter);
    this.env = { PATH, HOME: this.folder, TMPDIR: this.path("var/tmp"), NO_COLOR: "1", AWS_EC2_METADATA_DISABLED: "true" };
    for (const path of ["etc/systemd/system", "var/lib", "var/tmp"]) {
      mkdirSync(this.path(path), { recursive: true });
    }
  }

  path(name: string): string {
    return join(this.folder, name);
  }

  /** What all programs that it started have printed. */
  get logs(): string {
    return this.started.map(({ output }) => output).join("");
  }

  attempt(script: string, env: Variables = {}): Promise<RunResult> {
    const [program = "", ...args] = this.wordsOf(script, env);
    return runProgram(program, args, { cwd: this.folder });
  }

  /** Runs lines of bash, which must all succeed, and gives their stdout. */
  async run(script: string, env: Variables = {}): Promise<string> {
    const { status, stdout, stderr } = await this.attempt(script, env);
    assert.equal(status, 0, `at ${this.address}: ${script}\n${stdout}${stderr}`);
    return stdout;
  }

  /** The last line stays running, and gets the signals. */
  start(script: string, env: Variables = {}): Running {
    const [program = "", ...args] = this.wordsOf(script.replace(/.*$/, "exec $&"), env);
    const running = new Running(spawnProgram(program, args, { cwd: this.folder }));
    this.started.push(running);
    return running;
  }

  /** Runs lines in a terminal, and types the word that a command asks for. Gives what the terminal shows. */
  async confirm(script: string, env: Variables = {}): Promise<string> {
    const terminal = this.start('script -qec "$TYPED" /dev/null', { ...env, SHELL: "/bin/sh", TYPED: `set -e\n${script}` });
    const [, word] = await terminal.prints(/Type "(\w+)" to /);
    terminal.child.stdin.write(`${word}\r`);
    assert.equal(await terminal.status(), 0, terminal.output);
    return stripVTControlCharacters(terminal.output);
  }

  /** Ends all that it started. */
  async stop(signal: "SIGTERM" | "SIGKILL"): Promise<void> {
    await Promise.all(this.started.map((running) => running.status(signal)));
  }

  /** Moves the paths of the system into the folder. */
  localized(text: string): string {
    return text.replaceAll(/(?<=^|[\s='])\/(etc|var)\//g, `${this.folder}/$1/`);
  }

  private wordsOf(script: string, env: Variables): readonly string[] {
    const variables = Object.entries({ ...this.env, ...env }).map(([name, value]) => `${name}=${value}`);
    return [...this.entry, ...variables, "bash", "--norc", "-ec", this.localized(script)];
  }
}
