/**
 * The default data directory lies in the working directory, and is named after `my_paxos`. A server that changes either does not find its
 * store, and must not serve an empty one in its place.
 */
import { existsSync, readdirSync } from "node:fs";
import { dirname, join, resolve } from "node:path";
import { isLoopback, splitAddress } from "../../base/address.ts";
import type { ServerConfig } from "../../core/server/terms/config.ts";
import { isInUse } from "../../terminal/input/path.ts";
import { hasData } from "../settings/has-data.ts";
import { SettingError } from "../settings/raw-settings.ts";
import { DATA_DIR_PARENT, directoryNameOf } from "../settings/server-config.ts";
import type { Sources } from "../settings/sources/read-sources.ts";

/** Throws `SettingError` if a server without `data_dir` would bootstrap a store on a network, or beside one that may be its own. */
export function checkDefaultDirectory(config: ServerConfig, { layers, configFolder }: Sources): void {
  const { dataDir, paxosAddress, foundedFile } = config;
  const onlyJoins = config.join.length > 0 || (foundedFile !== null && existsSync(foundedFile));
  if (layers.some((layer) => layer.has("data_dir")) || onlyJoins || hasData(dataDir)) {
    return;
  }
  const parents = [dirname(dataDir), resolve(configFolder, DATA_DIR_PARENT)];
  const former = parents.flatMap((parent) => formerStoresIn(parent, config))[0];
  if (former !== undefined) {
    throw new SettingError(
      `${former} holds a store, and this server would begin an empty one in ${dataDir}`,
      "data_dir with the first directory, to go on with its data\nor with a new directory, for a new store",
    );
  }
  if (!isLoopback(splitAddress(paxosAddress).host)) {
    throw new SettingError(
      `data_dir is missing, and ${dataDir} holds no store; a server on a network (${paxosAddress}) bootstraps only with a data_dir`,
      "--data-dir /var/lib/synod/data, or another new directory\nif this server has run before, name the directory that it had: it is in synod-data, where it was started",
    );
  }
}

/** The stores that have this server's port, and belong to no other server in its list. */
function formerStoresIn(parent: string, { paxosAddress, replicas }: ServerConfig): readonly string[] {
  const port = `_${splitAddress(paxosAddress).port}`;
  const others = replicas.filter((replica) => replica !== paxosAddress).map(directoryNameOf);
  const names = isInUse(`${parent}/.`) ? readdirSync(parent) : [];
  return names
    .filter((name) => name.endsWith(port) && !others.includes(name))
    .map((name) => join(parent, name))
    .filter(hasData);
}
