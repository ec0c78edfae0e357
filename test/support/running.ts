import type { ChildProcessWithoutNullStreams } from "node:child_process";
import { ending } from "./processes.ts";
import { until, within } from "./wait.ts";

/** A program that runs beside the test. */
export class Running {
  /** stdout and stderr so far. */
  output = "";
  readonly child: ChildProcessWithoutNullStreams;

  constructor(child: ChildProcessWithoutNullStreams) {
    this.child = child;
    for (const stream of [child.stdout, child.stderr]) {
      stream.setEncoding("utf8").on("data", (text: string) => {
        this.output += text;
      });
    }
  }

  /** Waits until the output matches. */
  prints(pattern: RegExp): Promise<RegExpExecArray> {
    return until(`${pattern}`, () => pattern.exec(this.output), 30_000).catch((cause: unknown) => {
      throw new Error(`expected ${pattern} in ${JSON.stringify(this.output)}`, { cause });
    });
  }

  /** Waits for the exit status, after sending `signal` if there is one. */
  async status(signal?: NodeJS.Signals): Promise<number | null> {
    this.child.kill(signal ?? 0);
    return (await within("the program to end", ending(this.child))).status;
  }

  [Symbol.dispose](): void {
    this.child.kill("SIGKILL");
  }
}
