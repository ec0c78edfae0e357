/** The words of `synod migrate`. Every start of `synod` loads this table, so it imports the steps only when they run. */

import { badArgument } from "../../terminal/errors.ts";
import { oneOf } from "../../terminal/flags.ts";
import type { Command } from "../frame/command.ts";
import { parseWords } from "../frame/parse.ts";
import { SETTING_FLAGS } from "../server/command.ts";

const STEPS = ["check", "copy", "switch", "verify", "undo"] as const;

const NOTES = `
Run each step on every member before you go on to the next. Each may be repeated, also after a kill.
  synod migrate check  --data-dir DIR    compares the two services, and rehearses the move while the store serves
  synod migrate copy   --data-dir DIR    fences the store, which stops all writes, and converts its last state
                                         now stop the old servers
  synod migrate switch --data-dir DIR    makes sure that nothing was written since, and sets the old files aside
                                         now start the new servers, with the same flags
  synod migrate verify --data-dir DIR    compares every key, and the new service, with the old ones
  synod migrate undo   --data-dir DIR    gives up: puts the old files back, unless the new store has taken writes

On Linux the flags, variables and user are those of the running server. Elsewhere, or to change them, give -- FLAGS.
Certificates and root's login go before the two dashes, or into ETCDCTL_* variables. See docs/etcd/migration.md.`;

export const migrate: Command = {
  name: "migrate",
  summary: "move a cluster from etcd to Synod, or back, on the same machines",
  args: {
    "[step]": `${STEPS.join(", ")} (default check)`,
    "[-- flags...]": "the flags that the new server will get (default: those of the running one)",
  },
  flags: {
    "--data-dir <dir>": "the data directory of this member (default: the one that the flags name)",
    "--to <store>": "synod (default), or etcd for the way back",
    "--dry-run": "do the checks of the step, and change nothing",
    "--accept <names...>": "go on despite a difference or a loss that a step has named; may be repeated",
    "--from <dirs...>": "with --to etcd, if Synod is stopped: a copy of another member's data directory; may be repeated",
    "--etcdutl <program>": "with --to etcd: etcd's own etcdutl, or etcdctl before 3.5 (default: on the PATH)",
  },
  needs: "admin",
  needsUnix: true,
  notes: NOTES,
  async run({ args: [word = "check"], afterDashes, flags, ...job }) {
    const step = oneOf(word, "the step", STEPS);
    const parse = (words: readonly string[]) => {
      const { args, flags } = parseWords({ path: "synod server", flags: SETTING_FLAGS, takesOneDash: true }, words);
      return { flags, text: args[0] };
    };
    const server = parse(afterDashes);
    if (server.text !== undefined) {
      throw badArgument(`'${server.text}' is not a flag of etcd`, "only the flags after the two dashes, without the program's name");
    }
    return await (await import("./steps.ts")).runStep(step, { flags, serverFlags: server.flags, parse }, job);
  },
};
