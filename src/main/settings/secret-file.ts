/**
 * The file with the secrets that a user's servers share. The first server makes it, so that servers of one machine need no configuration.
 * Must never write over a file, nor go on with the default one if other users may read it.
 */

import { accessSync, constants, existsSync, rmSync, statSync } from "node:fs";
import { dirname, join } from "node:path";
import { InputTooLarge } from "../../base/limited-input.ts";
import { StorageFailure } from "../../core/storage/storage-failure.ts";
import { parseSecrets, SECRET_BYTES, type Secret } from "../../grpc/tls/secret.ts";
import { reasonOf } from "../../terminal/errors.ts";
import { readKeyText } from "../../terminal/input/file.ts";
import { homeDirectory } from "../../terminal/input/path.ts";
import { writeWholeSync } from "../../terminal/output/whole-file.ts";

/** The variable that holds the secret itself, in place of a file. */
export const SECRET_VARIABLE = "SYNOD_SECRET";

const USUAL_NAME = ".synod_secret";
const OTHERS = 0o007;
const OTHERS_WRITE = 0o002;
/** Random bytes in the name of a file that is being written. */
const NAME_BYTES = 8;
const NOTE =
  "# The secret that the Synod servers of a cluster share. Copy this file to the other machines of the cluster, and keep it from all others.\n";
const BY_VARIABLE = `give all servers the same ${SECRET_VARIABLE}=TEXT, with a text from \`openssl rand -hex 32\``;
const UNUSABLE = "the file with the cluster's secret cannot be used";

/** The rights of the file let other users at the secret. */
export class ExposedSecret extends StorageFailure {
  constructor(path: string, reason: string, remedy: string) {
    super("foreign", `${UNUSABLE}: ${reason}`, { path, remedy });
  }
}

/** The default secret file, shared by all servers and commands of one user. */
export function usualSecretFile(): string {
  return join(homeDirectory(), USUAL_NAME);
}

/** The secrets in `path`. Throws StorageFailure. */
export function readSecretFile(path: string): readonly Secret[] {
  const text = attempt(path, () => readKeyText(path));
  const exposure = exposureOfSecret(path);
  if (exposure !== null) {
    throw new ExposedSecret(path, exposure, `Run chmod 600 ${path}. If its file system ignores that, ${BY_VARIABLE}.`);
  }
  const secrets = parseSecrets(text);
  if (typeof secrets === "string") {
    throw unusable(path, secrets, "Copy it again from a machine where it works.");
  }
  return secrets;
}

/** Why the rights of the file forbid its use; null if they do not. */
export function exposureOfSecret(path: string): string | null {
  if (path === usualSecretFile() && attempt(path, () => isOpenToOthers(path))) {
    return "other users of this machine may read it";
  }
  return attempt(path, () => isOpenToOthers(path, OTHERS_WRITE)) ? "other users of this machine may change it" : null;
}

/** Whether `path` is the default file, and this user may not read it, as when a service has got a new user and kept its HOME. */
export function isAnothers(path: string): boolean {
  try {
    accessSync(path, constants.R_OK);
    return false;
  } catch (error) {
    return path === usualSecretFile() && reasonOf(error) === "EACCES";
  }
}

/** Whether every user of this machine may read or change the file. A group may: that is how several users run one cluster. */
export function isOpenToOthers(path: string, rights = OTHERS): boolean {
  return process.platform !== "win32" && (statSync(path).mode & rights) !== 0;
}

/** The warning for a named file that is open to others. It is used all the same: the mode of a mounted file cannot be changed. */
export function opennessText(path: string): string {
  return `other users of this machine may read the secret file '${path}': run chmod 600 on it, or in Kubernetes set defaultMode: 0440 and an fsGroup`;
}

/**
 * As readSecretFile; makes the file with a new secret where there is none, and calls `onMade`. `random` gives bytes that nobody can guess.
 */
export function openSecretFile(path: string, random: (count: number) => Uint8Array, onMade = (): void => {}): readonly Secret[] {
  const hex = (count: number): string => Buffer.from(random(count)).toString("hex");
  try {
    statSync(path);
  } catch {
    // Of several servers that start together, the first wins.
    const options = { draft: `${path}.${hex(NAME_BYTES)}`, existing: "keep-strictly" } as const;
    if (attempt(path, () => writeWholeSync(path, `${NOTE}${hex(SECRET_BYTES)}\n`, options))) {
      const exposure = exposureOfSecret(path);
      if (exposure !== null) {
        rmSync(path, { force: true }); // nobody may come to rely on a secret that others could read
        throw new ExposedSecret(path, `its file system ignores the rights of a new file, so ${exposure}`, `Instead, ${BY_VARIABLE}.`);
      }
      onMade();
    }
  }
  return readSecretFile(path);
}

function attempt<T>(path: string, work: () => T): T {
  try {
    return work();
  } catch (error) {
    throw refusedBySystem(path, error);
  }
}

function refusedBySystem(path: string, error: unknown): StorageFailure {
  const reason = reasonOf(error);
  if (reason === "ENOENT") {
    const missing = existsSync(dirname(path)) ? "it" : `the directory ${dirname(path)}`;
    return unusable(path, `${missing} does not exist`, "Create it, or name another file with secret_file (SYNOD_SECRET_FILE).");
  }
  if (error instanceof InputTooLarge) {
    return unusable(path, reason, "Name the file with the secret in secret_file.");
  }
  return unusable(path, reason, "Give this user the right to it, or name another file with secret_file.");
}

function unusable(path: string, reason: string, remedy: string): StorageFailure {
  return new StorageFailure("foreign", `${UNUSABLE}: ${reason}`, { path, remedy });
}
