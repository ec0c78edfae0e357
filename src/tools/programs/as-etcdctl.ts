/** The program under the name `etcdctl` (launcher/names.ts). It has those habits of etcdctl that scripts count on and `synodctl` refuses. */
import { asksForTls } from "../../base/address.ts";
import { type ConnectionOptions, type Lookup, settingLookup, switchOf } from "../../connect/options.ts";
import { CliError } from "../../terminal/errors.ts";
import { print, warn } from "../../terminal/output/print.ts";
import type { Command, Group, Job, Program } from "../frame/command.ts";

/** The release of etcdctl whose columns are printed. Scripts choose by it which column to read. */
const VERSION_LINES = ["etcdctl version: 3.5.30", "API version: 3.5"];
/** etcdctl's `put` ignores them too, and so stores a part of a value. */
const IGNORE_EXTRA_ARGUMENTS = ["get", "list", "health", "status", "hashkv", "defrag", "perf"];

export function asEtcdctl(program: Program): Program {
  const adapt = (one: Command | Group) => ("run" in one ? adapted(one) : { ...one, commands: one.commands.map(adapted) });
  return {
    ...program,
    takesAbbreviations: true,
    sections: Object.fromEntries(Object.entries(program.sections).map(([title, commands]) => [title, commands.map(adapt)])),
    explain(error) {
      const failure = program.explain(error);
      // Scripts look for "Error: etcdserver: ".
      return failure && new CliError(failure.message.replace(/^\S+: (?=etcdserver: )/, ""), failure);
    },
    async connection(flags) {
      if (process.env["ETCDCTL_API"] === "2") {
        warn("ETCDCTL_API=2 is ignored: this command uses the v3 API, which has other keys");
      }
      const options = { ...(await program.connection(flags)), isEtcdctl: true };
      return isPlain(options, settingLookup(flags, process.env)) ? { ...options, tls: undefined } : options;
    },
  };
}

function adapted(command: Command): Command {
  if (command.name === "version") {
    return { ...command, run: ({ program }: Job) => print([...VERSION_LINES, `${program.name} ${program.version()}`]) };
  }
  return IGNORE_EXTRA_ARGUMENTS.includes(command.name) ? { ...command, args: { ...command.args, "[ignored...]": "" } } : command;
}

/** `http://` wins over certificates, and --insecure-skip-tls-verify alone asks for no TLS. One `https://` means TLS for all. */
function isPlain({ typedEndpoints: [first = "", ...others] = [] }: ConnectionOptions, lookup: Lookup): boolean {
  const hasTlsFlags = ["cacert", "cert"].some((name) => lookup(name)?.text) || switchOf(lookup("insecure-transport")) === false;
  const isStrict = Boolean(lookup("discovery-srv")?.text) && switchOf(lookup("insecure-discovery")) === false;
  return ![first, ...others].some(asksForTls) && (/^http:/i.test(first) || !(hasTlsFlags || isStrict));
}
