/** Long work is cut into slices, so that no request waits for long. Their sizes are in units of about a microsecond. */

/** One to three milliseconds; several times that while the code is still cold. */
export const SLICE_UNITS = 1000;
/** For work that shares a turn of the event loop with other answers. */
export const SHORT_SLICE_UNITS = SLICE_UNITS / 2;
/** For work that pauses for a millisecond after each slice. */
export const LONG_SLICE_UNITS = 1.5 * SLICE_UNITS;
/** A read of this much work is done at once, since slices would cost more than the work. */
export const FEW_UNITS = 25;
