/**
 * The commands, their arguments and flags, for commander. Says what may be typed; what it does is loaded when it is typed.
 * It must never import a command's code at the top.
 */
import { Command, Option } from "commander";
import { nearest } from "../base/suggest.js";
import { flagOf, SETTINGS } from "../main/config/settings.js";
import { readVersion } from "../main/package.js";
import { asTyped } from "./as-typed.js";
import { addClientFlags, addProofFlags } from "./client-flags.js";
import { badArgument } from "./errors.js";
import type { Flags } from "./flags.js";
import { addStoreCommands } from "./store/program.js";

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

const SERVER_HELP = `
The argument is one text of name:'value' pairs. One server of three, for example:
  synod server "my_addr:'127.0.0.1:8000' my_paxos:'127.0.0.1:9000'
      replica:'127.0.0.1:9000' replica:'127.0.0.1:9001' replica:'127.0.0.1:9002'"

Each setting can be given in four places. The first one that has it wins:
  1. a flag                   --my-addr 127.0.0.1:8000
  2. the argument             my_addr:'127.0.0.1:8000'
  3. an environment variable  SYNOD_MY_ADDR=127.0.0.1:8000
  4. a file                   --config FILE
To see each value and where it comes from: synod config show

Settings:
${SETTINGS.map((setting) => `  ${setting.name.padEnd(22)} ${setting.summary}${setting.isRequired ? " (required)" : ""}`).join("\n")}
`;

const CHECK_HISTORY_HELP = `
A line: {"client":1,"start_ns":0,"end_ns":900,"op":"put","key":"k","input":"v","output":null,"outcome":"ok"}
op is get, put, delete or cas; outcome is ok, fail (never happened) or unknown (end_ns may be null). docs/HISTORIES.md has it all.
Exit status: 0 linearizable, 1 not linearizable, 3 a line is wrong, 6 the file cannot be read, 7 undecided within the limits.
`;

/** The whole command line. `done` is told the exit status of the command that ran. */
export function makeProgram(done: (exitCode: number) => void): Command {
  const program = new Command("synod");
  program
    .description("A replicated key-value store: several servers hold the same data, and it keeps working when some of them fail.")
    .version(readVersion(), "-V, --version", "print the version")
    .helpOption("-h, --help", "print help")
    .addHelpText("after", EXAMPLES)
    .showSuggestionAfterError(true)
    .configureHelp({ subcommandTerm: (command) => command.name() })
    .configureOutput({ writeOut: (text) => process.stdout.write(asTyped(text)), outputError: () => undefined })
    .exitOverride()
    .action((_flags: Flags, command: Command) => command.outputHelp());
  program.commandsGroup("A cluster on this machine:");
  addClusterCommands(program, done);
  program.commandsGroup("Use a store:");
  addClientCommands(program, done);
  program.commandsGroup("Operate servers:");
  addServerCommands(program, done);
  addMemberCommands(program, done);
  addLastResort(program, done);
  program.commandsGroup("Test:");
  addHistoryCommand(program, done);
  return program;
}

/** Throws where `word`, the first one typed, is neither a flag nor a command. Commander would take what follows, such as --help, for flags of synod itself. */
export function insistOnCommand({ commands }: Command, word = "-"): void {
  const names = commands.flatMap((one) => [one.name(), ...one.aliases()]);
  if (!word.startsWith("-") && !names.includes(word)) {
    throw badArgument(`unknown command '${word}'`, `synod ${nearest(word, names) ?? "--help"}`);
  }
}

function addServerCommands(program: Command, done: (exitCode: number) => void): void {
  const server = program
    .command("server")
    .description("run one server")
    .argument("[config]", "the settings, in double quotes (see below)")
    .addHelpText("after", SERVER_HELP)
    .action(async (text: string | undefined, flags: Flags) => {
      const { runServerCommand } = await import("./commands/server.js");
      done(await runServerCommand(text, flags));
    });
  addSettingFlags(server);
  const config = program.command("config").description("show the settings of a server");
  const show = config
    .command("show")
    .description("show each setting, its value and where it comes from")
    .argument("[config]", "as for synod server")
    .addOption(new Option("-w, --write-out <format>", "output format").choices(["table", "json", "text"]).default("table"))
    .action(async (text: string | undefined, flags: Flags) => {
      const { runConfigShow } = await import("./commands/config-show.js");
      done(runConfigShow(text, flags));
    });
  addSettingFlags(show);
}

function addClusterCommands(program: Command, done: (exitCode: number) => void): void {
  program
    .command("up")
    .description("start a cluster on this machine and open a prompt")
    .argument("[servers]", "number of servers (default: 5, or as many as the data directory has)")
    .option("--fail-rate <p>", "for tests: share of messages that servers refuse, such as 0.3")
    .option("--data-dir <dir>", "directory for data and logs", "./synod-data")
    .option("--host <host>", "address to listen on (default 127.0.0.1)")
    .option("--port <port>", "first port for clients; the next servers use the ports after it (default 8000)")
    .option("--paxos-port <port>", "first port for traffic between servers (default 9000)")
    .action(async (count: string | undefined, flags: Flags) => {
      const { runUp } = await import("./commands/up.js");
      done(await runUp(count, flags));
    });
  program
    .command("down")
    .description("stop the cluster that synod up started")
    .option("--data-dir <dir>", "the data directory of synod up", "./synod-data")
    .option("--wipe", "also remove its data and logs")
    .action(async (flags: Flags) => {
      const { runDown } = await import("./commands/down.js");
      done(await runDown(flags));
    });
}

function addLastResort(program: Command, done: (exitCode: number) => void): void {
  const backup = program
    .command("backup")
    .description("save the whole store to a file, or verify such a file")
    .argument("<file>", "a new file; with --verify an existing backup")
    .option("--verify", "verify the file and show what it holds")
    .option("--endpoints <addresses>", "host:port of one or more servers, separated by commas (SYNOD_ENDPOINTS)")
    .option("--command-timeout <duration>", "idle timeout: how long to wait for more data (default 5s)")
    .option("--dial-timeout <duration>", "how long to wait for a connection (default 2s)")
    .action(async (file: string, flags: Flags) => {
      done(await (await import("./commands/backup.js")).runBackup(file, flags));
    });
  addProofFlags(backup);
  program
    .command("restore")
    .description("start a new cluster from a backup")
    .argument("<file>", "the backup")
    .option("--to <dir>", "new data directory for the first server")
    .option("--address <host:port>", "address of that server for other servers (my_paxos)")
    .action(async (file: string, flags: Flags) => {
      done(await (await import("./commands/backup.js")).runRestore(file, flags));
    });
  program
    .command("recover")
    .description("rebuild a cluster that lost the disks of a majority for good")
    .option("--from <dirs...>", "data directories that are left; they are not changed")
    .option("--to <dir>", "new data directory")
    .option("--address <host:port>", "address of its server for other servers (my_paxos)")
    .option("--yes", "do not ask for confirmation")
    .action(async (flags: Flags) => {
      done(await (await import("./commands/recover.js")).runRecover(flags));
    });
}

function addClientCommands(program: Command, done: (exitCode: number) => void): void {
  const client = program
    .command("client")
    .description("open a prompt for GET, PUT and DELETE, or run commands from a pipe")
    .argument("[address]", "host:port of one or more servers, separated by commas (default localhost:8000)")
    .argument("[tour]", "true: first store sample data and show what the commands do")
    .option("--command-timeout <duration>", "how long one request may take (default 5s)")
    .option("--dial-timeout <duration>", "how long to wait for a connection (default 2s)")
    .action(async (address: string | undefined, tour: string | undefined, flags: Flags) => {
      const { runClient } = await import("./commands/client.js");
      done(await runClient(address, tour, flags));
    });
  addProofFlags(client);
  addStoreCommands(program, done);
  const status = program.command("status").description("show every server and whether the cluster is healthy");
  addClientFlags(status, ["table", "simple", "json"], "table").action(async (flags: Flags) => {
    done(await (await import("./commands/status.js")).runStatus(flags));
  });
  const web = program.command("console").description("print the address at which a browser shows the cluster, good for 12 hours");
  addClientFlags(web).action(async (flags: Flags) => {
    done(await (await import("./commands/console.js")).runConsole(flags));
  });
}

const MEMBER_HELP = `
A member is named by its id, its address for servers (my_paxos) or its address for clients (my_addr); self is the server that is asked.
The command returns when all live voters have the change on disk.

Exit status:
  4  refused: the change would leave no quorum, or another reason that the message names
  5  decided, but not yet on all disks within --wait

docs/OPERATIONS.md has examples.
`;

function addMemberCommands(program: Command, done: (exitCode: number) => void): void {
  const member = program.command("member").description("list, add, remove and replace servers of a running cluster");
  member.addHelpText("after", MEMBER_HELP);
  const load = () => import("./commands/member.js");
  const list = member.command("list").description("show the members: voters, observers, and missing servers");
  addClientFlags(list, ["table", "simple", "json"], "table").action(async (flags: Flags) => {
    done(await (await load()).runMemberList(flags));
  });
  const add = member
    .command("add")
    .description("add a server: print its start command, then wait until it votes")
    .argument("[address]", "address of the new server (my_paxos); without it, only print the start command")
    .option("--observer", "add it as an observer, without a vote");
  addWaitFlag(addClientFlags(add, ["simple", "json"], "simple"), "10m").action(async (address: string | undefined, flags: Flags) => {
    done(await (await load()).runMemberAdd(address, flags));
  });
  const remove = member
    .command("remove")
    .description("remove a server for good; its process ends")
    .argument("<member>", "its id or address");
  addWaitFlag(addClientFlags(remove, ["simple", "json"], "simple"), "30s").action(async (name: string, flags: Flags) => {
    done(await (await load()).runMemberRemove(name, flags));
  });
  const promote = member.command("promote").description("give an observer a vote").argument("<member>", "its id or address");
  addWaitFlag(addClientFlags(promote, ["simple", "json"], "simple"), "30s").action(async (name: string, flags: Flags) => {
    done(await (await load()).runMemberPromote(name, flags));
  });
  const replace = member
    .command("replace")
    .description("add a new server, wait until it votes, then remove the old one")
    .argument("<old>", "the member to remove")
    .argument("<new>", "address of the new server (my_paxos)");
  addWaitFlag(addClientFlags(replace, ["simple", "json"], "simple"), "10m").action(async (old: string, fresh: string, flags: Flags) => {
    done(await (await load()).runMemberReplace(old, fresh, flags));
  });
  const handover = program
    .command("handover")
    .description("make another server the coordinator")
    .argument("[member]", "its id or address (default: the most up-to-date voter)");
  addClientFlags(handover, ["simple", "json"], "simple").action(async (name: string | undefined, flags: Flags) => {
    done(await (await load()).runHandover(name, flags));
  });
}

function addWaitFlag(command: Command, usual: string): Command {
  return command.option("--wait <duration>", `how long to wait until the change is complete (default ${usual})`);
}

function addHistoryCommand(program: Command, done: (exitCode: number) => void): void {
  program
    .command("check-history")
    .description("verify that a recorded history of requests is linearizable")
    .argument("<file>", "the history, one operation a line in JSON, or - for stdin")
    .option("--svg <file>", "where to draw a contradiction (default: the history's name and .svg)")
    .option("--steps <n>", "steps of the search at one key before it gives up (default 20000000)")
    .addHelpText("after", CHECK_HISTORY_HELP)
    .action(async (file: string, flags: Flags) => {
      const { runCheckHistory } = await import("./commands/check-history.js");
      done(await runCheckHistory(file, flags));
    });
}

function addSettingFlags(command: Command): void {
  command.option("--config <file>", "configuration file, text format or JSON (SYNOD_CONFIG)");
  for (const setting of SETTINGS) {
    const option = new Option(`${flagOf(setting)} <value>`, setting.summary).hideHelp();
    if (setting.kind === "addresses") {
      option.argParser((text: string, before: readonly string[] | undefined) => [...(before ?? []), text]);
    }
    command.addOption(option);
  }
}
