/** Reads stdin: all of it, line by line, or a password. It must never show a password. */
import { INPUT_BYTES_MAX } from "../base/limited-input.ts";
import { badArgument } from "./errors.ts";
import { decodeLines } from "./input/decode.ts";
import { type InputKind, inputFailure } from "./input/file.ts";
import { gatherWithin } from "./input/stream.ts";

const STDIN = 0;

let lines: AsyncIterator<string, undefined> | undefined;

/** Throws if a password was read from stdin, because that may have taken the beginning of `what`. */
export function claimStdin(what: string): void {
  if (lines !== undefined) {
    throw badArgument(`stdin cannot carry both the password and ${what}`, "the password in ETCDCTL_PASSWORD or --password");
  }
}

/** Every byte of stdin, within the limit of its kind. `what` names it for the user, such as "the value". */
export async function readStdin(what: string, kind: InputKind): Promise<Uint8Array> {
  claimStdin(what);
  if (process.stdin.isTTY) {
    process.stderr.write(`Type ${what}, then press Ctrl-D.\n`);
  }
  try {
    return await gatherWithin(process.stdin, INPUT_BYTES_MAX[kind]);
  } catch (error) {
    throw inputFailure(what, "stdin", error);
  }
}

/** The next line of stdin; undefined at its end. */
export async function readLine(): Promise<string | undefined> {
  lines ??= scriptLines();
  return (await lines.next()).value;
}

/** A file is decoded to its end first, so that no line of a script runs if a later one is not text. A pipe cannot be read twice. */
async function* scriptLines(): AsyncGenerator<string, undefined> {
  const { createReadStream, fstatSync } = process.getBuiltinModule("node:fs");
  if (fstatSync(STDIN).isFile()) {
    for await (const _ of decodeLines(createReadStream("", { fd: STDIN, start: 0, autoClose: false }), "stdin")) {
      // Reading from a given position leaves that of stdin where it is.
    }
  }
  return yield* decodeLines(process.stdin, "stdin");
}

/** Asks on a terminal, or takes the next line of a pipe. */
export async function readPassword(prompt: string, { mayBeEmpty = false } = {}): Promise<string> {
  const password = await (process.stdin.isTTY ? askWithoutEcho(prompt) : readLine());
  if (password === undefined || (password === "" && !mayBeEmpty)) {
    throw badArgument("no password was given", "NAME:PASSWORD in place of the name, or the password as a line on stdin");
  }
  return password;
}

async function askWithoutEcho(prompt: string): Promise<string | undefined> {
  const terminal = process.getBuiltinModule("node:readline").createInterface({ input: process.stdin, terminal: true });
  process.stderr.write(prompt);
  const { value } = await terminal[Symbol.asyncIterator]().next();
  terminal.close();
  process.stderr.write("\n");
  return value;
}
