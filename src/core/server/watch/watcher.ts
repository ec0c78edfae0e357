/** One watcher, as the hub knows it, and what it needs of the client behind it. */
import type { Revision } from "../../kv/model.ts";
import type { StoreError } from "../terms/store-error.ts";
import type { Events } from "./events.ts";
import type { Interest } from "./interest.ts";

/** The client of a watcher. Its methods must not call back into the hub, except to end watchers. */
export interface WatchClient {
  /** Its user and address, for people; undefined where there is none. */
  readonly label?: string;
  /**
   * Receives the events of whole revisions, in order and complete up to `revision`. Read or pin them before this returns.
   * Return false to refuse them, and call `resume` once there is room: they are then delivered again, perhaps with more.
   */
  onEvents(events: Events, revision: Revision): boolean;
  /** The watcher ends, because its next revision was compacted. The history now starts at `lowest`. */
  onCompacted(lowest: Revision): void;
  /** The watcher ends, because this server has stopped serving. */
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
  /** The watchers that are catching up or whose clients take no events. */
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
   * The first revision not yet delivered, which is the watcher's only state (PROTOCOL §5.4).
   * While the watcher is live this is not updated, and the hub's revision applies.
   */
  next: number;
  state: WatcherState = "behind";
  /** The name of its topic, while it is live. */
  topicName = "";

  constructor(interest: Interest, client: WatchClient, { owner, since, next }: Pick<Watcher, "owner" | "since" | "next">) {
    this.interest = interest;
    this.client = client;
    this.owner = owner;
    this.since = since;
    this.next = next;
  }
}
