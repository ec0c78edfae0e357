/** `synod snapshot restore`: etcdutl's command. It is run on each member, and the members then form one cluster. */

import type { ServerConfig } from "../../core/server/terms/config.ts";
import { findAlias } from "../../main/alias.ts";
import { resolveServerConfig } from "../../main/settings/server-config.ts";
import { readSources } from "../../main/settings/sources/read-sources.ts";
import { readVersion } from "../../package/root.ts";
import { badArgument, EXIT } from "../../terminal/errors.ts";
import { type Flags, isSet, numberFlag, textFlag } from "../../terminal/flags.ts";
import { warn } from "../../terminal/output/print.ts";
import { restoreAndReport } from "./founder.ts";

/** Resolves to the exit status. */
export async function runSnapshotRestore(file: string, flags: Flags): Promise<number> {
  const bump = numberFlag(flags, "bump-revision");
  if ((bump ?? 0) > 0 !== isSet(flags, "markCompacted")) {
    throw badArgument(
      "--mark-compacted and a --bump-revision above 0 are needed together",
      "leaving both out, so that the clock decides, or --bump-revision 1000000000 --mark-compacted",
    );
  }
  const { dataDir: to, paxosAddress: address, replicas: founders } = await memberOf(flags);
  const isListed = String(flags["initialCluster"] ?? "") !== "";
  const next =
    founders.length > 1
      ? `Restore the same file on each of ${founders.join(", ")}, and start them. The cluster forms once all of them run.`
      : `Start the server on it. It forms a cluster ${isListed ? "alone" : "with the servers that its settings list, which need the same snapshot"}.`;
  const warnings = await restoreAndReport(file, flags, { to, address, founders, isListed, bump, next });
  [...warnings, textFlag(flags, "walDir") ? "--wal-dir is ignored: Synod keeps its log in the data directory." : null]
    .filter((text) => text !== null)
    .forEach(warn);
  return EXIT.ok;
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
