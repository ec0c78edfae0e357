/** The words of `synod server` and `synod config`. */
import { flagOf, SETTINGS, type Setting, settingsBySubject } from "../../main/settings/settings.ts";
import { ETCD_FLAGS, spellingsOf } from "../../main/settings/sources/etcd/flags.ts";
import { badArgument } from "../../terminal/errors.ts";
import type { Command, Group, Terms } from "../frame/command.ts";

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

const ETCD_SWITCHES = ETCD_FLAGS.filter(({ isSwitch }) => isSwitch).map(({ name }) => `--${name}`);
/** A setting with the name of one of etcd's switches is written as that switch, without a value. */
const isNoSwitch = (setting: Setting): boolean => !ETCD_SWITCHES.includes(flagOf(setting));

/** The flags of settings are hidden, because `SERVER_HELP` lists them, and docs/etcd/flags.md those of etcd. */
export const SETTING_FLAGS: Terms = {
  "--config <file>": "configuration file: YAML, JSON or text format (SYNOD_CONFIG)",
  ...Object.fromEntries(ETCD_FLAGS.flatMap((flag) => spellingsOf(flag).map((name) => [`--${name}${flag.isSwitch ? "" : " <value>"}`, ""]))),
  ...Object.fromEntries(
    SETTINGS.filter(isNoSwitch).map((setting) => [`${flagOf(setting)} <${setting.kind === "addresses" ? "values..." : "value"}>`, ""]),
  ),
};

export const server: Command = {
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
    return (await import("./server.ts")).runServerCommand(args[0], flags);
  },
};

export const config: Group = {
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
      run: async (job) => (await import("./config-show.ts")).runConfigShow(job),
    },
  ],
};
