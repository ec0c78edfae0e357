/**
 * The secret that `synod up` shares with its servers. The prompt connects with it, so it works with TLS and users too. The web page's token
 * is made from it.
 */
import { randomBytes } from "node:crypto";
import { resolveServerConfig } from "../../main/config/server-config.js";
import { readVersion } from "../../main/package.js";
import { loadSources } from "../config/read-sources.js";
import { storageError } from "../storage-error.js";
import type { UpPlan } from "./plan.js";

export type UpSecret = {
  readonly text: string;
  /** Whether the servers take clients without TLS. */
  readonly plainText: boolean;
};

/** Creates the secret if there is none. Settings that are not in the plan come from the environment. */
export async function secretFor({ servers }: UpPlan): Promise<UpSecret> {
  const sources = await loadSources(servers[0]?.argument, {});
  const { plainText, secret, secretFile } = resolveServerConfig({ ...sources, version: readVersion(), workingDir: process.cwd() }).config;
  if (secret !== null) {
    return { text: secret, plainText };
  }
  const { openSecretFile, readSecretText } = await import("../../main/secret-file.js");
  try {
    openSecretFile(secretFile, randomBytes); // created now, because the first server would create it too late for us
  } catch (error) {
    throw storageError(error) ?? error;
  }
  return { text: readSecretText(secretFile), plainText };
}
