/**
 * Estimates when each revision was written. Revisions carry no time, so this server notes the newest one every second, by its own wall
 * clock. The notes are not part of the replicated state, and end with the process. Old ones get further apart.
 */

import { partitionPoint } from "../../../base/arrays.ts";
import { Samples } from "../../../base/samples.ts";
import { MICROS_A_MILLI } from "../../../base/time.ts";
import type { Server } from "../../../core/server/server.ts";
import { every } from "../../rpc/terms/timers.ts";

const NOTE_EVERY_MS = 1000;
/** A time may be vague by this share of its age, so the last hour is exact. A year of continuous writes then leaves about 28,000 notes. */
const VAGUE_SHARE = 1 / 1800;

/** The write came between the two, in milliseconds since 1970. `afterMs` is 0 where no note is that old, `beforeMs` where none is that new. */
export type Span = { readonly afterMs: number; readonly beforeMs: number };

/** When `revision` was first seen, and the last time at which it was surely the newest, in milliseconds since 1970. */
type Note = { readonly revision: number; readonly at: number; lastMs: number };

export class RevisionTimes {
  private readonly notes = new Samples<Note>(VAGUE_SHARE);

  /** By `atMs`, `revision` was written, and no later one by `lastMs`. */
  note(revision: number, atMs: number, lastMs = atMs): void {
    const newest = this.notes.all.at(-1);
    if (newest?.revision === revision) {
      newest.lastMs = lastMs;
      return;
    }
    this.notes.add({ revision, at: atMs, lastMs });
  }

  spanOf(revision: number): Span {
    const notes = this.notes.all;
    const low = partitionPoint(notes, (note) => note.revision < revision);
    return { afterMs: notes[low - 1]?.lastMs ?? 0, beforeMs: notes[low]?.at ?? 0 };
  }
}

/** No slot above `decided` was decided by `asOf`, in microseconds of the steady clock. */
type Knowledge = { readonly decided: number; readonly asOf: number };

/**
 * Takes notes of `server` until it ends. A note vouches only for a time up to which the server has applied every write: when it last heard
 * the coordinator. A busy server always trails by a few slots, so that may be what it knew at the previous look.
 */
export function noteTimes(server: Pick<Server, "life" | "replicaStatus" | "store" | "clock">, everyMs = NOTE_EVERY_MS): RevisionTimes {
  const times = new RevisionTimes();
  let lookedAt = server.clock.nowMicros();
  let knownBefore: Knowledge | undefined;
  const look = (): void => {
    const { coordinator, coordinatorHeardAt, highestKnownDecided } = server.replicaStatus();
    const now = server.clock.nowMicros();
    // A process that stood still has not yet heard what it missed.
    const isInformed = coordinator !== null && now - lookedAt <= 2 * everyMs * MICROS_A_MILLI;
    const known = isInformed ? { decided: highestKnownDecided, asOf: coordinatorHeardAt ?? now } : undefined;
    const { appliedSlot, revision } = server.store;
    const applied = [known, knownBefore].find((one) => one !== undefined && appliedSlot >= one.decided);
    if (isInformed && applied !== undefined) {
      const atMs = server.clock.wallMillis();
      times.note(revision, atMs, atMs - Math.ceil((now - applied.asOf) / MICROS_A_MILLI));
    }
    lookedAt = now;
    knownBefore = known;
  };
  const timer = every(server.clock, everyMs, () => (server.life.phase === "ended" ? timer.cancel() : look()), "poll");
  return times;
}
