/** The words of `synod certs`. */
import type { Command } from "../frame/command.ts";

const CERTS_HELP = `
The first run also makes the user root with a password, and prints the commands that start the servers.
Without --server, they are for a cluster on this machine. With it, the first run also makes the cluster's secret.
Later runs add servers and users to the same CA, or renew their certificates. No key is ever overwritten.
With a new --dir, it makes new CAs. If ./synod-certs knows one of the servers, its secret and root password are kept.

  synod certs --server db1,10.0.0.1 --server db2,10.0.0.2 --server db3,10.0.0.3
  synod certs --user alice
`;

export const certs: Command = {
  name: "certs",
  summary: "make a CA, and certificates for servers and users",
  flags: {
    "--server <hosts...>": "names and IP addresses of one server, separated by commas; repeat it for each server",
    "--user <names...>": "a user's name; repeat it for each user",
    "--dir <dir>": "folder for the files (default synod-certs; inside such a folder, that one)",
    "--days <n>": "how long the certificates are valid (default 365)",
  },
  notes: CERTS_HELP,
  run: async (job) => (await import("./certs.ts")).runCerts(job),
};
