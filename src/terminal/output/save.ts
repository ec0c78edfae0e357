/** The one writer of snapshots and backups. A file gets its name only once it is whole, on the disk and checked. */
import { dirname } from "node:path";
import { codeOf } from "../../base/errors.ts";
import { CliError, EXIT, reasonOf, refusal } from "../errors.ts";
import { interruption } from "../signals.ts";
import type { Pipe } from "./pipe.ts";
import { writeWhole } from "./whole-file.ts";

const fs = process.getBuiltinModule("node:fs");

/** A server's log may share the disk, and its syncs must not wait behind a large backlog. */
const SYNC_EVERY_BYTES = 4 * 1024 * 1024;

const REASONS: Readonly<Record<string, string>> = {
  ENOENT: "there is no such directory",
  ENOTDIR: "its path leads through a file, not a directory",
};

/** A piece need only be valid until the next is taken. */
export type Pieces = Iterable<Uint8Array> | AsyncIterable<Uint8Array>;

/** They apply to a file. A pipe gets the pieces as they come. */
type Options = {
  readonly existing: "replace" | "keep";
  /** The hint if a file is in the way. */
  readonly instead?: string;
  /** Reads the synced draft, and rejects if that must not get the name. */
  readonly check?: (draft: string) => Promise<void>;
  /** As for `writeWhole`. */
  readonly draft?: string;
  readonly signal?: AbortSignal | undefined;
};

/** Saves to a pipe, or to a file that only its owner can read. Rejects with a `CliError`, or as `pieces`, `check` or `signal` do. */
export async function save(to: string | Pipe, pieces: Pieces, options: Options): Promise<void> {
  await (typeof to === "string" ? saveToFile(to, pieces, options) : saveToPipe(to, pieces));
}

/** The signal for `save`. A pipe leaves nothing to clean up, and its reader may never read on, so there Ctrl-C still ends the process. */
export function interruptionFor(to: string | Pipe): AbortSignal | undefined {
  return typeof to === "string" ? interruption() : undefined;
}

/** Throws what `save` would for a new file, for a command that works long before it saves. */
export function checkNewFile(path: string): void {
  try {
    checkName(path, { existing: "keep" });
    fs.accessSync(`${dirname(path)}/`, fs.constants.W_OK);
  } catch (error) {
    throw worded(path, error);
  }
}

async function saveToPipe(pipe: Pipe, pieces: Pieces): Promise<void> {
  for await (const piece of pieces) {
    await pipe.write(piece);
  }
}

async function saveToFile(path: string, pieces: Pieces, options: Options): Promise<void> {
  const { check, signal } = options;
  const write = async (draft: string): Promise<void> => {
    await fill(draft, pieces, signal);
    await check?.(draft);
    signal?.throwIfAborted();
  };
  try {
    checkName(path, options);
    if (!(await writeWhole(path, write, options))) {
      throw taken(path, options);
    }
  } catch (error) {
    signal?.throwIfAborted();
    throw worded(path, error);
  }
}

/** A write only fills the system's cache, so it may block, and needs no copy of its piece. The disk works while later pieces are made. */
async function fill(draft: string, pieces: Pieces, signal: AbortSignal | undefined): Promise<void> {
  await using file = await fs.promises.open(draft, "wx", 0o600);
  let syncing = Promise.resolve();
  let unsyncedBytes = 0;
  for await (const piece of pieces) {
    signal?.throwIfAborted();
    fs.writeFileSync(file.fd, piece);
    unsyncedBytes += piece.length;
    if (unsyncedBytes >= SYNC_EVERY_BYTES) {
      await syncing;
      syncing = file.datasync();
      syncing.catch(() => "it is awaited later");
      unsyncedBytes = 0;
    }
  }
  await syncing;
  await file.sync();
}

function checkName(path: string, options: Options): void {
  const found = fs.lstatSync(path, { throwIfNoEntry: false });
  if (found !== undefined && (options.existing === "keep" || found.isDirectory())) {
    throw taken(path, options);
  }
}

function taken(path: string, { instead = "the name of a new file" }: Options): CliError {
  return refusal(`${path} exists already, and is not replaced`, instead);
}

/** Words an error of the system, and lets any other pass. */
function worded(path: string, error: unknown): unknown {
  if (!(Error.isError(error) && "syscall" in error)) {
    return error;
  }
  return new CliError(`${path} cannot be written: ${REASONS[codeOf(error)] ?? reasonOf(error)}`, {
    exitCode: EXIT.io,
    hint: "a directory that exists, may be written and has room",
    cause: error,
  });
}
