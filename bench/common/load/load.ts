/** The generator's view of any kind of load. Types only. A load tells its tally of each success and each failure. */
export interface Load {
  /** No request is sent before this resolves. */
  readonly ready: Promise<unknown>;
  /** Requests that are not done. */
  readonly open: number;
  /** May be called again after `finish`. */
  start(): void;
  /** Stops sending, and waits for the open requests. */
  finish(): Promise<void>;
  close(): void;
}
