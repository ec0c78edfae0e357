/** `synod` with only the commands that read and write keys. Scripts call them in loops, so it must never import the other commands. */
import { COMMANDS } from "../../packages/client/src/ctl/commands.js";
import { CONNECTION_FLAGS } from "../../packages/client/src/ctl/connect/options.js";
import type { Program } from "../../packages/client/src/ctl/frame/command.js";
import { readVersion } from "../main/package.js";
import { clientOptions } from "./client-options.js";
import { explain } from "./failures.js";

/** `SYNOD` is this with all commands. */
export const STORE_PROGRAM: Program = {
  name: "synod",
  summary: "A replicated key-value store: several servers hold the same data, and it keeps working when some of them fail.",
  notes: "",
  sections: { "Use a store": COMMANDS.use },
  connectionFlags: {
    ...CONNECTION_FLAGS,
    "--secret-file <file>": "authenticate with the cluster's secret (admin commands default to ~/.synod_secret)",
  },
  version: readVersion,
  connection: clientOptions,
  explain,
};
