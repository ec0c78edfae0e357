/** Reads stdin: all of it, line by line, or a password. It must never show a password. */
import { badArgument, CliError, EXIT, reasonOf } from "./errors.js";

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
  try {
    return Buffer.concat(await process.stdin.toArray());
  } catch (error) {
    throw new CliError(`${what} could not be read from stdin: ${reasonOf(error)}`, { exitCode: EXIT.io, cause: error });
  }
}

/** The next line of stdin; undefined at its end. */
export async function readLine(): Promise<string | undefined> {
  lines ??= process.getBuiltinModule("node:readline").createInterface({ input: process.stdin })[Symbol.asyncIterator]();
  return (await lines.next()).value;
}

/** Asks on a terminal, or takes the next line of a pipe. */
export async function readPassword(prompt: string): Promise<string> {
  const password = await (process.stdin.isTTY ? askWithoutEcho(prompt) : readLine());
  if (!password) {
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
