/** `bin/synod` started as a service manager starts it, and etcdctl to use it. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { ending, ROOT, type RunOptions, runProgram, spawnProgram } from "../../../support/processes.ts";
import { pause, until, within } from "../../../support/wait.ts";

/** Each attempt starts a process, which takes CPU from the servers. */
const RETRY_MS = 250;

/** The command as it is installed: the shell runs it first. */
export const LAUNCHER = join(ROOT, "bin", "synod");

/** The words of a command line that has no quotes. */
export const words = (line: string): readonly string[] => line.trim().split(/\s+/);

/** A program in the background. */
export class Service {
  readonly child: ReturnType<typeof spawnProgram>;
  /** Its stdout and stderr so far. */
  output = "";

  constructor([command = "", ...args]: readonly string[], options: RunOptions = {}) {
    this.child = spawnProgram(command, args, options);
    this.child.stdin.end();
    for (const stream of [this.child.stdout, this.child.stderr]) {
      stream.on("data", (chunk) => {
        this.output += chunk;
      });
    }
  }

  /** Waits until its output matches. */
  async prints(pattern: RegExp): Promise<void> {
    await until("the output of a service", () => assert.match(this.output, pattern));
  }

  /** Stops it by SIGTERM, and expects a clean exit. */
  async stop(): Promise<void> {
    this.child.kill();
    assert.equal((await within("a service to stop", ending(this.child))).status, 0, this.output);
  }
}

/** Repeats a command until it succeeds with output that matches, since an election may come at any time. Returns that output. */
export function succeeds([command = "", ...args]: readonly string[], pattern: RegExp, options: RunOptions = {}): Promise<string> {
  return until(args.join(" "), async () => {
    const { status, stdout, stderr } = await runProgram(command, args, options);
    if (status !== 0 || !pattern.test(stdout)) {
      await pause(RETRY_MS);
    }
    assert.equal(status, 0, stderr);
    assert.match(stdout, pattern);
    return stdout;
  });
}
