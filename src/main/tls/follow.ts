/**
 * Watches the files of a secret or certificate, and reads them again after a change. It must never replace a good value with a broken one.
 */
import { stat } from "node:fs/promises";
import { isDeepStrictEqual } from "node:util";
import { StorageFailure } from "../../core/storage/storage-failure.ts";
import { pollAfter } from "../../grpc/polls.ts";

/** The interval between checks for a change. */
const POLL_MS = 1000;

export type FollowOptions<T> = {
  readonly paths: readonly string[];
  /** Throws StorageFailure. */
  readonly read: () => T;
  /** The value that was read at the start. */
  readonly first: T;
  readonly onChange: (value: T) => void;
  /** The files have changed, and cannot be used as they are now. */
  readonly onUnusable: (failure: StorageFailure) => void;
};

export type Following = {
  /** Reads the files now, without waiting for a change to be noticed. */
  readonly reload: () => void;
  readonly stop: () => void;
};

export function follow<T>({ paths, read, first, onChange, onUnusable }: FollowOptions<T>): Following {
  let last = first;
  const reload = (): void => {
    try {
      const now = read();
      if (!isDeepStrictEqual(now, last)) {
        last = now;
        onChange(now);
      }
    } catch (error) {
      if (!(error instanceof StorageFailure)) {
        throw error;
      }
      onUnusable(error);
    }
  };
  // Not fs.watchFile: it takes its first look some time after the call, and never tells of a change before that.
  let seen: string | undefined;
  let cancel: (() => void) | null;
  const poll = async (): Promise<void> => {
    const now = (await Promise.all(paths.map(versionOf))).join();
    if (cancel !== null) {
      cancel = pollAfter(POLL_MS, poll);
      if (now !== seen) {
        seen = now;
        reload();
      }
    }
  };
  cancel = pollAfter(POLL_MS, poll);
  return {
    reload,
    stop: () => {
      cancel?.();
      cancel = null;
    },
  };
}

function versionOf(path: string): Promise<string> {
  return stat(path).then(({ dev, ino, size, mtimeMs, ctimeMs }) => [dev, ino, size, mtimeMs, ctimeMs].join(), String);
}
