/** Stdout takes every byte, or the command ends with status 6. */
import { EXIT, fileFailure, reasonOf, renderError } from "../errors.ts";

const { writeFileSync } = process.getBuiltinModule("node:fs");

const STDOUT = 1;
let consequence: string | undefined;

/** Call it before anything is printed. */
export function guardStdout(): void {
  // For a file it is no socket, and Node drops the rest of a short write, as when the disk fills.
  if (process.stdout.bytesWritten === undefined) {
    process.stdout._write = (bytes: Uint8Array, _, done) => {
      try {
        writeFileSync(STDOUT, bytes);
      } catch (error) {
        return done(error as Error);
      }
      done();
    };
  }
  process.stdout.on("error", (error) => {
    // A reader that leaves, as `head` does, needs no word unless work is left undone.
    if (reasonOf(error) !== "EPIPE" || consequence !== undefined) {
      const what = `${consequence === undefined ? "" : `${consequence}, because `}stdout cannot be written`;
      const hint = consequence && "the same command, with its output in a file that has room"; // any other may have done its work
      process.stderr.write(renderError(fileFailure(what, error, hint)));
    }
    process.exit(EXIT.io);
  });
}

/** For a command that must clean up first: `handler` takes the place of the exit. */
export function onStdoutFailure(handler: () => void): void {
  process.stdout.removeAllListeners("error").on("error", handler);
}

/** Says what it means for the user if stdout fails from now on, such as "nothing was changed". */
export function ifStdoutFails(clause: string | undefined): void {
  consequence = clause;
}

/** Resolves when the reader has taken the bytes. */
export function writeStdout(bytes: Uint8Array | string): Promise<void> {
  return new Promise((resolve) => process.stdout.write(bytes, () => resolve()));
}
