/** The factors between units of time. It must never read a clock. */

/** Microseconds in a millisecond. */
export const MICROS_A_MILLI = 1000;
/** Milliseconds in a second. */
export const MILLIS_A_SECOND = 1000;
/** Microseconds in a second. */
export const MICROS_A_SECOND = 1_000_000;
