/** The words of `synod snapshot status` and `synod hashkv`, which read a file. */
import { CONNECTION_FLAGS } from "../../connect/options.ts";
import type { Command } from "../frame/command.ts";

/** Scripts pass them to every command of etcdctl. */
export const IGNORED_CONNECTION_FLAGS = Object.fromEntries([...Object.keys(CONNECTION_FLAGS), "--hex"].map((flag) => [flag, ""]));

export const snapshotStatus: Command = {
  name: "status",
  summary: "verify a snapshot or a backup, and show its hash, revision, keys, size and version",
  args: { "<file>": "a snapshot or a backup, also in gzip or zip; - is stdin" },
  flags: IGNORED_CONNECTION_FLAGS,
  formats: ["simple", "json", "fields", "table"],
  run: async (job) => (await import("./status.ts")).runSnapshotStatus(job),
};

export const hashkv: Command = {
  name: "hashkv",
  summary: "show the checksum that 'endpoint hashkv' gives for the data in a snapshot or a backup",
  args: { "<file>": "a snapshot or a backup, also in gzip or zip; - is stdin" },
  flags: { "--rev <revision>": "the revision (default: the newest)" },
  formats: ["simple", "json", "fields", "table"],
  run: async (job) => (await import("./hashkv.ts")).runHashkv(job),
};
