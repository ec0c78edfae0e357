/** The default data directory is named after `my_paxos`, so a server whose host has changed does not find its store. */
import { basename, dirname, join } from "node:path";
import type { FileSystem } from "../../core/ports/file.js";
import type { ServerConfig } from "../../core/server/terms/config.js";
import { SettingError } from "../settings/raw-settings.js";
import { directoryNameOf } from "../settings/server-config.js";
import { holdsStore, namesIn } from "./data-directory.js";

/** Throws `SettingError` if the server would found a store beside one with its port, which belongs to no server in its list. */
export async function refuseFormerAddress(fileSystem: FileSystem, config: ServerConfig): Promise<void> {
  const { dataDir, paxosAddress, replicas } = config;
  const own = directoryNameOf(paxosAddress);
  if (basename(dataDir) !== own || config.join.length > 0 || (await namesIn(fileSystem, dataDir))?.length) {
    return;
  }
  const port = own.slice(own.lastIndexOf("_"));
  const listed = replicas.map(directoryNameOf);
  const names = (await namesIn(fileSystem, dirname(dataDir))) ?? [];
  for (const name of names.filter((one) => one.endsWith(port) && !listed.includes(one))) {
    const former = join(dirname(dataDir), name);
    if (holdsStore(await namesIn(fileSystem, former))) {
      throw new SettingError(
        `${former} holds a store from another my_paxos, and this server would begin an empty one beside it`,
        "data_dir with that directory, to go on with its data\nor with a new directory, for a new store",
      );
    }
  }
}
