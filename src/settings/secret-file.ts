/**
 * The file with the secrets that a user's servers share. The first server makes it, so that servers of one machine need no configuration.
 * Must never write over a file, nor go on with the default one if other users may read it.
 */

import { closeSync, existsSync, fsyncSync, linkSync, openSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { homedir } from "node:os";
import { dirname, join } from "node:path";
import { asUtf8 } from "../base/encoding.js";
import { isError } from "../base/errors.js";
import { parseSecrets, SECRET_BYTES, type Secret } from "../grpc/tls/secret.js";
import { StorageFailure } from "../storage/storage-failure.js";

/** The variable that holds the secret itself, in place of a file. */
export const SECRET_VARIABLE = "SYNOD_SECRET";

const USUAL_NAME = ".synod_secret";
const OTHERS = 0o007;
const OTHERS_WRITE = 0o002;
/** Random bytes in the name of a file that is being written. */
const NAME_BYTES = 8;
const NOTE =
  "# The secret that the Synod servers of a cluster share. Copy this file to the other machines of the cluster, and keep it from all others.\n";

/** The default secret file, shared by all servers and commands of one user. The root directory stands in for a missing home. */
export function usualSecretFile(): string {
  try {
    return join(homedir() || "/", USUAL_NAME);
  } catch {
    return join("/", USUAL_NAME);
  }
}

/** The secrets in `path`. Throws StorageFailure. */
export function readSecretFile(path: string): readonly Secret[] {
  const text = attempt(path, () => readSecretText(path));
  if (path === usualSecretFile() && attempt(path, () => isOpenToOthers(path))) {
    throw unusable(path, "other users of this machine may read it", `Run chmod 600 ${path}.`);
  }
  if (attempt(path, () => isOpenToOthers(path, OTHERS_WRITE))) {
    throw unusable(path, "other users of this machine may change it", `Run chmod 600 ${path}.`);
  }
  const secrets = parseSecrets(text);
  if (typeof secrets === "string") {
    throw unusable(path, secrets, "Copy it again from a machine where it works.");
  }
  return secrets;
}

/** The text of a file with a secret or a certificate, however an editor has saved it. */
export function readSecretText(path: string): string {
  return Buffer.from(asUtf8(readFileSync(path)))
    .toString()
    .replace(/\r\n?/g, "\n");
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
    // The name is random and the file must be new, so another user cannot prepare a file to receive the secret.
    const fresh = `${path}.${hex(NAME_BYTES)}`;
    attempt(path, () => writeFileSync(fresh, `${NOTE}${hex(SECRET_BYTES)}\n`, { mode: 0o600, flag: "wx", flush: true }));
    try {
      linkSync(fresh, path); // atomic: of several servers that start together, the first wins
      syncDirectory(dirname(path));
      onMade();
    } catch (error) {
      if (!(isError(error) && "code" in error && error.code === "EEXIST")) {
        throw refusedBySystem(path, error);
      }
    } finally {
      rmSync(fresh);
    }
  }
  return readSecretFile(path);
}

function syncDirectory(directory: string): void {
  if (process.platform !== "win32") {
    const descriptor = openSync(directory, "r");
    try {
      fsyncSync(descriptor);
    } finally {
      closeSync(descriptor);
    }
  }
}

function attempt<T>(path: string, work: () => T): T {
  try {
    return work();
  } catch (error) {
    throw refusedBySystem(path, error);
  }
}

function refusedBySystem(path: string, error: unknown): StorageFailure {
  const reason = isError(error) && "code" in error ? String(error.code) : String(error);
  if (reason === "ENOENT") {
    const missing = existsSync(dirname(path)) ? "it" : `the directory ${dirname(path)}`;
    return unusable(path, `${missing} does not exist`, "Create it, or name another file with secret_file (SYNOD_SECRET_FILE).");
  }
  return unusable(path, reason, "Give this user the right to it, or name another file with secret_file.");
}

function unusable(path: string, reason: string, remedy: string): StorageFailure {
  return new StorageFailure("foreign", `the file with the cluster's secret cannot be used: ${reason}`, { path, remedy });
}
