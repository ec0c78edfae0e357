/** `synod backup DIRECTORY --keep N`: backups that have the time in their names, of which only the newest stay. */
import { lstatSync, readdirSync, rmSync } from "node:fs";
import { join, resolve } from "node:path";
import { fileFailure } from "../../terminal/errors.js";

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

  /** Returns the deleted files. That of this run always stays, also if the clock has gone back. */
  deleteAllBut(count: number): readonly string[] {
    const others = this.filesLike(BACKUP).filter((path) => path !== this.newest);
    const old = others.toReversed().slice(count - 1);
    old.forEach(deleteFile);
    return old;
  }

  /** Oldest first. */
  private filesLike(ending: RegExp): readonly string[] {
    return orFail(`read ${this.directory}`, () => readdirSync(this.directory))
      .filter((name) => name.startsWith(this.name) && ending.test(name.slice(this.name.length)))
      .map((name) => join(this.directory, name))
      .sort();
  }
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
