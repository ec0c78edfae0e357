/** A backup being streamed: a view of the whole state, its position in the log, and a hash of the chunks sent. It changes nothing. */
import { concatBytes } from "../../../base/bytes.js";
import type { Hash64 } from "../../../base/hash64.js";
import { type ReplicaState, snapshotBase } from "../../../paxos/replica.js";
import { type ClusterId, type Lineage, slot } from "../../../paxos/terms/ids.js";
import type { KvStore, ReadView } from "../../kv/kv-store.js";
import type { Pin, Revision } from "../../kv/model.js";
import type { SnapshotBase } from "../../ports/snapshot-store.js";
import { type ChunkPlace, encodeEnd, encodeHead, hashChunks, placeOf, SNAPSHOT_HEAD_BYTES } from "../../storage/snapshots/snapshot-file.js";
import { withoutSpentOrigin } from "../lifecycle/origin.js";

export class Backup {
  readonly base: SnapshotBase;
  readonly revision: Revision;
  readonly clusterId: ClusterId;
  readonly lineage: Lineage;
  /** The lowest level whose format holds the state. */
  readonly levelMin: number;
  readonly pin: Pin;
  /** Undefined after the last chunk. The client may take long to read that, and the view would keep the whole store. */
  private view: ReadView | undefined;
  private readonly chunks: ChunkPlace[] = [];
  private bytes = 0;

  /** Must not be called while a batch is being applied. The memory of its view is not reclaimed until it is done or closed. */
  constructor(store: KvStore, replica: ReplicaState, withBeats = true) {
    this.view = store.openReadView(withBeats);
    const index = slot(this.view.slot);
    const { chain, configuration } = snapshotBase(replica, index);
    this.base = { index, stateHash: this.view.stateHash, chain, configuration: withoutSpentOrigin(configuration, index) };
    this.pin = this.view.pin;
    this.revision = this.view.revision;
    this.levelMin = this.view.levelMin;
    this.clusterId = replica.durable.clusterId;
    this.lineage = replica.durable.lineage;
  }

  get done(): boolean {
    return this.view === undefined;
  }

  /** Works for about `units` microseconds; the next chunk when one is full, else undefined. */
  next(units: number): Uint8Array | undefined {
    const chunk = this.view?.next(units)?.slice();
    if (this.view?.done === true) {
      this.view = undefined;
    }
    if (chunk !== undefined) {
      this.chunks.push(placeOf(chunk, SNAPSHOT_HEAD_BYTES + this.bytes));
      this.bytes += chunk.length;
    }
    return chunk;
  }

  /** The size and hash of all chunks that were handed out. */
  end(): { readonly chunks: number; readonly bytes: number; readonly hash: Hash64 } {
    return { chunks: this.chunks.length, bytes: this.bytes, hash: hashChunks(this.chunks.map(({ hash }) => hash)) };
  }

  /** The bytes that precede the chunks in a backup file. */
  fileHead(): Uint8Array {
    return encodeHead();
  }

  /** The bytes that follow the last chunk, padded so that the file's size is a multiple of `unitBytes`. */
  fileEnd(unitBytes: number): Uint8Array {
    const content = { meta: { ...this.base, ...this.end() }, chunks: this.chunks };
    const chunksEnd = SNAPSHOT_HEAD_BYTES + this.bytes;
    const padding = unitBytes - ((chunksEnd + encodeEnd(content, chunksEnd).length) % unitBytes);
    return concatBytes([new Uint8Array(padding), encodeEnd(content, chunksEnd + padding)]);
  }

  close(): void {
    this.view?.close();
  }
}
