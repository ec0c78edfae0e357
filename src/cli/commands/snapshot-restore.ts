/** `synod snapshot restore`: etcdutl's command. It is run on each member, and the members then form one cluster. */
import { resolve } from "node:path";
import { badArgument, EXIT } from "../../../packages/client/src/ctl/frame/errors.js";
import { type Flags, isSet, numberFlag, textFlag } from "../../../packages/client/src/ctl/frame/flags.js";
import { progressLine } from "../../../packages/client/src/ctl/output/progress.js";
import { resolveServerConfig } from "../../main/config/server-config.js";
import { readVersion } from "../../main/package.js";
import type { ServerConfig } from "../../server/config.js";
import { readSources } from "../config/read-sources.js";
import { storageError } from "../storage-error.js";

/** Resolves to the exit status. */
export async function runSnapshotRestore(file: string, flags: Flags): Promise<number> {
  const bump = numberFlag(flags, "bumpRevision") ?? 0;
  if (bump > 0 !== isSet(flags, "markCompacted")) {
    throw badArgument("--bump-revision and --mark-compacted are needed together", "--bump-revision 1000000000 --mark-compacted");
  }
  const { dataDir: to, paxosAddress: address, replicas: founders } = memberOf(flags);
  const path = resolve(file);
  const { restoreAsFounder } = await import("../../main/last-resort.js");
  const reading = { skipHashCheck: isSet(flags, "skipHashCheck"), onProgress: progressLine(`Reading ${path}`) };
  const onWritten = progressLine(`Writing ${to}`);
  const { store, fingerprint, warnings } = await restoreAsFounder({ ...reading, path, to, address, founders, bump, onWritten }).catch(
    (error: unknown) => {
      throw storageError(error) ?? error;
    },
  );
  const ignored = textFlag(flags, "walDir") ? ["--wal-dir is ignored: Synod keeps its log in the data directory."] : [];
  process.stderr.write([...warnings, ...ignored].map((text) => `warning: ${text}\n`).join(""));
  const next =
    founders.length > 1
      ? `Restore the same file on each of ${founders.join(", ")}, and start them. The cluster forms once all of them run.`
      : "Start the server on it. It forms a cluster with the servers that its settings list, which need the same snapshot.";
  process.stdout.write(`Made ${to}: snapshot ${fingerprint}, revision ${store.revision}, ${store.stats().keys} keys.\n${next}\n`);
  if (bump === 0) {
    process.stdout.write("If the old cluster went on after this snapshot, revisions will repeat: restore with --bump-revision instead.\n");
  }
  return EXIT.ok;
}

/** Reads the flags as a server does, so that both find the same addresses. The defaults are etcdutl's, which ignores ETCD_* variables. */
function memberOf(flags: Flags): ServerConfig {
  const { name, dataDir, initialCluster, initialAdvertisePeerUrls = "http://localhost:2380" } = flags;
  const given = { name, dataDir: dataDir || undefined, initialCluster, initialAdvertisePeerUrls };
  const sources = readSources(undefined, given, {});
  return resolveServerConfig({ ...sources, layers: sources.layersFor(null), version: readVersion(), workingDir: process.cwd() }).config;
}
