/** A recording consists of the moments of a slot or of an election, as one server saw them. Types only. */
import type { Micros, ReplicaId, Slot } from "../../../paxos/terms/ids.ts";

export type Moment = {
  readonly at: Micros;
  /** `stored`: synced on this server. `missed`: this server noticed the loss of the coordinator. `resumed`: the gap ended. */
  readonly step: "request" | "sent" | "received" | "stored" | "decided" | "answered" | "missed" | "coordinates" | "resumed";
  /** The message that was sent or received; empty for the other steps. */
  readonly message: "" | "propose" | "accepted" | "inform" | "prepare" | "promise" | "nack";
  /** The other end of the message, or the coordinator that was missed; UNASSIGNED stands for all voters. */
  readonly peer: ReplicaId;
};

/** Who voted at some time. */
export type Electorate = {
  /** Empty if they are not known. */
  readonly voters: readonly ReplicaId[];
  /** The voter with which half of them were a quorum; UNASSIGNED where only a majority was one. */
  readonly tieBreak: ReplicaId;
};

/** The moments of one slot, in order. */
export type SlotTrace = Electorate & {
  readonly slot: Slot;
  readonly moments: readonly Moment[];
  /** How many writes this server proposed in it; 0 where another one did. */
  readonly writes: number;
  /** The wall clock at the first moment. Milliseconds since 1970. */
  readonly wallMs: number;
};

/** The moments of one election, and of the first slot that was proposed after it. */
export type ElectionTrace = SlotTrace & {
  /** "round.replica". */
  readonly ballot: string;
  /** At the server that took over: from the last write before it to the first one after it; 0 where clients wrote nothing then. */
  readonly gap: Micros;
};
