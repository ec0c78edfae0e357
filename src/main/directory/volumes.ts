/** Mounted volumes, and data that would lie beside them. */
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { StorageFailure } from "../../core/storage/storage-failure.ts";
import { hasData } from "../settings/has-data.ts";

/** The working directory of deploy/Dockerfile. */
const OF_IMAGE = "/var/lib/synod";

/**
 * A manifest for another image has its volume where that image keeps the relative `dataDir`. Throws before a store is made beside that
 * volume, and gives a warning for one that is there already.
 */
export function checkVolume(dataDir: string, workingDir: string): readonly string[] {
  const mounts = workingDir === OF_IMAGE && !dataDir.startsWith("/") ? mountsIn("").filter(Boolean) : [];
  const volumeOf = (path: string): string | undefined => mounts.findLast((mount) => `${path}/`.startsWith(`${mount}/`));
  const path = join(workingDir, dataDir);
  // etcd's image since 3.5.7, its older ones, and Bitnami's.
  const meant = [join("/var/lib/etcd", dataDir), join("/", dataDir), "/bitnami/etcd/data"].find(volumeOf);
  if (meant === undefined || volumeOf(path) !== undefined) {
    return [];
  }
  const problem = `is on no volume, and is lost with this container; the volume ${volumeOf(meant)} is unused`;
  const setting = `ETCD_DATA_DIR=${meant} (or --data-dir, if you give that)`;
  if (hasData(path)) {
    return [`${path} ${problem}. Save a snapshot, restore it to ${meant}, and set ${setting}.`];
  }
  throw new StorageFailure("foreign", `this directory ${problem}`, { path, remedy: `Set ${setting}.` });
}

/** The mount points at and below a folder. Only Linux tells them. */
export function mountsIn(folder: string): readonly string[] {
  return procLines("self/mountinfo")
    .map((line) => (line.split(" ")[4] ?? "").replace(/\\(\d{3})/g, (_, octal) => String.fromCharCode(Number.parseInt(octal, 8))))
    .filter((path) => `${path}/`.startsWith(`${folder}/`));
}

export function procLines(name: string): readonly string[] {
  return existsSync(`/proc/${name}`) ? readFileSync(`/proc/${name}`, "utf8").split("\n") : [];
}
