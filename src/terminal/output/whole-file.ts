/**
 * Writes a file as a draft, syncs it, gives it its name, and syncs the folder. So neither a reader nor a crash finds a part of it under
 * that name. A symbolic link there counts as a file, and is not followed.
 */
import { dirname } from "node:path";
import { codeOf } from "../../base/errors.js";

const fs = process.getBuiltinModule("node:fs");

/** Windows and some file systems sync no folder, and a user may have the right to write to a folder without the right to open it. */
const NO_FOLDER_SYNC = ["EPERM", "EISDIR", "EINVAL", "ENOTSUP", "ENOSYS", "EBADF", "EACCES"];

type Options = {
  /** By default, only the owner may read the file. */
  readonly mode?: number;
  /** An unused name on the same file system, for a file with several writers. The default is PATH.part, whose remains are removed. */
  readonly draft?: string;
  /** Without hard links, `keep` misses a file that appears at the last moment, and `keep-strictly` fails. */
  readonly existing?: "replace" | "keep" | "keep-strictly";
};

/** A function must create the draft, and sync it. */
type Content = Uint8Array | AsyncIterable<string | Uint8Array> | ((draft: string) => Promise<void>);

/** False if an existing file was kept. Rejects with the error of the system or of `content`. */
export async function writeWhole(path: string, content: Content, options: Options = {}): Promise<boolean> {
  const draft = draftOf(path, options);
  try {
    await (typeof content === "function" ? content(draft.path) : fs.promises.writeFile(draft.path, content, draft.flags));
    const isPlaced = place(draft.path, path, options);
    const folder = fs.promises.open(dirname(path), "r");
    await folder.then((handle) => handle.sync().finally(() => handle.close())).catch(excuseFolder);
    return isPlaced;
  } finally {
    draft.remove();
  }
}

/** As `writeWhole`, for a caller that must not let other work come between. */
export function writeWholeSync(path: string, text: string, options: Options = {}): boolean {
  const draft = draftOf(path, options);
  try {
    fs.writeFileSync(draft.path, Buffer.from(text), draft.flags);
    const isPlaced = place(draft.path, path, options);
    try {
      syncPath(dirname(path));
    } catch (error) {
      excuseFolder(error);
    }
    return isPlaced;
  } finally {
    draft.remove();
  }
}

/** Syncs a file or a folder. */
export function syncPath(path: string): void {
  const descriptor = fs.openSync(path, "r");
  try {
    fs.fsyncSync(descriptor);
  } finally {
    fs.closeSync(descriptor);
  }
}

/** A draft is always a new file, so another user cannot prepare one to receive the content. */
function draftOf(target: string, { draft, mode = 0o600 }: Options) {
  const path = draft ?? `${target}.part`;
  const remove = (): void => {
    try {
      fs.unlinkSync(path);
    } catch {
      // It is gone, or the error of the write says more.
    }
  };
  if (draft === undefined) {
    remove();
  }
  return { path, flags: { mode, flag: "wx", flush: true }, remove };
}

function place(draft: string, path: string, { existing = "replace" }: Options): boolean {
  if (existing !== "replace") {
    try {
      fs.linkSync(draft, path); // of several writers, the first wins
      return true;
    } catch (error) {
      if (codeOf(error) === "EEXIST" || fs.lstatSync(path, { throwIfNoEntry: false }) !== undefined) {
        return false;
      }
      if (existing === "keep-strictly") {
        throw error;
      }
    }
  }
  fs.renameSync(draft, path);
  return true;
}

function excuseFolder(error: unknown): void {
  if (!NO_FOLDER_SYNC.includes(codeOf(error))) {
    throw error;
  }
}
