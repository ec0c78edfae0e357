/** `startServer` keeps its store in `dataDir`, and `startCluster` in folders below it. Neither opens the other's. */
import { readdirSync } from "node:fs";
import { join, resolve } from "node:path";
import { holdsStore, MEMBER } from "../directory/data-directory.ts";
import { SettingError } from "../settings/raw-settings.ts";

/** Throws `SettingError` if `called` would begin an empty store beside that of the other function. */
export function refuseOtherStore(dataDir: unknown, called: "startServer" | "startCluster"): void {
  if (typeof dataDir !== "string" || dataDir === "") {
    return;
  }
  const places = { startServer: resolve(dataDir), startCluster: resolve(dataDir, "server-1") };
  const other = called === "startServer" ? "startCluster" : "startServer";
  if (!isStore(places[called]) && isStore(places[other])) {
    throw new SettingError(`${places[other]} holds the data of ${other}; open it with ${other}, or give ${called} another dataDir`);
  }
}

function isStore(directory: string): boolean {
  try {
    return holdsStore(readdirSync(directory)) || holdsStore(readdirSync(join(directory, MEMBER)));
  } catch {
    return false; // the start reports what is wrong with its own directory
  }
}
