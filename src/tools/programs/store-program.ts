/** `synod` with only the commands that read and write keys. Scripts call them in loops, so it must never import the other commands. */

import { clientOptions } from "../../connect/client-options.ts";
import { CONNECTION_FLAGS } from "../../connect/options.ts";
import { explain } from "../../connect/synod-failures.ts";
import { readVersion } from "../../package/root.ts";
import type { Program } from "../frame/command.ts";
import { COMMANDS } from "./shared-commands.ts";

/** `SYNOD` is this with all commands. */
export const STORE_PROGRAM: Program = {
  name: "synod",
  summary: "A replicated key-value store: several servers hold the same data, and it keeps working when some of them fail.",
  notes: "",
  sections: { "Use a store": COMMANDS.use },
  connectionFlags: {
    ...CONNECTION_FLAGS,
    "--secret-file <file>": "authenticate with the cluster's secret (admin commands fall back on ~/.synod_secret)",
  },
  version: readVersion,
  connection: clientOptions,
  explain,
};
