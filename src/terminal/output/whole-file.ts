/**
 * Writes a file as a draft, syncs it, gives it its name, and syncs the folder. So neither a reader nor a crash finds a part of it under
 * that name. A symbolic link there counts as a file, and is not followed.
 */
import { basename, dirname } from "node:path";
import { codeOf } from "../../base/errors.ts";

const fs = process.getBuiltinModule("node:fs");

/** Windows and some file systems sync no folder, and a user may have the right to write to a folder without the right to open it. */
const NO_FOLDER_SYNC = ["EPERM", "EISDIR", "EINVAL", "ENOTSUP", "ENOSYS", "EBADF", "EACCES"];

/** So many characters of a file's name begin that of its draft. With four bytes each, the whole still fits into 255. */
const NAME_KEPT = /^.{0,56}/su;

type Options = {
  /** By default, only the owner may read the file. */
  readonly mode?: number;
  /** An unused name on the same file system. The default is PATH.RANDOM.part, so that two writers never share a draft. */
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

/** As `writeWholeSync`, for a name that the user may have pointed at another file, or at a device such as /dev/null. */
export function writeThrough(path: string, text: string, mode = 0o600): void {
  const found = fs.statSync(path, { throwIfNoEntry: false });
  if (found === undefined) {
    writeWholeSync(path, text, { mode });
  } else if (found.isFile() && !isDescriptor(path)) {
    fs.accessSync(path, fs.constants.W_OK);
    writeWholeSync(fs.realpathSync(path), text, { mode: found.mode });
  } else {
    fs.appendFileSync(path, text);
  }
}

/** Whether `path` stands for something that the shell has opened. */
export function isDescriptor(path: string): boolean {
  return /^\/(dev\/std(out|err)|(dev|proc\/self)\/fd\/\d+)$/.test(path);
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
  const random = process.getBuiltinModule("node:crypto").randomBytes(6).toString("hex");
  const path = draft ?? `${dirname(target)}/${NAME_KEPT.exec(basename(target))?.[0]}.${random}.part`;
  const remove = (): void => {
    try {
      fs.unlinkSync(path);
    } catch {
      // It is gone, or the error of the write says more.
    }
  };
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
