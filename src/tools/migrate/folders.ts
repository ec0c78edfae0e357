/** Where a member's files are. All work happens beside its folder `member`, so a data directory may be a mount point or a link. */
import { accessSync, constants, existsSync, lstatSync, readlinkSync, realpathSync, statSync } from "node:fs";
import { dirname, join, resolve } from "node:path";
import { holdsStore, isOfFlatStore, MEMBER } from "../../main/directory/data-directory.ts";
import { mountsIn } from "../../main/directory/volumes.ts";
import { reasonOf, refusal } from "../../terminal/errors.ts";
import { namesIn } from "./files.ts";

export class Folders {
  readonly dataDir: string;
  /** The folder `member`, or what it links to. */
  readonly member: string;
  /** Has a numbered folder for each move. */
  readonly moves: string;
  /** etcd's --wal-dir, unless that is the default. */
  readonly walDir: string | undefined;

  constructor(dataDir: string, walDir: string | undefined) {
    if (namesIn(dataDir).length === 0) {
      throw refusal(`the data directory ${dataDir} is missing or empty`, "running this on the member's machine, with its --data-dir");
    }
    this.dataDir = realpathSync(dataDir);
    const member = join(this.dataDir, MEMBER);
    this.member = lstatSync(member, { throwIfNoEntry: false })?.isSymbolicLink() ? resolve(this.dataDir, readlinkSync(member)) : member;
    this.moves = `${this.member}.migrate`;
    this.walDir = [join(dataDir, MEMBER), member, this.member].some((folder) => walDir === join(folder, "wal")) ? undefined : walDir;
  }

  /** The folder of etcd's log. */
  get log(): string {
    return this.walDir ?? join(this.member, "wal");
  }

  get database(): string {
    return databaseIn(this.member);
  }

  /** The folder of Synod's files. Without etcd's flags a server keeps them flat, and `member` is a plain file. */
  get store(): string {
    return holdsStore(namesIn(this.dataDir)) ? this.dataDir : this.member;
  }

  /** Whose data the directory holds. */
  get kind(): "etcd" | "Synod" | undefined {
    return holdsStore(namesIn(this.store)) ? "Synod" : existsSync(this.database) ? "etcd" : undefined;
  }

  /** The user of the service, unless its process tells otherwise. */
  get owner(): { readonly uid: number; readonly gid: number } {
    return statSync([this.member, this.moves].find(existsSync) ?? this.dataDir); // `member` is missing in the middle of a switch
  }

  /** Throws if a switch would fail. */
  checkMovable(): void {
    const { member, walDir } = this;
    const [mount] = mountsIn(member);
    if (mount !== undefined) {
      const hint = `mounting that disk at the data directory, or elsewhere as --wal-dir\nchange one member at a time, before the move`;
      throw refusal(`${mount} is a mount point, and cannot be set aside`, hint);
    }
    if (walDir !== undefined && !existsSync(dirname(walDir))) {
      throw refusal(`the folder above --wal-dir ${walDir} is missing`, "mounting or making it");
    }
    if (walDir !== undefined && `${realpathSync(dirname(walDir))}/`.startsWith(`${member}/`)) {
      throw refusal(`--wal-dir ${walDir} is inside ${member}`, "moving the log out of that folder, one member at a time");
    }
  }

  /** Throws unless this process may do all that a switch does with the old store's files. */
  checkRights(): void {
    const { dataDir, member, store, log, database } = this;
    const isEtcd = this.kind === "etcd";
    const written = isEtcd ? [member, log, database] : [store];
    const files = isEtcd ? namesIn(log).filter((name) => name.endsWith(".wal")) : namesIn(store).filter(isOfFlatStore);
    for (const path of [dataDir, dirname(member), ...written]) {
      checkAccess(path, "write to");
    }
    for (const path of [...written, ...files.map((name) => join(isEtcd ? log : store, name))]) {
      checkAccess(path, "read");
    }
  }
}

export function databaseIn(member: string): string {
  return join(member, "snap", "db");
}

/** A missing file passes, because a running server deletes some. */
export function checkAccess(path: string, right: "read" | "write to"): void {
  try {
    accessSync(path, right === "read" ? constants.R_OK : constants.W_OK);
  } catch (error) {
    if (reasonOf(error) !== "ENOENT") {
      throw refusal(
        `this runs as the service does, as the user ${process.getuid?.()}, who cannot ${right} ${path}: ${reasonOf(error)}`,
        "giving that user the right, or running this in a container with the service's user and volumes",
      );
    }
  }
}
