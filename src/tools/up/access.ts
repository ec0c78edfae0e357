/**
 * How the servers of `synod up` are reached. The prompt connects with their secret, so it works with TLS and users too. The web page's
 * token is made from it.
 */

import { randomBytes } from "node:crypto";
import type { Caller } from "../../client/calls/caller.ts";
import type { AdminOptions } from "../../connect/admin-client.ts";
import { DEFAULT_DATA_DIR } from "../../connect/local-cluster.ts";
import { Authentication } from "../../connect/wire.ts";
import { rereadSecret } from "../../main/settings/operator-secret.ts";
import { openSecretFile, usualSecretFile } from "../../main/settings/secret-file.ts";
import { resolveServerConfig, showSettings } from "../../main/settings/server-config.ts";
import { ETCD_FLAGS, spellingsOf } from "../../main/settings/sources/etcd/flags.ts";
import { variableOf } from "../../main/settings/sources/etcd/given.ts";
import { checkFilesExist } from "../../main/settings/sources/named-files.ts";
import { loadSources } from "../../main/settings/sources/read-sources.ts";
import { readVersion } from "../../package/root.ts";
import { asTyped, shellWord } from "../../terminal/as-typed.ts";
import { readKeyText } from "../../terminal/input/file.ts";
import { printText, warn } from "../../terminal/output/print.ts";
import type { UpPlan } from "./plan.ts";
import { lackingIn, namesOf, type Protection, protectionOf } from "./protection.ts";

export type Access = {
  readonly secret: string;
  /** The file of the secret; undefined if a variable holds it. */
  readonly secretFile: string | undefined;
  /** "http" if the servers take clients without TLS. */
  readonly scheme: "http" | "https";
  /** To be saved for the next `up`. */
  readonly protection: Protection;
};

/**
 * Settings that are not in the plan come from the environment, which the servers inherit. Adds what it lacks of the `saved` protection,
 * unless `forgets`. Creates the secret if there is none.
 */
export async function prepareAccess({ servers }: UpPlan, saved: Protection | undefined, forgets: boolean): Promise<Access> {
  dropEtcdVariables();
  const load = async () => ({ ...(await loadSources(servers[0]?.argument, {})), version: readVersion(), workingDir: process.cwd() });
  const lacking = lackingIn(protectionOf(showSettings(await load())), saved);
  const names = namesOf(lacking);
  if (names !== "" && forgets) {
    warn(`the cluster now runs without these settings of its last start: ${names}`);
  } else if (names !== "") {
    await printText(asTyped(`Kept from the last start: ${names}. To drop them: synod up --forget\n`));
    Object.assign(process.env, lacking);
  }
  const resolved = resolveServerConfig(await load());
  checkFilesExist(resolved);
  const { plainText, secret, secretFile } = resolved.config;
  const protection = protectionOf(resolved.shown);
  const scheme = plainText ? "http" : "https";
  return { secret: secret ?? openSecret(secretFile), secretFile: secret === null ? secretFile : undefined, scheme, protection };
}

/** The options of a client that follows a rotation of the secret, as the servers do. */
export function secretOptions({ secret, secretFile }: Access): Pick<AdminOptions, "secret" | "files"> {
  return secretFile === undefined ? { secret } : { secret, files: { readSecret: () => rereadSecret(secretFile) } };
}

/** Whether users are on. In doubt they are not: the answer only completes a hint. */
export async function hasUsers(caller: Caller): Promise<boolean> {
  return (await caller.read(Authentication.status, {}).catch(() => undefined))?.enabled === true;
}

/** The flags that commands in another terminal need. They find a cluster in the usual directory, and for its TLS the usual secret. */
export function clientFlags({ servers, dataDirShown }: UpPlan, { scheme, secretFile }: Access, areUsersOn: boolean): string {
  const isFound = dataDirShown === DEFAULT_DATA_DIR;
  const endpoints = isFound ? "" : ` --endpoints ${shellWord(servers.map(({ clientAddress }) => clientAddress).join())}`;
  if (scheme === "http" ? !areUsersOn : isFound && (secretFile ?? usualSecretFile()) === usualSecretFile()) {
    return endpoints;
  }
  return `${endpoints} ${secretFile === undefined ? "--user root" : `--secret-file ${shellWord(secretFile)}`}`;
}

/** The shell command that sets $TOKEN to a new token of the web page, from any folder. */
export function tokenCommand({ servers }: UpPlan, { secretFile }: Access): string {
  const endpoints = shellWord(servers.map(({ clientAddress }) => clientAddress).join());
  const secret = secretFile === undefined ? "" : ` --secret-file ${shellWord(secretFile)}`;
  return `TOKEN=$(cd ${shellWord(process.cwd())} && ${asTyped("synod console")} --endpoints ${endpoints}${secret} | cut -d= -f2)`;
}

function openSecret(path: string): string {
  openSecretFile(path, randomBytes); // created now, because the first server would create it too late for us
  return readKeyText(path);
}

/** They describe another server, or belong to a client of etcd: `up` chooses the addresses and directories. Its servers would refuse them. */
function dropEtcdVariables(): void {
  const names = ETCD_FLAGS.flatMap(spellingsOf)
    .map(variableOf)
    .filter((name) => process.env[name]);
  for (const name of names) {
    delete process.env[name];
  }
  if (names.length > 0) {
    warn(`synod up takes no variables of etcd's flags, and ignores ${names.join(", ")}`);
  }
}
