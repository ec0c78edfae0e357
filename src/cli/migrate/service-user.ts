/** Root must never work in a folder of another user, who could swap it for a link at any moment. So it becomes the owner of the data. */
import { spawnSync } from "node:child_process";
import { accessSync, constants, lstatSync } from "node:fs";
import { dirname } from "node:path";
import { fileURLToPath } from "node:url";
import { reasonOf } from "#client";
import type { Folders } from "./folders.js";
import { refusal } from "./refusal.js";

const ROOT = 0;

/** The user who has started this command. */
export const OPERATOR_UID: number | undefined = process.getuid?.();

/** Gives up root's rights for good, unless the service runs as root. Throws if the move cannot be done as the service's user. */
export function becomeServiceUser({ dataDir, member, walDir, owner: { uid, gid } }: Folders): void {
  if (OPERATOR_UID !== ROOT) {
    return;
  }
  const trusted = [ROOT, uid, Number(process.env["SUDO_UID"])];
  for (const path of [dataDir, member, walDir ?? member].flatMap(pathsDownTo)) {
    const other = lstatSync(path, { throwIfNoEntry: false })?.uid ?? ROOT;
    if (!trusted.includes(other)) {
      throw refusal(`${path} belongs to the user ${other}, and the data to the user ${uid}`, "giving both to the user of the service");
    }
  }
  if (uid !== ROOT) {
    // A container's user has no account on this machine.
    const groups =
      spawnSync("id", ["-G", String(uid)], { encoding: "utf8" })
        .stdout?.match(/\d+/g)
        ?.map(Number) ?? [];
    process.setgroups?.(groups);
    process.setgid?.(groups[0] ?? gid);
    process.setuid?.(uid);
    checkAccess(fileURLToPath(import.meta.url), "read");
    checkAccess(dataDir, "write to");
    checkAccess(dirname(member), "write to");
  }
}

/** From the top, so that no folder can be swapped after it has passed. */
function pathsDownTo(path: string): readonly string[] {
  return path.split("/").map((_, at, names) => names.slice(0, at + 1).join("/") || "/");
}

function checkAccess(path: string, right: "read" | "write to"): void {
  try {
    accessSync(path, right === "read" ? constants.R_OK : constants.W_OK);
  } catch (error) {
    throw refusal(
      `this runs as the owner of the data, the user ${process.getuid?.()}, who cannot ${right} ${path}: ${reasonOf(error)}`,
      "giving that user the right, or running this in a container with the service's user and volumes",
    );
  }
}
