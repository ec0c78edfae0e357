/** Words the failures of backups and data directories. It must never load the storage, so it recognises them by their names. */

import { EXIT_STATUS } from "../../core/server/lifecycle/exit-status.ts";
import type { StorageFailure } from "../../core/storage/storage-failure.ts";
import { CliError, EXIT } from "../../terminal/errors.ts";

/** The storage's own remedies for these failures are meant for a server. */
const OF_DISK = {
  full: "Make room on the disk of that path, or name a path on another disk.",
  io: "Check the disk of that path, or name a path on another disk.",
};

/** The failure of a command that works on files; undefined for any other error. */
export function explainFiles(error: unknown): CliError | undefined {
  if (!Error.isError(error)) {
    return undefined;
  }
  switch (error.name) {
    case "BackupBroken":
      return new CliError(error.message, { exitCode: EXIT.io, hint: "the same command again", cause: error });
    case "RecoveryRefused":
      return new CliError(error.message, { exitCode: EXIT.invalidInput, cause: error });
    default:
      return storageError(error, OF_DISK);
  }
}

/** A data directory or backup that cannot be used; undefined for any other error. */
export function storageError(error: unknown, remedyByKind: Readonly<Record<string, string>> = {}): CliError | undefined {
  if (!isStorageFailure(error)) {
    return undefined;
  }
  const { kind, path, finding, remedy } = error;
  const isAboutUse = kind === "locked" || kind === "foreign" || kind === "newer-format";
  return new CliError(`${path}: ${finding}${kind === "foreign" ? "" : ` [${kind}]`}.`, {
    exitCode: isAboutUse ? EXIT_STATUS.startup : EXIT_STATUS.storage,
    hint: remedyByKind[kind] ?? remedy,
    cause: error,
  });
}

function isStorageFailure(error: unknown): error is StorageFailure {
  return error instanceof Error && error.name === "StorageFailure";
}
