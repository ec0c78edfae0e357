/** Runs commands from a pipe or file, one per line, with results on stdout and errors on stderr. It must never continue after EXIT. */
import type { Writable } from "node:stream";
import { EXIT, renderHint } from "../../terminal/errors.ts";
import { bytesFor, type Line } from "../../terminal/output/print.ts";
import { harmless } from "../../terminal/output/text.ts";
import type { Interpreter } from "./interpreter.ts";

export type PipedStreams = {
  /** Gives undefined at the end of the input. */
  readonly nextLine: () => Promise<string | undefined>;
  readonly output?: Writable & { readonly isTTY?: boolean };
  readonly errors?: Writable;
};

/** `exitCode` is 0, or the exit status of the first line that failed. `isExit` tells EXIT from the end of the input. */
export type PipedResult = { readonly exitCode: number; readonly isExit: boolean };

/** Runs every line in order, even after a failure. */
export async function runPiped(interpreter: Interpreter, streams: PipedStreams, signal: AbortSignal): Promise<PipedResult> {
  const { nextLine, output = process.stdout, errors = process.stderr } = streams;
  const print = (line: Line): void => void output.write(Buffer.concat([bytesFor(output, line), Buffer.from("\n")]));
  interpreter.announce = (painted) => print({ painted });
  interpreter.remark = (line) => void errors.write(`${line}\n`);
  let exitCode: number = EXIT.ok;
  for (let number = 1, line = await nextLine(); line !== undefined && !signal.aborted; number++, line = await nextLine()) {
    const result = await interpreter.run(line, signal);
    if (result.output !== undefined) {
      print(result.output);
    }
    if (result.error !== undefined) {
      errors.write(`Error: line ${number}: ${harmless(result.error.message)}\n${renderHint(result.error)}`);
      exitCode = exitCode === EXIT.ok ? result.error.exitCode : exitCode;
    }
    if (result.isExit) {
      return { exitCode, isExit: true };
    }
  }
  return { exitCode, isExit: false };
}
