/** Asks a server for parts of the tree, in one round. It changes no listing: the result is a new set of them. */
import { Keyspace } from "../../../src/api/gen/keyspace_pb.ts";
import type { Members } from "../../members/members.ts";
import { bytesOf, foldersOf, type KeyName, ROOT } from "../../parts/key-name.ts";
import { Reader } from "./reading.ts";
import { type Listing, type Listings, merged, PAGE_ENTRIES, type Stretch } from "./tree.ts";

type Options = { readonly withDeleted: boolean; readonly signal: AbortSignal };

export class TreeLoader {
  readonly reader = new Reader();
  readonly listings: Map<KeyName, Listing>;
  private readonly members: Pick<Members, "read">;
  private readonly options: Options;

  constructor(members: Pick<Members, "read">, listings: Listings, options: Options) {
    this.members = members;
    this.listings = new Map(listings);
    this.options = options;
  }

  /** `stretches` are of different folders. */
  async refresh(stretches: readonly Stretch[]): Promise<void> {
    await Promise.all(stretches.map((stretch) => this.load(stretch)));
  }

  /** Loads the row of `name` and those of its folders. Far down in a large folder, it skips the entries before them. */
  async reveal(name: KeyName): Promise<void> {
    let prefix = ROOT;
    for (const wanted of [...foldersOf(name), name]) {
      const has = (): boolean => this.listings.get(prefix)?.entries.some((entry) => entry.name === wanted) === true;
      for (const from of [ROOT, wanted]) {
        if (!has()) {
          await this.load({ prefix, from, limit: PAGE_ENTRIES });
        }
      }
      if (!has()) {
        return;
      }
      prefix = wanted;
    }
  }

  private async load(stretch: Stretch): Promise<void> {
    const { prefix } = stretch;
    const { withDeleted: deleted, signal } = this.options;
    const page = await this.reader.read(stretch, (from, limit) =>
      this.members.read(Keyspace.method.listPrefix, { prefix: bytesOf(prefix), from: bytesOf(from), limit, deleted }, { signal }),
    );
    this.listings.set(prefix, merged(this.listings.get(prefix), page));
  }
}
