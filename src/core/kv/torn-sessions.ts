/**
 * Snapshots below BEATS_VERSION may hold the session at the start of a chunk as it was some slots after the snapshot. Such a session is
 * torn: it was last used above the snapshot's slot. Everything else in the file is right, but the state hash cannot show that.
 * A torn session must never be used as it is. It takes the writes of those slots for done, so a replay of the log would skip them.
 */
import { SESSION_OUTSTANDING_MAX } from "./limits.ts";
import { BatchCursor } from "./operations/batch.ts";
import type { ReplySink } from "./operations/reply.ts";
import { REPLY_STATE, Session } from "./sessions/session.ts";
import { SnapshotFailure } from "./snapshot/snapshot-format.ts";

/** Gives the session that a restore takes in place of a torn one. `slot` is the snapshot's. */
export type Mend = (torn: Session, slot: number) => Session;

const EXECUTED = { state: REPLY_STATE.dropped, revision: 0, detail: 0, bytes: undefined };

/** Rewinds the torn sessions of one snapshot, and checks the replay of the log against what they recorded. */
export class TornSessions implements ReplySink {
  private readonly torn = new Map<number, Session>();
  private readonly past: readonly Uint8Array[];

  /** `past`: the payloads of the last batches up to the snapshot, oldest first. They tell which later requests are repeats. */
  constructor(past: readonly Uint8Array[] = []) {
    this.past = past;
  }

  get count(): number {
    return this.torn.size;
  }

  /** The rewound session has no secret, so no client can use it: its replies are lost. */
  readonly mend: Mend = (torn, slot) => {
    this.torn.set(torn.id, torn);
    const session = new Session(torn.id, new Uint8Array(), torn.owner);
    const seen = new Set<number>();
    for (const payload of this.past) {
      for (const cursor = new BatchCursor(payload); cursor.nextGroup();) {
        while (cursor.nextCommand()) {
          if (cursor.session === torn.id) {
            session.jumpTo(cursor.firstUnacked);
            seen.add(cursor.seq);
          }
        }
      }
    }
    for (const seq of seen) {
      if (seq >= session.prunedTo && seq - session.prunedTo < SESSION_OUTSTANDING_MAX) {
        session.keep(seq, EXECUTED);
      }
    }
    session.lastSlot = slot;
    return session;
  };

  /** A write that is replayed twice, or not at all, shifts the revisions of those after it. */
  readonly onReply: ReplySink["onReply"] = (id, seq, { revision }, execution) => {
    const torn = this.torn.get(id);
    const isRecorded = torn?.hasReply(seq) === true;
    if (isRecorded && typeof execution === "object" && torn.replyOf(seq).revision !== revision) {
      throw new SnapshotFailure(`a write of the log had revision ${torn.replyOf(seq).revision}, but would now get ${revision}`);
    }
  };
}
