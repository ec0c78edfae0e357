/** A revision whose events are arriving. It keeps no object for an event, and one that is larger than a part is compressed as it comes. */
import type { Hash } from "node:crypto";
import type { RevisionSlice } from "../../follow/cluster.ts";
import { type Content, type Packing, type Zipped, zip } from "../format/object.ts";
import { beginDigest, endDigest, frameEvents } from "../format/part.ts";

export type IncomingOptions = Packing & { readonly salt: string; readonly objectBytes: number };

/** `digest` is that of the history up to `revision`, and `bytes` the size of `framed` when it is unpacked. */
export type WholeRevision = {
  readonly revision: number;
  readonly digest: string;
  readonly framed: Content;
  readonly bytes: number;
  readonly leases: ReadonlySet<bigint>;
};

export class IncomingRevision {
  private readonly options: IncomingOptions;
  private readonly hash: Hash;
  private readonly leases = new Set<bigint>();
  private readonly zipped: Zipped[] = [];
  /** The events after those of `zipped`. */
  private plain: Uint8Array[] = [];
  private bytes = 0;
  private zippedUpToBytes = 0;

  /** `digest` is that of the history before it. */
  constructor(digest: string, options: IncomingOptions) {
    this.options = options;
    this.hash = beginDigest(options.salt, digest);
  }

  /** Takes a slice that is not the last. */
  async add(slice: RevisionSlice): Promise<void> {
    this.keep(slice);
    if (this.bytes - this.zippedUpToBytes >= this.options.objectBytes) {
      this.zipped.push(await zip(this.plain, this.options));
      this.plain = [];
      this.zippedUpToBytes = this.bytes;
    }
  }

  end(last: RevisionSlice): WholeRevision {
    this.keep(last);
    const { bytes, leases } = this;
    return { revision: last.revision, digest: endDigest(this.hash), framed: [...this.zipped, ...this.plain], bytes, leases };
  }

  private keep({ events, leases }: RevisionSlice): void {
    const framed = frameEvents(events);
    this.hash.update(framed);
    this.plain.push(framed);
    this.bytes += framed.length;
    for (const lease of leases) {
      this.leases.add(lease);
    }
  }
}
