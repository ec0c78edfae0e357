/** Where a command sends a snapshot if its argument is no ordinary file. */
import { badArgument, fileFailure } from "../errors.ts";
import { warn } from "./print.ts";
import { isTerminal } from "./screen.ts";
import { writeStdout } from "./stdout.ts";
import { isDescriptor } from "./whole-file.ts";

const STDOUT = ["-", "/dev/stdout", "/dev/fd/1"];

/** `write` resolves when the reader has taken the bytes. The pipe closes with the process. */
export type Pipe = { readonly name: string; write(bytes: Uint8Array): Promise<void> };

/** Stdout for `-`, or the named pipe or device at `file`. Undefined for a file, which `command` writes in its own way. */
export async function pipeFor(file: string, command: string): Promise<Pipe | undefined> {
  if (STDOUT.includes(file)) {
    if (isTerminal()) {
      throw badArgument("a snapshot is not written to a terminal", `synod ${command} - > FILE`);
    }
    return { name: "stdout", write: writeStdout };
  }
  const { open, stat } = process.getBuiltinModule("node:fs/promises");
  const found = await stat(file).catch(() => undefined);
  if (found === undefined || found.isDirectory() || (found.isFile() && !isDescriptor(file))) {
    if (/\.(gz|zip|xz|zst|bz2)$/.test(file)) {
      warn(`${file} will not be compressed, whatever its name. To compress it, write to - and pipe that into gzip.`);
    }
    return undefined;
  }
  if (found.isBlockDevice() || /\/(stderr|fd\/2)$/.test(file)) {
    throw badArgument("a snapshot is written neither over a whole disk nor to stderr", "the name of a file");
  }
  const fail = (error: unknown): never => {
    throw fileFailure(`${file} cannot be written`, error);
  };
  const handle = await open(file, "a").catch(fail);
  return { name: file, write: (bytes) => handle.writeFile(bytes).catch(fail) };
}
