/** What a step works with, and what the two stores each contribute to a move. */

import type { ConnectionOptions } from "../../connect/options.ts";
import type { Summary } from "../../core/offline/state-summary.ts";
import type { Dialer } from "../frame/command.ts";
import type { Difference } from "./differences.ts";
import type { Member } from "./member.ts";
import type { Copy, Move } from "./move.ts";
import type { StoreName } from "./service.ts";

/** How the operator reaches a server. */
export type Connection = ConnectionOptions & Dialer;

/** A member of the old cluster. `address` is the one for peers. */
export type Peer = { readonly id: bigint; readonly name: string; readonly address: string; readonly clientUrls: readonly string[] };

/** The old cluster. It names the members, because --initial-cluster is often stale. */
export type Roster = { readonly clusterId: bigint; readonly own: Peer; readonly peers: readonly Peer[] };

/** A snapshot in etcd's format, which both stores write and read. */
export type Snapshot = { readonly path: string; readonly summary: Summary };

export type StartCheck = {
  /** A text that must be the same on all members. */
  readonly shared: string;
  readonly differences: readonly Difference[];
  /** Sentences for the operator. */
  readonly lines: readonly string[];
};

export type Built = {
  /** What the new store's files hold. */
  readonly summary: Summary;
  /** What that store would drop of it. */
  readonly differences: readonly Difference[];
  /** Unlike the summary, it covers the history too. Members form one cluster only if theirs are equal. */
  readonly fingerprint: string;
};

/** etcd or Synod. Each function rejects with what the operator must do. */
export type Store = {
  readonly name: StoreName;
  /** The command that starts a server. */
  readonly program: string;
  /** As the old store: checks that the files are those of the running member. */
  checkFiles(member: Member, roster: Roster): Promise<void>;
  /** As the new store: checks that a server would start, and serve the operator. */
  checkStart(member: Member, roster: Roster, connection: Connection): Promise<StartCheck>;
  /** Makes the folder `member` in `directory`. */
  build(member: Member, roster: Roster, snapshot: Snapshot, directory: string): Promise<Built>;
  /** Takes the lock that a server would take. Undefined if a server has it. */
  lock(member: Member): Promise<AsyncDisposable | undefined>;
  /**
   * How the locked files differ from `summary`, as a clause. It must count all that the server has logged, applied or not.
   * With `copy`, that must still be the last state: the fence has stood since, or the server has not run.
   */
  changeSince(member: Member, summary: Summary, copy?: Copy): Promise<string | undefined>;
};

/** A step gives the lines to print, the last of which names the next step. */
export type Task = {
  readonly member: Member;
  readonly connection: Connection;
  readonly from: Store;
  readonly to: Store;
  /** The latest move of this member, which may be one in the other direction. */
  readonly move: Move;
  readonly isDry: boolean;
  /** The names of --accept, from this step and the last check. */
  readonly accepted: readonly string[];
  readonly commandFor: (step: string) => string;
  /** The member as it is now. */
  readonly readAgain: () => Member;
};
