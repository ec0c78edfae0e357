/** `startServer` keeps its store in `dataDir`, and `startCluster` in folders below it. Neither opens the other's. */
import { readdirSync } from "node:fs";
import { join, resolve } from "node:path";
import { holdsStore, MEMBER } from "../directory/data-directory.js";

/** Warns if `called` is about to begin an empty store beside that of the other function. */
export function warnOfOtherStore(dataDir: unknown, called: "startServer" | "startCluster"): void {
  if (typeof dataDir !== "string" || dataDir === "") {
    return;
  }
  const places = { startServer: resolve(dataDir), startCluster: resolve(dataDir, "server-1") };
  const other = called === "startServer" ? "startCluster" : "startServer";
  if (!isStore(places[called]) && isStore(places[other])) {
    process.emitWarning(`${called} begins an empty store. The data in ${places[other]} stays as it is: ${other} opens it.`);
  }
}

function isStore(directory: string): boolean {
  try {
    return holdsStore(readdirSync(directory)) || holdsStore(readdirSync(join(directory, MEMBER)));
  } catch {
    return false; // the start reports what is wrong with its own directory
  }
}
