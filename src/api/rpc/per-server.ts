import type { Clock } from "../../core/ports/clock.ts";

export type Clocked = { readonly clock: Clock };

/** State that all calls of one server share, made on first use. A process may run several servers, each with a clock of its own. */
export function perServer<T extends object>(make: (clock: Clock) => T): (server: Clocked) => T {
  const made = new WeakMap<Clock, T>();
  return ({ clock }) => made.getOrInsertComputed(clock, make);
}
