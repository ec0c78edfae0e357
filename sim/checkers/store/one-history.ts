/**
 * All who are answered share one history. This check sees only puts and reads with their revisions, so it also holds across a second
 * store, a restore and a forced cluster, which the checkers of the log cannot follow.
 */
import { Violation } from "../../observer.ts";

/** A put, as its answer or a later read tells of it. */
export type Version = { readonly key: string; readonly value: string; readonly revision: number };

/** `found`: the revision of the version that was read; 0 for an absent key. */
type Read = { readonly server: number; readonly key: string; readonly revision: number; readonly found: number };

export class OneHistory {
  /** The newest revision that anybody was told. */
  revision = 1;
  /** The id in the first answer; null before it. */
  clusterId: bigint | null = null;
  /** Counts the restores and forced clusters. An answer belongs to the era in which it was asked. */
  era = 0;
  private versions = new Map<number, Version>();
  private reads: Read[] = [];

  /** An answer must be at `floor` or later. `why` says what the client knew of that revision. */
  answered(server: number, revision: number, floor: { readonly revision: number; readonly why: string }): void {
    if (revision < floor.revision) {
      throw new Violation("history", `n${server + 1} answers at revision ${revision}, although ${floor.why} revision ${floor.revision}`);
    }
    this.revision = Math.max(this.revision, revision);
  }

  wrote(server: number, version: Version): void {
    const { key, value, revision } = this.versions.get(version.revision) ?? version;
    if (key !== version.key || value !== version.value) {
      const text = `n${server + 1} says that revision ${revision} put ${version.key} = ${version.value}, but it put ${key} = ${value}`;
      throw new Violation("history", text);
    }
    this.versions.set(revision, version);
  }

  /** A read of `key` at `revision` found `version`, or nothing. */
  read(server: number, key: string, revision: number, version: Version | null): void {
    this.reads.push({ server, key, revision, found: version?.revision ?? 0 });
    if (version !== null) {
      this.wrote(server, version);
    }
  }

  /** No read may have missed a put at or below its revision, whenever that put became known. */
  conclude(): void {
    const versions = [...this.versions.values()];
    for (const { server, key, revision, found } of this.reads) {
      const missed = versions.find((version) => version.key === key && version.revision > found && version.revision <= revision);
      if (missed !== undefined) {
        throw new Violation(
          "history",
          `n${server + 1} reads ${key} at revision ${revision} without the put of revision ${missed.revision}`,
        );
      }
    }
    this.reads = [];
  }

  /** A new cluster goes on at `revision` or above, with at least the puts up to `kept`. */
  beginEra({ kept, revision }: { readonly kept: number; readonly revision: number }): void {
    this.conclude();
    this.versions = new Map([...this.versions].filter(([at]) => at <= kept));
    this.revision = revision;
    this.clusterId = null;
    this.era++;
  }
}
