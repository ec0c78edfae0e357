/** Opens the files that users need, so that a mistake stops the start: the root password, the keys for JWTs, the audit log. */
import { readFileSync } from "node:fs";
import { appendFile } from "node:fs/promises";
import { Audit } from "../api/auth/audit.js";
import type { Jwt } from "../api/auth/jwt.js";
import { PASSWORD_BYTES_MAX, Passwords } from "../api/auth/passwords.js";
import type { Users } from "../api/auth/users.js";
import type { ServerConfig } from "../server/config.js";
import type { Logger } from "../server/logger.js";
import { SettingError } from "./config/raw-settings.js";
import { readSecretText } from "./secret-file.js";

/** `rootPasswordHash`: only for a server that may found a cluster. */
export type UserParts = Pick<Users, "passwords" | "jwt" | "audit"> & { readonly rootPasswordHash: Uint8Array | undefined };

/** `isNew`: the data directory belongs to no cluster yet. Rejects with a `SettingError`, which never quotes what a file holds. */
export async function openUserParts(config: ServerConfig, log: Logger, isNew: boolean): Promise<UserParts> {
  const password = isNew ? await rootPasswordOf(config) : null;
  const parts = { jwt: await jwtOf(config), audit: await auditOf(config, log), passwords: new Passwords(config.bcryptCost) };
  const hash = password === null ? undefined : await parts.passwords.hash(password, { origin: "", isGone: () => false });
  return { ...parts, rootPasswordHash: hash === undefined ? undefined : Buffer.from(hash) };
}

async function rootPasswordOf({ rootPassword, rootPasswordFile: path }: ServerConfig): Promise<string | null> {
  const password = rootPassword ?? (path && (await attempt("root_password_file", () => readSecretText(path).replace(/\n+$/, ""))));
  const where = rootPassword === null ? ` in ${path}` : "";
  if (password === "" || Buffer.byteLength(password ?? "") > PASSWORD_BYTES_MAX || (where !== "" && /[\n\ufffd]/.test(password ?? ""))) {
    throw new SettingError(`the root password${where} must be one line of UTF-8, of 1 to ${PASSWORD_BYTES_MAX} bytes`, "another password");
  }
  return password;
}

async function jwtOf({ jwtMethod: method, jwtKey, jwtPublicKey }: ServerConfig): Promise<Jwt | null> {
  if (method === "none") {
    return null;
  }
  const privateKey = jwtKey === null ? null : await attempt("jwt_key", () => readFileSync(jwtKey));
  const publicKey = jwtPublicKey === null ? null : await attempt("jwt_public_key", () => readFileSync(jwtPublicKey));
  const { Jwt } = await import("../api/auth/jwt.js");
  const remedy = `one pair of keys for ${method}, without a passphrase; docs/USERS.md shows how to make it`;
  return attempt([jwtKey, jwtPublicKey].filter(Boolean).join(" with "), () => Jwt.open({ method, privateKey, publicKey }), remedy);
}

/** The file is opened for each write, so rotating it needs no signal. */
async function auditOf({ auditLog: path, auditWrites, name }: ServerConfig, log: Logger): Promise<Audit> {
  const append = path === null ? null : (lines: string) => appendFile(path, lines, { mode: 0o600 });
  await attempt("audit_log", () => append?.(""), "a file in a directory that exists, and that this user may write");
  return new Audit({ append, server: name, wantsWrites: auditWrites === "true", log });
}

async function attempt<T>(what: string, work: () => T | Promise<T>, remedy = "a file that this user may read"): Promise<T> {
  try {
    return await work();
  } catch (error) {
    throw new SettingError(`${what} cannot be used: ${error instanceof Error ? error.message : error}`, remedy);
  }
}
