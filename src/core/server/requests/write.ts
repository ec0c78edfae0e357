/** A write on its way, and its waiters. write-queue.ts moves it on. */
import type { ByteWriter } from "../../../base/bytes.ts";
import type { Address, Micros } from "../../../paxos/terms/ids.ts";
import type { SessionId } from "../../kv/model.ts";
import type { Execution, Reply } from "../../kv/operations/reply.ts";
import type { Arrival } from "../meters/request-meter.ts";
import type { Waiter } from "../terms/waiters.ts";

export interface WriteWaiter extends Waiter {
  /** The client's address and port. Writes without one take turns as one caller. */
  readonly connection?: string | undefined;
  /**
   * `reply` may be a refusal by the state machine. If `isDoubtful`, a session error does not prove that the write was not applied.
   * `encoded` is the command.
   */
  done(reply: Reply, isDoubtful?: boolean, encoded?: Uint8Array): void;
  /** Called at most once, if this server applies the write's number: before `done`, or after `fail` if the call's own command runs late. */
  readonly witness?: ((reply: Reply, execution: Execution | "repeat") => void) | undefined;
}

/** The number that a client gave a write of its session: every copy of one write has the same `session` and `seq`. */
export type WriteNumber = {
  readonly session: SessionId;
  readonly seq: number;
  /** The client never asks again for anything below. At most `seq`. */
  readonly firstUnacked: number;
};

/** A Forward of another server, whose writes are on their way here. */
export type ForwardedCall = {
  readonly from: Address;
  readonly id: number;
  /** When it arrived, and when its sender last asked for it. */
  readonly at: Micros;
  askedAt: Micros;
  /** Replies that wait to be sent; null without any. */
  replies: ByteWriter | null;
};

/** The writes that are under way for clients, or for other servers. Each of the two has a limit of its own. */
export type Load = { writes: number; bytes: number };

/** The Forward that took a write to the coordinator, and when it was last known to be on its way or there. */
export type Sent = { readonly id: number; at: Micros };

export type Write = {
  readonly command: Uint8Array;
  /** NO_SESSION while it waits for a number in this server's session, and permanently if it runs without a session. */
  session: SessionId;
  seq: number;
  readonly firstUnacked: number;
  /** The load that it counts towards until it is settled; null while it waits for its turn. */
  load: Load | null;
  /** `queued`: waits to be sent (again); `out`: in the replica's hands or the coordinator's; `settled`: answered, or nobody waits. */
  state: "queued" | "out" | "settled";
  /** It was sent at least once, so that it may be applied whatever becomes of the calls. */
  wasSent: boolean;
  /** It was sent before part of the log was skipped by a snapshot: whether it was applied there is not known. */
  isDoubtful: boolean;
  /** The calls that wait for it here: a client that lost its connection may ask again while the first call still stands. */
  waiters: readonly WriteWaiter[];
  /** When the first of them came; null while there was none. */
  arrival: Arrival | null;
  /** The other server that waits for it: the Forward that asked last. */
  forwardedBy: ForwardedCall | null;
  /** Null where this server proposed it, or the coordinator has replied. */
  sentIn: Sent | null;
};

export const isWaiting = ({ state }: Write): boolean => state !== "settled";
