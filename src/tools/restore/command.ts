/** The words of `synod restore` and `synod snapshot restore`. */

import type { Command, Terms } from "../frame/command.ts";
import { IGNORED_CONNECTION_FLAGS } from "../snapshot/command.ts";

export const NEW_SERVER_FLAGS: Terms = {
  "--to <dir>": "new data directory for the server",
  "--address <host:port>": "address of that server for other servers (my_paxos)",
  "--bump-revision <n>": "move the revision forward by n, even 0, not by the clock; fencing tokens can then repeat",
};

const SKIP_HASH_FLAG = { "--skip-hash-check": "accept a file of etcd whose checksum is wrong or missing" };

export const restore: Command = {
  name: "restore",
  needsUnix: true,
  summary: "start a new cluster from a backup",
  args: { "<file>": "the backup, also in gzip or zip; - is stdin" },
  flags: {
    "--config <file>": "this server's file of settings, which names its data directory, its address and the members",
    "--replica <addresses...>": "my_paxos of all servers that you restore, in place of the file's list",
    ...NEW_SERVER_FLAGS,
    ...SKIP_HASH_FLAG,
  },
  notes:
    "Run it on each server with the same backup, and start them as usual. Without a file of settings, give --to, --address and --replica.\n" +
    "With --to and --address alone, start that server by itself, and let empty ones join it. See docs/operate/backup.md.",
  run: async (job) => (await import("./restore.ts")).runRestore(job),
};

export const snapshotRestore: Command = {
  name: "restore",
  needsUnix: true,
  summary: "make a member's data directory from a snapshot of etcd or a backup of Synod",
  args: { "<file>": "a snapshot, a backup, or member/snap/db of a stopped etcd; gzip, zip and - (stdin) work too" },
  flags: {
    "--data-dir <dir>": "the new data directory (default NAME.etcd)",
    "--name <name>": "this member's name in --initial-cluster (default 'default')",
    "--initial-cluster <name=url,...>": "all members of the new cluster (default: those that the server is started with)",
    "--initial-advertise-peer-urls <urls>": "this member's URL in that list (default http://localhost:2380)",
    "--bump-revision <n>": "move the revision forward by n, not by the clock; 0 keeps the revisions and the history",
    "--mark-compacted": "end all watches of older revisions; goes with a --bump-revision above 0",
    ...SKIP_HASH_FLAG,
    "--initial-cluster-token <token>": "no effect: each restored cluster has an id of its own",
    "--wal-dir <dir>": "no effect: the log is in the data directory",
    "--initial-memory-map-size <bytes>": "",
    ...IGNORED_CONNECTION_FLAGS,
  },
  formats: ["simple"],
  notes: "Run it on each member, with the same file. Keys, leases and users are kept. See docs/reference/restore.md.",
  run: async (job) => (await import("./snapshot-restore.ts")).runSnapshotRestore(job),
};
