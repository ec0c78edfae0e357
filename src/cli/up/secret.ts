/**
 * The secret that `synod up` shares with its servers. By it the prompt gets in where clients must use TLS, and the address of the web page gets
 * its token.
 */
import { randomBytes } from "node:crypto";
import { readFileSync } from "node:fs";
import { resolveServerConfig } from "../../main/config/server-config.js";
import { readVersion } from "../../main/package.js";
import { readSources } from "../config/read-sources.js";
import { storageError } from "../storage-error.js";
import type { UpPlan } from "./plan.js";

export type UpSecret = {
  readonly text: string;
  /** Whether the servers take clients without TLS. */
  readonly plainText: boolean;
};

/** Makes the secret where there is none. The servers' settings beside the plan come from the environment. */
export async function secretFor({ servers }: UpPlan): Promise<UpSecret> {
  const sources = readSources(servers[0]?.argument, {});
  const { plainText, secret, secretFile } = resolveServerConfig({ ...sources, version: readVersion(), workingDir: process.cwd() }).config;
  if (secret !== null) {
    return { text: secret, plainText };
  }
  const { openSecretFile } = await import("../../main/secret-file.js");
  try {
    openSecretFile(secretFile, randomBytes); // made now where it is missing: the first server would do so after we have looked
  } catch (error) {
    throw storageError(error) ?? error;
  }
  return { text: readFileSync(secretFile, "utf8"), plainText };
}
