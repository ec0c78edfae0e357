/** The exit statuses of a server. The causes of each are described where it is used. */

/** Why a server exited. An operator's scripts rely on these numbers: never change one. */
export const EXIT_STATUS = {
  /** Stopped gracefully. */
  ok: 0,
  /** It could not start: a port in use, a locked or foreign data directory. */
  startup: 1,
  /** A bug was noticed: an assertion failed, and continuing could give wrong answers. */
  bug: 70,
  /** The disk failed, or its data is corrupt. */
  storage: 74,
  /** The replica was removed for good: a person must act before a restart helps. */
  halted: 78,
} as const;
