/**
 * Root must never work in a folder of another user, who could swap it for a link at any moment. So it becomes the user of the service. Only
 * a service that runs as root itself is followed into such a folder: it has trusted that user all along.
 */
import { spawnSync } from "node:child_process";
import { constants, existsSync, lstatSync, statSync } from "node:fs";
import { dirname } from "node:path";
import { IS_EXECUTABLE } from "../../package/executable.ts";
import { refusal } from "../../terminal/errors.ts";
import { checkAccess } from "./folders.ts";
import type { Member } from "./member.ts";

const ROOT = 0;

/** The user who has started this command. */
export const OPERATOR_UID: number | undefined = process.getuid?.();

/** Gives up root's rights for good, unless the service runs as root. Throws if the move cannot be done as the service's user. */
export function becomeServiceUser({ folders, user }: Member): void {
  const { dataDir, member, walDir } = folders;
  const { uid, gid } = user ?? folders.owner;
  if (OPERATOR_UID !== ROOT) {
    if (existsSync(member) && OPERATOR_UID !== undefined && OPERATOR_UID !== uid) {
      throw refusal(`${member} belongs to the user ${uid}`, "running this as that user, or as root");
    }
    return;
  }
  if (user?.uid === ROOT) {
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
    const ofAccount =
      spawnSync("id", ["-G", String(uid)], { encoding: "utf8" })
        .stdout?.match(/\d+/g)
        ?.map(Number) ?? [];
    // A volume may be shared by its group, which the later steps cannot learn from a stopped server.
    const volume = statSync(dataDir);
    const ofVolume = volume.uid !== uid && (volume.mode & constants.S_IWGRP) !== 0 ? [volume.gid] : [];
    process.setgroups?.([...(user?.groups ?? ofAccount), ...ofVolume]);
    process.setgid?.(user?.gid ?? ofAccount[0] ?? gid);
    process.setuid?.(uid);
    if (!IS_EXECUTABLE) {
      checkAccess(import.meta.filename, "read"); // more of the package is loaded later
    }
    checkAccess(dataDir, "write to");
    checkAccess(dirname(member), "write to");
  }
}

/** From the top, so that no folder can be swapped after it has passed. */
function pathsDownTo(path: string): readonly string[] {
  return path.split("/").map((_, at, names) => names.slice(0, at + 1).join("/") || "/");
}
