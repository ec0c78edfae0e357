import type { Command } from "../frame/command.ts";
import { COMPARING_FLAGS } from "../keys/transfer.ts";

/** How the file looks. */
export const EXAMPLE = `quotas:
  t/a/: 100MiB
roles:
  app:
    - { allow: readwrite, prefix: t/a/ }
    - { allow: read, key: motd }
    - { allow: write, from: a, to: c }
users:
  ada: [app]`;

export const exportAccess: Command = {
  name: "export",
  needs: "store",
  summary: "print users, roles and quotas as YAML, without passwords",
  run: async (job) => (await import("./transfer.ts")).runExport(job),
};

export const importAccess: Command = {
  name: "import",
  needs: "store",
  summary: "set the users, roles and quotas of a YAML file",
  args: { "[file]": "a file as auth export prints it (default: stdin)" },
  flags: { "--prune": "delete the users, roles and quotas that the file lacks", ...COMPARING_FLAGS },
  notes: `Each user and role of the file gets exactly what is listed for it. Example:\n${EXAMPLE.replace(/^/gm, "  ")}`,
  run: async (job) => (await import("./transfer.ts")).runImport(job),
};
