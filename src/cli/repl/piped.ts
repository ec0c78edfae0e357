/** Runs commands from a pipe or file, one per line, with results on stdout and errors on stderr. It must never continue after EXIT. */
import { createInterface } from "node:readline";
import type { Readable, Writable } from "node:stream";
import { EXIT, renderHint } from "../../../packages/client/src/ctl/frame/errors.js";
import type { Interpreter } from "./interpreter.js";

export type PipedStreams = { readonly input: Readable; readonly output: Writable; readonly errors: Writable };

/** Runs every line of `input` in order, even after a failure. Resolves to 0, or the exit status of the first line that failed. */
export async function runPiped(interpreter: Interpreter, streams: PipedStreams, signal: AbortSignal): Promise<number> {
  let exitCode: number = EXIT.ok;
  let number = 0;
  for await (const line of createInterface({ input: streams.input, crlfDelay: Number.POSITIVE_INFINITY })) {
    number++;
    const result = await interpreter.run(line, signal);
    if (result.output !== undefined) {
      streams.output.write(`${result.output}\n`);
    }
    if (result.error !== undefined) {
      streams.errors.write(`Error: line ${number}: ${result.error.message}\n${renderHint(result.error)}`);
      exitCode = exitCode === EXIT.ok ? result.error.exitCode : exitCode;
    }
    if (result.isExit || signal.aborted) {
      break;
    }
  }
  return exitCode;
}
