/** Resolves a server's configuration from a test's text, flags and variables. The working directory is made up. */
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { temporaryFolder } from "../../../../base/testing/temporary-folder.ts";
import { toCliError } from "../../../../connect/synod-failures.ts";
import type { Environment, Flags } from "../../../../terminal/flags.ts";
import { resolveServerConfig } from "../../server-config.ts";
import { readSources } from "../read-sources.ts";
import { YAML_READERS } from "../yaml.ts";

export type Input = { readonly text?: string; readonly flags?: Flags; readonly env?: Environment; readonly openFiles?: number };

export function resolve({ text, flags = {}, env = {}, openFiles = 100_000 }: Input) {
  return resolveServerConfig({ ...readSources(text, flags, env, YAML_READERS), openFiles, version: "1.2.3", workingDir: "/w" });
}

export function refusal(input: Input): string {
  try {
    resolve(input);
  } catch (thrown) {
    const error = toCliError(thrown);
    assert.equal(error.exitCode, 128, String(thrown));
    return `${error.message} | ${error.hint}`;
  }
  return assert.fail("it was taken");
}

export const THREE =
  "my_addr:'127.0.0.1:8000' my_paxos:'127.0.0.1:9000' replica:'127.0.0.1:9000' replica:'127.0.0.1:9001' replica:'127.0.0.1:9002'";

export function temporaryFile(name: string, text: string | Uint8Array): string {
  const path = join(temporaryFolder(), name);
  writeFileSync(path, text);
  return path;
}
