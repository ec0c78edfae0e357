/** One watcher, as the hub knows it, and what it needs of the client behind it. */
import type { HistoryEvent, Revision } from "../../kv/model.js";
import type { StoreError } from "../requests/store-error.js";
import type { Interest } from "./interest.js";

/** Nothing of it may call the hub back before it returns, except to end watchers. */
export interface WatchClient {
  /** `address:port`, for people; undefined where there is none. */
  readonly address?: string;
  /**
   * Takes the events of whole revisions, in order; none up to `revision` is left. The array is shared with others. False: not taken, and the
   * client calls `resume` once there is room; they come again then, more with them.
   */
  onEvents(events: readonly HistoryEvent[], revision: Revision): boolean;
  /** The watcher gets nothing more: what it wants next was compacted. The history goes on from `lowest`. */
  onCompacted(lowest: Revision): void;
  /** The watcher is over, for this server serves nobody any more. */
  onEnd(error: StoreError): void;
}

/**
 * live: it gets events as they are applied. behind: it catches up out of the history. full: its client takes nothing for now. over: it gets
 * nothing any more.
 */
export type WatcherState = "live" | "behind" | "full" | "over";

/** For monitoring. */
export type WatchCounts = {
  readonly watchers: number;
  /** Of them, those that catch up, or whose clients take nothing. */
  readonly slow: number;
  /** Revisions that the slow ones have yet to be given, all added up. */
  readonly missing: number;
  /** Events that were given to watchers since the start. */
  readonly events: number;
};

export class Watcher {
  readonly interest: Interest;
  readonly client: WatchClient;
  /** The connection that its memory counts for. */
  readonly owner: object;
  /** The revision that this server had applied when the watcher began. */
  readonly since: Revision;
  /**
   * The first revision that it was not given: its only state (PROTOCOL §5.4). While it is live this stands still, and the hub's revision
   * says the rest.
   */
  next: number;
  state: WatcherState = "behind";

  constructor(interest: Interest, client: WatchClient, { owner, since, next }: Pick<Watcher, "owner" | "since" | "next">) {
    this.interest = interest;
    this.client = client;
    this.owner = owner;
    this.since = since;
    this.next = next;
  }
}
