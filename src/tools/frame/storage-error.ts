/** Words a storage failure for the user. It must never load the storage, so it recognises the error by its name. */

import { EXIT_STATUS } from "../../core/server/lifecycle/exit-status.ts";
import type { StorageFailure } from "../../core/storage/storage-failure.ts";
import { CliError } from "../../terminal/errors.ts";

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
