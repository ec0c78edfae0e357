/**
 * `synod backup DIRECTORY --keep N`: backups that have the time in their names, of which only the newest stay. It must never delete the
 * backup of another cluster: after a loss of the data, that is the only good one.
 */
import { lstatSync, readdirSync, rmSync } from "node:fs";
import { join, resolve } from "node:path";
import { fileFailure } from "../../terminal/errors.ts";

/** What follows the series' name: in a backup, and in the draft that a killed or failed run leaves. */
const BACKUP = /^-\d{8}T\d{6}Z\.backup$/;
const DRAFT = /^-\d{8}T\d{6}Z\.backup\.[\da-f]+\.part(\.damaged)?$/;
/** A draft that was written more recently may belong to a run that still verifies it. */
const DRAFT_AGE_MS_MIN = 3_600_000;

/** Only touches files whose whole name it could have made. Its methods throw a `CliError`. */
export class Series {
  /** The file of this run. */
  readonly newest: string;
  private readonly directory: string;
  private readonly name: string;
  private readonly now: Date;

  constructor({ directory, name, now }: { readonly directory: string; readonly name: string; readonly now: Date }) {
    this.directory = resolve(directory);
    this.name = name;
    this.now = now;
    this.newest = join(this.directory, `${this.name}-${now.toISOString().replaceAll(/[-:]|\.\d+/g, "")}.backup`);
  }

  /** Drafts go before a run, because they may take the room that it needs. */
  deleteDrafts(): void {
    const writtenMsOf = (path: string): number => orFail(`read ${path}`, () => lstatSync(path, { throwIfNoEntry: false }))?.mtimeMs ?? 0;
    const left = this.filesLike(DRAFT).filter((path) => this.now.getTime() - writtenMsOf(path) >= DRAFT_AGE_MS_MIN);
    left.forEach(deleteFile);
  }

  /** The file of this run always stays, also if the clock has gone back. `foreign` are the files of other clusters, newest first. */
  async deleteAllBut(count: number): Promise<{ readonly deleted: readonly string[]; readonly foreign: readonly string[] }> {
    // A backup lacks its cluster's id, but has the ids of the members' disks, which no other cluster shares. Going back from file to
    // file finds those of the members that were replaced since.
    const disks = new Set(await disksOf(this.newest));
    const own: string[] = [];
    const foreign: string[] = [];
    for (const path of this.filesLike(BACKUP)
      .filter((other) => other !== this.newest)
      .toReversed()) {
      const its = await disksOf(path);
      if (its.some((disk) => disks.has(disk))) {
        own.push(path);
        its.forEach((disk) => void disks.add(disk));
      } else {
        foreign.push(path);
      }
    }
    const deleted = own.slice(count - 1);
    deleted.forEach(deleteFile);
    return { deleted, foreign };
  }

  /** Oldest first. */
  private filesLike(ending: RegExp): readonly string[] {
    return orFail(`read ${this.directory}`, () => readdirSync(this.directory))
      .filter((name) => name.startsWith(this.name) && ending.test(name.slice(this.name.length)))
      .map((name) => join(this.directory, name))
      .sort();
  }
}

/** None if the file cannot be read as a backup. */
async function disksOf(path: string): Promise<readonly string[]> {
  const { readRoster } = await import("../../main/files/save-backup.ts");
  const roster = await readRoster(path).catch(() => []);
  return roster.flatMap(({ diskId }) => diskId ?? []);
}

function deleteFile(path: string): void {
  orFail(`delete ${path}`, () => rmSync(path, { force: true }));
}

function orFail<T>(what: string, work: () => T): T {
  try {
    return work();
  } catch (error) {
    throw fileFailure(`cannot ${what}`, error, "a directory that exists, and that this user may write to");
  }
}
