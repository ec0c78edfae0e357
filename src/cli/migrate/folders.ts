/** Where a member's files are. All work happens beside its folder `member`, so a data directory may be a mount point or a link. */
import { existsSync, lstatSync, readlinkSync, realpathSync, statSync } from "node:fs";
import { dirname, join, resolve } from "node:path";
import { holdsStore, MEMBER } from "../../main/directory/data-directory.js";
import { mountsIn, namesIn } from "./files.js";
import { refusal } from "./refusal.js";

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

  /** The folder of Synod's files. Without etcd's flags a server keeps them flat, and `member` is a plain file. */
  get store(): string {
    return holdsStore(namesIn(this.dataDir)) ? this.dataDir : this.member;
  }

  /** Whose data the directory holds. */
  get kind(): "etcd" | "Synod" | undefined {
    return holdsStore(namesIn(this.store)) ? "Synod" : existsSync(join(this.member, "snap", "db")) ? "etcd" : undefined;
  }

  /** The user of the service. */
  get owner(): { readonly uid: number; readonly gid: number } {
    return statSync([this.member, this.moves].find(existsSync) ?? this.dataDir); // `member` is missing in the middle of a switch
  }

  /** Throws if a switch would fail, or leave files that the service cannot use. */
  checkMovable(): void {
    const { member, walDir, owner } = this;
    if (existsSync(member) && ![0, owner.uid, undefined].includes(process.getuid?.())) {
      throw refusal(`${member} belongs to the user ${owner.uid}`, "running this as that user, or as root");
    }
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
}
