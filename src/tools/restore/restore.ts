/** `synod restore`: makes the data directory of one server of a new cluster from a backup. core/offline/restore.ts has the steps. */
import { clientAddressBeside } from "../../api/operator/join-command.ts";
import { counted } from "../../base/quantities.ts";
import type { RestoreRequest } from "../../core/offline/restore.ts";
import { restoreDataDirectory } from "../../main/files/offline.ts";
import { quoteText } from "../../main/settings/sources/text-format.ts";
import { asTyped } from "../../terminal/as-typed.ts";
import { isSet } from "../../terminal/flags.ts";
import { print, warn } from "../../terminal/output/print.ts";
import { progressLine } from "../../terminal/output/progress.ts";
import { interruption } from "../../terminal/signals.ts";
import { inputPath, reading } from "../backup/input.ts";
import { andQuotas } from "../backup/quotas.ts";
import type { Job } from "../frame/command.ts";
import { checkMembers, memberOf } from "./member.ts";
import { bumpOf } from "./target.ts";

export async function runRestore({ args: [file = ""], flags }: Job): Promise<void> {
  const member = await memberOf(flags);
  const request: RestoreRequest = {
    file: inputPath(file),
    directory: member.to,
    address: member.address,
    members: member.list?.members,
    revisions: bumpOf(flags) ?? "clock",
    skipHashCheck: isSet(flags, "skipHashCheck"),
    checkRoster: (roster) => checkMembers(member, roster),
  };
  await restoreAndReport(request, nextSteps(request));
}

/** `next` tells the operator what to do with the directory. */
export async function restoreAndReport(request: RestoreRequest, next: string): Promise<void> {
  const watching = { ...reading(), onWritten: progressLine("Writing"), catchSignals: interruption };
  const { store, fingerprint, outlook, warnings } = await restoreDataDirectory(request, watching);
  const made = `Made ${request.directory}: snapshot ${fingerprint}, revision ${store.revision}, ${counted(store.stats().keys, "key")}${andQuotas(store)}.`;
  await print([made, next, outlook]);
  warnings.forEach(warn);
}

function nextSteps({ directory, address, members }: RestoreRequest): string {
  if (members !== undefined) {
    const others = members.filter((one) => one !== address);
    return others.length > 0
      ? `Restore the same file on ${others.join(", ")} too. Start each with its usual settings: the cluster forms once all run.`
      : "Start the server with its usual settings.";
  }
  const inQuotes = quoteText(directory).replace(/["$`\\]/g, "\\$&");
  return asTyped(`  1. Start it, with a my_addr of your choice, and itself alone as replica:
     synod server "my_addr:'${clientAddressBeside(address, 0)}' my_paxos:'${address}' data_dir:${inQuotes} replica:'${address}'"
  2. Start other servers with empty data directories and --join ${address}
     They join by themselves: do not restore the file on them.
     With etcd's flags, use --initial-cluster-state existing instead of --join.
  A backup has no settings. Add the old cluster's settings for TLS to each command, or strangers get in.
  If it had a quorum setting, give each server that one too.`);
}
