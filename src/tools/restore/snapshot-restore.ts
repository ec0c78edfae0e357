/** `synod snapshot restore`: etcdutl's command. It is run on each member, and the members then form one cluster. */

import type { RestoreRequest } from "../../core/offline/restore.ts";
import type { ServerConfig } from "../../core/server/terms/config.ts";
import { findAlias } from "../../main/alias.ts";
import { resolveServerConfig } from "../../main/settings/server-config.ts";
import { readSources } from "../../main/settings/sources/read-sources.ts";
import { readVersion } from "../../package/root.ts";
import { badArgument } from "../../terminal/errors.ts";
import { type Flags, isSet, numberFlag, textFlag } from "../../terminal/flags.ts";
import { warn } from "../../terminal/output/print.ts";
import { inputPath } from "../backup/input.ts";
import type { Job } from "../frame/command.ts";
import { restoreAndReport } from "./restore.ts";

export async function runSnapshotRestore({ args: [file = ""], flags }: Job): Promise<void> {
  const bump = numberFlag(flags, "bump-revision");
  if ((bump ?? 0) > 0 !== isSet(flags, "markCompacted")) {
    throw badArgument(
      "--mark-compacted and a --bump-revision above 0 are needed together",
      "leaving both out, so that the clock decides, or --bump-revision 1000000000 --mark-compacted",
    );
  }
  const { dataDir, paxosAddress, replicas } = await memberOf(flags);
  const request: RestoreRequest = {
    file: inputPath(file),
    directory: dataDir,
    address: paxosAddress,
    members: String(flags["initialCluster"] ?? "") === "" ? undefined : replicas,
    revisions: bump ?? "clock",
    skipHashCheck: isSet(flags, "skipHashCheck"),
  };
  await restoreAndReport(request, nextStep(request));
  if (textFlag(flags, "walDir")) {
    warn("--wal-dir is ignored: Synod keeps its log in the data directory.");
  }
}

function nextStep({ members }: RestoreRequest): string {
  if (members === undefined) {
    return "Start the server on it. It forms a cluster with the servers that its settings list, which need the same snapshot.";
  }
  return members.length > 1
    ? `Restore the same file on each of ${members.join(", ")}, and start them. The cluster forms once all of them run.`
    : "Start the server on it. It forms a cluster alone.";
}

/** Reads the flags as a server does, so that both find the same addresses. The defaults are etcdutl's, which ignores ETCD_* variables. */
async function memberOf(flags: Flags): Promise<ServerConfig> {
  const { name, dataDir, initialCluster, initialAdvertisePeerUrls = "http://localhost:2380" } = flags;
  const given = { name, dataDir: dataDir || undefined, initialCluster, initialAdvertisePeerUrls };
  const sources = { ...readSources(undefined, given, {}), version: readVersion(), workingDir: process.cwd() };
  const alias = await findAlias(resolveServerConfig(sources).config, null);
  const { config } = resolveServerConfig({ ...sources, layers: sources.layersFor(null, alias) });
  checkName(textFlag(flags, "name"), String(initialCluster ?? ""));
  return config;
}

/** A server finds itself in the list by its URL. But the name makes the default directory, and a wrong one hints at a wrong list. */
function checkName(name: string | undefined, list: string): void {
  const names = new Set(list.match(/[^,=]+(?==)/g)?.map((text) => text.trim()));
  if (name && names.size > 0 && !names.has(name.trim())) {
    throw badArgument(`--name '${name}' is not in --initial-cluster`, `--name with one of ${[...names].join(", ")}`);
  }
}
