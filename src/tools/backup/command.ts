/** The words of `synod backup`. */
import type { Command } from "../frame/command.ts";

export const backup: Command = {
  name: "backup",
  needsUnix: true,
  summary: "save the whole store to a file, or verify such a file",
  args: { "<file>": "a new file, or - for stdout; with --verify a backup, or - for stdin" },
  flags: {
    "--keep <n>": "<file> is a directory: add NAME-TIME.backup to it, and keep this cluster's newest n",
    "--name <name>": "that name (default synod)",
    "--verify": "verify the file and show what it holds",
  },
  needs: "admin",
  notes: "Here --command-timeout is an idle timeout: how long to wait for more data.",
  run: async (job) => (await import("./backup.ts")).runBackup(job),
};
