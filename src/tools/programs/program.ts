/**
 * The commands of `synod`: its own, and those that it shares with `synodctl`.
 * It must never import the code of its own commands at the top: that code is large, and loads when the command runs.
 */

import { DEFAULT_DATA_DIR } from "../../connect/local-cluster.ts";
import { CONNECTION_FLAGS } from "../../connect/options.ts";
import { flagOf, SETTINGS, type Setting, settingsBySubject } from "../../main/settings/settings.ts";
import { ETCD_FLAGS, spellingsOf } from "../../main/settings/sources/etcd/flags.ts";
import { badArgument } from "../../terminal/errors.ts";
import { archive } from "../archive/command.ts";
import type { Command, Group, Program, Terms } from "../frame/command.ts";
import { markBootstrapped } from "../mark-bootstrapped.ts";
import { migrateCommand } from "../migrate/command.ts";
import { du, top } from "../top/command.ts";
import { COMMANDS } from "./shared-commands.ts";
import { STORE_PROGRAM } from "./store-program.ts";

const tools = () => import("./operator-commands.ts");

const EXAMPLES = `
Start here:
  synod up                       start five servers on this machine and open a prompt

In another terminal:
  synod put city Paris           store a value
  synod get city                 read it
  synod status                   show every server
  synod console                  see the cluster in a browser
  synod down                     stop the servers; their data stays (--wipe removes it)

Help for one command: synod put --help`;

const helpLine = ({ name, summary, isRequired }: Setting): string => `  ${name.padEnd(22)} ${summary}${isRequired ? " (required)" : ""}`;

const SERVER_HELP = `
The argument is a string of name:'value' pairs. This example starts the first of three servers:
  synod server "my_addr:'127.0.0.1:8000' my_paxos:'127.0.0.1:9000'
      replica:'127.0.0.1:9000' replica:'127.0.0.1:9001' replica:'127.0.0.1:9002'"

Each setting can be given in four places. The first one that has it wins:
  1. a flag                   --my-addr 127.0.0.1:8000
  2. the argument             my_addr:'127.0.0.1:8000'
  3. an environment variable  SYNOD_MY_ADDR=127.0.0.1:8000
  4. a file                   --config FILE
To see each value, defaults included, and where it comes from: synod config show

etcd's flags and ETCD_* variables work too, but not together with my_addr, my_paxos, replica or join:
  synod server --name one --listen-client-urls http://127.0.0.1:2379
etcd's defaults then apply: ports 2379 and 2380, a cluster of one. See docs/etcd/flags.md.

Below, a batch is a group of writes, and a slot is the log entry that holds one batch.

${settingsBySubject()
  .map(({ title, settings }) => `${title}:\n${settings.map(helpLine).join("\n")}`)
  .join("\n\n")}
`;

const CHECK_HISTORY_HELP = `
A line: {"client":1,"start_ns":0,"end_ns":900,"op":"put","key":"k","input":"v","output":null,"outcome":"ok"}
op is get, put, delete or cas; outcome is ok, fail (never happened) or unknown (end_ns may be null). See docs/internals/histories.md.
Exit status: 0 linearizable, 1 not linearizable, 3 a line is wrong, 6 the file cannot be read, 7 undecided within the limits.
`;

const STATUS_HELP = `
Columns:
  PAXOS    address for traffic between servers
  BALLOT   the election, like a term in Raft: 2.4 is round 2, started by server 4
  DECIDED  the log is agreed up to this slot (position), like Raft's commit index
  APPLIED  the last slot applied to the keys
  LAG      how many slots the server is behind
  LIVE     the servers that answer its heartbeats
  VOTERS   the servers that count towards a quorum; the others are observers

A quorum is a majority of the voters, or exactly half of them including the one marked *.
A configuration is one version of the member list. It is settled once the live voters have it on disk.
The exit status is 5 if the cluster is not healthy.
`;

const MEMBER_HELP = `
A member is named by its id, its name, or its address for servers (my_paxos) or clients (my_addr).
The id is the short one of \`synod member list\`, or the long one of etcdctl.
The name 'self' means the server that this command connects to.
The command returns when all live voters have the change on disk.

Exit status:
  4  refused: the change would leave no quorum, or another reason that the message names
  5  decided, but not yet on all disks within --wait

docs/operate/members.md has examples.
`;

const CERTS_HELP = `
The first run also makes the user root with a password, and prints the commands that start the servers.
Without --server, they are for a cluster on this machine. With it, the first run also makes the cluster's secret.
Later runs add servers and users to the same CA, or renew their certificates. No key is ever overwritten.

  synod certs --server db1,10.0.0.1 --server db2,10.0.0.2 --server db3,10.0.0.3
  synod certs --user alice
`;

const ETCD_SWITCHES = ETCD_FLAGS.filter(({ isSwitch }) => isSwitch).map(({ name }) => `--${name}`);
/** A setting with the name of one of etcd's switches is written as that switch, without a value. */
const isNoSwitch = (setting: Setting): boolean => !ETCD_SWITCHES.includes(flagOf(setting));

/** The flags of settings are hidden, because `SERVER_HELP` lists them, and docs/etcd/flags.md those of etcd. */
const SETTING_FLAGS: Terms = {
  "--config <file>": "configuration file: YAML, JSON or text format (SYNOD_CONFIG)",
  ...Object.fromEntries(ETCD_FLAGS.flatMap((flag) => spellingsOf(flag).map((name) => [`--${name}${flag.isSwitch ? "" : " <value>"}`, ""]))),
  ...Object.fromEntries(
    SETTINGS.filter(isNoSwitch).map((setting) => [`${flagOf(setting)} <${setting.kind === "addresses" ? "values..." : "value"}>`, ""]),
  ),
};
const TABLE_FORMATS = ["table", "simple", "json"];

const up: Command = {
  name: "up",
  needsUnix: true,
  summary: "start a cluster on this machine and open a prompt",
  args: { "[servers]": "number of servers (default: 5, or as many as the data directory has)" },
  flags: {
    "--fail-rate <p>": "for tests: share of messages that servers refuse, such as 0.3",
    "--trace": "show each Prepare, Propose and Inform, their answers, and the Pings that bring news",
    "--data-dir <dir>": `directory for data and logs (default ${DEFAULT_DATA_DIR})`,
    "--host <host>": "address to listen on (default 127.0.0.1); other machines need a login, or SYNOD_OPEN_TO_ALL=true",
    "--port <port>": "first port for clients; the next servers use the ports after it (default 8000)",
    "--etcd": "default to --port 2379, where clients of etcd connect, and to --quorum majority",
    "--quorum <policy>": "shrinking: dead servers lose their vote (default); majority: any majority serves",
    "--paxos-port <port>": "first port for traffic between servers (default 9000)",
    "--forget": "do not keep the last start's settings for TLS, logins and the audit log",
  },
  run: async ({ args: [count], flags }) => (await tools()).runUp(count, flags),
};

const down: Command = {
  name: "down",
  needsUnix: true,
  summary: "stop the cluster that synod up started",
  flags: { "--data-dir <dir>": `the data directory of synod up (default ${DEFAULT_DATA_DIR})`, "--wipe": "also remove its data and logs" },
  run: async ({ flags }) => (await tools()).runDown(flags),
};

const client: Command = {
  name: "client",
  summary: "open a prompt for GET, PUT and DELETE, or run commands from a pipe",
  args: {
    "[address]": "host:port of one or more servers, separated by commas (default localhost:8000)",
    "[tour]": "pass 'true' to begin with a tour of the commands, which stores sample data",
  },
  connects: true,
  run: async ({ args: [address, tour], flags }) => (await tools()).runClient(address, tour, flags),
};

const status: Command = {
  name: "status",
  summary: "show every server and whether the cluster is healthy",
  notes: STATUS_HELP,
  formats: TABLE_FORMATS,
  connects: true,
  run: async ({ flags }) => (await tools()).runStatus(flags),
};

const webConsole: Command = {
  name: "console",
  summary: "print a link to the web console, valid for 12 hours",
  connects: true,
  run: async ({ flags }) => (await tools()).runConsole(flags),
};

const server: Command = {
  name: "server",
  needsUnix: true,
  summary: "run one server",
  args: { "[config]": "the settings, in double quotes (see below)", "[more...]": "" },
  flags: { ...SETTING_FLAGS, "--version": "print the versions of etcd's API and of Synod" },
  takesOneDash: true,
  notes: SERVER_HELP,
  async run({ args, flags }) {
    if (args.length > 1) {
      throw badArgument(
        "synod server takes one argument, but the shell split it into several",
        `synod server "my_addr:'127.0.0.1:8000' my_paxos:'127.0.0.1:9000' replica:'127.0.0.1:9000'"\nwith double quotes around the whole argument`,
      );
    }
    return (await import("../server/server.ts")).runServerCommand(args[0], flags);
  },
};

const config: Group = {
  name: "config",
  summary: "show the settings of a server",
  commands: [
    {
      name: "show",
      summary: "show each setting, its value and where it comes from",
      args: { "[config]": "as for synod server" },
      flags: SETTING_FLAGS,
      takesOneDash: true,
      formats: ["table", "json", "text"],
      run: async ({ args: [text], flags }) => (await tools()).runConfigShow(text, flags),
    },
  ],
};

const waitFlag = (usual: string): Terms => ({ "--wait <duration>": `how long to wait until the change is complete (default ${usual})` });
const CHANGE = { formats: ["simple", "json"], connects: true };
const ONE_MEMBER = { ...CHANGE, args: { "<member>": "its id or address" }, flags: waitFlag("30s") };

const member: Group = {
  name: "member",
  summary: "list, add, remove and replace servers of a running cluster",
  notes: MEMBER_HELP,
  commands: [
    {
      name: "list",
      summary: "show the members: voters, observers (such as etcd's learners), and missing servers",
      formats: TABLE_FORMATS,
      connects: true,
      run: async ({ flags }) => (await tools()).runMemberList(flags),
    },
    {
      ...CHANGE,
      name: "add",
      summary: "add a server: print its start command, then wait until it votes",
      args: { "[address]": "address of the new server (my_paxos); without it, only print the start command" },
      flags: { "--observer": "add it as an observer, without a vote", ...waitFlag("10m") },
      run: async ({ args: [address], flags }) => (await tools()).runMemberAdd(address, flags),
    },
    {
      ...ONE_MEMBER,
      name: "remove",
      summary: "remove a server for good; its process ends",
      run: async ({ args: [name = ""], flags }) => (await tools()).runMemberChange("remove", name, flags),
    },
    {
      ...ONE_MEMBER,
      name: "promote",
      summary: "give an observer a vote",
      run: async ({ args: [name = ""], flags }) => (await tools()).runMemberChange("promote", name, flags),
    },
    {
      ...ONE_MEMBER,
      name: "update",
      summary: "give a member a new address; then start its server there",
      args: { ...ONE_MEMBER.args, "<address>": "its new address (my_paxos)" },
      run: async ({ args: [name = "", address = ""], flags }) => (await tools()).runMemberUpdate(name, address, flags),
    },
    {
      ...CHANGE,
      name: "replace",
      summary: "add a new server, wait until it votes, then remove the old one",
      args: { "<old>": "the member to remove", "<new>": "address of the new server (my_paxos)" },
      flags: waitFlag("10m"),
      run: async ({ args: [old = "", fresh = ""], flags }) => (await tools()).runMemberReplace(old, fresh, flags),
    },
  ],
};

const handover: Command = {
  ...CHANGE,
  name: "handover",
  summary: "make another server the coordinator (the leader)",
  args: { "[member]": "its id or address (default: the most up-to-date voter)" },
  run: async ({ args: [name], flags }) => (await tools()).runHandover(name, flags),
};

const upgrade: Group = {
  name: "upgrade",
  summary: "finish an upgrade of the servers",
  notes:
    "Restart the servers with the new release, one at a time. Until you finish, you can go back the same way. See docs/operate/upgrading.md.",
  commands: [
    {
      ...CHANGE,
      name: "finish",
      summary: "raise the cluster's level: new features work, and the earlier release can no longer be started",
      run: async ({ flags, program }) => (await tools()).runUpgradeFinish(flags, program.version()),
    },
  ],
};

const backup: Command = {
  name: "backup",
  needsUnix: true,
  summary: "save the whole store to a file, or verify such a file",
  args: { "<file>": "a new file, or - for stdout; with --verify a backup, or - for stdin" },
  flags: {
    "--keep <n>": "<file> is a directory: add NAME-TIME.backup to it, and keep this cluster's newest n",
    "--name <name>": "that name (default synod)",
    "--verify": "verify the file and show what it holds",
  },
  connects: true,
  notes: "Here --command-timeout is an idle timeout: how long to wait for more data.",
  run: async ({ args: [file = ""], flags }) => (await tools()).runBackup(file, flags),
};

const NEW_SERVER_FLAGS: Terms = {
  "--to <dir>": "new data directory for the server",
  "--address <host:port>": "address of that server for other servers (my_paxos)",
  "--bump-revision <n>": "move the revision forward by n, even 0, not by the clock; fencing tokens can then repeat",
};

const SKIP_HASH_FLAG = { "--skip-hash-check": "accept a file of etcd whose checksum is wrong or missing" };

const restore: Command = {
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
    "With --to and --address alone, that server is the whole new cluster, and empty ones may join it. See docs/operate/backup.md.",
  run: async ({ args: [file = ""], flags }) => (await tools()).runRestore(file, flags),
};

/** Scripts pass them to every command of etcdctl. */
const IGNORED_CONNECTION_FLAGS = Object.fromEntries([...Object.keys(CONNECTION_FLAGS), "--hex"].map((flag) => [flag, ""]));

const snapshotRestore: Command = {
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
  run: async ({ args: [file = ""], flags }) => (await tools()).runSnapshotRestore(file, flags),
};

const snapshotStatus: Command = {
  name: "status",
  summary: "verify a snapshot or a backup, and show its hash, revision, keys, size and version",
  args: { "<file>": "a snapshot or a backup, also in gzip or zip; - is stdin" },
  flags: IGNORED_CONNECTION_FLAGS,
  formats: ["simple", "json", "fields", "table"],
  run: async ({ args: [file = ""], flags }) => (await tools()).runSnapshotStatus(file, flags),
};

const hashkv: Command = {
  name: "hashkv",
  summary: "show the checksum that 'endpoint hashkv' gives for the data in a snapshot or a backup",
  args: { "<file>": "a snapshot or a backup, also in gzip or zip; - is stdin" },
  flags: { "--rev <revision>": "the revision (default: the newest)" },
  formats: ["simple", "json", "fields", "table"],
  run: async ({ args: [file = ""], flags }) => (await tools()).runHashkv(file, flags),
};

/** Only this program knows the files of a server. */
function withFileCommands(command: Command | Group): Command | Group {
  const own = (one: Command): Command => [snapshotRestore, snapshotStatus].find(({ name }) => name === one.name) ?? one;
  return command.name === "snapshot" && "commands" in command ? { ...command, commands: command.commands.map(own) } : command;
}

const recover: Command = {
  name: "recover",
  needsUnix: true,
  summary: "rebuild a cluster after most of its disks are permanently lost",
  args: { "[dirs...]": "" }, // in `--from a b c`, the flag takes the first directory and these are the others
  flags: {
    "--from <dirs...>": "data directories that are left; they are not changed",
    ...NEW_SERVER_FLAGS,
    "--salvage": "use what is sound in damaged directories, instead of refusing them",
    "--yes": "do not ask for confirmation",
  },
  run: async ({ args, flags: { from, ...flags } }) => (await tools()).runRecover({ ...flags, from: from && [from, args].flat() }),
};

const certs: Command = {
  name: "certs",
  summary: "make a CA, and certificates for servers and users",
  flags: {
    "--server <hosts...>": "names and IP addresses of one server, separated by commas; repeat it for each server",
    "--user <names...>": "a user's name; repeat it for each user",
    "--dir <dir>": "folder for the files (default synod-certs; inside such a folder, that one)",
    "--days <n>": "how long the certificates are valid (default 365)",
  },
  notes: CERTS_HELP,
  run: async ({ flags }) => (await import("../certs/certs.ts")).runCerts(flags),
};

const checkHistory: Command = {
  name: "check-history",
  summary: "verify that a recorded history of requests is linearizable",
  args: { "<file>": "the history, one operation per line in JSON, or - for stdin" },
  flags: {
    "--svg <file>": "file for a picture of the violation, if any (default: named after the history)",
    "--steps <n>": "search steps per key before giving up (default 20000000)",
  },
  notes: CHECK_HISTORY_HELP,
  run: async ({ args: [file = ""], flags }) => (await tools()).runCheckHistory(file, flags),
};

const sim: Command = {
  name: "sim",
  summary: "run simulated clusters under faults (in a checkout only)",
  isRaw: true,
  run: async ({ args }) => (await tools()).runSim(args),
};

/** The whole command line. */
export const SYNOD: Program = {
  ...STORE_PROGRAM,
  notes: EXAMPLES,
  sections: {
    "A cluster on this machine": [up, down],
    "Use a store": [client, ...COMMANDS.use],
    "Browse and edit": COMMANDS.browse,
    "Operate servers": [
      status,
      top,
      du,
      webConsole,
      server,
      config,
      member,
      handover,
      upgrade,
      migrateCommand(SETTING_FLAGS),
      backup,
      restore,
      archive,
      recover,
      hashkv,
      ...COMMANDS.operate.map(withFileCommands),
    ],
    Test: [...COMMANDS.test, checkHistory, sim],
    "Set up": [certs, ...COMMANDS.setUp, markBootstrapped],
  },
};
