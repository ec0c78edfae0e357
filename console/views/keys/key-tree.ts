/**
 * Loads the tree of keys as far as somebody looks, and keeps the visible rows fresh. It must cost a server next to nothing: an unchanged store is
 * asked for nothing more, and after an answer that took long it rests longer.
 */
import { Keyspace } from "../../../src/api/gen/keyspace_pb.js";
import type { Members } from "../../members/members.js";
import { pause } from "../../members/poll.js";
import { bytesOf, type KeyName, nameOf, ROOT } from "../../parts/key-name.js";
import { entryOf, type Listing, merged, type Page, type Rest, type Row, rowsOf, stretchesOf } from "./tree.js";

/** The largest share of time for which the tree may keep a server busy. */
const WORK_SHARE = 0.05;
const REST_MS_MAX = 30_000;

export class KeyTree {
  readonly open = new Set<KeyName>();
  /** Deleted keys are in the tree too. */
  withDeleted = false;
  private readonly members: Pick<Members, "read">;
  private readonly changed: () => void;
  private listings = new Map<KeyName, Listing>();
  private readonly loading = new Set<KeyName>();
  private rowsKept: readonly Row[] | undefined;
  /** The stretches that were refreshed last, and up to which revision. */
  private seen = { stretches: "", revision: 0n };

  /** `changed`: there is something to draw. */
  constructor(members: Pick<Members, "read">, changed: () => void) {
    this.members = members;
    this.changed = changed;
  }

  get rows(): readonly Row[] {
    this.rowsKept ??= rowsOf(this.listings, this.open);
    return this.rowsKept;
  }

  toggle(folder: KeyName): void {
    if (!this.open.delete(folder)) {
      this.open.add(folder);
    }
    this.draw();
  }

  /** Opens `folders`, which contain each other. */
  reveal(folders: readonly KeyName[]): void {
    for (const folder of folders) {
      this.open.add(folder);
    }
    this.draw();
  }

  showDeleted(withDeleted: boolean): void {
    this.withDeleted = withDeleted;
    this.reload();
  }

  /** Forgets what was loaded, and what is being loaded. Open folders stay open. */
  reload(): void {
    this.listings = new Map();
    this.loading.clear();
    this.seen = { stretches: "", revision: 0n };
    this.draw();
  }

  /** Loads the next part of a folder, unless that is under way or done: the row that asks may have been drawn before it came. */
  async loadMore({ prefix, from }: Rest): Promise<void> {
    const listing = this.listings.get(prefix);
    const isDue = listing === undefined ? from === ROOT : from !== ROOT && from === listing.next;
    if (!isDue || this.loading.has(prefix)) {
      return;
    }
    this.loading.add(prefix);
    try {
      await this.load(prefix, from, 0);
    } finally {
      this.loading.delete(prefix);
    }
  }

  /** Asks again for what `rows` show, where anything was written since. */
  async refresh(rows: readonly Row[], signal: AbortSignal): Promise<void> {
    const begun = performance.now();
    const stretches = stretchesOf(rows);
    const shown = stretches.map(({ from, limit }) => `${from}:${limit}`).join();
    let knownRevision = shown === this.seen.stretches ? this.seen.revision : 0n;
    let revision: bigint | undefined;
    for (const { prefix, from, limit } of stretches) {
      const answer = await this.load(prefix, from, limit, knownRevision);
      if (answer === "unchanged" || signal.aborted) {
        return;
      }
      revision ??= answer;
      knownRevision = 0n;
    }
    this.seen = { stretches: shown, revision: revision ?? 0n };
    await pause(Math.min(REST_MS_MAX, (performance.now() - begun) / WORK_SHARE));
  }

  private async load(prefix: KeyName, from: KeyName, limit: number, knownRevision = 0n): Promise<bigint | "unchanged"> {
    const { listings, withDeleted } = this;
    const request = { prefix: bytesOf(prefix), from: bytesOf(from), limit, deleted: withDeleted, knownRevision };
    const answer = await this.members.read(Keyspace.method.listPrefix, request);
    if (answer.unchanged) {
      return "unchanged";
    }
    const entries = answer.entries.map((entry) => entryOf(prefix, entry));
    const page: Page = { prefix, from, entries, next: nameOf(answer.next) };
    if (listings === this.listings) {
      listings.set(prefix, merged(listings.get(prefix), page, Date.now()));
      this.draw();
    }
    return answer.revision;
  }

  private draw(): void {
    this.rowsKept = undefined;
    this.changed();
  }
}
