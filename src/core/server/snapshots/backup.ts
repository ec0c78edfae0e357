/** A backup being streamed: a view of the whole state, its position in the log, and a hash of the chunks sent. It changes nothing. */
import { type ReplicaState, snapshotBase } from "../../../paxos/replica.ts";
import { slot } from "../../../paxos/terms/ids.ts";
import type { KvStore, ReadView } from "../../kv/kv-store.ts";
import type { Pin, Revision } from "../../kv/model.ts";
import type { SnapshotBase } from "../../ports/snapshot-store.ts";
import { type ChunkPlace, encodeEnd, encodeHead, hashChunks, placeOf, SNAPSHOT_HEAD_BYTES } from "../../storage/snapshots/snapshot-file.ts";
import { withoutSpentOrigin } from "../lifecycle/origin.ts";

export class Backup {
  readonly base: SnapshotBase;
  readonly revision: Revision;
  readonly pin: Pin;
  /** Undefined after the last chunk. The client may take long to read that, and the view would keep the whole store. */
  private view: ReadView | undefined;
  private readonly chunks: ChunkPlace[] = [];
  private bytes = 0;

  /** Must not be called while a batch is being applied. The memory of its view is not reclaimed until it is done or closed. */
  constructor(store: KvStore, replica: ReplicaState) {
    this.view = store.openReadView();
    const index = slot(this.view.slot);
    const { chain, configuration } = snapshotBase(replica, index);
    this.base = { index, stateHash: this.view.stateHash, chain, configuration: withoutSpentOrigin(configuration, index) };
    this.pin = this.view.pin;
    this.revision = this.view.revision;
  }

  get done(): boolean {
    return this.view === undefined;
  }

  /** Works for about `units` microseconds; the next chunk when one is full, else undefined. The next call overwrites it. */
  next(units: number): Uint8Array | undefined {
    const chunk = this.view?.next(units);
    if (this.view?.done === true) {
      this.view = undefined;
    }
    if (chunk !== undefined) {
      this.chunks.push(placeOf(chunk, SNAPSHOT_HEAD_BYTES + this.bytes));
      this.bytes += chunk.length;
    }
    return chunk;
  }

  /** The bytes that precede the chunks in a backup file. */
  fileHead(): Uint8Array {
    return encodeHead();
  }

  /** The bytes that follow the last chunk. */
  fileEnd(): Uint8Array {
    const { base, chunks, bytes } = this;
    const meta = { ...base, chunks: chunks.length, bytes, hash: hashChunks(chunks.map(({ hash }) => hash)) };
    return encodeEnd({ meta, chunks }, SNAPSHOT_HEAD_BYTES + bytes);
  }

  close(): void {
    this.view?.close();
  }
}
