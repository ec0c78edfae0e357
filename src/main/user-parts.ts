/** Opens the files that users need, so that a mistake stops the start: the root password, the keys for JWTs, the audit log. */

import { statSync } from "node:fs";
import { appendFile } from "node:fs/promises";
import { Audit } from "../api/rpc/audit/audit.ts";
import { PASSWORD_BYTES_MAX, Passwords } from "../api/rpc/auth/passwords.ts";
import type { UsersOptions } from "../api/rpc/auth/users.ts";
import { decodeFile } from "../base/encoding.ts";
import { messageOf } from "../base/errors.ts";
import type { ServerConfig } from "../core/server/terms/config.ts";
import type { Logger } from "../core/server/terms/logger.ts";
import { readingHint } from "../terminal/errors.ts";
import { readInput, readKeyText } from "../terminal/input/file.ts";
import type { Jwt } from "./adapters/jwt.ts";
import { NodeClock } from "./adapters/node-clock.ts";
import { NodeCrypto } from "./adapters/node-crypto.ts";
import { NodeRandom } from "./adapters/node-random.ts";
import { RootPasswordCheck } from "./root-password.ts";
import { refuseEmptyPassword } from "./settings/closing.ts";
import { SettingError } from "./settings/raw-settings.ts";

/** `rootPasswordHash`: only for a server that may found a cluster. */
export type UserParts = Pick<UsersOptions, "passwords" | "audit" | "random" | "crypto"> & {
  readonly jwt: Jwt | null;
  readonly rootPasswordHash: Uint8Array | undefined;
  readonly rootPassword: RootPasswordCheck;
};

/** `isNew`: it belongs to no cluster yet. A restored one may have data all the same. */
type Directory = { readonly isNew: boolean; readonly hasData: boolean };

/** Rejects with a `SettingError`, which never quotes what a file holds. */
export async function openUserParts(config: ServerConfig, log: Logger, { isNew, hasData }: Directory): Promise<UserParts> {
  if (!hasData) {
    refuseEmptyPassword(config);
  }
  const password = isNew ? await rootPasswordOf(config) : await leftOverPasswordOf(config).catch(() => null);
  const ports = { random: new NodeRandom(), crypto: new NodeCrypto() };
  const passwords = new Passwords({ ...ports, clock: new NodeClock(), cost: config.bcryptCost });
  const parts = { ...ports, passwords, jwt: await jwtOf(config), audit: await auditOf(config, log) };
  const hash = password === null || !isNew ? undefined : await parts.passwords.hash(password, { origin: "", isGone: () => false });
  const rootPassword = new RootPasswordCheck(password, parts.passwords, log);
  return { ...parts, rootPassword, rootPasswordHash: hash === undefined ? undefined : Buffer.from(hash) };
}

/** After the founding the password is only compared. So its file may be gone, and a pipe is not waited for. */
async function leftOverPasswordOf(config: ServerConfig): Promise<string | null> {
  const { rootPassword, rootPasswordFile: path } = config;
  return rootPassword !== null || (path !== null && statSync(path).isFile()) ? await rootPasswordOf(config) : null;
}

async function rootPasswordOf({ rootPassword, rootPasswordFile: path }: ServerConfig): Promise<string | null> {
  const password =
    rootPassword ??
    (path && (await attempt("root_password_file", () => decodeFile(readInput(path, "settings")).replace(/(?<!\n)\n+$/, ""))));
  const where = rootPassword === null ? ` in ${path}` : "";
  if (password === "" || Buffer.byteLength(password ?? "") > PASSWORD_BYTES_MAX || (where !== "" && password?.includes("\n"))) {
    throw new SettingError(`the root password${where} must be one line of UTF-8, of 1 to ${PASSWORD_BYTES_MAX} bytes`, "another password");
  }
  return password;
}

async function jwtOf({ jwtMethod: method, jwtKey, jwtPublicKey }: ServerConfig): Promise<Jwt | null> {
  if (method === "none") {
    return null;
  }
  const read = (setting: string, path: string) =>
    attempt(setting, () => (method.startsWith("HS") ? readInput(path, "settings") : Buffer.from(readKeyText(path))));
  const privateKey = jwtKey === null ? null : await read("jwt_key", jwtKey);
  const publicKey = jwtPublicKey === null ? null : await read("jwt_public_key", jwtPublicKey);
  const { Jwt } = await import("./adapters/jwt.ts");
  const remedy = `one pair of keys for ${method}, without a passphrase; docs/reference/access.md shows how to make it`;
  return attempt([jwtKey, jwtPublicKey].filter(Boolean).join(" with "), () => Jwt.open({ method, privateKey, publicKey }), remedy);
}

/** The file is opened for each write, so rotating it needs no signal. */
async function auditOf({ auditLog: path, auditWrites, auditPrefixes: prefixes, name }: ServerConfig, log: Logger): Promise<Audit> {
  const append = path === null ? null : (lines: string) => appendFile(path, lines, { mode: 0o600 });
  await attempt("audit_log", () => append?.(""), "a file in a directory that exists, and that this user may write");
  return new Audit({ append, server: name, wantsWrites: auditWrites === "true", prefixes, log, clock: new NodeClock() });
}

async function attempt<T>(what: string, work: () => T | Promise<T>, remedy = "a file that this user may read"): Promise<T> {
  try {
    return await work();
  } catch (error) {
    throw new SettingError(`${what} cannot be used: ${messageOf(error)}`, readingHint(error, remedy));
  }
}
