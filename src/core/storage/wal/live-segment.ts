/** The log's record of a segment that it still needs, and of where values lie in it. It must never hold the values themselves. */

/** A file of the log on disk, whatever it holds. */
export type SegmentFile = { readonly path: string; readonly number: number; readonly bytes: number };

/** A batch of the log that begins at byte `position`, with the least and the greatest slot accepted or learned in it; 0 for none. */
export type ValuePlace = { readonly position: number; readonly bodyBytes: number; readonly first: number; readonly last: number };

/** A segment that recovery would need. `maxSlot`: the greatest slot of its `places`. */
export type LiveSegment = SegmentFile & { readonly generation: number; readonly places: ValuePlace[]; maxSlot: number };

/** Notes a batch that is on disk, if it holds values. */
export function notePlace(segment: LiveSegment, place: ValuePlace): void {
  if (place.last > 0) {
    segment.places.push(place);
    segment.maxSlot = Math.max(segment.maxSlot, place.last);
  }
}
