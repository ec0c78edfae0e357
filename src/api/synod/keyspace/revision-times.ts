/**
 * Estimates when each revision was written. Revisions carry no time, so this server notes the newest one every second, by its own wall
 * clock. The notes are not part of the replicated state, and end with the process. They are bounded: old ones get further apart.
 */

import { partitionPoint } from "../../../base/arrays.js";
import type { Server } from "../../../core/server/server.js";
import { every } from "../../rpc/terms/timers.js";

const NOTE_EVERY_MS = 1000;
/** A server that is further behind applies writes noticeably later than they were made. */
const LAG_SLOTS_MAX = 100;
/** A day of continuous writes makes 86,400 notes. They are thinned out to this many. */
const NOTES_MAX = 16_384;

/** The write came between the two, in milliseconds since 1970. `afterMs` is 0 where no note is that old, `beforeMs` where none is that new. */
export type Span = { readonly afterMs: number; readonly beforeMs: number };

/** The first and the last time at which `revision` was seen to be the newest. */
type Note = { readonly revision: number; readonly firstMs: number; lastMs: number };

export class RevisionTimes {
  private notes: Note[] = [];

  /** At `atMs`, `revision` is the newest. */
  note(revision: number, atMs: number): void {
    const newest = this.notes.at(-1);
    if (newest?.revision === revision) {
      newest.lastMs = atMs;
      return;
    }
    if (this.notes.length === NOTES_MAX) {
      // The older a write, the less exactly its time matters: of the older half every second note goes.
      this.notes = this.notes.filter((_, index) => index >= NOTES_MAX / 2 || index % 2 === 0);
    }
    this.notes.push({ revision, firstMs: atMs, lastMs: atMs });
  }

  spanOf(revision: number): Span {
    const low = partitionPoint(this.notes, (note) => note.revision < revision);
    return { afterMs: this.notes[low - 1]?.lastMs ?? 0, beforeMs: this.notes[low]?.firstMs ?? 0 };
  }
}

/** Takes notes of `server` until it ends, except while it is behind the others: then it learns of writes too late. */
export function noteTimes(server: Pick<Server, "life" | "replicaStatus" | "store" | "clock">, everyMs = NOTE_EVERY_MS): RevisionTimes {
  const times = new RevisionTimes();
  const look = (): void => {
    const { coordinator, highestKnownDecided } = server.replicaStatus();
    if (coordinator !== null && highestKnownDecided - server.store.appliedSlot <= LAG_SLOTS_MAX) {
      times.note(server.store.revision, server.clock.wallMillis());
    }
  };
  const timer = every(server.clock, everyMs, () => (server.life.phase === "ended" ? timer.cancel() : look()));
  return times;
}
