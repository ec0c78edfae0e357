/** The list of `synod`'s commands. A server loads it too, so a command with much code imports that only when it runs. */

import { operatorOptions } from "../../connect/client-options.ts";
import { archive } from "../archive/command.ts";
import { backup } from "../backup/command.ts";
import { certs } from "../certs/command.ts";
import { checkHistory } from "../check-history/command.ts";
import { webConsole } from "../console/command.ts";
import type { Command, Group, Program } from "../frame/command.ts";
import { explainFiles } from "../frame/storage-error.ts";
import { markBootstrapped } from "../mark-bootstrapped.ts";
import { handover, member } from "../member/command.ts";
import { migrate } from "../migrate/command.ts";
import { client } from "../prompt/command.ts";
import { quota } from "../quota/command.ts";
import { recover } from "../recover/command.ts";
import { restore, snapshotRestore } from "../restore/command.ts";
import { config, server } from "../server/command.ts";
import { sim } from "../sim.ts";
import { hashkv, snapshotStatus } from "../snapshot/command.ts";
import { status } from "../status/command.ts";
import { du, top } from "../top/command.ts";
import { down, up } from "../up/command.ts";
import { upgrade } from "../upgrade/command.ts";
import { COMMANDS } from "./shared-commands.ts";
import { STORE_PROGRAM } from "./store-program.ts";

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

/** Only this program knows the files of a server. */
function withFileCommands(command: Command | Group): Command | Group {
  const own = (one: Command): Command => [snapshotRestore, snapshotStatus].find(({ name }) => name === one.name) ?? one;
  return command.name === "snapshot" && "commands" in command ? { ...command, commands: command.commands.map(own) } : command;
}

/** The whole command line. */
export const SYNOD: Program = {
  ...STORE_PROGRAM,
  notes: EXAMPLES,
  explain: (error) => explainFiles(error) ?? STORE_PROGRAM.explain(error),
  async admin(from) {
    const { AdminClient } = await import("../../connect/admin-client.ts");
    return new AdminClient("flags" in from ? await operatorOptions(from.flags, from.need) : from);
  },
  sections: {
    "A cluster on this machine": [up, down],
    "Use a store": [client, ...COMMANDS.use],
    "Browse and edit": COMMANDS.browse,
    "Operate servers": [
      status,
      top,
      du,
      quota,
      webConsole,
      server,
      config,
      member,
      handover,
      upgrade,
      migrate,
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
