/** Writes archives of a made-up history, with the objects where a test wants them. Revision N is written in second N. */
import { createHash } from "node:crypto";
import { EMPTY_BYTES } from "../../base/bytes.ts";
import { encodeFields } from "../../core/etcd-file/fields.ts";
import type { KvStore } from "../../core/kv/kv-store.ts";
import { leaseId, NO_LEASE, type Pair, revision } from "../../core/kv/model.ts";
import { Store } from "../../core/kv/store.ts";
import type { Bucket } from "../bucket/open.ts";
import type { Encrypt } from "../format/encryption.ts";
import { type Extent, HEAD, manifestName, partName, pieceName, timelineName } from "../format/names.ts";
import { type Content, encodeObject, type Header } from "../format/object.ts";
import { beginDigest, encodePart, endDigest, FIRST_DIGEST, frameEvents, type Mark } from "../format/part.ts";
import { snapshotOf } from "../read/extract.ts";

const START_MS = Date.UTC(2026, 2, 1);
const REVISION_LAST = 60;
const ROOT = { name: "root", passwordHash: EMPTY_BYTES, noPassword: true, roles: ["root"] };
const SALT = "salt";

/** The archiver reads at each full second, and a revision arrives half a second later. */
export const msAt = (seconds: number): number => START_MS + seconds * 1000;
export const ttlOf = (lease: bigint): number => 1000 + Number(lease);

export type StoryOptions = {
  readonly number?: number;
  readonly clusterId?: string;
  /** The archiver that began the timeline. */
  readonly founder?: string;
  /** From this revision on, values differ from those of other stories. */
  readonly forkAt?: number;
  /** Values are padded to this size. */
  readonly valueBytes?: number;
  readonly laterSeconds?: number;
  /** Its parts are named this much after their reads. */
  readonly lagSeconds?: number;
  readonly encrypt?: Encrypt | undefined;
};

/** Each revision puts one of seven keys, some with a lease. Each tenth deletes all under a/ instead. */
export class Story {
  readonly timeline: string;
  private readonly bucket: Bucket;
  private readonly options: StoryOptions;
  private readonly writes: Pair[] = [];

  constructor(bucket: Bucket, options: StoryOptions = {}) {
    const { number = 1, clusterId = "00000000000000c1", forkAt = Number.POSITIVE_INFINITY } = options;
    this.bucket = bucket;
    this.options = options;
    this.timeline = timelineName(number, clusterId, options.founder ?? "0000000a");
    for (let at = 2; at <= REVISION_LAST; at++) {
      const [live, modRevision] = [this.pairsAt(at), revision(at)];
      const key = Buffer.from(`${at % 7 < 5 ? "a" : "b"}/${at % 7}`);
      const { createRevision = modRevision, version = 0 } = live.find((pair) => key.equals(pair.key)) ?? {};
      const [value, lease] = [
        Buffer.from(`${at >= forkAt ? "fork" : "value"} ${at}`.padEnd(options.valueBytes ?? 0)),
        leaseId(BigInt(at % 3 === 0 ? at : 0)),
      ];
      const deletion = { value: EMPTY_BYTES, createRevision: revision(0), modRevision, version: 0, lease: NO_LEASE };
      const deletions = live.filter((pair) => String(pair.key).startsWith("a/")).map((pair) => ({ key: pair.key, ...deletion }));
      this.writes.push(...(at % 10 === 0 ? deletions : [{ key, value, createRevision, modRevision, version: version + 1, lease }]));
    }
  }

  pairsAt(at: number): readonly Pair[] {
    const newest = new Map(this.writes.filter((pair) => pair.modRevision <= at).map((pair) => [String(pair.key), pair]));
    return [...newest.values()].filter((pair) => pair.version > 0);
  }

  /** In two pieces. The snapshot is of revision `first`. */
  async base(first: number, last = first, users = { authRevision: 1, hasAuth: false }): Promise<string> {
    const extent = this.extent(first, last, "0000000a");
    const store = this.storeAt(first);
    store.loadUsers({ isEnabled: users.hasAuth, revision: users.authRevision, users: [ROOT], roles: [] });
    const file = Buffer.concat(
      Array.from(
        snapshotOf(store, () => {}),
        (piece) => Buffer.from(piece),
      ),
    );
    const pieces = [
      await this.put(pieceName(extent, 1), { kind: "piece" }, [file.subarray(0, 10_000)]),
      await this.put(pieceName(extent, 2), { kind: "piece" }, [file.subarray(10_000)]),
    ];
    await this.put(manifestName(extent), { kind: "manifest", pieces, fileBytes: file.length, ...users });
    return manifestName(extent);
  }

  async part(first: number, last: number, writer = "0000000a"): Promise<string> {
    const name = partName(this.extent(first, last, writer));
    const revisions = Array.from({ length: last - first + 1 }, (_, at) => first + at);
    const leased = this.writes.filter((pair) => revisions.includes(pair.modRevision) && pair.lease !== NO_LEASE);
    const facts = {
      salt: SALT,
      leases: new Map(leased.map(({ lease }) => [lease, ttlOf(lease)])),
      arrivals: revisions.map((at): Mark => [at, this.msAt(at + 0.5)]),
      reads: revisions.map((at): Mark => [at - 1, this.msAt(at)]),
    };
    const [before, after] = [this.digestAt(first - 1), this.digestAt(last)];
    const header = { kind: "part", before, after, anchors: [], saltDigest: createHash("sha256").update(SALT).digest("hex") } as const;
    await this.put(
      name,
      header,
      encodePart(
        facts,
        revisions.map((at) => this.framed(at)),
      ),
    );
    return name;
  }

  async head(baseRevision: number, last: number, seconds = last + 1): Promise<void> {
    await this.put(HEAD, { kind: "head", timeline: this.timeline, baseRevision, revision: last, completeMs: this.msAt(seconds) });
  }

  private msAt(seconds: number): number {
    return msAt(seconds + (this.options.laterSeconds ?? 0));
  }

  private extent(first: number, last: number, writer: string): Extent {
    return { timeline: this.timeline, first, last, timeMs: this.msAt(last + 0.5 + (this.options.lagSeconds ?? 0)), writer };
  }

  private async put(name: string, header: Header, content?: Content): Promise<string> {
    const { bytes, checksum } = await encodeObject(name, header, content, { encrypt: this.options.encrypt });
    await this.bucket.put(name, bytes);
    return checksum;
  }

  private framed(at: number): Uint8Array {
    const eventOf = ({ key, createRevision, modRevision, version, value, lease }: Pair): Uint8Array =>
      encodeFields([Number(version === 0), encodeFields([key, createRevision, modRevision, version, value, lease])]);
    return frameEvents(this.writes.filter((pair) => pair.modRevision === at).map(eventOf));
  }

  private digestAt(last: number): string {
    let digest = FIRST_DIGEST;
    for (let at = 2; at <= last; at++) {
      digest = endDigest(beginDigest(SALT, digest).update(this.framed(at)));
    }
    return digest;
  }

  private storeAt(at: number): KvStore {
    const load = Store.load();
    for (const { lease } of this.pairsAt(at).filter((pair) => pair.lease !== NO_LEASE)) {
      load.addLease(lease, ttlOf(lease));
    }
    for (const pair of this.writes.filter(({ modRevision }) => modRevision <= at)) {
      load.addVersion(pair);
    }
    return load.finish({ revision: at, compactedRevision: 0 }).store;
  }
}
