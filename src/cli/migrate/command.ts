/** The words of `synod migrate`. Every start of `synod` loads this table, so it imports the steps only when they run. */
import { badArgument, type Command, oneOf, parseWords, type Terms } from "#client";

const STEPS = ["check", "copy", "switch", "verify", "undo"] as const;

const NOTES = `
Run each step on every member before you go on to the next. Each may be repeated, also after a kill.
  synod migrate check  -- FLAGS    rehearses the move while the store serves
  synod migrate copy   -- FLAGS    fences the store, which stops all writes, and converts its last state
                                   now stop the old servers
  synod migrate switch -- FLAGS    makes sure that nothing was written since, and sets the old files aside
                                   now start the new servers, with the same flags
  synod migrate verify -- FLAGS    compares every key with the old store's last state
  synod migrate undo   -- FLAGS    gives up: puts the old files back, unless the new store has taken writes

Certificates and root's login go before the two dashes, or into ETCDCTL_* variables. See docs/etcd/migration.md.`;

/** `serverFlags` are those of `synod server`. */
export function migrateCommand(serverFlags: Terms): Command {
  return {
    name: "migrate",
    summary: "move a cluster from etcd to Synod, or back, on the same machines",
    args: {
      "[step]": `${STEPS.join(", ")} (default check)`,
      "[-- flags...]": "the flags of this member's etcd; ETCD_* variables and --config-file count too",
    },
    flags: {
      "--to <store>": "synod (default), or etcd for the way back",
      "--dry-run": "do the checks of the step, and change nothing",
      "--etcdutl <program>": "with --to etcd: etcd's own etcdutl, or etcdctl before 3.5 (default: on the PATH)",
    },
    connects: true,
    notes: NOTES,
    async run({ args: [word = "check"], afterDashes, flags }) {
      const step = oneOf(word, "the step", STEPS);
      const server = parseWords({ path: "synod server", flags: serverFlags, takesOneDash: true }, afterDashes);
      if (server.args.length > 0) {
        throw badArgument(`'${server.args[0]}' is not a flag of etcd`, "only the flags after the two dashes, without the program's name");
      }
      return await (await import("./steps.js")).runStep(step, flags, server.flags);
    },
  };
}
