/** Reads stdin: all of it, line by line, or a password. It must never show a password. */
import { formatBytes } from "../base/quantities.js";
import { badArgument, badInput, fileFailure } from "./errors.js";
import { decodeLines, keptBytesWarning } from "./input/decode.js";
import { warn } from "./output/print.js";
import { strayAt } from "./output/text.js";

/** A string of Node holds a little less than 512 MiB. */
const INPUT_BYTES_MAX = 500 * 1024 * 1024;

let lines: AsyncIterator<string, undefined> | undefined;

/** Throws if a password was read from stdin, because that may have taken the beginning of `what`. */
export function claimStdin(what: string): void {
  if (lines !== undefined) {
    throw badArgument(`stdin cannot carry both the password and ${what}`, "the password in ETCDCTL_PASSWORD or --password");
  }
}

/** Every byte of stdin. `what` names it for the user, such as "the value". */
export async function readStdin(what: string): Promise<Uint8Array> {
  claimStdin(what);
  if (process.stdin.isTTY) {
    process.stderr.write(`Type ${what}, then press Ctrl-D.\n`);
  }
  return await readAll(process.stdin, what, "stdin");
}

/** Every byte of `stream`, which is called `source`. */
export async function readAll(stream: AsyncIterable<Uint8Array>, what: string, source: string): Promise<Uint8Array> {
  const pieces: Uint8Array[] = [];
  let bytes = 0;
  try {
    for await (const piece of stream) {
      bytes += piece.length;
      if (bytes > INPUT_BYTES_MAX) {
        break;
      }
      pieces.push(piece);
    }
  } catch (error) {
    throw fileFailure(`${what} could not be read from ${source}`, error);
  }
  if (bytes > INPUT_BYTES_MAX) {
    throw badInput(`${what} is larger than ${formatBytes(INPUT_BYTES_MAX)}`, "smaller parts");
  }
  return Buffer.concat(pieces);
}

/** The next line of stdin; undefined at its end. */
export async function readLine(): Promise<string | undefined> {
  lines ??= scriptLines();
  return (await lines.next()).value;
}

/** Warns at the first line that is not UTF-8. */
async function* scriptLines(): AsyncGenerator<string, undefined> {
  let [number, hasWarned] = [0, false];
  for await (const line of decodeLines(process.stdin, "stdin")) {
    number++;
    if (!hasWarned && strayAt(line) >= 0) {
      hasWarned = true;
      warn(keptBytesWarning(number));
    }
    yield line;
  }
  return undefined;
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
