/** `synod restore`: makes the data directory of one server of a new cluster from a backup. */

import { clientAddressBeside } from "../../api/operator/join-command.ts";
import { quoteText } from "../../main/settings/sources/text-format.ts";
import { asTyped } from "../../terminal/as-typed.ts";
import { EXIT } from "../../terminal/errors.ts";
import { type Flags, isSet } from "../../terminal/flags.ts";
import { warn } from "../../terminal/output/print.ts";
import { clearProgress, progressLine } from "../../terminal/output/progress.ts";
import { interruption } from "../../terminal/signals.ts";
import { describeBackup } from "../backup/facts.ts";
import { inputPath, reading } from "../backup/input.ts";
import { bumpOf, target } from "../recover/recover.ts";
import { restoreAndReport } from "./founder.ts";
import { checkMembers, type Member, memberOf } from "./member.ts";

/** Resolves to the exit status. */
export async function runRestore(file: string, flags: Flags): Promise<number> {
  const member = await memberOf(flags);
  await (member === undefined ? restoreFirstServer(file, flags) : restoreMember(file, flags, member));
  return EXIT.ok;
}

/** Every member restores the same file, and they form the cluster together. */
async function restoreMember(file: string, flags: Flags, member: Member): Promise<void> {
  const { to, address, members } = member;
  const others = members.filter((one) => one !== address);
  const next =
    others.length > 0
      ? `Restore the same file on ${others.join(", ")} too. Start each with its usual settings: the cluster forms once all run.`
      : "Start the server with its usual settings.";
  const warnings = await restoreAndReport(file, flags, {
    to,
    address,
    founders: members,
    isListed: true,
    bump: bumpOf(flags),
    checkRoster: (roster) => checkMembers(member, roster),
    next,
  });
  warnings.forEach(warn);
}

/** One server is the new cluster at once, and empty ones join it. */
async function restoreFirstServer(file: string, flags: Flags): Promise<void> {
  const { to, address, bump } = target(flags);
  const path = inputPath(file);
  const { restore } = await import("../../main/files/last-resort.ts");
  const skipHashCheck = isSet(flags, "skipHashCheck");
  const made = await restore(path, to, address, {
    ...reading(),
    bump,
    skipHashCheck,
    onWritten: progressLine("Writing"),
    catchSignals: interruption,
  }).finally(clearProgress);
  const inQuotes = quoteText(to).replace(/["$`\\]/g, "\\$&");
  process.stdout.write(
    asTyped(`${describeBackup(path, made)}Made ${to}: the only voter of the new cluster ${made.clusterId}. Revisions go on at ${made.revision + made.skip.by}. Now:
  1. Start it, with a my_addr of your choice, and itself alone as replica:
     synod server "my_addr:'${clientAddressBeside(address, 0)}' my_paxos:'${address}' data_dir:${inQuotes} replica:'${address}'"
  2. Start other servers with empty data directories and --join ${address}
     They join by themselves: do not restore the file on them.
     With etcd's flags, use --initial-cluster-state existing instead of --join.
  A backup has no settings. Add the old cluster's settings for TLS to each command, or strangers get in.
  If it had a quorum setting, give each server that one too.
`),
  );
  [...made.warnings, made.skip.warning].filter((text) => text !== null).forEach(warn);
}
