/**
 * The files of one move, in `member.migrate/N`. It must never delete a file that a server has written.
 *
 *   move.json    what `check` and `copy` have found
 *   keys         the old store's last state, as `compare --save` writes it
 *   new/member   the new store's files until the switch; new/wal is etcd's log for --wal-dir
 *   old/member   the old store's files after it
 *
 * One rename makes the switch: that of new/member. A switch that was killed before it is taken back, and one killed after it is finished.
 */

import { closeSync, constants, copyFileSync, existsSync, fstatSync, lstatSync, openSync } from "node:fs";
import { basename, join } from "node:path";
import type { Summary } from "../../core/offline/state-summary.ts";
import { holdsStore, isOfFlatStore, MEMBER, SWITCHING } from "../../main/directory/data-directory.ts";
import { refusal } from "../../terminal/errors.ts";
import { readInput } from "../../terminal/input/file.ts";
import { syncPath, writeWholeSync } from "../../terminal/output/whole-file.ts";
import { makeFolder, moveAll, namesIn, remove } from "./files.ts";
import { databaseIn, type Folders } from "./folders.ts";
import type { User } from "./running-server.ts";
import type { Service, Start, StoreName } from "./service.ts";

/** What this member of the old store holds, and what the new files do. */
export type Converted = { readonly own: Summary; readonly made: Summary };

/** The old cluster at its fence, or after its stop. */
export type Copy = Converted & {
  readonly walDir: string | undefined;
  /** The index of the fence in this member's log. */
  readonly fencedAt?: number;
  /** In its place, the `stampOf` a stopped Synod. */
  readonly stamp?: string;
  readonly clusterId: string;
  readonly peers: ReadonlyArray<{ readonly name: string; readonly address: string; readonly clientUrls: readonly string[] }>;
  /** The members that the new store will not have. They could still form a quorum of the old one. */
  readonly leftOut?: Copy["peers"];
};

/** What the steps need to know once the old server is stopped. `start` is that of the new one. */
export type Plan = { readonly dataDir: string; readonly old: Service; readonly start: Start; readonly accepted: readonly string[] };

export type Findings = {
  readonly to: StoreName;
  /** A stored record may lack it. */
  readonly plan?: Plan;
  /** The state before the fence. */
  readonly checked: Converted;
  /** Present only while new/member is whole, or in use. */
  readonly copy?: Copy | undefined;
  readonly isUndone?: boolean;
};

export class Move {
  private readonly folders: Folders;
  private readonly number: number;
  readonly folder: string;

  private constructor(folders: Folders, number: number) {
    this.folders = folders;
    this.number = number;
    this.folder = join(folders.moves, String(number));
  }

  static latest(folders: Folders): Move {
    return new Move(folders, Math.max(1, ...namesIn(folders.moves).map(Number).filter(Number.isInteger)));
  }

  /** This move, or the next if this one holds a server's files. */
  orNext(): Move {
    const isSpent = this.isSwitched || this.record?.isUndone === true || namesIn(this.path("old")).length > 0;
    return isSpent ? new Move(this.folders, this.number + 1) : this;
  }

  path(...names: readonly string[]): string {
    return join(this.folder, ...names);
  }

  get record(): Findings | undefined {
    return this.read()?.record;
  }

  /**
   * The plan of a move to that store, and the user whom `check` has become. That is the owner of the record, since the service could write
   * any number into it. It counts only for the directory that the record names, since the service could link to another's.
   */
  planFor(to: StoreName): { readonly plan: Plan; readonly user: User | undefined } | undefined {
    const { record, owner } = this.read() ?? {};
    const plan = record?.to === to ? record.plan : undefined;
    return plan && { plan, user: plan.dataDir === this.folders.dataDir ? owner : undefined };
  }

  private read(): { readonly record: Findings; readonly owner: User } | undefined {
    const path = this.path("move.json");
    if (!existsSync(path)) {
      return undefined;
    }
    const descriptor = openSync(path, constants.O_RDONLY | constants.O_NOFOLLOW); // a link could lead to a file of another owner
    try {
      const { uid, gid } = fstatSync(descriptor);
      return { record: JSON.parse(readInput(descriptor, "settings").toString()), owner: { uid, gid } };
    } catch (error) {
      throw error instanceof SyntaxError ? refusal(`${path} is damaged`, `moving ${this.folder} away; it may hold old files`) : error;
    } finally {
      closeSync(descriptor);
    }
  }

  save(record: Findings): void {
    makeFolder(this.folder);
    writeWholeSync(this.path("move.json"), `${JSON.stringify(record)}\n`);
  }

  /** The check stays, so that the next one can tell whether the users have changed. */
  dropCopy(): void {
    const { record } = this;
    if (record !== undefined) {
      this.save({ ...record, copy: undefined });
      remove(this.path("new"));
      remove(this.path("keys"));
    }
  }

  get isSwitched(): boolean {
    const { record } = this;
    return record?.copy !== undefined && !existsSync(this.path("new", MEMBER)) && this.folders.kind === record.to;
  }

  /** Whether new/member can be put in place. After an undo, new/wal is older than the database that etcd has run on. */
  get hasCopy(): boolean {
    return existsSync(this.path("new", MEMBER)) && !(this.record?.isUndone === true && existsSync(this.path("new", "wal")));
  }

  /** Whether a switch has exchanged the files, whatever has become of the new ones since. */
  get hasSetAside(): boolean {
    return existsSync(this.path("old", MEMBER)) && !existsSync(this.path("new", MEMBER));
  }

  /** Whether the files that were set aside still hold a store. */
  get hasOldFiles(): boolean {
    const old = this.path("old", MEMBER);
    if (this.record?.to === "etcd") {
      return holdsStore(namesIn(old)) || holdsStore(namesIn(this.path("old")));
    }
    const [, log = join(old, "wal")] = this.oldFiles;
    const hasDatabase = isLink(join(old, "snap")) || existsSync(databaseIn(old));
    return hasDatabase && (isLink(log) || logFilesIn(log).length > 0);
  }

  /** Whether a switch or its undoing was killed. Synod does not start then. */
  get isInterrupted(): boolean {
    return existsSync(this.sign);
  }

  switchOver(): void {
    const { member, dataDir, store } = this.folders;
    const old = makeFolder(this.path("old"));
    writeWholeSync(this.sign, "");
    if (this.record?.to === "etcd") {
      this.placeLog(this.path("new", "wal"));
    }
    const flat = store === dataDir ? namesIn(dataDir).filter(isOfFlatStore) : [];
    moveAll([
      ...flat.map((name) => [join(dataDir, name), join(old, name)] as const),
      [member, join(old, MEMBER)],
      [this.path("new", MEMBER), member],
    ]);
    this.settle();
  }

  /** The new store's files go back to new/member, and stay there. */
  switchBack(record: Findings): void {
    writeWholeSync(this.sign, "");
    this.save({ ...record, isUndone: true });
    if (record.to === "Synod") {
      this.placeLog(this.oldLog);
    }
    const { member } = this.folders;
    moveAll([...(existsSync(member) ? [[member, this.path("new", MEMBER)] as const] : []), ...this.returns()]);
    this.settle();
  }

  /** Leaves the files of exactly one store in place, from any point of a switch or its undoing. */
  settle(): void {
    const { member } = this.folders;
    if (!this.isSwitched) {
      if (existsSync(member) && existsSync(this.path("old", MEMBER))) {
        const problem = `a server was started in the middle of the switch, and has made ${member} without the cluster's data`;
        throw refusal(problem, "stopping it, and moving that folder away");
      }
      moveAll(this.returns());
    }
    // Only now, because an etcd that finds its database without a log founds a new cluster.
    if (this.folders.kind === "Synod") {
      this.setLogAside(this.isSwitched ? this.oldLog : undefined);
    }
    // The lock of Synod's files has moved with them.
    for (const folder of [this.path("old", MEMBER), this.path("new", MEMBER)]) {
      for (const name of namesIn(folder).filter((one) => one.startsWith("lock."))) {
        remove(join(folder, name));
      }
    }
    remove(this.sign);
  }

  /** The folders that hold the old store's files after the switch. */
  get oldFiles(): readonly string[] {
    return this.folders.walDir !== undefined && this.record?.to === "Synod" ? [this.folder, this.oldLog] : [this.folder];
  }

  /** Where the files of --wal-dir are after a move to Synod. They stay on their disk, where they may outlast `member.migrate`. */
  private get oldLog(): string {
    return join(this.folders.log, `before-migrate-${this.number}-${this.record?.copy?.fencedAt}`);
  }

  private get sign(): string {
    return join(this.folders.dataDir, SWITCHING);
  }

  /** `member` is first, because as a plain file it keeps etcd from starting. */
  private returns(): ReadonlyArray<readonly [string, string]> {
    const { member, dataDir } = this.folders;
    return namesIn(this.path("old"))
      .toSorted((a, b) => Number(b === MEMBER) - Number(a === MEMBER))
      .map((name) => [this.path("old", name), name === MEMBER ? member : join(dataDir, name)]);
  }

  /** Fills --wal-dir while Synod's files keep etcd from starting. etcd would replay any other log over its database. */
  private placeLog(from: string): void {
    const { walDir } = this.folders;
    if (walDir !== undefined) {
      if (!existsSync(walDir)) {
        makeFolder(walDir);
      }
      this.setLogAside();
      for (const path of logFilesIn(from)) {
        copyFileSync(path, join(walDir, basename(path)), constants.COPYFILE_EXCL);
        syncPath(join(walDir, basename(path)));
      }
      syncPath(walDir);
    }
  }

  private setLogAside(folder?: string): void {
    const { walDir } = this.folders;
    const files = walDir === undefined ? [] : logFilesIn(walDir);
    if (files.length > 0) {
      const isFree = folder !== undefined && this.record?.isUndone !== true;
      const to = makeFolder(isFree ? folder : `${this.oldLog}-${Date.now()}`);
      moveAll(files.map((path) => [path, join(to, basename(path))]));
    }
  }
}

/** A link is not followed, because a relative one leads nowhere while it is set aside. */
function isLink(path: string): boolean {
  return lstatSync(path, { throwIfNoEntry: false })?.isSymbolicLink() === true;
}

/** The files of etcd's log, oldest first. */
export function logFilesIn(folder: string): readonly string[] {
  return namesIn(folder).flatMap((name) => (name.endsWith(".wal") ? join(folder, name) : []));
}
