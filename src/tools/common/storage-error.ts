/** Words a storage failure for the user. It must never load the storage, so it recognises the error by its shape. */

import { EXIT_STATUS } from "../../core/server/lifecycle/exit-status.js";
import { CliError } from "../../terminal/errors.js";

/** A data directory or backup that cannot be used; undefined for any other error. */
export function storageError(error: unknown, remedyByKind: Readonly<Record<string, string>> = {}): CliError | undefined {
  if (!(error instanceof Error && error.name === "StorageFailure" && "kind" in error && "remedy" in error)) {
    return undefined;
  }
  const remedy = String(error.remedy);
  const isAboutUse = error.kind === "locked" || error.kind === "foreign" || error.kind === "newer-format";
  return new CliError(error.message.replace(remedy, "").replace(" [foreign].", ".").trimEnd(), {
    exitCode: isAboutUse ? EXIT_STATUS.startup : EXIT_STATUS.storage,
    hint: remedyByKind[String(error.kind)] ?? remedy,
    cause: error,
  });
}
